package rehearse

import (
	"net/netip"
	"slices"

	"port67/server/rehearsal"
	"port67/storage"
)

// turn is an identity of a device that starts again.
type turn struct {
	*tenure
	c *client
	// shared is set if the old server gave the address to another identity too.
	shared bool
}

// playTurns lets the firmware, and the identities that share an address, start in the order of the capture.
// They keep what they get, because one identity can keep the next from its address. The second round starts
// while the systems hold the leases of the first.
func (m *Move) playTurns() {
	turns := m.turns()
	for range 2 {
		turns = slices.DeleteFunc(turns, func(t turn) bool { return !m.playTurn(t) })
	}
}

// turns returns the identities for playTurns. Devices that have left, and identities that are known to lose
// their address, take no part.
func (m *Move) turns() (all []turn) {
	users := make(map[netip.Addr]int)
	for _, c := range m.order {
		present := slices.ContainsFunc(c.tenures, func(t *tenure) bool { return m.holds(c, t) })
		for _, t := range c.tenures {
			if (m.holds(c, t) || t.firmware && present || m.wasReserved(t.before.Leases[0].Addr)) && c.loss(t) < 0 {
				all = append(all, turn{tenure: t, c: c})
				for _, l := range t.before.Leases {
					users[l.Addr]++
				}
			}
		}
	}
	for i := range all {
		t := &all[i]
		t.shared = slices.ContainsFunc(t.before.Leases, func(l rehearsal.Lease) bool { return users[l.Addr] > 1 })
	}
	all = slices.DeleteFunc(all, func(t turn) bool { return !t.shared && !t.firmware })
	slices.SortStableFunc(all, func(a, b turn) int { return a.Time.Compare(b.Time) })
	return all
}

// wasReserved reports whether the old server reserves address a.
func (m *Move) wasReserved(a netip.Addr) (reserved bool) {
	if sub, ok := m.imported.SubnetOf(a); ok {
		_, reserved = sub.ReservationAt(a)
	}
	return reserved
}

// playTurn plays one start, and returns false if the identity loses its address. Firmware without a
// reservation can use any address.
func (m *Move) playTurn(t turn) bool {
	held, starts := t.before.Leases, m.startsOf(t.tenure)
	fixed := !t.firmware || m.wasReserved(held[0].Addr)
	for i := range starts {
		offer := m.stage.Play(&starts[i])
		if offer.HasAddress() && (!fixed || slices.Equal(offer.Leases, held)) {
			a := offer.Leases[0].Addr
			// The old server has let this lease end, so the pool need not hold all such leases at once.
			passing := !t.shared && !fixed && !m.stage.Runs(held[0].Addr) && !m.stage.Runs(a)
			request := m.stage.Accept(&starts[i], &offer)
			if m.stage.Play(&request); passing {
				m.stage.Apply(storage.DeleteLease{Addr: a, Bits: offer.Leases[0].Bits, Force: true})
			}
			return true
		}
		m.stage.Withdraw(offer.Leases)
	}
	after := m.stage.Play(&starts[0])
	o := rehearsal.Observation{Client: t.c.name, Message: &starts[0], Before: &t.before, After: &after}
	if t.shared && (fixed || after.Outcome.LacksAddress()) {
		o.Known = m.turnCause(t)
	}
	m.result.Add(m.stage, &o, rehearsal.Compare(&t.before, &after, m.definitions))
	return false
}

// turnCause returns why an identity cannot share its address as before. It returns nil if the address is not
// leased. Each of these settings makes an exception to a guarantee (safety.md §3), so no import sets them.
func (m *Move) turnCause(t turn) *rehearsal.Cause {
	a := t.before.Leases[0].Addr
	sub := m.subnetOf(a)
	if sub == nil || !m.stage.Runs(a) {
		return nil
	}
	c := &rehearsal.Cause{
		Keyword: rehearsal.CauseHeld, Subnet: sub.Home().Prefix,
		Why: "The old server gives the address to several identities in turn, such as firmware and system. Here " +
			"each identity is a client, and the address stays booked for the previous one.",
	}
	l, _ := m.stage.View().Lease(a)
	switch r, reserved := sub.ReservationAt(a); {
	case reserved && len(r.Class)+len(r.CircuitID)+len(r.RemoteID)+len(r.RelayID) > 0:
		c.Remedy = "If each device is off before the next one is connected at the place, " +
			"set one-device: on in its reservation."
	case a.Is4():
		c.Remedy = "Enlarge the pool, so that the firmware gets an address of its own. Or, if no hosts share a " +
			"hardware address, set identity: {match: cid-then-mac}, or {match: mac} if both send an identifier."
	case l.Client.DUID() == t.key.id:
		c.Remedy = "Reserve an address for each card by hardware. If there is only one card, let the relay agent " +
			"add the hardware address (RFC 6939)."
	default:
		c.Remedy = "If each card runs one system at a time, reserve by hardware and set identity: " +
			"{card-handover: on}."
	}
	return c
}
