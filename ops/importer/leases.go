package importer

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"

	"port67/storage/lease"
)

// infinite is the value of an infinite lifetime.
const infinite = math.MaxUint32

// Lease is one lease of the old server, with its place in the lease file.
type Lease struct {
	Addr      netip.Addr
	CHAddr    []byte
	ClientID  []byte // option 61, type octet included
	DUID      []byte // DHCPv6 only
	IAID      uint32
	Bits      uint8  // the length of a delegated prefix that begins at Addr; 0 for an address
	Lifetime  uint32 // seconds; 4294967295 means infinite
	Expire    int64  // seconds since 1970
	SubnetID  uint32
	Hostname  string
	Declined  bool
	Ended     bool   // the lease was released or reclaimed, so it is unused whatever Expire says
	RelayInfo []byte // option 82
	File      string
	Line      int
	// OptionalID is set if the file does not show whether the client sends ClientID, or no identifier.
	OptionalID bool
	// Guessed is set if the file does not show when the client was last served.
	Guessed bool
	// FileAge is the age of the file's newest entry in seconds. CountFromNewest has postponed the times of the
	// lease by as much, unless it has Ended.
	FileAge uint32
}

// Key returns the client's identity, as in lease.Lease. It is empty for a declined address without a client.
func (l *Lease) Key() lease.Key {
	switch {
	case l.Addr.Is6() && len(l.DUID) == 0:
		return ""
	case l.Bits > 0:
		return lease.PrefixesKey(l.IAID, l.DUID)
	case l.Addr.Is6():
		return lease.AddressesKey(l.IAID, l.DUID)
	case len(l.ClientID) > 0:
		return lease.ClientIDKey(l.ClientID)
	case len(l.CHAddr) > 0:
		return lease.HardwareKey(1, l.CHAddr)
	}
	return ""
}

// addrOrPrefix is an address, or a delegated prefix.
type addrOrPrefix struct {
	addr netip.Addr
	bits uint8
}

func (l *Lease) unit() addrOrPrefix { return addrOrPrefix{l.Addr, l.Bits} }

// Unit returns the address, or the prefix in the form 2001:db8:1000:ab00::/56.
func (l *Lease) Unit() string {
	if l.Bits > 0 {
		return netip.PrefixFrom(l.Addr, int(l.Bits)).String()
	}
	return l.Addr.String()
}

// Heard returns when the client was last served, in seconds since 1970.
func (l *Lease) Heard() int64 { return l.Expire - int64(l.Lifetime) }

// written is Heard by the clock of the old server.
func (l *Lease) written() int64 {
	if l.Ended {
		return l.Heard()
	}
	return l.Heard() - int64(l.FileAge)
}

// isOlder reports whether other is the better record of an address. A known age beats a guessed one.
func (l *Lease) isOlder(other *Lease) bool {
	if l.Guessed != other.Guessed {
		return l.Guessed
	}
	return l.written() < other.written()
}

// Endless reports whether l is infinite.
func (l *Lease) Endless() bool { return l.Lifetime == infinite }

// Left returns the remaining time of l at now (seconds since 1970), or 0 if l has expired.
func (l *Lease) Left(now int64) lease.Seconds {
	if l.Lifetime == infinite {
		return lease.Infinite
	}
	return lease.Seconds(min(max(l.Expire-now, 0), infinite-1))
}

// Running reports whether the client may use l at now, in seconds since 1970.
func (l *Lease) Running(now int64) bool { return !l.Ended && l.Left(now) > 0 }

// Age returns the time since the client was last served.
func (l *Lease) Age(now int64) lease.Seconds {
	return lease.Seconds(min(max(now-l.Heard(), 0), infinite-1))
}

// Leases holds the content of lease files. Only the last lease of each address is kept.
type Leases struct {
	Report Report
	InDNS  int // the number of rows for which Kea wrote a name to the DNS
	byAddr leaseSet
	first  leaseSet // the leases of the other server of a pair, which were read earlier
	now    int64    // the time at which leases are checked for expiry
}

