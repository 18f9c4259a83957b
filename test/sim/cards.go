package sim

import (
	"net/netip"
	"slices"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file has the settings that make several devices one client, and their changes: identity.match for
// clones, and reservations that list several network cards (safety.md §3, rule 6).

// cardsMax is the number of devices, from the first on, whose cards move between reservations.
const cardsMax = 3

// grouped reports whether the card of device i may share a reservation with other cards.
func (c *cluster) grouped(i int) bool { return c.cards && i < cardsMax }

// groups draws reservations for the cards that move, with the addresses after first or without an address.
func (c *cluster) groups(first netip.Addr) (out []config.Reservation) {
	out = make([]config.Reservation, 1+c.w.chance.IntN(cardsMax))
	for i := range out {
		if first = first.Next(); !c.w.oneIn(4) {
			out[i].Address = first
		} else {
			out[i].Hostname = "cards"
		}
	}
	for i := range min(cardsMax, c.o.Devices) {
		r := &out[c.w.chance.IntN(len(out))]
		r.Hardware = append(r.Hardware, hardware(i))
	}
	return slices.DeleteFunc(out, func(r config.Reservation) bool { return r.Hardware == nil })
}

// regroup repeatedly cuts a node off, and changes which devices are one client meanwhile, until the faults
// end.
func (c *cluster) regroup() {
	if c.faults.over {
		return
	}
	if n := c.anyNode(); c.net.calm <= c.w.now {
		c.isolate(n)
		if c.w.oneIn(2) { // The clients are in its room.
			for i := range c.nodes {
				if i != n.index {
					c.net.sever(i, outside, false)
				}
			}
		}
		c.w.after(c.w.between(0, 5*time.Second), func() {
			if !c.faults.over && c.net.calm <= c.w.now {
				c.operate(c.regrouped)
			}
		})
	}
	c.w.after(c.w.between(20*time.Second, time.Minute), c.regroup)
}

// regrouped returns a command that changes only identity.match, or only the reservations in IPv4 subnets.
func (c *cluster) regrouped(v storage.View) storage.Command {
	if v.Config() == nil {
		return nil
	}
	next := *v.Config().Config
	next.Subnets = slices.Clone(next.Subnets)
	if matches := config.Matches(); !c.cards || c.w.oneIn(4) {
		next.Identity.Match = config.Match(matches[c.w.chance.IntN(len(matches))])
		return storage.SetConfig{Expected: v.Revision(), Config: &next, Author: "sim"}
	}
	next.Reservations = nil
	for i := range next.Subnets {
		for k, s := range c.sites {
			if next.Subnets[i].Prefix == s.prefix {
				next.Subnets[i].Reservations = c.reservations(s.nth(0), k > 0)
			}
		}
	}
	return storage.SetConfig{Expected: v.Revision(), Config: &next, Author: "sim"}
}

// tellsApart reports whether devices with different hardware addresses are always separate clients.
func tellsApart(c *config.Compiled) bool {
	m := c.Config.Identity.Match
	return m == config.MatchHardware || m == config.MatchBoth
}

// listed reports whether two cards are one client for address a in v, because its reservation lists both.
func listed(v storage.View, a netip.Addr, card, other string) bool {
	sub, ok := v.Config().SubnetOf(a)
	if !ok || tellsApart(v.Config()) {
		return false
	}
	r, ok := sub.ReservationAt(a)
	lists := func(card string) bool {
		return slices.ContainsFunc(r.Hardware, func(b []byte) bool { return string(b) == card }) ||
			len(r.ClientID) > 0 && slices.Equal(r.ClientID[0], clientID(0)) && card == string(hardware(0))
	}
	return ok && lists(card) && lists(other)
}

// sameClient reports whether two leases of an address belong to the same client.
func (j *judge) sameClient(a, b *lease.Lease) bool {
	return a.CHAddr == b.CHAddr || j.firmware(a.Client, b.Client) ||
		a.Client == b.Client && (!tellsApart(j.view().Config()) || a.Client.IsIA() && a.CHAddr == "") ||
		listed(j.view(), b.Addr, a.CHAddr, b.CHAddr) || j.bootedWithoutCard(a, b)
}

// bootedWithoutCard reports whether old is a lease of firmware, and l belongs to the same IA on a link where
// nodes see no hardware address. The DUID then identifies the machine (design/clients.md#firmware-handover).
func (j *judge) bootedWithoutCard(old, l *lease.Lease) bool {
	handover := j.view().Config().Config.Identity.FirmwareHandover
	return old.Firmware && (handover == nil || *handover) &&
		old.Client.IsIA() && old.Client == l.Client && l.CHAddr == ""
}

// atLastPlace returns l with the place of old if the same card has renewed without a relay agent. A lease
// forgets the place when its key changes with identity.match.
func atLastPlace(l lease.Lease, old *lease.Lease) *lease.Lease {
	if l.RelayInfo == "" && l.CHAddr == old.CHAddr && l.Client != old.Client && l.Start == old.Start {
		l.RelayInfo = old.RelayInfo
	}
	return &l
}

// actsFor reports whether a client is the client of l, or another card of its reservation.
func (j *judge) actsFor(l *lease.Lease, k lease.Key, chaddr string) bool {
	return has(l, k, chaddr) || listed(j.view(), l.Addr, l.CHAddr, chaddr)
}

// oneClient reports whether two devices are one client for address a in v.
func oneClient(v storage.View, a netip.Addr, d, other *device) bool {
	return d.isLike(other) && !tellsApart(v.Config()) || listed(v, a, d.shown(), other.shown())
}

// jointBooking is a booking that several cards have got as one client.
type jointBooking struct {
	cards []string
	until time.Duration
}

// join records that two cards have got the booking of l as one client.
func (j *judge) join(l *lease.Lease, card, other string) {
	b := j.joint[l.Addr]
	if b.until <= j.c.w.now {
		b.cards = nil
	}
	for _, card := range []string{card, other} {
		if !slices.Contains(b.cards, card) {
			b.cards = append(b.cards, card)
		}
	}
	b.until = max(b.until, j.endOf(l))
	j.joint[l.Addr] = b
}

// joined reports whether two cards have got a running booking of a as one client. The settings may have
// separated them since.
func (j *judge) joined(a netip.Addr, card, other string) bool {
	b := j.joint[a]
	return j.c.w.now < b.until && slices.Contains(b.cards, card) && slices.Contains(b.cards, other)
}

// overlapping judges that two devices use address a at once. It returns the exception that allows that, or
// "".
func (j *judge) overlapping(a netip.Addr, d, other *device) string {
	switch l, _ := j.view().Lease(a); {
	case j.c.separates:
		return j.sharedBooking(a, d, other)
	case oneClient(j.view(), a, d, other):
		l.Addr = a
		j.join(&l, d.shown(), other.shown())
		return asOneClient
	case j.joined(a, d.shown(), other.shown()):
		return asFormerClient
	}
	return j.excuse(a, 0)
}

// reservedTwice reports whether one reservation on the link of d names its identifier, and another one its
// card.
func reservedTwice(v storage.View, d *device) bool {
	sub, ok := v.Config().SubnetOf(d.addr)
	if !ok {
		return false
	}
	reservation := func(k lease.Key) *config.CompiledReservation {
		shown := v.Config().IdentityOf(k, lease.HardwareKey(1, d.hw), "", nil)
		r, _ := sub.Link.ReservationFor(&shown)
		return r
	}
	with, without := reservation(d.key()), reservation(lease.HardwareKey(1, d.hw))
	return with != nil && without != nil && !with.Is(without)
}
