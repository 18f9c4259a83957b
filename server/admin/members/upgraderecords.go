package members

import (
	"fmt"
	"strings"

	"port67/internal/feature"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/reservation"
)

// recordWarnings says what happens to the records if the feature level is raised.
func (s *Service) recordWarnings(from, to uint32) (warnings []string) {
	var current *config.Compiled
	var records *reservation.Book
	s.Cluster.Read(func(v storage.View) {
		current = v.Config()
		records = v.Reservations().Copy()
	})
	if current == nil || from >= feature.Together || to < feature.Together {
		return nil
	}
	for r := range crosscheck.Replaced(current, records) {
		var name api.RecordList
		name.Add(&r)
		warnings = append(warnings, fmt.Sprintf("finalize deletes the reservation %v for %s, because a changed "+
			"mask had disabled it, and its address was reserved again",
			name, strings.Join(config.FromRecord(&r).Names(), ", ")))
		records.Delete(r.Number)
	}
	return append(warnings, revivedRecords(current, records, to)...)
}

// revivedRecords returns a warning about the records that apply again at a feature level.
func revivedRecords(current *config.Compiled, records *reservation.Book, level uint32) []string {
	var disabled []reservation.Record
	for r := range records.From(reservation.Cursor{}) {
		if len(current.SubnetsFor(&r)) == 0 {
			disabled = append(disabled, r)
		}
	}
	if len(disabled) == 0 { // Compiling a large configuration takes seconds.
		return nil
	}
	next, faults := config.Compile(current.Config)
	if len(faults) > 0 { // The state then keeps the configuration as it is.
		return nil
	}
	next.AsOf(level)
	var revived api.RecordList
	for _, r := range disabled {
		if len(next.SubnetsFor(&r)) > 0 {
			revived.Add(&r)
		}
	}
	if revived.Count == 0 {
		return nil
	}
	return []string{fmt.Sprintf("at the new level, these reservations that a changed mask had disabled work "+
		"again: %v; running devices then move to these addresses, unless a newer reservation has replaced theirs",
		revived)}
}
