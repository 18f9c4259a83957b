package sim

import (
	"slices"

	"port67/internal/feature"
	"port67/storage/lease"
)

// This file plays a machine that is cloned while it has a lease (design/clients.md#reservations).

// copyLease gives one of the two clones the lease file of the other, and starts it in any state.
func (c *cluster) copyLease() {
	i := c.w.chance.IntN(2)
	original, clone := c.devices[i], c.devices[1-i]
	if !clone.isLike(original) || clone.bootp || original.until <= c.w.now || !original.addr.IsValid() {
		return
	}
	c.judge.gaveUp(clone)
	clone.addr, clone.server = original.addr, original.server
	clone.invented = append(clone.invented, clone.addr)
	clone.restart([]phase{selecting, requesting, rebooting, renewing, rebinding}[c.w.chance.IntN(5)])
}

// keptForCard checks that a running lease does not go from a card that its IPv4 address is reserved for to a
// card that the reservation does not match (P5). old and l are the leases before and after an entry.
func (j *judge) keptForCard(index int, old, l *lease.Lease) {
	v := j.view()
	d, known := j.c.byHW[old.CHAddr]
	if !known || v.Level() < feature.ReservedCards || old.Reusable <= v.Clock() || l.CHAddr == old.CHAddr {
		return
	}
	sub, ok := v.Config().SubnetOf(l.Addr)
	if !ok {
		return
	}
	r, ok := sub.Link.ReservationFor(new(v.Config().Holder(old)))
	isCard := func(card []byte) bool { return string(card) == old.CHAddr }
	if ok && r.Address == l.Addr && slices.ContainsFunc(r.Hardware, isCard) && reserved(v, l) {
		j.broken("P5: entry %d gives %v, which d%d has by its reservation, to another card", index, l.Addr, d.id)
	}
}

// ofClone reports whether the device of l has a clone. The lease may not show which of the two devices a
// reservation matched.
func (j *judge) ofClone(l *lease.Lease) bool {
	d, ok := j.c.byHW[l.CHAddr]
	return ok && d.cloned
}
