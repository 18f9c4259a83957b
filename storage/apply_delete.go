package storage

// deleteLease deletes a lease. With Force, the operator vouches that no device uses the address. This is the
// only way to lower a booking.
func (s *State) deleteLease(c DeleteLease) Result {
	l, ok := s.leases.Get(c.Addr)
	switch {
	case !ok || l.Bits != c.Bits:
		return refuse(NoSuchLease, "the address has no lease")
	case c.Client != "" && c.Client != l.Client:
		return refuse(NotHolder, anotherHas(&l))
	case l.FreeFrom() > s.clock && !c.Force:
		return Result{Refusal: StillBooked, Lease: l, Detail: "the client may still use the address"}
	}
	s.leases.Delete(c.Addr)
	return Result{Lease: l}
}
