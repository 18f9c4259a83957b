package storage

import (
	"net/netip"

	"port67/storage/lease"
)

// NoteUncommitted records that the next entry that is applied to s may be uncommitted. The old cluster may
// then have continued with the current settings. Like Foresee, it is only for a state that is passed to
// Prepare.
func (s *State) NoteUncommitted() {
	s.recovery.evidence.earlier = append(s.recovery.evidence.earlier, &State{
		identity: s.identity, nodes: s.nodeList(), dated: s.dated, config: s.config,
		reservations: s.reservations.Copy(),
	})
}

// RevertBooking reverts the bookings of address a by log entries that may be uncommitted. earlier is the
// lease of a before these entries, or the zero Lease. If earlier is a running booking of the same client,
// the client keeps that booking. Otherwise the lease becomes uncertain, because the client may not have
// got its ACK. Like Foresee, RevertBooking is only for a state that is passed to Prepare.
func (s *State) RevertBooking(a netip.Addr, earlier lease.Lease) {
	l, ok := s.leases.Get(a)
	if !ok || l.Status == lease.Declined {
		return
	}
	if earlier.Client != l.Client || earlier.Booked <= s.clock {
		s.distrust(l)
		return
	}
	l.Booked, l.Reusable = min(l.Booked, earlier.Booked), min(l.Reusable, earlier.Reusable)
	l.Restored = earlier.Restored // A booking that was uncertain before these entries is uncertain again.
	s.leases.Put(l)
}