// Another declares that the following leases come from the other server of a pair. If both servers have a
// lease for an address, the lease that is active at now (seconds since 1970) wins. If both or neither are
// active, the lease whose client was served last wins, whichever server is read first. If both are active
// for different clients, the winner lasts as long as the longer lease, so that no third client gets the
// address. Another reports such conflicts in the leases read so far, so call it after the last server, too.
func (s *Leases) Another(now int64) {
	s.now = now
	s.first.countFromPartner(&s.byAddr, now)
	s.byAddr.countFromPartner(&s.first, now)
	var lost []Lease
	s.first, s.byAddr = *s.merged(func(l Lease) { lost = append(lost, l) }), leaseSet{}
	slices.SortFunc(lost, byUnit)
	for _, l := range lost {
		winner, _ := s.first.get(l.unit())
		s.say(&l, Changed, fmt.Sprintf("the two servers have given the address to different clients: %s "+
			"was served last and keeps it, and %s loses it at its next renewal", winner.who(), l.who()),
			"restart the DHCP client that loses the address")
	}
}

// who names the client of l.
func (l *Lease) who() string {
	if len(l.CHAddr) > 0 {
		return lease.FormatHardware(l.CHAddr)
	}
	return l.Key().String()
}

// outlast makes l end no earlier than other.
func (l *Lease) outlast(other *Lease) {
	if other.Endless() {
		l.SetTimes(l.Heard(), math.MaxInt64)
	} else if !l.Endless() && other.Expire > l.Expire {
		l.SetTimes(l.Heard(), other.Expire)
	}
}

// SetTimes sets when the client was last served and when l ends, in seconds since 1970. A lease is infinite
// if it lasts longer than a lifetime can express, which is 136 years.
func (l *Lease) SetTimes(heard, ends int64) {
	if ends >= heard+infinite {
		l.Expire, l.Lifetime = heard+infinite, infinite
		return
	}
	l.Expire, l.Lifetime = ends, uint32(max(ends-heard, 1))
}

func (u addrOrPrefix) compare(o addrOrPrefix) int {
	return cmp.Or(u.addr.Compare(o.addr), cmp.Compare(u.bits, o.bits))
}

func byUnit(a, b Lease) int { return a.unit().compare(b.unit()) }

// merged returns the leases of all servers. It calls conflict for each active lease that loses to another
// client.
func (s *Leases) merged(conflict func(Lease)) *leaseSet {
	if len(s.first.rows) == 0 {
		return &s.byAddr
	}
	out := &leaseSet{slices.Clone(s.first.rows), maps.Clone(s.first.index)}
	for _, row := range s.byAddr.all() {
		l := *row
		other, both := s.first.get(l.unit())
		living, otherLives := l.Running(s.now), other.Running(s.now)
		if both && (otherLives && !living || living == otherLives && l.isOlder(&other)) {
			l, other = other, l
		}
		switch {
		case !living || !otherLives || l.Declined || other.Declined:
		case l.Key() != other.Key():
			l.outlast(&other)
			conflict(other)
		case l.Heard() < other.Heard(): // The clocks of the files disagree about which renewal was the last.
			l.outlast(&other)
		}
		out.put(l)
	}
	return out
}

// Add adds a lease. It replaces any earlier lease for the same address.
func (s *Leases) Add(l Lease) {
	s.byAddr.put(l)
}

// Get returns the lease of the current server for an address (bits is 0) or a prefix, or the zero Lease.
func (s *Leases) Get(a netip.Addr, bits uint8) Lease {
	l, _ := s.byAddr.get(addrOrPrefix{a, bits})
	return l
}

// Remove removes the lease that Get returns.
func (s *Leases) Remove(a netip.Addr, bits uint8) { s.byAddr.remove(addrOrPrefix{a, bits}) }

// Leave reports a lease that cannot be imported.
func (s *Leases) Leave(l Lease, why error) {
	s.say(&l, Omitted, why.Error(),
		"a client may still be using the address: exclude the address until you know that it is free")
}

// Changed reports how a lease differs from its record in the file.
func (s *Leases) Changed(l *Lease, how string) { s.say(l, Changed, how, "") }

