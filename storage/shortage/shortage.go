// Package shortage says what keeps addresses from clients: whether they are in use, or given back, declined
// or on offer; until when, and what frees them earlier. Logs, explanations, alarms and lists have their words
// from here.
//
// This package is pure.
package shortage

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Client is what is known of one who gets no address. The zero Client is anybody new.
type Client struct {
	// Reservation is the client's on the link; nil if it has none.
	Reservation *config.CompiledReservation
	// Classes are those that the client is in; nil: every pool counts.
	Classes []string
	// Without says that the client gets no address: then whatever holds the reserved one is in its way. Else
	// only a quarantine is, as the holder may be the client.
	Without bool
	// Prefixes says that the client is a router that wants a prefix, and no address.
	Prefixes bool
}

// Shortage is how the addresses of a link stand for a client.
type Shortage struct {
	Link string
	// prefixes says that all this is about prefixes, limited that a limit keeps a pool from giving more.
	prefixes, limited bool
	// Pools are how many the link has, Open how many of them are open to the client.
	Pools, Open int
	// Size is how many addresses are in the open ones, Free how many of these somebody new can get.
	Size, Free uint64
	// Bound to Offered are why the others cannot be had: bound; given back; in quarantine; held for a client
	// that was offered them.
	Bound, Released, Declined, Offered uint64
	// Silent are those of Bound whose clients were not heard when their leases ended.
	Silent uint64
	// Next is until when each of these keeps its first address, by lease.Status; 0 if there is none.
	next [lease.Declined + 1]lease.Instant
	// early are the subnets in which early-reuse would free addresses.
	early []netip.Prefix
	// reserved is what keeps the client from the address that is reserved for it; the zero Lease if nothing
	// does.
	reserved lease.Lease
	back     lease.Instant // when the client can have it
	now      lease.Instant
	recovers bool
}

// looked is how many leases of a link are looked at one by one, at most: a millisecond's worth.
const looked = 4096

// Of returns how the addresses of a link stand for a client, at the view's clock. Counting them takes no
// time; if none is free, some thousand leases are looked at.
func Of(v storage.View, link *config.Link, c Client) Shortage {
	s := Shortage{Link: link.Name, now: v.Clock(), prefixes: c.Prefixes}
	if r := c.Reservation; r != nil && r.Address.IsValid() {
		if l, ok := v.Lease(r.Address); ok && backFrom(v, &l) > s.now &&
			(c.Without || l.Status == lease.Declined) {
			s.reserved, s.back = l, backFrom(v, &l)
		}
	}
	var open []*config.CompiledPool
	for _, sub := range link.Subnets {
		if sub.Delegates != c.Prefixes {
			continue
		}
		for _, p := range sub.Pools {
			s.Pools++
			if c.Classes != nil && !(sub.Open(c.Classes) && p.Open(c.Classes)) {
				continue
			}
			open = append(open, p)
			s.count(v, p)
		}
	}
	s.Open = len(open)
	usable := func(p *config.CompiledPool) bool { return v.ClosedUntil(p) == 0 }
	s.recovers = len(open) > 0 && !slices.ContainsFunc(open, usable)
	if s.Free == 0 {
		s.look(v, open)
	}
	return s
}

// backFrom returns when the client of a reserved address can have it. Its own quarantine is short: nobody
// else can be given the address instead (level 3).
func backFrom(v storage.View, l *lease.Lease) lease.Instant {
	if l.Status == lease.Declined && v.Level() >= 3 {
		return l.Withheld
	}
	return l.FreeFrom()
}

// count adds a pool.
func (s *Shortage) count(v storage.View, p *config.CompiledPool) {
	u := v.PoolUsage(p)
	u.Size = max(u.Size, u.Held) // The limit may have been lowered.
	s.limited = s.limited || p.Limit > 0 && u.Size >= p.Limit
	s.Size = max(s.Size, s.Size+u.Size) // Two pools may have more than a number can say.
	s.Free = max(s.Free, s.Free+u.Size-u.Held)
	s.Bound += u.Bound
	s.Declined += u.Declined
	s.Offered += u.Held - u.Bound - u.Declined - u.Released
	s.Released += u.Released
	if home := p.Subnet.Home().Prefix; u.Released > 0 && !slices.Contains(s.early, home) {
		s.early = append(s.early, home)
	}
}

