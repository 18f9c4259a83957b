package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/storage/lease"
)

// The maximum of a single lease time rises during inheritance instead of parsing, because one class applies
// in subnets with different times.
//
// If no level sets lease.max, a client gets at most its default lease time. A recovery waits for the default
// lease times, so it then covers every lease. The maximum is found after all levels and classes, and is never
// stored, because a subnet with a short default would otherwise inherit the long maximum of an outer level.
// In a class or a reservation, a default of more than a day raises the shorter maximum of a subnet or pool,
// because existing files depend on that for classes and global reservations.

// oneDay is the lease.max of a cluster below feature.DefaultAsMax, if no level sets that key.
const oneDay lease.Seconds = 86400

// leaseBounds are the lease times of one level after inheritance.
type leaseBounds struct {
	least, usual lease.Seconds
	most         lease.Seconds // 0 if no level sets it; see longest
	single       bool          // most comes from the form lease: 1h
	former       bool          // the rules below feature.DefaultAsMax apply
}

// longest returns the longest time that a client can get by requesting one.
func (b leaseBounds) longest() lease.Seconds { return cmp.Or(b.most, b.usual) }

func (e *Effective) leaseBounds() leaseBounds {
	b := leaseBounds{least: e.LeaseMin, usual: e.LeaseDefault, single: e.singleLease, former: e.formerMax}
	if e.hasMax {
		b.most = e.LeaseMax
	}
	return b
}

// HasLeaseMax reports whether LeaseMax is a time of its own. Otherwise it follows LeaseDefault.
func (e *Effective) HasLeaseMax() bool { return e.hasMax }

func (e *Effective) setLeaseBounds(b leaseBounds) {
	e.LeaseMin = b.least
	e.LeaseMax = b.longest()
	e.hasMax = b.most != 0
	e.singleLease = b.single
}

// under returns the result of applying l on top of b. A single lease time lowers a longer minimum, and its
// maximum rises to a longer default of an inner level. Any maximum rises to a default of more than a day,
// which needs no max next to it.
func (b leaseBounds) under(l *LeaseTimes) leaseBounds {
	override(&b.least, l.Min)
	override(&b.usual, l.Default)
	if l.Single {
		b.least = min(b.least, b.usual)
	}
	long := !b.former && l.Default != nil && *l.Default > oneDay
	if l.Max != nil {
		b.most, b.single = *l.Max, l.Single
	} else if b.single || long && b.most != 0 {
		b.most = max(b.most, b.usual)
	}
	return b
}

// FitLeaseTimes adjusts an unset default or min to fit the configured values, so that a default of one minute
// needs no explicit min. Code that reads user input calls it before Validate. It does not change values that
// are already consistent.
func (c *Config) FitLeaseTimes() { c.FitLeaseTimesUnder(new(LeaseTimes)) }

// FitLeaseTimesUnder is FitLeaseTimes for the text of a part. main has the fitted times of the main text.
func (c *Config) FitLeaseTimesUnder(main *LeaseTimes) {
	top := unsaid(defaultSettings()).with(main)
	c.adjustLeaseTimes(top, func(outer leaseTime, l *LeaseTimes) leaseTime {
		t := outer.with(l)
		if *l == (LeaseTimes{}) {
			return t
		}
		if !t.saidUsual {
			follow(&l.Default, &t.usual, max(min(t.usual, t.longest()), t.least))
		}
		if !t.saidLeast {
			follow(&l.Min, &t.least, min(t.least, t.usual))
		}
		return t
	})
}