func (s *Leases) say(l *Lease, v Verdict, why, todo string) {
	element := "lease"
	if l.Addr.IsValid() {
		element += " " + l.Unit()
	}
	s.Report.Entries = append(s.Report.Entries, Entry{
		File: l.File, Line: l.Line, Column: 1, Element: element, Verdict: v, Why: why, Todo: todo, Addr: l.Addr,
	})
}

// All returns the leases by ascending address.
func (s *Leases) All() []Lease {
	all := s.merged(func(Lease) {}).all()
	slices.SortFunc(all, func(a, b *Lease) int { return a.unit().compare(b.unit()) })
	out := make([]Lease, len(all))
	for i, l := range all {
		out[i] = *l
	}
	return out
}

// CountFromNewest converts the times of the current server's leases to the clock that shows now, in seconds
// since 1970. That clock may be ahead of the old server's, so the newest moment at which the file shows a
// client being served counts as now. An old file then books an address for at most one more lease time.
//
// An entry in the future shortens no other lease, because a clock that was wrong once may have written it.
// Such a lease begins now.
func (s *Leases) CountFromNewest(now int64) {
	rows := s.byAddr.all()
	var newest int64
	for _, l := range rows {
		if !l.Guessed {
			newest = max(newest, l.Heard())
		}
	}
	var fileAge int64
	if newest > 0 {
		fileAge = min(max(now-newest, 0), infinite)
	}
	for _, l := range rows {
		l.FileAge = uint32(fileAge)
		if !l.Ended { // The end of a lease that was released or reclaimed is a fact.
			l.Expire += fileAge
		}
		if !l.Guessed || l.Ended {
			l.Expire -= max(l.Heard()-now, 0)
		}
	}
}

// countFromPartner lets the leases of s count from the newest entry of partner, if that is the newer file and
// knows what has happened to their address or their client since. Otherwise the file of a server that died
// long ago would revive its last leases.
func (s *leaseSet) countFromPartner(partner *leaseSet, now int64) {
	if len(s.rows) == 0 {
		return
	}
	latest := make(map[lease.Key]*Lease)
	for _, l := range partner.all() {
		if known := latest[l.Key()]; known == nil || known.written() < l.written() {
			latest[l.Key()] = l
		}
	}
	for _, l := range s.all() {
		later, both := partner.get(l.unit())
		hasPassed := both && later.written() >= l.written() && (later.Key() != l.Key() || !later.Running(now))
		if moved := latest[l.Key()]; !both && moved != nil && l.Key() != "" {
			later = *moved
			hasPassed = later.written() > l.written()+int64(l.Lifetime)
		}
		if hasPassed && !l.Ended && later.FileAge < l.FileAge {
			l.Expire -= int64(l.FileAge - later.FileAge)
			l.FileAge = later.FileAge
		}
	}
}

// leaseSet holds one lease per address or prefix, in the order of the file. Reading a million leases in the
// order of a map would miss the processor's cache each time, and so would the garbage collector.
type leaseSet struct {
	rows  []*Lease // nil for a removed lease
	index map[unitKey]int
}

// unitKey is an addrOrPrefix without a pointer, so that the garbage collector skips the index.
type unitKey struct {
	octets       [16]byte
	bitLen, bits uint8
}

func (u addrOrPrefix) key() unitKey { return unitKey{u.addr.As16(), uint8(u.addr.BitLen()), u.bits} }

func (s *leaseSet) get(u addrOrPrefix) (Lease, bool) {
	if i, ok := s.index[u.key()]; ok && s.rows[i] != nil {
		return *s.rows[i], true
	}
	return Lease{}, false
}

func (s *leaseSet) put(l Lease) {
	key := l.unit().key()
	if i, ok := s.index[key]; ok {
		s.rows[i] = &l
		return
	}
	if s.index == nil {
		s.index = make(map[unitKey]int)
	}
	s.index[key] = len(s.rows)
	s.rows = append(s.rows, &l)
}

func (s *leaseSet) remove(u addrOrPrefix) {
	if i, ok := s.index[u.key()]; ok {
		s.rows[i] = nil
	}
}

// all returns a new list that points to the stored leases.
func (s *leaseSet) all() []*Lease {
	return slices.DeleteFunc(slices.Clone(s.rows), func(l *Lease) bool { return l == nil })
}
