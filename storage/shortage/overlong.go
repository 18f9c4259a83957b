package shortage

import (
	"fmt"
	"slices"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file finds pools whose clients have got more than the default lease time while lease.max is not
// set, and says which line prevents that. Alarms and dhcpctl doctor show the advice.

// overlongScanMax is the maximum number of leases that LeaseMaxAdvice reads, which takes about a millisecond.
const overlongScanMax = 4096

// LeaseMaxAdvice returns the advice for the first of the pools that has an overlong lease, or "". The text
// has no counts, so pools with the same cause have the same text.
func LeaseMaxAdvice(v storage.View, pools []*config.CompiledPool) string {
	left := overlongScanMax
	changed := v.Configured() // An earlier lease may have got the default of an earlier configuration.
	for _, p := range pools {
		// A DHCPv6 client cannot choose its lease time.
		if p.Range.First.Is6() || p.Effective.LeaseMax <= p.Effective.LeaseDefault {
			continue
		}
		levels := v.Config().Levels(p.Subnet, p, nil, nil)
		if allowsMore(levels) {
			continue
		}
		intended := timesOfClasses(v.Config(), p.Subnet.Link, levels)
		for l := range v.Leases(p.Range.First) {
			if !p.Range.Contains(l.Addr) {
				break
			}
			left--
			if left < 0 {
				return ""
			}
			if l.Last >= changed && isLonger(v, p, &l) && !slices.Contains(intended, l.AckedTime) {
				return fmt.Sprintf("clients have leases of more than %s, and can ask for up to %s because "+
					"lease.max is not set: %s", config.FormatSeconds(p.Effective.LeaseDefault),
					config.FormatSeconds(p.Effective.LeaseMax), remedy(v, p, levels))
			}
		}
	}
	return ""
}

// allowsMore reports whether the operator has chosen a maximum above the default. A maximum that equals the
// default of its level is no such choice, although an inner level with a shorter default inherits it.
func allowsMore(levels []config.Level) bool {
	for _, level := range slices.Backward(levels) {
		if l := level.Settings.Lease; l.Max != nil {
			return l.Default == nil || *l.Default != *l.Max
		}
	}
	return false
}

// timesOfClasses returns the defaults and maximums that classes get on a link. A lease does not record its
// classes, so a lease with such a time counts as intended.
func timesOfClasses(c *config.Compiled, link *config.Link, levels []config.Level) (times []lease.Seconds) {
	add := func(l *config.LeaseTimes) {
		for _, t := range []*lease.Seconds{l.Default, l.Max} {
			if t != nil && !slices.Contains(times, *t) {
				times = append(times, *t)
			}
		}
	}
	for i := range c.Config.Classes {
		if class := &c.Config.Classes[i]; c.IsClassOn(link, class.Name) {
			add(&class.Lease)
		}
	}
	for _, level := range levels {
		for i := range level.Settings.ByClass {
			add(&level.Settings.ByClass[i].Lease)
		}
	}
	return times
}

// isLonger reports whether l blocks an address of p with a lease time that clients get only on request.
func isLonger(v storage.View, p *config.CompiledPool, l *lease.Lease) bool {
	if l.AckedTime <= p.Effective.LeaseDefault || l.AckedTime > p.Effective.LeaseMax {
		return false
	}
	_, reserved := p.Subnet.ReservationAt(l.Addr)
	return !reserved && !l.BOOTP && l.FreeFrom() > v.Clock()
}

// remedy returns the line to write, and its place. A single time replaces the default where the default is
// set. The key max belongs in the pool or its subnet, because max would conflict with other, longer defaults.
func remedy(v storage.View, p *config.CompiledPool, levels []config.Level) string {
	origin := levels[0]
	for _, level := range levels {
		if level.Settings.Lease.Default != nil {
			origin = level
		}
	}
	usual, written := config.FormatSeconds(p.Effective.LeaseDefault), origin.Settings.Lease
	place := "subnet " + p.Subnet.Home().Prefix.String()
	if p.Lease.Default != nil {
		place = origin.Name
	}
	if written != (config.LeaseTimes{Default: written.Default}) {
		return fmt.Sprintf("add max: %s to the key lease of %s", usual, place)
	}
	if v.Level() < feature.SingleLease {
		return fmt.Sprintf("write lease: {default: %s, max: %[1]s} in %s", usual, place)
	}
	if origin == levels[0] {
		return fmt.Sprintf("write lease: %s at the top of the configuration", usual)
	}
	return fmt.Sprintf("write lease: %s in %s", usual, origin.Name)
}
