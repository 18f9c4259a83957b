package storage

import (
	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// A lease is firm or revocable, and the log stores which at each grant. A firm booking is a promise: no other
// client gets the address before R, so any node and any young backup may repeat it. A revocable lease can go
// to another client before R, so only the log grants it to a client that boots (safety.md §3).

// termsFor returns the terms on which the current settings grant l, a lease in sub. sub is nil if no subnet
// contains the address.
func termsFor(sub *config.CompiledSubnet, l *lease.Lease) lease.Terms {
	if sub == nil {
		return lease.Firm
	}
	r, reserved := sub.ReservationAt(l.Addr)
	declared := sub.EarlyReuse || reserved && (r.OneDevice || l.Addr.Is6() && sub.Link.Identity.CardHandover)
	if l.Firmware || declared && l.SharedUntil == 0 {
		return lease.Revocable
	}
	return lease.Firm
}

// stateTerms stores the terms of l before its booking is raised. A firm promise that was made earlier stays
// in force until it ends, because a node or a backup may know of nothing later.
func (s *State) stateTerms(sub *config.CompiledSubnet, l *lease.Lease) {
	if s.before(feature.FirmLeases) {
		return
	}
	until := firmUntil(l)
	if l.Firmware && s.provisional(l) {
		until = 0 // The booking has never been firm.
	}
	l.Terms, l.FirmUntil = termsFor(sub, l), 0
	if l.Terms == lease.Revocable && until > s.clock {
		l.FirmUntil = until
	}
}

// firmUntil returns the end of the last firm promise for the address of l.
func firmUntil(l *lease.Lease) lease.Instant {
	if l.Terms == lease.Firm {
		return l.Reusable
	}
	return l.FirmUntil
}

// mayRevoke reports whether no firm promise keeps the address of l from other clients.
func (s *State) mayRevoke(l *lease.Lease) bool { return firmUntil(l) <= s.clock }

// revocable reports whether the log may give the address of l, in sub, to another client before R, so that an
// outdated copy of l does not prove who has the address. Below feature.FirmLeases the settings decide.
func revocable(sub *config.CompiledSubnet, l *lease.Lease) bool {
	if l.Terms == lease.Unstated {
		return termsFor(sub, l) == lease.Revocable
	}
	return l.Terms == lease.Revocable
}

// needsLog reports whether l, a lease in sub, is revocable or may still become so.
func (s *State) needsLog(sub *config.CompiledSubnet, l *lease.Lease) bool {
	return revocable(sub, l) || s.provisional(l)
}

// Revocable reports whether only the log may grant l to a client that boots.
func (v View) Revocable(l *lease.Lease) bool {
	sub, ok := v.s.config.SubnetOf(l.Addr)
	return ok && v.s.needsLog(sub, l)
}
