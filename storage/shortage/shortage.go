// Package shortage explains why clients get no address: how many addresses are in use, released, declined or
// offered, when they become free, and how to free them sooner. Logs, explanations, alarms and lists all use
// its texts.
//
// This package is pure.
package shortage

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/blocked"
)

// Client describes a client that gets no address. The zero Client represents any new client.
type Client struct {
	// Reservation is the client's reservation on the link, or nil.
	Reservation *config.CompiledReservation
	// Classes lists the client's classes. If it is nil, all pools are included.
	Classes []string
	// Without is true if the client got no address. In that case any lease on the reserved address blocks the
	// client. Otherwise only a quarantine blocks it, because the lease may be the client's own.
	Without bool
	// Prefixes is true if the client is a router that requests a prefix instead of an address.
	Prefixes bool
	// Offered holds the addresses that nodes have on offer without a log entry. It may be nil.
	Offered *lease.Space
}

// Shortage describes the availability of a link's addresses for one client.
type Shortage struct {
	Link string
	// prefixes is true if the counts are of delegated prefixes. limited is true if a pool's size is set by its
	// limit.
	prefixes, limited bool
	// Pools is the number of pools on the link, and Open the number of pools that are open to the client.
	Pools, Open int
	// Dated names a pool that a date closes to the client, and that date. It may be empty.
	Dated string
	// Size is the number of addresses in the open pools, and Free the number that a new client can get.
	Size, Free uint64
	// Bound, Released, Declined and Offered count the other addresses by status.
	Bound, Released, Declined, Offered uint64
	// Silent counts the addresses in Bound whose leases have ended without a renewal.
	Silent uint64
	// closed counts the addresses that would be free if their pools did not wait for the end of a recovery.
	closed uint64
	// open are the pools that are open to the client, and full are the open pools without a free address.
	open, full []*config.CompiledPool
	// next holds, for each lease.Status, the time at which the first address with that status becomes free, or 0
	// if there is none.
	next [lease.Declined + 1]lease.Instant
	// doubted counts the released addresses that early-reuse has not freed (safety.md P8).
	doubted uint64
	// early are the subnets in which early-reuse would free addresses.
	early []netip.Prefix
	// overlong is the advice about leases that are longer than the default. It may be empty.
	overlong string
	// boots is true if the clients of an open pool may get a boot file.
	boots bool
	// reserved says what blocks the client's reserved address.
	reserved blocked.Block
	now      lease.Instant
	// recovers is true if all open pools wait for the end of a recovery, and waits is true if any of them does.
	recovers, waits bool
}

// scanMax is the maximum number of leases of a link that are scanned, which takes about a millisecond.
const scanMax = 4096

// Of returns the availability of a link's addresses for a client, at the view's clock. It normally only reads
// counters. If no address is free, it also scans up to scanMax leases.
func Of(v storage.View, link *config.Link, c Client) Shortage {
	s := Shortage{Link: link.Name, now: v.Clock(), prefixes: c.Prefixes}
	if r := c.Reservation; r != nil && r.Address.IsValid() {
		var finder blocked.Finder
		if c.Without {
			s.reserved = finder.For(v, r.Reservation, &lease.Lease{})
		} else if k := finder.Of(v, r.Reservation); k.Cause == blocked.Declined {
			s.reserved = k
		}
	}
	for _, sub := range link.Subnets {
		if sub.Delegates != c.Prefixes {
			continue
		}
		for _, p := range sub.Pools {
			s.Pools++
			if c.Classes != nil && !(sub.Open(c.Classes) && p.Open(c.Classes)) {
				if why := p.ClosedByDate(c.Classes); why != "" {
					s.Dated = "pool " + p.Range.String() + " " + why
				}
				continue
			}
			s.open = append(s.open, p)
			s.count(v, p)
		}
	}
	s.Open = len(s.open)
	usable := func(p *config.CompiledPool) bool { return v.ClosedUntil(p) == 0 }
	s.recovers = s.Open > 0 && !slices.ContainsFunc(s.open, usable)
	if s.Free > 0 && c.Offered != nil {
		s.countOffers(v, c.Offered)
	}
	if s.Free == 0 && !s.recovers {
		s.scan(v, s.open)
		s.overlong = LeaseMaxAdvice(v, s.open)
		s.boots = !c.Prefixes && slices.ContainsFunc(s.open, func(p *config.CompiledPool) bool {
			return hasBootFile(v.Config(), p)
		})
	}
	return s
}

// hasBootFile reports whether all clients of p get a boot file, or those of some class.
func hasBootFile(c *config.Compiled, p *config.CompiledPool) bool {
	found := p.Effective.BootFile != ""
	for i := range c.Config.Classes {
		found = found || c.Config.Classes[i].BootFile != ""
	}
	for _, level := range c.Levels(p.Subnet, p, nil, nil) {
		for i := range level.Settings.ByClass {
			found = found || level.Settings.ByClass[i].BootFile != ""
		}
	}
	return found
}

