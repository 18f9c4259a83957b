package storage

import (
	"net/netip"

	"port67/storage/lease"
)

// RevertBooking reverts the bookings of address a by log entries that may be uncommitted. earlier is the
// lease of a before these entries, or the zero Lease. The client stays on record, and keeps the booking of
// earlier if that was its own. Like Foresee, RevertBooking is only for a state that is passed to Revive.
func (s *State) RevertBooking(a netip.Addr, earlier lease.Lease) {
	l, ok := s.leases.Get(a)
	if !ok || l.Status == lease.Declined {
		return
	}
	if earlier.Client != l.Client {
		earlier = lease.Lease{}
	}
	l.Booked = min(l.Booked, max(earlier.Booked, s.clock))
	l.Reusable = min(l.Reusable, max(earlier.Reusable, s.clock))
	l.Restored = earlier.Restored // A booking that was uncertain before these entries is uncertain again.
	s.leases.Put(l)
}
