package storage

import "port67/storage/lease"

// Stage identifies a moment in the life of a lease. Every grant and every release leads to another Stage,
// unless the lease has already been granted and released within the same second.
type Stage struct {
	Status      lease.Status
	Start, Last lease.Instant
}

// StageOf returns the current Stage of l.
func StageOf(l *lease.Lease) Stage { return Stage{l.Status, l.Start, l.Last} }

// Check refuses c if l is not the lease that the operator has seen.
func (c DeleteLease) Check(l *lease.Lease) (Result, bool) {
	switch {
	case c.Client != "" && c.Client != l.Client:
		return refuse(NotHolder, anotherHas(l)), false
	case c.Seen != Stage{} && c.Seen != StageOf(l):
		return Result{
			Refusal: StillBooked, Lease: *l,
			Detail: "the lease has changed during the deletion: check that the device is off, and try again",
		}, false
	}
	return Result{}, true
}

// deleteLease deletes a lease. With Force, the operator vouches that no device uses the address. This is the
// only way to lower a booking.
func (s *State) deleteLease(c DeleteLease) Result {
	l, ok := s.leases.Get(c.Addr)
	if !ok || l.Bits != c.Bits {
		return refuse(NoSuchLease, "the address has no lease")
	}
	if r, ok := c.Check(&l); !ok {
		return r
	}
	if l.FreeFrom() > s.clock && !c.Force {
		return Result{Refusal: StillBooked, Lease: l, Detail: "the client may still use the address"}
	}
	if c.Force {
		s.endHold(&l)
	}
	defer s.keepHolder(c.Addr)()
	s.leases.Delete(c.Addr)
	return Result{Lease: l}
}