// look finds out until when addresses are kept, and which leases have ended.
func (s *Shortage) look(v storage.View, pools []*config.CompiledPool) {
	left := looked
	for _, p := range pools {
		for l := range v.Leases(p.Range.First) {
			if left--; left < 0 || !p.Range.Contains(l.Addr) {
				break
			}
			if l.FreeFrom() <= s.now {
				continue
			}
			status := l.Status
			if status == lease.Bound && silent(&l, s.now) {
				s.Silent++
				status = lease.Expired
			}
			if next := &s.next[status]; *next == 0 || l.FreeFrom() < *next {
				*next = l.FreeFrom()
			}
		}
	}
}

// silent says whether the lease of l, which is bound, has ended by all that is known. A node may have
// answered a renewal without the log, but not when less than one and a half lease times were left of the
// booking.
func silent(l *lease.Lease, now lease.Instant) bool {
	return l.Remaining(now) == 0 && (now >= l.Booked || 2*uint64(now.Until(l.Booked)) < uint64(l.Told))
}

// Lacks says whether somebody goes without an address for a reason that is here.
func (s *Shortage) Lacks() bool { return s.Reserved() || s.Free == 0 }

// Reserved says whether the client cannot have the address that is reserved for it.
func (s *Shortage) Reserved() bool { return s.reserved.Addr.IsValid() }

// one and many are what the client goes without.
func (s *Shortage) one() string {
	if s.prefixes {
		return "prefix"
	}
	return "address"
}

func (s *Shortage) many() string { return s.one() + "es" }

// What says what is the case.
func (s *Shortage) What() string {
	var parts []string
	if s.Reserved() {
		parts = append(parts, s.reservedWords())
	}
	switch {
	case s.Pools == 0:
		parts = append(parts, s.Link+" has no pools: clients there only get reserved addresses")
	case s.Open == 0:
		parts = append(parts, "no pool of "+s.Link+" is open to the client's classes")
	case s.recovers:
		parts = append(parts, "new clients get no address while the cluster recovers after a restore")
	case s.Free > 0:
		parts = append(parts, fmt.Sprintf("%d of %d %s of %s are free, or offered by a node for up to two "+
			"minutes", s.Free, s.Size, s.many(), s.Link))
	default:
		none := fmt.Sprintf("none of the %d %s of %s is free", s.Size, s.many(), s.Link)
		if s.Size == 1 {
			none = "the only " + s.one() + " of " + s.Link + " is not free"
		}
		parts = append(parts, none+": "+strings.Join(s.uses(), ", "))
	}
	return strings.Join(parts, "; ")
}

// Brief says the same in words that stay as long as the case does, for alarms.
func (s *Shortage) Brief() string {
	inUse := s.Bound - min(s.Bound, s.Silent)
	what := "most are in use"
	switch most := max(inUse, s.Released, s.Declined, s.Silent, s.Offered); most {
	case inUse:
	case s.Released:
		what = "most were released, but are still booked for their last clients"
	case s.Declined:
		what = "most were declined, and are out of service"
	case s.Silent:
		what = "most are still booked, although their leases have ended"
	default:
		what = "most are offered"
	}
	return "no " + s.one() + " is free: " + what
}

// OutOfService returns the addresses that are reserved in a subnet and were declined: their clients go
// without.
func OutOfService(v storage.View, sub *config.CompiledSubnet) (out []lease.Lease) {
	for l := range v.Declined(sub.Prefix.Addr()) {
		if !sub.Prefix.Contains(l.Addr) {
			break
		}
		if _, reserved := sub.ReservationAt(l.Addr); reserved && backFrom(v, &l) > v.Clock() {
			out = append(out, l)
		}
	}
	return out
}

// Quarantine says of one of these what is the case, and what to do.
func Quarantine(v storage.View, l *lease.Lease) (what, remedy string) {
	s := Shortage{now: v.Clock(), reserved: *l, back: backFrom(v, l)}
	return s.reservedWords(), s.Remedy()
}

