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

// plannedDevices indexes reservations that are not stored yet.
type plannedDevices struct {
	s      *State
	listed map[listing]netip.Addr
	global map[netip.Addr]bool // the addresses of global reservations, which rank below all others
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
	p := plannedDevices{s, map[listing]netip.Addr{}, map[netip.Addr]bool{}}
	for i := range s.config.Config.Reservations {
		p.global[s.config.Config.Reservations[i].Address] = true
	}
	for i := range records {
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
		if !p.global[a] && slices.Contains(device, id) {
			break
		}
	}
	return a
}

// Outranked returns the waits that would begin because these new reservations take the holder of another
// reserved address.
func (v View) Outranked(records []reservation.Record) []standing.Wait {
	p, concerned := v.s.planned(records)
	if !concerned {
		return nil
	}
	return slices.DeleteFunc(v.s.promisesAt(v.s.contested(records)), func(w standing.Wait) bool {
		return p.addressOf(w.Holder(), w.Addr, w.Device) == w.Addr
	})
}

// Separated returns the promised addresses whose grantees these new reservations would make separate clients.
// It reads all leases under without-quorum.
func (v View) Separated(records []reservation.Record) []netip.Addr {
	p, concerned := v.s.planned(records)
	if !concerned {
		return nil
	}
	all := append(v.s.contested(records), v.s.leasedAlone(v.s.hadEarlier(records))...)
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.DeleteFunc(slices.Compact(all), func(a netip.Addr) bool { return !p.separates(a) })
}

// hadEarlier returns a quick test of whether an earlier identity of a lease may be in one of these records.
func (s *State) hadEarlier(records []reservation.Record) func(lease.Lease) bool {
	shown := map[string]bool{}
	for i := range records {
		for _, k := range s.formsOf(&records[i]) {
			shown[string(k)] = true
		}
		for _, id := range slices.Concat(records[i].Hardware, records[i].DUID) {
			shown[string(id)] = true
		}
	}
	return func(l lease.Lease) bool {
		for m := range l.Earlier.All() {
			if shown[string(m.Client)] || shown[m.CHAddr] || shown[m.Client.DUID()] {
				return true
			}
		}
		return false
	}
}

// separates reports whether the grantees of a, and their boot firmware, would get different addresses.
func (p plannedDevices) separates(a netip.Addr) bool {
	promise, targets := p.s.promiseAt(a), map[netip.Addr]bool{}
	for _, grantee := range promise.Grantees {
		_, firmware := standing.OfCard(grantee.CHAddr)
		for _, m := range []lease.Machine{grantee, firmware} {
			if p.s.reservesFor(m, a) {
				targets[p.addressOf(m, a, promise.Device)] = true
			}
		}
	}
	return len(targets) > 1
}
