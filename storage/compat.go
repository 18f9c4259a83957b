package storage

import (
	"net/netip"
	"slices"

	"port67/internal/storage/standing"
	"port67/storage/reservation"
)

// Outranked returns the waits that would begin because these new reservations take a client of another
// reserved address.
//
// Deprecated: Use Planned and EffectOf.
func (v View) Outranked(records []reservation.Record) []standing.Wait {
	next, concerned := v.Planned(changesOf(records))
	return slices.DeleteFunc(v.s.promisesAt(concerned), func(w standing.Wait) bool {
		own := slices.ContainsFunc(records, func(r reservation.Record) bool { return r.Address == w.Addr })
		return own || v.EffectOf(next, w.Addr).Wait == 0
	})
}

// Separated returns the promised addresses whose grantees these new reservations would make separate clients.
//
// Deprecated: Use Planned and EffectOf.
func (v View) Separated(records []reservation.Record) []netip.Addr {
	next, concerned := v.Planned(changesOf(records))
	return slices.DeleteFunc(concerned, func(a netip.Addr) bool { return !v.EffectOf(next, a).Separates })
}

func changesOf(records []reservation.Record) (out []ReservationChange) {
	for _, r := range records {
		out = append(out, ReservationChange{Record: r})
	}
	return out
}
