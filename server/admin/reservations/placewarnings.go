package reservations

import (
	"context"

	"port67/server/admin/places"
	"port67/storage"
	"port67/storage/reservation"
)

// placeWarnings describes the doubtful place that c reserves.
func (s *Service) placeWarnings(ctx context.Context, c transition) []string {
	var check places.Check
	check.Add(c.was, c.now, c.subnet)
	conf, _ := s.inForce()
	return check.Warnings(ctx, s.Backend, conf)
}

// placesOf returns the check of the places that changes reserve. It is called before the changes.
func (s *Service) placesOf(changes []storage.ReservationChange) (check places.Check) {
	_, book := s.inForce()
	for i := range changes {
		was, _ := book.Get(changes[i].Record.Number)
		check.AddRecord(&was, &changes[i].Record)
	}
	return check
}

// placeWarnings describes the doubtful places that a table reserves.
func (p *sheetPlan) placeWarnings(ctx context.Context) []string {
	var check places.Check
	for _, r := range p.rows {
		switch {
		case r.waits:
		case r.result == removed:
			check.AddRecord(p.oldOf(r), &reservation.Record{})
		case r.result == added, r.result == changed:
			check.AddRecord(p.oldOf(r), r.planned())
		}
	}
	return check.Warnings(ctx, p.backend, p.conf)
}
