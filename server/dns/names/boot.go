package names

import (
	"math"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
)

// Contested reports whether the client of l, which has just booted, must claim its name in the log so that
// the name resolves to l and to no address that the client has left (design/dns.md#clients-that-return).
func Contested(v storage.View, l *lease.Lease) bool {
	s := BasisOf(v)
	if !s.claims || !s.counts(l) {
		return l.Moved && l.Status == lease.Bound && l.FreeFrom() > s.clock
	}
	name := s.nameOf(l.Addr, l, v.Lease)
	if name == "" || slices.Contains(s.fixed(name), l.Addr) {
		return false
	}
	taken := func(r zone.Record) bool { return r.Refused == zone.Taken }
	if slices.ContainsFunc(v.ZoneRecordsOf(l.Addr), taken) {
		return true // The client of another DHCP service has the name.
	}
	rivals := s.candidates(v, config.FirstLabel(name), rivalsMax)
	if len(rivals) >= rivalsMax {
		return true
	}
	own := claimOf(name, l)
	own.start = math.MaxInt64
	all := []claim{own}
	for i := range rivals {
		if other := &rivals[i]; other.Addr != l.Addr && s.counts(other) && s.claimed(other, v.Lease) == name {
			all = append(all, claimOf(name, other))
		}
	}
	won := s.winners(all)
	return slices.ContainsFunc(all[1:], func(c claim) bool {
		moved := c.client == l.Client
		return moved || !slices.Contains(won, c.addr) // A rival's claim may be on its way to the log.
	})
}
