package storage

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// forecastPiece is the number of leases that RestoreWait reads at a time.
const forecastPiece = 1024

// RestoreWait says in a sentence how long a restore would close the pools, and names the setting or the lease
// that causes the longest wait. It returns "" if there are no pools. read calls its argument with the state
// to restore. RestoreWait reads little in each call, so that it does not delay a node that serves clients.
func RestoreWait(read func(func(View))) string {
	f := forecastRestore(read)
	if f == nil {
		return ""
	}
	pools := f.config.AllPools()
	if len(pools) == 0 {
		return ""
	}
	last := pools[0]
	earliest, latest := lease.Never, lease.Instant(0)
	for _, p := range pools {
		until := ViewOf(f.State).ClosedUntil(p)
		earliest = min(earliest, until)
		if until > latest {
			last = p
			latest = until
		}
	}
	const start = "a restore would close the pools to new clients"
	shortest := DescribeWait(f.clock, earliest)
	longest := DescribeWait(f.clock, latest)
	text := fmt.Sprintf("%s %s, because %s", start, longest, f.cause(last))
	if shortest != longest {
		text = fmt.Sprintf("%s %s or longer. The pool %v would stay closed longest, %s, because %s", start,
			shortest, last.Range, longest, f.cause(last))
	}
	if slices.ContainsFunc(pools, f.allowsLongerLease) {
		text += ". Only a probe protects a client that requests a longer lease after the last backup; a single " +
			"lease time, as in lease: 1h, rules that out"
	}
	return text
}

// allowsLongerLease reports whether a client of p can request a lease that outlasts the wait of p.
func (f *restoreForecast) allowsLongerLease(p *config.CompiledPool) bool {
	longest := f.config.Ceilings.At(p.Range.First).Asked
	return p.Range.First.Is4() && f.clock.Add(longest) > ViewOf(f.State).ClosedUntil(p)
}

// restoreForecast is a state that has only the waits of a recovery, with the leases that went into them.
type restoreForecast struct {
	*State
	running runningLeases
}

// forecastRestore returns the waits that a restore by this release would begin, or nil without a
// configuration.
func forecastRestore(read func(func(View))) *restoreForecast {
	f := &restoreForecast{running: newRunningLeases()}
	read(func(v View) { f.State = v.s.onlyWaits() })
	if f.config == nil {
		return nil
	}
	for from, more := netip.IPv4Unspecified(), true; more; {
		read(func(v View) { from, more = f.noteLeases(v, from) })
	}
	f.noteBackupLevel()
	f.level = Level
	f.awaitLeases(f.running)
	return f
}

// noteLeases notes a piece of the leases from an address on, and returns where the next piece begins.
func (f *restoreForecast) noteLeases(v View, from netip.Addr) (next netip.Addr, more bool) {
	count := 0
	for l := range v.Leases(from) {
		if count == forecastPiece {
			return l.Addr, true
		}
		count++
		if l.FreeFrom() > f.clock {
			f.running.note(f.config, &l)
		}
	}
	return netip.Addr{}, false
}

// cause names the setting or the lease for which pool p waits.
func (f *restoreForecast) cause(p *config.CompiledPool) string {
	c := f.config
	first := p.Range.First
	if len(p.Ranges) > 0 { // A prefix pool can begin with a subnet that it excludes.
		first = p.Ranges[0].First
	}
	highest := c.Ceilings.At(first)
	usual := f.grantsUnder(c).longest(highest)
	until := ViewOf(f.State).ClosedUntil(p)
	running, blamed := f.leaseBehind(p, until)
	var text string
	switch {
	case f.out(c, 0) == lease.Never:
		return "booking.grace or booking.pause has no end"
	case f.out(c, highest.Usual) == until:
		text = DescribeLeaseTime(c, p, highest.Usual)
	case highest.BOOTP != 0 && f.out(c, highest.BOOTP) == until:
		text = DescribeBOOTP(c, p, highest.BOOTP)
	case blamed:
		text = fmt.Sprintf("the lease time of %v is %s", running.addr, config.FormatSeconds(running.told))
		if running.addr.Is4() && running.told <= highest.Asked {
			text += " (a client can request up to lease.max)"
		}
	case f.out(c, usual) == until:
		key := "lease.min"
		if highest.KeepsExpiry {
			key = "keep-expiry"
		}
		text = fmt.Sprintf("the lease time can be %s (through %s, below feature level %d)",
			config.FormatSeconds(usual), key, feature.Ceilings)
	default:
		return "an earlier recovery has not ended"
	}
	if until == lease.Never {
		return text
	}
	factor := max(uint64(c.Booking.FactorPercent), factorOne)
	times := strings.TrimSuffix(fmt.Sprintf("%d.%02d", factor/100, factor%100), ".00")
	return fmt.Sprintf("%s. The wait is that time multiplied by booking.factor (%s), plus the grace period",
		text, times)
}

// leaseBehind returns the running lease that closes p until the given time. It can belong to a prefix pool
// that surrounds the subnet of p.
func (f *restoreForecast) leaseBehind(p *config.CompiledPool, until lease.Instant) (runningLease, bool) {
	for _, pool := range f.config.AllPools() {
		running, has := f.running.ofPool[pool]
		if has && pool.Range.Contains(p.Range.First) && f.out(f.config, running.told) == until {
			return running, true
		}
	}
	return runningLease{}, false
}

// onlyWaits returns a state with the fields of s that decide how long the pools are closed, and with no
// leases. It may be used while s changes, because the lists of waits are never changed in place.
func (s *State) onlyWaits() *State {
	return &State{
		level:  s.level,
		clock:  s.clock,
		config: s.config,
		recovery: recovery{
			until:       s.recovery.until,
			waits:       s.recovery.waits,
			slowPools:   s.recovery.slowPools,
			predecessor: s.recovery.predecessor,
		},
		leases: lease.NewTable(),
	}
}

// ClosedBy returns a warning for each pool of next that a running recovery would keep closed, if next adds
// the pool or prolongs its wait. read calls its argument with the current state, once and briefly.
func ClosedBy(read func(func(View)), next *config.Compiled) (warnings []string) {
	var s *State
	read(func(v View) { s = v.s.onlyWaits() })
	if !s.awaitsOldClients() {
		return nil
	}
	before := map[config.AddrRange]lease.Instant{}
	for _, p := range s.config.AllPools() {
		before[p.Range] = ViewOf(s).ClosedUntil(p)
	}
	s.awaitNewConfig(next)
	for _, p := range next.AllPools() {
		earlier, exists := before[p.Range]
		until := ViewOf(s).ClosedUntil(p)
		switch {
		case until <= earlier:
		case exists:
			warnings = append(warnings, fmt.Sprintf("after this change, the recovery closes the pool %v to new "+
				"clients %s, because the absent nodes may have granted such longer leases", p.Range,
				DescribeWait(s.clock, until)))
		default:
			warnings = append(warnings, fmt.Sprintf("the new pool %v is closed to new clients too, %s, because "+
				"the cluster is recovering and does not know whether its addresses are in use", p.Range,
				DescribeWait(s.clock, until)))
		}
	}
	return warnings
}
