package storage

import (
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/reservation/pinned"
)

// Many identities can match one reservation, and a node without a quorum does not learn that a change has
// made them separate clients. So it serves only the pinned clients: the identities that have had the booking
// of the address (design/alone.md#who-is-served).

// pinnedAt returns the pin for address a, or the zero pinned.Address. It leaves out the holder and the
// identifiers for which another reservation takes precedence.
func (s *State) pinnedAt(a netip.Addr) pinned.Address {
	p := s.config.Pinned(a)
	if p.Lease == 0 {
		return p
	}
	if l, _ := s.leases.Get(a); wasGranted(&l) && s.reservesFor(l.Machine(), a) {
		first := p.Clients
		p.Clients = slices.AppendSeq([]lease.Machine{l.Machine()}, l.Earlier.All())
		if l.Firmware && len(first) > 0 && first[0].CHAddr == l.CHAddr { // No system has had this lease yet.
			p.Clients = append(p.Clients, first...)
		}
		if l.Varies {
			p.Clients = append(p.Clients, lease.Machine{Client: l.Hardware(), CHAddr: l.CHAddr})
		}
	} else if !s.reservesFor(p.Holder(), a) {
		p.Clients = nil
	}
	if len(p.Device) > 1 || p.Clients == nil { // The only identifier cannot be outranked without the holder.
		p.Device = slices.DeleteFunc(p.Device, func(id string) bool {
			m, ok := pinned.Showing(id)
			return ok && !s.reservesFor(m, a)
		})
	}
	return p
}

// PinnedAt returns the pin for address a, even if a booking or a wait keeps nodes from serving it.
func (v View) PinnedAt(a netip.Addr) pinned.Address { return v.s.pinnedAt(a) }

// wasGranted reports whether the client of l has had the address, and not only an offer of it.
func wasGranted(l *lease.Lease) bool { return l.AckedTime > 0 || l.Status == lease.Bound }

// shownBy returns the identifiers of m without a place or a class, because these never separate the clients
// of a device's reservation (see holds).
func (s *State) shownBy(m lease.Machine) config.ClientIdentity {
	return s.config.Holder(&lease.Lease{Client: m.Client, HType: htypeEthernet, CHAddr: m.CHAddr})
}

// addressFor returns the address that is reserved for m on the link of address near, or the zero Addr.
func (s *State) addressFor(m lease.Machine, near netip.Addr) netip.Addr {
	if sub, ok := s.config.SubnetOf(near); ok {
		if r, ok := sub.Link.ReservationFor(new(s.shownBy(m))); ok {
			return r.Address
		}
	}
	return netip.Addr{}
}

// reservesFor reports whether the reservation of m has address a.
func (s *State) reservesFor(m lease.Machine, a netip.Addr) bool { return s.addressFor(m, a) == a }

// bars reports whether w keeps its address from the client of a reservation with these identities. Besides
// losing an identifier, a reservation can lose a client, or its firmware, to another reservation.
func (s *State) bars(w *pinned.Wait, device []string) bool {
	// A holder whose card is unknown may have another reservation through that card.
	unknownCard := len(w.Clients) > 0 && w.Holder().CHAddr == "" && len(device) > len(w.Device)
	if unknownCard && (s.cardsRankFirst() || slices.Contains(s.globalByID(), w.Addr)) {
		return true
	}
	return w.Bars(device) || slices.ContainsFunc(w.Anchors(), func(m lease.Machine) bool {
		return !s.reservesFor(m, w.Addr) || reservedCard{m.CHAddr, w.Addr}.isSplit(s)
	})
}

// cardsRankFirst reports whether reservation-identifiers ranks a card above a client identifier.
func (s *State) cardsRankFirst() bool {
	order := s.config.Config.ReservationIdentifiers
	card := slices.Index(order, config.ByHardware)
	return card >= 0 && !slices.Contains(order[:card], config.ByClientID)
}

// globalByID returns the addresses of the global reservations with a client identifier or a DUID. A
// reservation in a subnet can take their clients by any other identifier that these show.
func (s *State) globalByID() (out []netip.Addr) {
	for i := range s.config.Config.Reservations {
		r := &s.config.Config.Reservations[i]
		if r.Address.Is4() && (len(r.ClientID)+len(r.DUID) > 0 || r.HasGUID()) {
			out = append(out, r.Address)
		}
	}
	return out
}

// barred reports whether any wait keeps a from the client of a reservation with these identities.
func (s *State) barred(a netip.Addr, device []string) bool {
	return slices.ContainsFunc(s.ended.At(a), func(w pinned.Wait) bool { return s.bars(&w, device) })
}

