package blocked

import (
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/olddevice"
)

// Claim is the reservation of an address or a prefix for the holder of a lease.
type Claim struct {
	Reservation *config.CompiledReservation
	// Overruling is the reservation for a place or a class that takes precedence over Reservation, or nil.
	Overruling *config.CompiledReservation
	// Reserved and Bits are the reserved address or prefix, as in a lease.
	Reserved netip.Addr
	Bits     uint8
}

// Misplacement describes a reserved device that has another address. Its Block has the cause No if the
// reserved address is free for the device. Asker is the lease that the device has instead.
type Misplacement struct {
	Claim
	Block
}

// Hindered reports whether the device would not get its reserved address if it asked now.
func (m *Misplacement) Hindered() bool { return m.Cause != No || m.Overruling != nil }

// DeviceReservation returns the reservation that the holder of l has on link, regardless of its place and
// its classes.
func DeviceReservation(c *config.Compiled, link *config.Link, l *lease.Lease,
) (*config.CompiledReservation, bool) {
	return link.ReservationFor(new(c.IdentityOf(l.Client, l.Hardware(), "", nil)))
}

// OtherClaim returns the claim of the holder of l, if another address on the link of l is reserved for that
// holder. It needs no lock of the state.
func OtherClaim(c *config.Compiled, l *lease.Lease) (Claim, bool) {
	sub, ok := c.SubnetOf(l.Addr)
	if !ok {
		return Claim{}, false
	}
	first, ok := sub.Link.ReservationFor(new(c.Holder(l)))
	if !ok {
		return Claim{}, false
	}
	claim := claimOf(first, l)
	if !isForDevice(first) {
		if own, ok := DeviceReservation(c, sub.Link, l); ok && sub.Link.Contains(claimOf(own, l).Reserved) {
			claim = claimOf(own, l)
			claim.Overruling = first
		}
	}
	return claim, claim.Reserved != l.Addr && sub.Link.Contains(claim.Reserved)
}

// claimOf returns the address of r or, if l is a delegated prefix, its prefix.
func claimOf(r *config.CompiledReservation, l *lease.Lease) Claim {
	if l.Bits == 0 {
		return Claim{Reservation: r, Reserved: r.Address}
	}
	return Claim{Reservation: r, Reserved: r.Prefix.Addr(), Bits: uint8(r.Prefix.Bits())}
}

func isForDevice(r *config.CompiledReservation) bool { return len(r.Keys)+len(r.DUID) > 0 }

// Misplaced reports whether the lease of a is running, and its holder has it instead of a reserved address.
// The holder may have got the lease before the reservation was made.
func Misplaced(v storage.View, a netip.Addr) (m Misplacement, ok bool) {
	l, _ := v.Lease(a)
	if l.StatusAt(v.Clock()) != lease.Bound {
		return m, false
	}
	m.Claim, ok = OtherClaim(v.Config(), &l)
	if !ok {
		return m, false
	}
	r := m.Reservation.Reservation
	sub, _ := v.Config().SubnetOf(m.Reserved)
	k, own, held := stateOf(v, sub, r, m.Reserved, m.Bits)
	granted := own.Status == lease.Bound || own.Status == lease.Released
	k.Own = granted && olddevice.Lists(v.Config(), r, &own)
	k.Asker = l
	k.ByHand = k.Own && !isForDevice(m.Reservation) && own.StatusAt(v.Clock()) == lease.Bound
	if held {
		k.judge(v, sub, r, &own)
	}
	m.Block = k
	return m, !(k.Own && m.isServed(v, &own)) && !m.hasLeft(v, sub.Link)
}

// isServed reports whether the reservation has served its purpose with own, the lease of the reserved
// address, whose holder it matches. The other lease is then an earlier one, or belongs to the firmware, to a
// further card or IA, or to a second device at the place.
func (m *Misplacement) isServed(v storage.View, own *lease.Lease) bool {
	l := &m.Asker
	running := own.StatusAt(v.Clock()) == lease.Bound
	switch {
	case l.Firmware, l.Last < own.Last, l.Last == own.Last && !m.Hindered():
		return true
	case l.Client.IsIA() && l.Client.DUID() == own.Client.DUID(): // One IA can have both addresses.
		return running && (l.Client != own.Client || l.Start <= own.Last)
	case l.CHAddr != "" && l.CHAddr == own.CHAddr: // A new system runs on the card.
		return false
	case !isForDevice(m.Reservation): // A newcomer may have replaced a holder that has been silent since.
		return running && l.Start <= own.Last
	}
	return running && l.CHAddr != own.CHAddr
}

// hasLeft reports whether the device has used a third address on link since it last asked for the other one.
func (m *Misplacement) hasLeft(v storage.View, link *config.Link) bool {
	return slices.ContainsFunc(v.Held(m.Asker.Client), func(l lease.Lease) bool {
		return l.Last > m.Asker.Last && l.Status != lease.Offered && l.Addr != m.Reserved && link.Contains(l.Addr)
	})
}
