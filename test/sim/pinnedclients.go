package sim

import (
	"bytes"
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// This file plays changes that separate the clients of a reservation while a node serves it alone: a guest
// gets its own reservation, or a second card goes to another machine (design/alone.md#who-is-served).

// guestID is the device that sends from the network card of device 0 in these worlds.
const guestID = 1

// pinnedClients is the judge's record of the devices that have had the booking of an address.
type pinnedClients struct {
	last *device
	// group numbers these devices. Devices with one number have had the booking as one client.
	group map[*device]int
}

// shareCard makes d the host or the guest of the shared card.
func (d *device) shareCard() {
	if d.id <= guestID {
		d.hw, d.quirks = hardware(0), quirks{}
	}
	if d.id == guestID {
		d.cid = guestIdentifier()
	}
}

// guestIdentifier returns the client identifier of the guest, which contains a DUID.
func guestIdentifier() []byte { return clientID(3) }

// onSharedCard returns the device on the card of d that a message is from or for.
func (c *cluster) onSharedCard(d *device, message []byte) *device {
	switch {
	case !c.separates || d == nil || d.id > guestID:
		return d
	case bytes.Contains(message, guestIdentifier()):
		return c.devices[guestID]
	}
	return c.devices[0]
}

// separate returns a command that makes or deletes the record of the guest, or deals the cards anew.
func (c *cluster) separate(v storage.View) storage.Command {
	s := c.sites[0]
	if c.w.oneIn(2) {
		r, had := v.Reservations().At(s.nth(2))
		if !had {
			r = reservation.Record{Subnet: s.prefix, ClientID: [][]byte{guestIdentifier()}}
			if r.Address = s.nth(2); c.w.oneIn(2) {
				r.ClientID, r.DUID = nil, [][]byte{[]byte(c.devices[guestID].key().DUID())}
			}
		}
		return storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r, Delete: had}}}
	}
	next := *v.Config().Config
	next.Subnets = slices.Clone(next.Subnets)
	next.Subnets[0].Reservations = c.dealCards()
	return storage.SetConfig{Expected: v.Revision(), Config: &next, Author: "sim"}
}

// dealCards draws reservations for the two cards, and at times for the identifier of the host.
func (c *cluster) dealCards() []config.Reservation {
	out := []config.Reservation{{Address: c.sites[0].nth(0)}, {Address: c.sites[0].nth(1)}}
	for _, i := range c.w.chance.Perm(2) {
		r := &out[c.w.chance.IntN(3)/2]
		r.Hardware = append(r.Hardware, hardware(2*i))
	}
	if c.w.oneIn(4) {
		out[c.w.chance.IntN(2)].ClientID = [][]byte{clientID(0)}
	}
	return slices.DeleteFunc(out, func(r config.Reservation) bool { return r.Identities() == nil })
}

// reservedFor returns the address that v reserves for d, or the zero Addr.
func reservedFor(v storage.View, d *device) netip.Addr {
	if v.Config() == nil {
		return netip.Addr{}
	}
	sub, _ := v.Config().SubnetOf(d.site.prefix.Addr())
	shown := v.Config().IdentityOf(d.key(), lease.HardwareKey(1, d.hw), "", nil)
	if r, ok := sub.Link.ReservationFor(&shown); ok {
		return r.Address
	}
	return netip.Addr{}
}

// staysOff reports whether d does not boot yet. An operator rarely starts a device while it counts as
// another one.
func (d *device) staysOff() bool {
	if !d.c.separates {
		return false
	}
	v := d.c.judge.view()
	a := reservedFor(v, d)
	last := d.c.judge.pinnedClients[a].last
	return last != nil && last != d && reservedFor(v, last) == a && !d.c.w.oneIn(100)
}

// notePinnedClients records which devices have a booking after a command: the client of a Bind and, if the
// last lease of an address is not for its reservation, the device that shows the first identifier.
func (j *judge) notePinnedClients(c storage.Command, r *storage.Result) {
	v := j.view()
	if !j.c.separates || v.Config() == nil {
		return
	}
	clientOf := func(l lease.Lease) *device { return j.c.onSharedCard(j.c.byHW[l.CHAddr], []byte(l.Client)) }
	if _, binds := c.(storage.Bind); binds && r.Lease.Addr.Is4() {
		j.pinnedClients[r.Lease.Addr] = pinnedClients{clientOf(r.Lease),
			j.regrouped(r.Lease.Addr, clientOf(r.Lease))}
	}
	for _, d := range j.c.devices {
		a := reservedFor(v, d)
		if l, has := v.Lease(a); !a.IsValid() || has && reservedFor(v, clientOf(l)) == a {
			continue
		}
		sub, _ := v.Config().SubnetOf(a)
		if own, _ := sub.ReservationAt(a); d.isNamedFirst(own.Reservation) {
			j.pinnedClients[a] = pinnedClients{j.pinnedClients[a].last, j.regrouped(a, d)}
		}
	}
}

// isNamedFirst reports whether d or its firmware shows nothing but the first identifiers of r.
func (d *device) isNamedFirst(r *config.Reservation) bool {
	plain := d.cid == nil || d.firmware || d.flickers
	return len(r.Hardware) == 0 && len(r.ClientID) == 1 && bytes.Equal(r.ClientID[0], d.cid) ||
		len(r.Hardware) > 0 && bytes.Equal(r.Hardware[0], d.hw) && plain
}

// regrouped returns the groups of address a after d has got its booking.
func (j *judge) regrouped(a netip.Addr, d *device) map[*device]int {
	group := j.pinnedClients[a].group
	if group == nil {
		group = map[*device]int{}
	}
	if group[d] == 0 {
		group[d] = d.id + 1
	}
	for _, other := range j.c.devices {
		former := group[other]
		if former == 0 || reservedFor(j.view(), other) != a || reservedFor(j.view(), d) != a {
			continue
		}
		for _, member := range j.c.devices {
			if group[member] == former {
				group[member] = group[d]
			}
		}
	}
	return group
}

// sharedBooking is overlapping for these worlds. Two devices are one client while they match the reservation
// of a. After a change has separated them, they remain one only if both have had its booking.
func (j *judge) sharedBooking(a netip.Addr, d, other *device) string {
	switch group := j.pinnedClients[a].group; {
	case reservedFor(j.view(), d) == a && reservedFor(j.view(), other) == a:
		return asOneClient
	case group[d] != 0 && group[d] == group[other]:
		return asFormerClient
	}
	return ""
}
