package storage

import (
	"port67/internal/feature"
	"port67/storage/lease"
	"port67/storage/reservation/pinned"
)

// One lease can be granted under several identities: to clones with one identifier, to the identifiers of one
// reservation, and to the client that takes it over. The lease lists the earlier identities, so that the log
// can tell when two machines use the address (design/clients.md#two-machines-on-one-address).

// machine returns the identity that c presents.
func (c *Client) machine() lease.Machine { return lease.Machine{Client: c.Key, CHAddr: c.CHAddr} }

// changesMachine reports whether the log must learn that c uses l, a running lease of another identity.
func (s *State) changesMachine(l *lease.Lease, c *Client) bool {
	return !s.before(feature.FirmLeases) && l.Status == lease.Bound && l.Booked > s.clock &&
		!pinned.SameMachine(l.Machine(), c.machine(), l.Varies || c.Varies)
}

// hadBefore reports whether l was granted to c before it went to its holder.
func hadBefore(l *lease.Lease, c *Client) bool {
	for m := range l.Earlier.All() {
		if pinned.SameMachine(m, c.machine(), c.Varies) {
			return true
		}
	}
	return false
}

// share records that rival and the holder of l both use its address. The lease is firm from then on, and no
// client takes it over, because a takeover assumes that the holder has stopped.
func share(l *lease.Lease, rival lease.Machine) {
	l.Earlier, l.SharedUntil = l.Earlier.With(rival), l.Booked
	l.Terms, l.FirmUntil = lease.Firm, 0
}

// noteRenewal looks for proof in a renewal, whether or not it will be granted: a client that renews a lease
// that has gone to another identity is still running. Firmware is gone as soon as any other client appears.
func (s *State) noteRenewal(b *Bind) {
	l, _ := s.leases.Get(b.Addr)
	if s.changesMachine(&l, &b.Client) && hadBefore(&l, &b.Client) && !l.Firmware {
		share(&l, b.Client.machine())
		s.leases.Put(l)
	}
}

// noteHolder updates the earlier identities in l before l is granted to c. If one identifier returns to an
// earlier hardware address, two machines have that identifier, in whichever state the client is.
func (s *State) noteHolder(l *lease.Lease, k *candidate, c *Client) {
	switch {
	case !k.held || !k.own && !k.handover:
		l.Earlier, l.SharedUntil = "", 0
	case !s.changesMachine(l, c):
	case c.Key == l.Client && hadBefore(l, c):
		share(l, l.Machine())
	default:
		l.Earlier = l.Earlier.With(l.Machine())
	}
}

// Displaced reports whether l is a running lease that was granted to c, and then to another identity.
func (v View) Displaced(l *lease.Lease, c *Client) bool {
	return v.s.changesMachine(l, c) && hadBefore(l, c)
}
