package storage

import (
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/lease"
	"port67/storage/reservation/pinned"
)

// One client can show several network cards: a machine whose card changes, or several machines with one
// identifier or one reservation. Messages cannot tell these apart, so a lease follows its client to any card,
// unless the network has shown that the earlier card still uses the address (design/clients.md#clones).

// clonesMax is the maximum number of addresses that the cards of one identifier may hold together. Each
// message of such a card reads all these leases.
const clonesMax = 4096

// onOtherCard reports whether l, the lease of an address, was last granted to another card than the client's.
func (c *linkClient) onOtherCard(l *lease.Lease) bool {
	return pinned.CardsDiffer(l.CHAddr, c.chaddr) && !c.router && !c.s.before(feature.Cards)
}

// leavesToOtherCard reports whether l is not the client's, whatever their identifiers, because the card of l
// is known to run: it has answered a ping, or the client has recently declined its address.
func (c *linkClient) leavesToOtherCard(l *lease.Lease) bool {
	return c.onOtherCard(l) && (c.clone || c.cardHasDeclined(l.Addr, doubtFor))
}

// cardHasDeclined reports whether the client's card has declined a within the last span, in favour of another
// card.
func (c *linkClient) cardHasDeclined(a netip.Addr, span lease.Seconds) bool {
	for _, d := range slices.Backward(c.s.declines) {
		if d.at.Add(span) <= c.s.clock {
			break
		}
		if d.addr == a && d.key == c.hardware {
			return true
		}
	}
	return false
}

// cardRank ranks the leases of one client by card. The lowest value is preferred.
func (c *linkClient) cardRank(l *lease.Lease) int {
	if c.onOtherCard(l) {
		return 1
	}
	return 0
}

// tooManyClones reports whether the client's identifier has reached clonesMax. leases are the client's leases
// on the link.
func (c *linkClient) tooManyClones(leases []lease.Lease) bool {
	if c.clone { // leases lacks those of the other cards.
		leases = c.s.leases.ByClient(c.key)
	}
	n := 0
	for i := range leases {
		if leases[i].FreeFrom() > c.s.clock && c.onOtherCard(&leases[i]) {
			n++
		}
	}
	return n >= clonesMax
}

// SharersOfCard returns the leases that other devices have on the link and with the card of the running
// lease of a, as behind a wireless bridge. A reservation of that card would match all these devices. Firmware
// does not count, because it has ended when its system runs.
func (v View) SharersOfCard(a netip.Addr) (others []lease.Lease) {
	runs := func(l *lease.Lease) bool { return l.StatusAt(v.s.clock) == lease.Bound && !l.Firmware }
	own, _ := v.Lease(a)
	if !runs(&own) || own.CHAddr == "" || v.s.config == nil {
		return nil
	}
	sub, ok := v.s.config.SubnetOf(a)
	if !ok {
		return nil
	}
	card := own.Hardware()
	for _, l := range v.s.leases.ByHardware(card, own.Client.Kind()) {
		if runs(&l) && sub.Link.Contains(l.Addr) && lease.OtherDevices(card, l.Client, own.Client) {
			others = append(others, l)
		}
	}
	return others
}

// runningCard returns the machine whose address the sender of c has probably found in use: the latest machine
// with another card that has had the booking of l.
func (s *State) runningCard(l *lease.Lease, c *Decline) (lease.Machine, bool) {
	if s.before(feature.Cards) || c.ByOperator || l.Booked <= s.clock {
		return lease.Machine{}, false
	}
	for m := range l.Earlier.With(l.Machine()).All() {
		if pinned.CardsDiffer(m.CHAddr, c.CHAddr) && !s.reservationExcludes(l, m) {
			return m, true
		}
	}
	return lease.Machine{}, false
}

// reservationExcludes reports whether the address of l is reserved for its holder, and not for m (P5).
func (s *State) reservationExcludes(l *lease.Lease, m lease.Machine) bool {
	yielded := *l
	yielded.Client = m.Client
	yielded.CHAddr = m.CHAddr
	return s.isReservedForOther(&yielded) && !s.isReservedForOther(l)
}

// yield leaves l to the machine running, because the card that sent c has declined the address. The address
// stays in service, and the declining card is another client for it during doubtFor.
func (s *State) yield(l lease.Lease, running lease.Machine, c *Decline) Result {
	defer s.keepHolder(c.Addr)()
	s.noteDecline(c.Addr, lease.HardwareKey(c.HType, []byte(c.CHAddr)))
	declined := l
	declined.Client = c.Key
	declined.CHAddr = c.CHAddr
	declined.Status = lease.Declined

	l.Earlier = l.Earlier.WithoutCards(running.CHAddr, c.CHAddr)
	if l.Earlier == "" {
		l.SharedUntil = 0
	}
	if l.CHAddr != running.CHAddr && !l.Reserved { // These fields describe the declining card.
		l.Hostname = ""
		l.RelayInfo = ""
		l.VendorClass = ""
		l.Counted = ""
	}
	l.Client = running.Client
	l.CHAddr = running.CHAddr
	s.leases.Put(l)
	return Result{Lease: l, AckedTime: l.Remaining(s.clock), Known: true, Left: []lease.Lease{declined}}
}