// count adds the usage of a pool to s.
func (s *Shortage) count(v storage.View, p *config.CompiledPool) {
	u := Usage(v, p)
	u.Size = max(u.Size, u.Held) // The limit may have been lowered.
	s.limited = s.limited || p.Limit > 0 && u.Size >= p.Limit
	s.Size = max(s.Size, s.Size+u.Size) // The sum of two pools can overflow.
	free := u.Size - u.Held
	if v.ClosedUntil(p) != 0 {
		s.closed, s.waits, free = max(s.closed, s.closed+free), true, 0
	}
	if free == 0 {
		s.full = append(s.full, p)
	}
	s.Free = max(s.Free, s.Free+free)
	s.Bound += u.Bound
	s.Declined += u.Declined
	s.Offered += u.Held - u.Bound - u.Declined - u.Released
	s.Released += u.Released
	home := p.Subnet.Home().Prefix
	if u.Released > 0 && !p.Subnet.EarlyReuse && !slices.Contains(s.early, home) {
		s.early = append(s.early, home)
	}
}

// scan determines when the first address of each status becomes free, and counts the leases that have ended.
func (s *Shortage) scan(v storage.View, pools []*config.CompiledPool) {
	left := scanMax
	for _, p := range pools {
		for l := range v.Leases(p.Range.First) {
			left--
			if left < 0 || !p.Range.Contains(l.Addr) {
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
			if status == lease.Released && l.Withheld == l.Reusable && s.Offered > 0 {
				s.doubted, s.Offered = s.doubted+1, s.Offered-1
			}
			if next := &s.next[status]; *next == 0 || l.FreeFrom() < *next {
				*next = l.FreeFrom()
			}
		}
	}
}

// silent reports whether the bound lease l has ended, as far as the log shows. A node may have answered a
// renewal without writing to the log, but only while at least one and a half lease times of the booking
// remained.
func silent(l *lease.Lease, now lease.Instant) bool {
	return l.Remaining(now) == 0 && (now >= l.Booked || 2*uint64(now.Until(l.Booked)) < uint64(l.AckedTime))
}

// Lacks reports whether the client's reserved address is blocked or no address is free.
func (s *Shortage) Lacks() bool { return s.Reserved() || s.Free == 0 }

// Reserved reports whether the client's reserved address is blocked.
func (s *Shortage) Reserved() bool { return s.reserved.Lease.Addr.IsValid() }

// one returns "address" or "prefix", and many returns the plural.
func (s *Shortage) one() string {
	if s.prefixes {
		return "prefix"
	}
	return "address"
}

func (s *Shortage) many() string { return s.one() + "es" }

// What describes the shortage, with counts and times.
func (s *Shortage) What() string {
	var parts []string
	if s.Reserved() {
		parts = append(parts, s.describeReserved())
	}
	switch {
	case s.Pools == 0:
		parts = append(parts, s.Link+" has no pools: clients there only get reserved addresses")
	case s.Open == 0:
		parts = append(parts, "no pool of "+s.Link+" is open to the client's classes")
	case s.recovers:
		parts = append(parts, "new clients get no address while the cluster recovers after a restore")
	case s.waits && s.Free == 0:
		parts = append(parts, "new clients get no address from some pools of "+s.Link+" while the cluster "+
			"recovers after a restore, and the other pools are full: "+strings.Join(s.uses(), ", "))
	case s.Free > 0:
		parts = append(parts, fmt.Sprintf("%d of %d %s of %s are free, or offered by a node for up to two "+
			"minutes", s.Free, s.Size, s.many(), s.place()))
	case s.Size == 0:
		parts = append(parts, "all pool "+s.many()+" of "+s.place()+" are reserved or excluded")
	default:
		none := fmt.Sprintf("none of the %d %s of %s is free", s.Size, s.many(), s.place())
		if s.Size == 1 {
			none = "the only " + s.one() + " of " + s.place() + " is not free"
		}
		parts = append(parts, none+": "+strings.Join(s.uses(), ", "))
	}
	return strings.Join(parts, "; ")
}

// Brief describes the shortage for alarms. It omits counts and times, so the text changes only when the cause
// does.
func (s *Shortage) Brief() string {
	inUse := s.Bound - min(s.Bound, s.Silent)
	what := "most are in use"
	switch most := max(inUse, s.Released+s.doubted, s.Declined, s.Silent, s.Offered, s.closed); most {
	case 0:
		what = "all are reserved or excluded"
	case inUse:
	case s.closed:
		what = "most wait for the end of the recovery"
	case s.Released + s.doubted:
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

// OutOfService returns the leases of a subnet's reserved addresses that are in quarantine. The clients of
// these reservations cannot get their addresses.
func OutOfService(v storage.View, sub *config.CompiledSubnet) (out []lease.Lease) {
	var finder blocked.Finder
	for l := range v.Declined(sub.Prefix.Addr()) {
		if !sub.Prefix.Contains(l.Addr) {
			break
		}
		if finder.At(v, l.Addr).Cause == blocked.Declined {
			out = append(out, l)
		}
	}
	return out
}

// Quarantine returns the description and the remedy for a lease from OutOfService.
func Quarantine(v storage.View, l *lease.Lease) (what, remedy string) {
	s := Shortage{now: v.Clock(), reserved: new(blocked.Finder).At(v, l.Addr)}
	return s.describeReserved(), s.Remedy()
}

// uses describes how the addresses are used, starting with the uses that an operator can change.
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
	add(s.doubted, "released right after a repeated request, and still booked in spite of early-reuse",
		s.next[lease.Released], ", the first %s")
	add(s.Declined, "declined and out of service", s.next[lease.Declined], ", the first %s")
	add(s.Silent, "still booked, although their leases have ended", s.next[lease.Expired], ", the first %s")
	add(s.closed, "waiting for the end of the recovery", 0, "")
	add(s.Offered, "offered", s.next[lease.Offered], ", the first %s")
	add(s.Bound-min(s.Bound, s.Silent), "in use", 0, "")
	return out
}

// describeReserved describes why the client cannot get its reserved address.
func (s *Shortage) describeReserved() string { return s.reserved.Reason(s.until(s.reserved.Until)) }

// until describes the time that remains until at.
func (s *Shortage) until(at lease.Instant) string {
	if at == lease.Never {
		return "permanently"
	}
	return "for another " + Span(s.now.Until(at))
}

// Span formats a duration for people. From two minutes on, it rounds up to minutes or hours.
func Span(d lease.Seconds) string {
	if d == lease.Infinite || d < 120 {
		return config.FormatSeconds(d)
	}
	return humanize.WaitInMinutesOrHours(int64(d))
}

// Remedy returns what to do about the shortage. It advises a larger pool only if at least half of the
// addresses are in use.
func (s *Shortage) Remedy() string {
	var parts []string
	add := func(when bool, text string) {
		if when {
			parts = append(parts, text)
		}
	}
	if s.Reserved() {
		return sentence([]string{s.reserved.Remedy()})
	}
	switch {
	case s.Pools == 0:
		return "Reserve an address for the client, or add a pool to the subnet."
	case s.Open == 0 && s.Dated != "":
		return "The " + s.Dated + ". Change or remove that date, or add a pool."
	case s.Open == 0:
		return "Compare the classes of the pools with those of the client: dhcpctl explain shows both."
	case s.recovers:
		return "Wait until the recovery ends, or end it early: see docs/operations/backup.md."
	case s.Free > 0:
		return "Nothing, unless it persists: the client will retry."
	case s.Size == 0:
		return "Enlarge the pool. If only clients with reservations should be served, remove the pool."
	}
	add(s.overlong != "", s.overlong)
	early := strings.Join(humanize.Each(s.early, netip.Prefix.String), " and ")
	add(len(s.early) > 0, "set early-reuse: on in subnet "+early+", so that later leases are free "+
		"as soon as they are released")
	add(s.Released+s.doubted > 0, "if the clients that released "+s.many()+" are gone, free each "+s.one()+": "+
		"dhcpctl lease delete ADDRESS --force")
	add(s.Declined > 0, "find the devices that use the declined addresses (dhcpctl lease list --status "+
		"declined), then put the addresses back into service: dhcpctl lease clear-declined --all, with --force "+
		"to end their bookings too; decline.quarantine sets how long they are out of service")
	add(2*s.Silent >= s.Size, "shorten lease times, because "+s.many()+" stay booked for clients that have "+
		"left; dhcpctl lease delete ADDRESS --force frees the address of a device that is switched off")
	inUse := s.Bound - min(s.Bound, s.Silent)
	enlarge := "enlarge the pool"
	if s.limited {
		enlarge = "raise the limit of the pool"
	}
	add(2*inUse >= s.Size, enlarge+", shorten the lease time, or find out which devices use so many "+s.many())
	add(s.boots && len(parts) > 0 && 2*s.Bound >= s.Size, "a pool for network boot must hold all "+
		"machines that start within the lease time and the grace period")
	add(s.closed > 0, "wait until the recovery ends, or end it early: see docs/operations/backup.md")
	add(len(parts) == 0, "wait: offered "+s.many()+" that are not accepted are free again within two minutes")
	return sentence(parts)
}

// sentence joins remedies into one sentence.
func sentence(parts []string) string {
	text := strings.Join(parts, "; ")
	return strings.ToUpper(text[:1]) + text[1:] + "."
}
