package kea

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"

	"port67/ops/importer"
	"port67/storage/lease"
)

// infinite is the value of an infinite lifetime in the file.
const infinite = math.MaxUint32

// The states of a lease in the file. Reclaimed and released leases are remembered for their clients.
const (
	stateAssigned  = 0
	stateDeclined  = 1
	stateReclaimed = 2
	stateReleased  = 3
	// stateRegistered marks an address that the client generated itself (RFC 9686).
	stateRegistered = 4
)

// Lease is one row of a memfile.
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

// Endless reports whether l is infinite.
func (l *Lease) Endless() bool { return l.Lifetime == infinite }

// Left returns the remaining time of l at now (seconds since 1970), or 0 if l has expired.
func (l *Lease) Left(now int64) lease.Seconds {
	if l.Lifetime == infinite {
		return lease.Infinite
	}
	return lease.Seconds(min(max(l.Expire-now, 0), infinite-1))
}

// Age returns the time since the client was last served.
func (l *Lease) Age(now int64) lease.Seconds {
	return lease.Seconds(min(max(now-l.Heard(), 0), infinite-1))
}

// LeaseFiles returns the files of a memfile in reading order. The files left by the lease file cleanup (LFC)
// come first.
func LeaseFiles(name string, exists func(string) bool) []string {
	var out []string
	for _, group := range [][]string{{name + ".completed"}, {name + ".2", name + ".1"}} {
		for _, f := range group {
			if exists(f) {
				out = append(out, f)
			}
		}
		if len(out) > 0 {
			break
		}
	}
	if exists(name) || len(out) == 0 {
		out = append(out, name)
	}
	return out
}

// Leases holds the content of a memfile's files. Only the last row of each address is kept.
type Leases struct {
	Report importer.Report
	byAddr leaseSet
	first  leaseSet // the leases of the other server of a pair, which were read earlier
	now    int64    // the time at which leases are checked for expiry
	rows   int
	dns    int
}

// Another declares that the following leases come from the other server of a pair. If both servers have a
// lease for an address, the lease that is active at now (seconds since 1970) wins. If both or neither are
// active, the lease whose client was served last wins, whichever server is read first. If both are active
// for different clients, the winner lasts as long as the longer lease, so that no third client gets the
// address. Another reports such conflicts in the leases read so far, so call it after the last server, too.
func (s *Leases) Another(now int64) {
	s.now = now
	var lost []Lease
	s.first, s.byAddr = *s.merged(func(l Lease) { lost = append(lost, l) }), leaseSet{}
	slices.SortFunc(lost, byUnit)
	for _, l := range lost {
		winner, _ := s.first.get(l.unit())
		s.say(&l, importer.Changed, fmt.Sprintf("the two servers have given the address to different clients: %s "+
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
		living, otherLives := !l.Ended && l.Left(s.now) > 0, !other.Ended && other.Left(s.now) > 0
		if both && (otherLives && !living || living == otherLives && l.Heard() < other.Heard()) {
			l, other = other, l
		}
		if living && otherLives && l.Key() != other.Key() && !l.Declined && !other.Declined {
			l.outlast(&other)
			conflict(other)
		}
		out.put(l)
	}
	return out
}

// Add adds a lease from a server other than Kea. It replaces any earlier lease for the same address.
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
	s.say(&l, importer.Omitted, why.Error(),
		"a client may still be using the address: exclude the address until you know that it is free")
}

func (s *Leases) say(l *Lease, v importer.Verdict, why, todo string) {
	element := "lease"
	if l.Addr.IsValid() {
		element += " " + l.Unit()
	}
	s.Report.Entries = append(s.Report.Entries, importer.Entry{
		File: l.File, Line: l.Line, Column: 1, Element: element, Verdict: v, Why: why, Todo: todo,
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

// Rows returns the number of rows read.
func (s *Leases) Rows() int { return s.rows }

// InDNS returns the number of rows for which Kea wrote a name to the DNS.
func (s *Leases) InDNS() int { return s.dns }

// LastHeard returns when a client was last served, in seconds since 1970, or 0 if there are no leases. The
// time is in the future only if the clocks of the two hosts differ.
func (s *Leases) LastHeard() int64 {
	var last int64
	for _, l := range s.merged(func(Lease) {}).all() {
		last = max(last, l.Heard())
	}
	return last
}
