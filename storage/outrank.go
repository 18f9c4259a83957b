package storage

import (
	"net/netip"
	"slices"

	"port67/internal/storage/standing"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// This file tells previews which grantees of promised addresses a change would give to other reservations.
// A planned configuration answers that itself. Planned records are looked up in a small index instead,
// because compiling the configuration again for each of them would take too long.

// plannedDevices indexes reservations that are not stored yet.
type plannedDevices struct {
	s      *State
	listed map[listing]netip.Addr
	global map[netip.Addr]bool // the addresses of global reservations, which rank below all others
	// replaced has the addresses of the planned reservations, which lose the identifiers that these lack.
	replaced map[netip.Addr]bool
}

// listing is an identity on a link.
type listing struct {
	link     *config.Link
	identity string
}

// planned returns the index of records, and false if they cannot concern a promise.
func (s *State) planned(records []reservation.Record) (plannedDevices, bool) {
	if len(records) == 0 || s.config == nil || !s.config.Config.ServesAlone() {
		return plannedDevices{}, false
	}
	p := plannedDevices{s, map[listing]netip.Addr{}, map[netip.Addr]bool{}, map[netip.Addr]bool{}}
	for i := range s.config.Config.Reservations {
		p.global[s.config.Config.Reservations[i].Address] = true
	}
	for i := range records {
		p.replaced[records[i].Address] = true
		if sub, ok := s.config.Subnet(records[i].Subnet); ok {
			for _, id := range records[i].Identities() {
				p.listed[listing{sub.Link, id}] = records[i].Address
			}
		}
	}
	return p, true
}

// addressOf returns the address that would be reserved for m, which now matches the reservation of address a.
// device has the identities of that reservation.
func (p plannedDevices) addressOf(m lease.Machine, a netip.Addr, device []string) netip.Addr {
	sub, _ := p.s.config.SubnetOf(a)
	for _, id := range p.s.config.Ranked(new(p.s.shownBy(m))) {
		if to, ok := p.listed[listing{sub.Link, id}]; ok {
			return to
		}
		if !p.global[a] && !p.replaced[a] && slices.Contains(device, id) {
			break
		}
	}
	if p.replaced[a] {
		return netip.Addr{}
	}
	return a
}

// Outranked returns the waits that would begin because these new reservations take a client of another
// reserved address.
func (v View) Outranked(records []reservation.Record) []standing.Wait {
	p, concerned := v.s.planned(records)
	if !concerned {
		return nil
	}
	return slices.DeleteFunc(v.s.promisesAt(v.s.contested(records)), func(w standing.Wait) bool {
		next := func(m lease.Machine) netip.Addr { return p.addressOf(m, w.Addr, w.Device) }
		return p.replaced[w.Addr] || !v.s.losesAnchor(&w, next)
	})
}

// Separated returns the promised addresses whose grantees these new reservations would make separate clients.
func (v View) Separated(records []reservation.Record) []netip.Addr {
	p, concerned := v.s.planned(records)
	if !concerned {
		return nil
	}
	all := append(v.s.contested(records), v.s.leasedEarlier(records)...)
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.DeleteFunc(slices.Compact(all), func(a netip.Addr) bool {
		device := v.s.config.Standing(a).Device
		return !v.s.separates(a, func(m lease.Machine) netip.Addr { return p.addressOf(m, a, device) })
	})
}

// leasedEarlier returns the addresses whose earlier identities may show an identifier of these records. It
// looks for cards only if a card can outrank a client identifier, because contested finds the other cases.
func (s *State) leasedEarlier(records []reservation.Record) []netip.Addr {
	keys, duids, cards := map[lease.Key]bool{}, map[string]bool{}, map[string]bool{}
	byCard := s.cardsRankFirst() || len(s.globalByID()) > 0
	for i := range records {
		for _, k := range s.formsOf(&records[i]) {
			if !k.IsHardware() {
				keys[k] = true
			} else if byCard {
				cards[standing.CardIn(k)] = true
			}
		}
		for _, duid := range records[i].DUID {
			duids[string(duid)] = true
		}
	}
	if len(keys)+len(duids)+len(cards) == 0 {
		return nil
	}
	return s.leasedAlone(func(l lease.Lease) bool {
		for m := range l.Earlier.All() {
			if keys[m.Client] || duids[m.Client.DUID()] || cards[m.CHAddr] {
				return true
			}
		}
		return false
	})
}

// EffectOf returns what the configuration next would do to the promise of address a.
func (v View) EffectOf(next *config.Compiled, a netip.Addr) (e standing.Effect) {
	s, after := v.s, State{config: next}
	promises := s.promisesAt([]netip.Addr{a})
	if e.Refusal = s.whySplitBy(next, slices.Concat(promises, s.ended.At(a))); len(promises) == 0 {
		return e
	}
	addressOf := func(m lease.Machine) netip.Addr { return after.addressFor(m, a) }
	w, kept := &promises[0], standing.Promise{}
	if !s.losesAnchor(w, addressOf) {
		kept = next.Standing(a)
		kept.Grantees = w.Grantees // Another first card bars no client.
	}
	if s.ended.Begin(a, w.Promise, kept) {
		e.Wait = w.Lease
	}
	e.Separates = s.separates(a, addressOf)
	return e
}

// losesAnchor reports whether a change takes an anchor from the promise of w. next returns the address that
// is reserved for a client after the change.
func (s *State) losesAnchor(w *standing.Wait, next func(lease.Machine) netip.Addr) bool {
	return slices.ContainsFunc(w.Anchors(), func(m lease.Machine) bool {
		return next(m) != w.Addr && s.reservesFor(m, w.Addr)
	})
}

// separates reports whether a change gives different addresses to the grantees of a and their boot firmware.
// Firmware that merely loses its reservation is no second machine. next is as in losesAnchor.
func (s *State) separates(a netip.Addr, next func(lease.Machine) netip.Addr) bool {
	targets := map[netip.Addr]bool{}
	for _, grantee := range s.promiseAt(a).Grantees {
		_, firmware := standing.OfCard(grantee.CHAddr)
		for _, m := range []lease.Machine{grantee, firmware} {
			if to := next(m); !targets[to] && (to.IsValid() || m == grantee) && s.reservesFor(m, a) {
				targets[to] = true
			}
		}
	}
	return len(targets) > 1
}