// uses says how the addresses are used, what can be changed first.
func (s *Shortage) uses() []string {
	var out []string
	add := func(n uint64, what string, next lease.Instant, until string) {
		if n == 0 {
			return
		}
		text := fmt.Sprintf("%d %s", n, what)
		if next != 0 {
			text += fmt.Sprintf(until, s.until(next))
		}
		out = append(out, text)
	}
	add(s.Released, "released, but still booked for their last clients", s.next[lease.Released], ", the first "+
		"%s")
	add(s.Declined, "declined and out of service", s.next[lease.Declined], ", the first %s")
	add(s.Silent, "still booked, although their leases have ended", s.next[lease.Expired], ", the first %s")
	add(s.Offered, "offered", s.next[lease.Offered], ", the first %s")
	add(s.Bound-min(s.Bound, s.Silent), "in use", 0, "")
	return out
}

// reservedWords says what keeps the client from its reserved address.
func (s *Shortage) reservedWords() string {
	l := &s.reserved
	text := l.Addr.String() + ", which is reserved for one client, is "
	if l.Status == lease.Declined {
		return text + "out of service " + s.until(s.back) + ": " + Accuser(l) + " found it in use"
	}
	return text + "kept for " + l.Client.String() + " " + s.until(s.back)
}

// Accuser names who had an address taken out of service.
func Accuser(l *lease.Lease) string {
	if storage.FoundInUse(l) {
		return "a node"
	}
	return l.Client.String()
}

// until says for how much longer.
func (s *Shortage) until(at lease.Instant) string {
	if at == lease.Never {
		return "without end"
	}
	return "for another " + Span(s.now.Until(at))
}

// Span writes a span for people: in hours and minutes where seconds do not matter.
func Span(d lease.Seconds) string {
	switch minutes := (uint64(d) + 59) / 60; {
	case d == lease.Infinite || d < 120:
		return config.FormatSeconds(d)
	case minutes < 120:
		return fmt.Sprintf("%dm", minutes)
	case minutes%60 == 0 || minutes >= 48*60:
		return fmt.Sprintf("%dh", (minutes+59)/60)
	default:
		return fmt.Sprintf("%dh%dm", minutes/60, minutes%60)
	}
}

// Remedy says what to do about it: never to make a pool larger that nobody uses up.
func (s *Shortage) Remedy() string {
	var parts []string
	add := func(when bool, text string) {
		if when {
			parts = append(parts, text)
		}
	}
	if l := &s.reserved; s.Reserved() {
		add(l.Status == lease.Declined, fmt.Sprintf("find the other device that uses %v, then put the address "+
			"back into service: dhcpctl lease clear-declined %v", l.Addr, l.Addr))
		add(l.Status != lease.Declined, fmt.Sprintf("find out who has %v: dhcpctl lease show %v", l.Addr, l.Addr))
		return sentence(parts)
	}
	switch {
	case s.Pools == 0:
		return "Reserve an address for the client, or add a pool to the subnet."
	case s.Open == 0:
		return "Compare the classes of the pools with those of the client: dhcpctl explain shows both."
	case s.recovers:
		return "Wait until the recovery ends, or end it early: see docs/operations/backup.md."
	case s.Free > 0:
		return "Nothing, unless it persists: the client asks again."
	}
	add(s.Released > 0, "set early-reuse: on in subnet "+joined(s.early)+", so that other clients get "+
		"released "+s.many()+" at once")
	add(s.Declined > 0, "find the devices that use the declined addresses (dhcpctl lease list --status "+
		"declined), then put these back into service: dhcpctl lease clear-declined --all; decline.quarantine "+
		"sets how long they are out of service")
	add(2*s.Silent >= s.Size, "shorten lease times, because "+s.many()+" stay booked for clients that have "+
		"left; dhcpctl lease delete ADDRESS --force frees that of a device that is off")
	inUse := s.Bound - min(s.Bound, s.Silent)
	enlarge := "enlarge the pool"
	if s.limited {
		enlarge = "raise the limit of the pool"
	}
	add(2*inUse >= s.Size, enlarge+", shorten the lease time, or find out which devices use so many "+s.many())
	add(len(parts) == 0, "wait: offered "+s.many()+" that are not accepted are free again within two minutes")
	return sentence(parts)
}

func joined(prefixes []netip.Prefix) string {
	words := make([]string, 0, len(prefixes))
	for _, p := range prefixes {
		words = append(words, p.String())
	}
	return strings.Join(words, " and ")
}

// sentence makes one of some remedies.
func sentence(parts []string) string {
	text := strings.Join(parts, "; ")
	return strings.ToUpper(text[:1]) + text[1:] + "."
}
