// Package waitwords describes the waits of a recovery for operators: how long they last, and where the
// settings are that cause them. It computes no wait.
//
// This package is pure.
package waitwords

import (
	"fmt"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// Duration says how long a wait lasts from now until end, rounded up to minutes.
func Duration(now, end lease.Instant) string {
	if end == lease.Never {
		return "until you end the recovery"
	}
	minutes := (int64(now.Until(end)) + 59) / 60
	if minutes < 60 {
		return fmt.Sprintf("for %dm", minutes)
	}
	return fmt.Sprintf("for %dh%dm", minutes/60, minutes%60)
}

// LeaseTime names the setting that gives clients of p that lease time without a request.
func LeaseTime(c *config.Compiled, p *config.CompiledPool, span lease.Seconds) string {
	return settingWords(c, p, "the lease time", span, func(s *config.Settings) *lease.Seconds {
		return s.Lease.Default
	})
}

// BOOTP names the settings that give BOOTP clients of p that lease.
func BOOTP(c *config.Compiled, p *config.CompiledPool, span lease.Seconds) string {
	enables := func(s *config.Settings) bool { return s.BOOTP.Dynamic != nil && *s.BOOTP.Dynamic }
	words := settingWords(c, p, "bootp.lease", span, func(s *config.Settings) *lease.Seconds {
		return s.BOOTP.Lease
	})
	return fmt.Sprintf("bootp.dynamic is on (%s), and %s", originOf(c, p, enables), words)
}

// settingWords says that a key has the value span for some clients of p, and where it is set.
func settingWords(c *config.Compiled, p *config.CompiledPool, key string, span lease.Seconds,
	value func(*config.Settings) *lease.Seconds,
) string {
	sets := func(s *config.Settings) bool { return value(s) != nil && *value(s) == span }
	return fmt.Sprintf("%s is %s (%s)", key, config.FormatSeconds(span), originOf(c, p, sets))
}

// originOf names a level that can apply to an address of p, and whose settings satisfy sets. It prefers the
// levels from which p inherits, then classes, then reservations, and then a prefix pool around p.
func originOf(c *config.Compiled, p *config.CompiledPool, sets func(*config.Settings) bool) string {
	has := func(s *config.Settings) bool {
		return sets(s) || slices.ContainsFunc(s.ByClass, func(by config.ClassSettings) bool {
			return sets(&by.Settings)
		})
	}
	for _, level := range slices.Backward(c.Levels(p.Subnet, p, nil, nil)) {
		switch {
		case !has(level.Settings):
		case level.Settings == &c.Config.Settings:
			return "set at the top of the configuration"
		default:
			return "set in " + level.Name
		}
	}
	for i := range c.Config.Classes {
		if class := &c.Config.Classes[i]; has(&class.Settings) {
			return "set in class " + class.Name
		}
	}
	for _, sub := range p.Subnet.Link.Subnets {
		for _, r := range sub.Reserved {
			if has(&r.Settings) {
				return fmt.Sprintf("set in the reservation for %s, which applies on its whole link",
					reservationWords(r.Reservation))
			}
		}
	}
	for i := range c.Config.Reservations {
		if r := &c.Config.Reservations[i]; has(&r.Settings) {
			return "set in the global reservation for " + reservationWords(r)
		}
	}
	for _, outer := range c.AllPools() {
		if !p.Subnet.Delegates && outer.Subnet.Delegates && outer.Range.Contains(p.Range.First) {
			return originOf(c, outer, sets)
		}
	}
	return "the default"
}

func reservationWords(r *config.Reservation) string {
	words := r.Names()[0] // Every reservation names a client.
	if r.Address.IsValid() {
		words += " at " + r.Address.String()
	}
	return words
}
