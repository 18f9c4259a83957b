package storage

import (
	"fmt"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/reservation/pinned"
)

// A node without a quorum serves a network card with and without its usual client identifier, because the
// stages of a network boot use both. So the two must stay one client (design/alone.md#who-is-served).

// reservedCard is a network card to which a node may give an address without a quorum.
type reservedCard struct {
	card string
	addr netip.Addr
}

// refusal says why the usual identifier of the card cannot have another reservation.
func (c reservedCard) refusal() string {
	return fmt.Sprintf("client-id 01%x is made from the hardware address in the reservation of %v, and a node "+
		"without a quorum takes both for one device: change that reservation first, or let this device send "+
		"another identifier", c.card, c.addr)
}

// isSplit reports whether the card has its address in s, but not with its usual identifier.
func (c reservedCard) isSplit(s *State) bool {
	usual, bare := pinned.OfCard(c.card)
	return c.card != "" && !s.reservesFor(usual, c.addr) && s.reservesFor(bare, c.addr)
}

// cardsAtRisk returns the pinned cards whose usual identifiers r lists for another address.
func (s *State) cardsAtRisk(r *reservation.Record) (out []reservedCard) {
	for _, id := range r.ClientID {
		card := pinned.CardIn(lease.ClientIDKey(id))
		if card == "" || slices.Contains(r.Identities(), reservation.HardwareIdentity(card)) {
			continue
		}
		usual, _ := pinned.OfCard(card)
		a, identity := s.addressFor(usual, r.Subnet.Addr()), []string{reservation.HardwareIdentity(card)}
		waits := slices.ContainsFunc(s.ended.At(a), func(w pinned.Wait) bool { return w.Lists(identity) })
		if a != r.Address && (waits || s.config.Pinned(a).Lists(identity)) {
			out = append(out, reservedCard{card, a})
		}
	}
	return out
}

// whySplit returns a refusal if r would split a pinned card, and otherwise "".
func (p *reservationPlan) whySplit(r *reservation.Record) string {
	for _, c := range p.cardsAtRisk(r) {
		if own, ok := p.reservations.At(c.addr); !ok || own.Number != r.Number && !p.deleted[own.Number] {
			return c.refusal()
		}
	}
	return ""
}

// whySplitBy returns a refusal if the configuration next would split a card of these pins, and otherwise
// "".
func (s *State) whySplitBy(next *config.Compiled, pinnedBefore []pinned.Wait) string {
	after := State{config: next}
	for i := range pinnedBefore {
		for _, id := range pinnedBefore[i].Device {
			m, _ := pinned.Showing(id)
			if c := (reservedCard{m.CHAddr, pinnedBefore[i].Addr}); c.isSplit(&after) && !c.isSplit(s) {
				return c.refusal()
			}
		}
	}
	return ""
}
