package storage

import (
	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/olddevice"
)

// marksReserved returns Lease.Reserved for a lease that e allows.
func (s *State) marksReserved(e entitlement) bool {
	return e.pool == nil && !s.before(feature.OldDevices)
}

// leavesReservation reports whether a grant in sub takes the holder out of the reservation of its address,
// because the holder shows another place or class. before and after are its lease. The address has not passed
// to another device then, so the holder must not count as the former device.
func (s *State) leavesReservation(sub *config.CompiledSubnet, before, after *lease.Lease) bool {
	r, reserved := sub.ReservationAt(after.Addr)
	if !reserved || s.before(feature.LeftPlaces) {
		return false
	}
	return olddevice.Lists(s.config, r.Reservation, before) && !olddevice.Lists(s.config, r.Reservation, after)
}

// Replaced reports whether identity.old-device-gone says that the holder of l is gone: the holder got the
// address by a reservation, and still blocks it, but the address is now reserved for another device.
func (v View) Replaced(l *lease.Lease) bool {
	granted := l.Status == lease.Bound || l.Status == lease.Released
	if !l.Reserved || !granted || l.FreeFrom() <= v.s.clock || !v.s.isReservedForOther(l) {
		return false
	}
	sub, _ := v.s.config.SubnetOf(l.Addr)
	gone := olddevice.Declaration{Form: olddevice.BySetting, Now: olddevice.ReservationAt(v, l)}
	return sub.Link.Identity.OldDeviceGone && gone.Covers(v, l)
}