// adjustLeaseTimes calls adjust for each level of one text, the outer levels first. adjust returns the lease
// times that inner levels inherit.
func (c *Config) adjustLeaseTimes(top leaseTime, adjust func(leaseTime, *LeaseTimes) leaseTime) {
	fit := func(outer leaseTime, s *Settings) leaseTime {
		t := adjust(outer, &s.Lease)
		for i := range s.ByClass {
			adjust(t, &s.ByClass[i].Lease)
		}
		return t
	}
	global := fit(top, &c.Settings)
	for i := range c.Classes {
		fit(global, &c.Classes[i].Settings)
	}
	networks := make(map[netip.Prefix]leaseTime)
	for i := range c.SharedNetworks {
		in := fit(global, &c.SharedNetworks[i].Settings)
		for _, p := range c.SharedNetworks[i].Subnets {
			networks[p] = in
		}
	}
	for i := range c.Subnets {
		s, outer := &c.Subnets[i], global
		if in, ok := networks[s.Prefix]; ok {
			outer = in
		}
		outer = fit(outer, &s.Settings)
		for j := range s.Pools {
			fit(outer, &s.Pools[j].Settings)
		}
		for j := range s.Reservations {
			fit(outer, &s.Reservations[j].Settings)
		}
	}
	for i := range c.Reservations {
		fit(global, &c.Reservations[i].Settings)
	}
}

// leaseTime holds the effective lease times of one level, and which of them are configured at that level or
// above.
type leaseTime struct {
	leaseBounds
	saidLeast, saidUsual, saidMost bool
}

// unsaid returns the lease times above all levels.
func unsaid(defaults *Effective) leaseTime { return leaseTime{leaseBounds: defaults.leaseBounds()} }

// with returns the result of applying l on top of t.
func (t leaseTime) with(l *LeaseTimes) leaseTime {
	t.leaseBounds = t.under(l)
	t.saidLeast = t.saidLeast || l.Min != nil
	t.saidUsual = t.saidUsual || l.Default != nil
	t.saidMost = t.saidMost || l.Max != nil
	return t
}

// follow sets an unconfigured lease time to the value to, unless it already has that value.
func follow(said **lease.Seconds, is *lease.Seconds, to lease.Seconds) {
	if to != *is {
		*said, *is = &to, to
	}
}

// placedBounds are the lease times of a subnet or a pool.
type placedBounds struct {
	leaseBounds
	where string
}

// minimumsAboveMaximums warns of reservations whose lease.min exceeds the longest lease time in a subnet or a
// pool where they apply. Validation compares a reservation only with the level that lists it.
func (v *validator) minimumsAboveMaximums() {
	const site = ""
	linkOf := func(s *Subnet) string {
		if n, shared := v.networkOf[s.Prefix]; shared {
			return v.config.SharedNetworks[n].Name
		}
		return s.Prefix.String()
	}
	placesOn := map[string][]placedBounds{} // one place for each set of times
	v.eachLeaseBounds(func(s *Subnet, where string, b leaseBounds) {
		for _, link := range []string{site, linkOf(s)} {
			known := slices.ContainsFunc(placesOn[link], func(p placedBounds) bool { return p.leaseBounds == b })
			if !known && s.Prefix.Addr().Is4() { // A DHCPv6 client requests no lease time.
				placesOn[link] = append(placesOn[link], placedBounds{b, where})
			}
		}
	})
	v.minimumsIn("reservations", v.config.Reservations, placesOn[site])
	for i := range v.config.Subnets {
		if s := &v.config.Subnets[i]; s.Prefix.Addr().Is4() {
			v.minimumsIn(fmt.Sprintf("subnets[%d].reservations", i), s.Reservations, placesOn[linkOf(s)])
		}
	}
}

// minimumsIn is minimumsAboveMaximums for one list of reservations, which apply in places.
func (v *validator) minimumsIn(path string, list []Reservation, places []placedBounds) {
	for i := range list {
		if list[i].Lease.Min == nil {
			continue
		}
		for _, p := range places {
			b := p.under(&list[i].Lease)
			if most := max(b.most, b.usual); b.least > most {
				v.problem(fmt.Sprintf("%s[%d].lease.min", path, i), "%s is longer than %s, the longest lease time in "+
					"%s, so the client gets at most %[2]s there: also set default and max in the reservation",
					FormatSeconds(b.least), FormatSeconds(most), p.where)
				break
			}
		}
	}
}

// ParseTimer reads T1 or T2: a percentage of the lease time, or a fixed duration. The other result is nil.
func ParseTimer(s string) (share *Permille, after *lease.Seconds, err error) {
	if strings.HasSuffix(strings.TrimSpace(s), "%") {
		p, err := ParsePermille(s)
		return &p, nil, err
	}
	d, err := ParseSeconds(s)
	switch {
	case err != nil:
		return nil, nil, fmt.Errorf("%w, or a percentage of the lease time such as 50%%", err)
	case d == 0 || d == lease.Infinite:
		return nil, nil, errors.New("must be a time within the lease, such as 15m or 50%")
	}
	return nil, &d, nil
}

