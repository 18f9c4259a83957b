package reservations

import (
	"net/netip"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// storedRecords tells the reader of a table about the records that the table may change.
type storedRecords struct {
	source string // empty for manual records
	conf   *config.Compiled
	book   *reservation.Book

	labels map[string]bool // by key; nil until survey has run
	names  bool
}

// At implements devicetable.Earlier.
func (s *storedRecords) At(a netip.Addr) *adminv1.Reservation {
	if r, ok := s.book.At(a); ok && storage.OwnerOf(s.conf, &r) == s.source {
		return reservationapi.Message(new(r))
	}
	return nil
}

// HasNames implements devicetable.Earlier.
func (s *storedRecords) HasNames() bool {
	s.survey()
	return s.names
}

func (s *storedRecords) hasLabel(key string) bool {
	s.survey()
	return s.labels[key]
}

// survey reads all records, unless it has done so before.
func (s *storedRecords) survey() {
	if s.labels != nil {
		return
	}
	s.labels = make(map[string]bool)
	for r := range s.book.All(0) {
		if storage.OwnerOf(s.conf, &r) != s.source {
			continue
		}
		s.names = s.names || r.Name != ""
		for _, l := range r.Labels {
			s.labels[l.Key] = true
		}
	}
}
