package storage

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/reservation/pinned"
)

// This file tells previews what a change of the configuration, or of records, would do to pinned addresses.

// Planned returns the arguments of EffectOf for changes of records: the configuration as if the changes were
// made, and the addresses whose pins they may concern. It does not validate the changes.
func (v View) Planned(changes []ReservationChange) (next *config.Compiled, concerned []netip.Addr) {
	s := v.s
	if s.config == nil || !s.config.Config.ServesWithoutQuorum() {
		return s.config, nil
	}
	book := s.reservations.Copy()
	var made, named []reservation.Record
	for i := range changes {
		r := changes[i].Record
		old, _ := s.reservations.Get(r.Number)
		concerned = append(concerned, old.Address, r.Address)
		named = append(named, r)
		book.Delete(r.Number)
		if !changes[i].Delete {
			r.Subnet = crosscheck.Subnet(s.config, &r)
			made = append(made, r)
		}
	}
	for _, r := range made {
		if other, taken := book.At(r.Address); taken {
			book.Delete(other.Number)
		}
		r.Number = cmp.Or(r.Number, book.Last+1)
		book.Put(r)
	}
	in := s.touchedBy(named)
	concerned = slices.Concat(concerned, s.contested(made, in), s.leasedEarlier(made, in))
	slices.SortFunc(concerned, netip.Addr.Compare)
	return s.config.Planned(book), slices.Compact(concerned)
}

// leasedEarlier returns the addresses whose earlier identities may show an identifier of these records. It
// looks for cards only if a card can outrank a client identifier, because contested finds the other cases.
func (s *State) leasedEarlier(records []reservation.Record, in subnetSet) []netip.Addr {
	keys, duids, cards := map[lease.Key]bool{}, map[string]bool{}, map[string]bool{}
	byCard := s.cardsRankFirst() || len(s.globalByID()) > 0
	for i := range records {
		for _, k := range s.formsOf(&records[i]) {
			if !k.IsHardware() {
				keys[k] = true
			} else if byCard {
				cards[pinned.CardIn(k)] = true
			}
		}
		for _, duid := range records[i].DUID {
			duids[string(duid)] = true
		}
	}
	if len(keys)+len(duids)+len(cards) == 0 {
		return nil
	}
	return s.leasedIn(in, func(l lease.Lease) bool {
		for m := range l.Earlier.All() {
			if keys[m.Client] || duids[m.Client.DUID()] || cards[m.CHAddr] {
				return true
			}
		}
		return false
	})
}

// EffectOf returns what the configuration next, with its records, would do to the pin of address a.
func (v View) EffectOf(next *config.Compiled, a netip.Addr) (e pinned.Effect) {
	s, after := v.s, State{config: next}
	pinnedBefore := s.pinnedAmong([]netip.Addr{a})
	e.Refusal = s.whySplitBy(next, slices.Concat(pinnedBefore, s.ended.At(a)))
	if len(pinnedBefore) == 0 {
		return e
	}
	addressOf := func(m lease.Machine) netip.Addr { return after.addressFor(m, a) }
	w, kept := &pinnedBefore[0], pinned.Address{}
	if !s.losesAnchor(w, addressOf) {
		kept = next.Pinned(a)
		kept.Clients = w.Clients // Another first card bars no client.
	}
	if s.ended.Begin(a, w.Address, kept) {
		e.Wait = w.Lease
	}
	e.Separates = s.separates(a, addressOf)
	return e
}

// losesAnchor reports whether a change takes an anchor from the pin of w. next returns the address that
// is reserved for a client after the change.
func (s *State) losesAnchor(w *pinned.Wait, next func(lease.Machine) netip.Addr) bool {
	return slices.ContainsFunc(w.Anchors(), func(m lease.Machine) bool {
		return next(m) != w.Addr && s.reservesFor(m, w.Addr)
	})
}

// separates reports whether a change gives different addresses to the pinned clients of a and their boot
// firmware. Firmware that merely loses its reservation is no second machine. next is as in losesAnchor.
func (s *State) separates(a netip.Addr, next func(lease.Machine) netip.Addr) bool {
	targets := map[netip.Addr]bool{}
	for _, grantee := range s.pinnedAt(a).Clients {
		_, firmware := pinned.OfCard(grantee.CHAddr)
		for _, m := range []lease.Machine{grantee, firmware} {
			if to := next(m); !targets[to] && (to.IsValid() || m == grantee) && s.reservesFor(m, a) {
				targets[to] = true
			}
		}
	}
	return len(targets) > 1
}