// FormatTimer formats a timer in the syntax of ParseTimer. It returns "" if both arguments are nil.
func FormatTimer(share *Permille, after *lease.Seconds) string {
	switch {
	case after != nil:
		return FormatSeconds(*after)
	case share != nil:
		return share.String()
	}
	return ""
}

// timerFields are the fields of T1 or T2 in Settings and in Effective.
type timerFields struct {
	share   **Permille
	after   **lease.Seconds
	inShare *Permille
	inAfter *lease.Seconds
	in6     *Permille // the percentage for IPv6, if IPv6 has another default; otherwise nil
}

// timer returns the setting T1 or T2, which is a percentage or a duration. The innermost level that sets
// either wins.
func timer(at func(*Settings, *Effective) timerFields) value {
	nothing, nowhere := new(Settings), new(Effective)
	read := func(f timerFields, text string) error {
		share, after, err := ParseTimer(text)
		if err == nil {
			*f.share, *f.after = share, after
		}
		return err
	}
	inherit := func(f timerFields) {
		if *f.share != nil {
			*f.inShare, *f.inAfter = **f.share, 0
			override(f.in6, *f.share)
		}
		override(f.inAfter, *f.after)
	}
	return value{
		field: field[Settings]{
			Kind: "percentage of the lease time, or duration",
			Said: func(s *Settings) bool { f := at(s, nowhere); return *f.share != nil || *f.after != nil },
			Read: func(s *Settings, text string) error { return read(at(s, nowhere), text) },
			Write: func(s *Settings) string {
				f := at(s, nowhere)
				return FormatTimer(*f.share, *f.after)
			},
		},
		inherit: func(e *Effective, s *Settings) { inherit(at(s, e)) },
		preset: func(e *Effective, text string) error {
			own := new(Settings)
			err := read(at(own, e), text)
			inherit(at(own, e))
			return err
		},
		holds: func(e *Effective) (string, bool) {
			f := at(nothing, e)
			if *f.inAfter != 0 {
				return FormatSeconds(*f.inAfter), false
			}
			return f.inShare.String(), false
		},
	}
}

// timers checks T1 and T2 together with the values that this level inherits.
func (v *validator) timers(path string, s *Settings, e *Effective) {
	key := ".t1"
	if s.T1 == nil && s.T1After == nil {
		key = ".t2"
	}
	if (s.T1 != nil || s.T2 != nil) && (e.T1 == 0 || e.T1 >= e.T2 || e.T2 >= 1000) {
		v.problem(path+key, "T1 %s and T2 %s: T1 must be above 0%%, T2 above T1 and below 100%%", e.T1, e.T2)
	}
	for _, t := range []struct {
		key   string
		share *Permille
		after *lease.Seconds
	}{{".t1", s.T1, s.T1After}, {".t2", s.T2, s.T2After}} {
		if t.after != nil && (*t.after == 0 || t.share != nil) {
			v.problem(path+t.key, "use either a duration above 0s or a percentage of the lease time, not both")
		}
	}
	if (s.T1After != nil || s.T2After != nil) && e.T1After != 0 && e.T2After != 0 && e.T1After >= e.T2After {
		v.problem(path+key, "T1 after %s and T2 after %s: T2 must come later", FormatSeconds(e.T1After),
			FormatSeconds(e.T2After))
	}
}

// HasLongerDefault reports whether a pool, a reservation or a class of s sets a default lease time above t,
// without a maximum of its own.
func (s *Subnet) HasLongerDefault(t lease.Seconds) bool {
	inner := Config{Settings: Settings{ByClass: s.ByClass}}
	inner.Subnets = []Subnet{{Pools: s.Pools, Reservations: s.Reservations}}
	return inner.anywhere(func(level *Settings) bool {
		return level.Lease.Max == nil && level.Lease.Default != nil && *level.Lease.Default > t
	})
}