// WaitsOf returns the waits that keep the client of r from its address.
func (v View) WaitsOf(r *config.Reservation) []pinned.Wait {
	return slices.DeleteFunc(slices.Clone(v.s.ended.At(r.Address)), func(w pinned.Wait) bool {
		return !v.s.bars(&w, r.Identities())
	})
}

// contested returns the addresses in some subnets whose anchors may show an identifier of these records.
func (s *State) contested(records []reservation.Record, in subnetSet) (out []netip.Addr) {
	duids, guids := map[string]bool{}, map[string]bool{}
	for i := range records {
		r := &records[i]
		if !r.Subnet.Addr().Is4() {
			continue
		}
		for _, k := range s.formsOf(r) {
			out = append(out, s.addressFor(lease.Machine{Client: k, CHAddr: pinned.CardIn(k)}, r.Subnet.Addr()))
			for _, l := range append(s.leases.ByClient(k), s.leases.ByHardware(k, lease.Addresses4)...) {
				out = append(out, l.Addr)
			}
			if guid := lease.GUIDOf(k, ""); guid != "" && !s.before(feature.GUIDs) {
				guids[guid] = true
			}
		}
		for _, duid := range r.DUID {
			duids[string(duid)] = true
		}
	}
	if len(duids)+len(guids) > 0 {
		shows := func(l lease.Lease) bool {
			return duids[l.Client.DUID()] || guids[l.GUID()] || guids[lease.GUIDOf(l.Client, "")]
		}
		out = append(out, s.globalByID()...)
		out = append(out, s.leasedIn(in, shows)...)
	}
	slices.SortFunc(out, netip.Addr.Compare)
	return in.only(slices.Compact(out))
}

// formsOf returns the keys of the cards and the client identifiers of r, in all their forms.
func (s *State) formsOf(r *reservation.Record) (out []lease.Key) {
	for _, listed := range (&config.Reservation{Hardware: r.Hardware, ClientID: r.ClientID}).Keys() {
		out = append(out, s.config.Forms(listed)...)
	}
	return out
}

// leasedIn returns the addresses in some subnets whose last lease matches. It reads all leases there, because
// no index has the DUIDs of DHCPv4 clients, or the earlier identities of a lease.
func (s *State) leasedIn(subnets subnetSet, matches func(lease.Lease) bool) (out []netip.Addr) {
	for _, p := range subnets {
		for l := range s.leases.All(p.Addr()) {
			if !p.Contains(l.Addr) {
				break
			}
			if matches(l) {
				out = append(out, l.Addr)
			}
		}
	}
	return out
}

// keepHolder must be called before a command may drop the client in the lease of a, and its result
// afterwards. A node may still serve that client, so a wait remembers it.
func (s *State) keepHolder(a netip.Addr) (done func()) {
	before := s.pinnedAmong([]netip.Addr{a})
	return func() {
		switch {
		case len(before) == 0 || before[0].Holder() == s.pinnedAt(a).Holder():
		case before[0].Holder() == s.config.Pinned(a).Holder():
			// The reservation remembers its first pinned client.
			s.regrants++
		default:
			s.reservations.Revision++ // An earlier confirmation must not count for this wait.
			s.unpin(before)
		}
	}
}

// notePinnedClient completes the earlier identities in l, which is about to be granted to c. The booking of a
// pinned address has no end, so they outlast a release and an expiry.
func (s *State) notePinnedClient(l *lease.Lease, k *candidate, c *Client) {
	was := &k.lease
	if !k.subnet.WithoutQuorum.Reservations || k.pool != nil || s.config.Pinned(k.addr).Lease == 0 {
		return
	}
	if k.own {
		l.Earlier = earlierFor(was, c)
	}
	if !wasGranted(was) || !pinned.SameMachine(was.Machine(), c.machine(), was.Varies || c.Varies) {
		s.regrants++
	}
}

// earlierFor returns the earlier identities of l, a lease of the same client, once it is granted to c.
func earlierFor(l *lease.Lease, c *Client) lease.Machines {
	if !wasGranted(l) || pinned.SameMachine(l.Machine(), c.machine(), l.Varies || c.Varies) {
		return l.Earlier
	}
	return l.Earlier.With(l.Machine())
}

// Regrants returns a number that changes when a pinned address is granted to another identity than before.
// It is not replicated, so it can be compared only on one node.
func (v View) Regrants() uint64 { return v.s.regrants }
