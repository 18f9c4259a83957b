package crosscheck

import (
	"bytes"
	"slices"

	"port67/storage/config"
)

// ChangedLinks returns the links of c on which the configuration other may match clients with reservations
// differently, or pin something else without a quorum. The records are the same for both. other may be
// nil. A link on which only settings for clients differ is omitted.
func ChangedLinks(c, other *config.Compiled) (out []*config.Link) {
	if other == nil || !sameGlobals(c.Config, other.Config) {
		return c.Links
	}
	for _, l := range c.Links {
		o, stays := other.Link(l.Name)
		if !stays || l.Identity != o.Identity || !slices.EqualFunc(l.Subnets, o.Subnets, sameSubnet) {
			out = append(out, l)
		}
	}
	return out
}

// sameGlobals reports whether a and b agree in what concerns the reservations of several subnets.
func sameGlobals(a, b *config.Config) bool {
	return slices.Equal(a.ReservationIdentifiers, b.ReservationIdentifiers) &&
		sameScope(a.ReservationScope, b.ReservationScope) && sameClients(a.Reservations, b.Reservations) &&
		slices.EqualFunc(scopedNetworks(a), scopedNetworks(b), func(m, n *config.SharedNetwork) bool {
			return m.Name == n.Name && sameScope(m.ReservationScope, n.ReservationScope)
		})
}

// scopedNetworks returns the shared networks that say which reservations apply.
func scopedNetworks(c *config.Config) (out []*config.SharedNetwork) {
	for i := range c.SharedNetworks {
		if n := &c.SharedNetworks[i]; n.ReservationScope != (config.ReservationScope{}) {
			out = append(out, n)
		}
	}
	return out
}

// sameSubnet also compares the service address and the neighbours, because a record of a former prefix does
// not apply at these addresses.
func sameSubnet(a, b *config.CompiledSubnet) bool {
	return a.Prefix == b.Prefix && a.WithoutQuorum == b.WithoutQuorum &&
		sameScope(a.ReservationScope, b.ReservationScope) && sameClients(a.Reservations, b.Reservations) &&
		a.ServiceAddress == b.ServiceAddress && slices.Equal(a.Neighbours(), b.Neighbours())
}

func sameScope(a, b config.ReservationScope) bool {
	same := func(x, y *bool) bool { return x == y || x != nil && y != nil && *x == *y }
	return same(a.ReservationsGlobal, b.ReservationsGlobal) &&
		same(a.ReservationsInSubnet, b.ReservationsInSubnet)
}

// sameClients reports whether two lists reserve the same addresses for the same clients, in the same order.
func sameClients(a, b []config.Reservation) bool {
	if len(a) != len(b) {
		return false
	}
	same := func(x, y [][]byte) bool { return slices.EqualFunc(x, y, bytes.Equal) }
	for i := range a {
		r, o := &a[i], &b[i]
		device := same(r.Hardware, o.Hardware) && same(r.ClientID, o.ClientID) && same(r.DUID, o.DUID)
		place := same(r.CircuitID, o.CircuitID) && same(r.RemoteID, o.RemoteID) && same(r.RelayID, o.RelayID)
		if !device || !place || !slices.Equal(r.Class, o.Class) || r.Address != o.Address || r.Prefix != o.Prefix {
			return false
		}
	}
	return true
}
