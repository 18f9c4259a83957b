package storage

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file describes the waits of a recovery for operators: how long they last, and where the
// settings are that cause them. It computes no wait.

// DescribeWait says how long a wait lasts from now until end, rounded up to minutes.
func DescribeWait(now, end lease.Instant) string {
	if end == lease.Never {
		return "until you end the recovery"
	}
	return "for " + humanize.WaitInMinutes(int64(now.Until(end)))
}

// DescribeLeaseTime names the setting that gives clients that lease time for an address of p, without a
// request.
func DescribeLeaseTime(c *config.Compiled, p *config.CompiledPool, span lease.Seconds) string {
	origin := originOf(c, p, func(s *config.Settings) bool { return is(s.Lease.Default, span) })
	text := fmt.Sprintf("the lease time is %s (%s)", config.FormatSeconds(span), origin)
	if p.Effective.LeaseDefault < span && p.Subnet.Effective.LeaseDefault == span {
		text += " for any address that gets reserved"
	}
	return text
}

// DescribeBOOTP names the settings that give BOOTP clients of p that lease.
func DescribeBOOTP(c *config.Compiled, p *config.CompiledPool, span lease.Seconds) string {
	enabled := originOf(c, p, func(s *config.Settings) bool { return is(s.BOOTP.Dynamic, true) })
	timed := originOf(c, p, func(s *config.Settings) bool { return is(s.BOOTP.Lease, span) })
	if enabled == timed {
		return fmt.Sprintf("bootp.dynamic is on, and bootp.lease is %s (%s)", config.FormatSeconds(span), timed)
	}
	return fmt.Sprintf("bootp.dynamic is on (%s), and bootp.lease is %s (%s)", enabled,
		config.FormatSeconds(span), timed)
}

// is reports whether a key is set to a value.
func is[T comparable](key *T, value T) bool { return key != nil && *key == value }

// level is a level of the configuration, with the words that say where it is.
type level struct {
	place    string
	settings *config.Settings
}

// levelsOf yields the levels that can apply to an address of p: those from which p inherits, the classes, and
// the reservations. A reservation applies on its whole link.
func levelsOf(c *config.Compiled, p *config.CompiledPool) iter.Seq[level] {
	return func(yield func(level) bool) {
		more := true
		add := func(place string, s *config.Settings) { more = more && yield(level{place, s}) }
		for _, l := range slices.Backward(c.Levels(p.Subnet, p, nil, nil)) {
			if l.Settings == &c.Config.Settings {
				add("at the top of the configuration", l.Settings)
			} else {
				add("in "+l.Name, l.Settings)
			}
		}
		for i := range c.Config.Classes {
			if class := &c.Config.Classes[i]; c.IsClassOn(p.Subnet.Link, class.Name) {
				add("in class "+class.Name, &class.Settings)
			}
		}
		for _, sub := range p.Subnet.Link.Subnets {
			for _, r := range sub.Reserved {
				add("in the reservation for "+describeReservation(r.Reservation)+", on the same link", &r.Settings)
			}
		}
		for i := range c.Config.Reservations {
			r := &c.Config.Reservations[i]
			add("in the global reservation for "+describeReservation(r), &r.Settings)
		}
	}
}

// originOf names the first of the levels of p whose settings satisfy sets. A pool of addresses also waits for
// a prefix pool around it.
func originOf(c *config.Compiled, p *config.CompiledPool, sets func(*config.Settings) bool) string {
	for l := range levelsOf(c, p) {
		if sets(l.settings) {
			return "set " + l.place
		}
		for i := range l.settings.ByClass {
			if by := &l.settings.ByClass[i]; sets(&by.Settings) {
				return fmt.Sprintf("set by class for %s, %s", strings.Join(by.Classes, ", "), l.place)
			}
		}
	}
	for _, outer := range c.AllPools() {
		if !p.Subnet.Delegates && outer.Subnet.Delegates && outer.Range.Contains(p.Range.First) {
			return originOf(c, outer, sets)
		}
	}
	return "the default"
}

func describeReservation(r *config.Reservation) string {
	text := r.Names()[0] // Every reservation names a client.
	if r.Address.IsValid() {
		text += " at " + r.Address.String()
	}
	return text
}
