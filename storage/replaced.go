package storage

import (
	"port67/storage/reservation"
)

// dropReplacedRecords leaves one record per address, for feature.Together. Below that level, another mask
// disabled a record, and its address could then be reserved again. The record that applies stays, and
// otherwise the newest.
func (s *State) dropReplacedRecords() {
	var kept reservation.Record
	for r := range s.reservations.Copy().From(reservation.Cursor{}) {
		if !r.Address.IsValid() {
			continue
		}
		if r.Address != kept.Address {
			kept = r
			continue
		}
		s.reservations.Revision++
		s.reservations.Delete(kept.Number)
		s.reservations.Delete(r.Number)
		if _, applies := s.config.Subnet(kept.Subnet); !applies {
			kept = r
		}
		s.reservations.Put(kept)
	}
}
