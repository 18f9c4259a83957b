package storage

import (
	"net/netip"

	"port67/internal/feature"
	"port67/internal/storage/statement"
	"port67/storage/config"
	"port67/storage/lease"
)

// marksReserved returns Lease.Reserved for a lease that e allows.
func (s *State) marksReserved(e entitlement) bool {
	return e.pool == nil && s.level >= feature.OldDevices
}

// markStoredLeases marks the leases of reserved devices, on the way to feature.OldDevices. A delegated
// prefix gets its mark at its next renewal.
func (s *State) markStoredLeases() {
	for _, a := range s.appendRecorded(ViewOf(s).ReservedAddresses()) {
		l, has := s.leases.Get(a)
		if !has || l.Reusable <= s.clock {
			continue
		}
		_, l.Reserved = s.promise(&l)
		if l.Reserved {
			s.leases.Put(l)
		}
	}
}

// leavesReservation reports whether a grant in sub takes the holder out of the reservation of its address,
// because the holder shows another place or class. before and after are its lease. The address has not passed
// to another device then, so the holder must not count as the former device.
func (s *State) leavesReservation(sub *config.CompiledSubnet, before, after *lease.Lease) bool {
	r, reserved := sub.ReservationAt(after.Addr)
	if !reserved || s.level < feature.LeftPlaces {
		return false
	}
	return statement.Lists(s.config, r.Reservation, before) && !statement.Lists(s.config, r.Reservation, after)
}

// unmarkLeftPlaces removes the marks of the leases whose holders may have left their reserved places, on the
// way to feature.LeftPlaces.
func (s *State) unmarkLeftPlaces() {
	if s.config == nil {
		return
	}
	var marked []lease.Lease
	for l := range ViewOf(s).Leases(netip.Addr{}) {
		if l.Reserved && l.Reusable > s.clock && s.mayHaveLeft(&l) {
			marked = append(marked, l)
		}
	}
	for _, l := range marked {
		l.Reserved = false
		s.leases.Put(l)
	}
}

func (s *State) mayHaveLeft(l *lease.Lease) bool {
	r := statement.ReservationAt(ViewOf(s), l)
	return r != nil && statement.MayHaveLeft(s.level, r, l) && !statement.Lists(s.config, r, l)
}

// Replaced reports whether identity.old-device-gone says that the holder of l is gone: the holder got the
// address by a reservation, and still blocks it, but the address is now reserved for another device.
func (v View) Replaced(l *lease.Lease) bool {
	granted := l.Status == lease.Bound || l.Status == lease.Released
	if !l.Reserved || !granted || l.FreeFrom() <= v.s.clock || !v.s.isPromisedAway(l) {
		return false
	}
	sub, _ := v.s.config.SubnetOf(l.Addr)
	gone := statement.Statement{Form: statement.BySetting, Now: statement.ReservationAt(v, l)}
	return sub.Link.Identity.OldDeviceGone && gone.Covers(v, l)
}
