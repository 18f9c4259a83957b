package storage

import (
	"bytes"

	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/zone"
)

// Fork returns a private State that continues from f, and decides about addresses like the original. It
// shares the leases and the reservations with f until it changes them. It lacks the earlier revisions, the
// audit trail and the zones of DNS servers, so its digest differs. Calls must not be concurrent.
func (f Frozen) Fork() (*State, error) {
	small := f // The small parts are copied through a snapshot, so that none can be forgotten.
	small.leases, small.zones = lease.Frozen{}, zone.NewTable().Freeze()
	small.reservations = reservation.Frozen{}
	small.settled.revision, small.settled.text = 0, nil
	small.settled.trail = access.Trail{}
	small.settled.main = Part{}
	small.settled.parts = nil
	var snapshot bytes.Buffer
	if _, err := small.WriteTo(&snapshot); err != nil {
		return nil, err
	}
	s, _, err := readSnapshot(&snapshot)
	if err != nil {
		return nil, err
	}
	s.leases, s.reservations = f.leases.Fork(), f.book.Copy()
	s.revision, s.text = f.settled.revision, f.settled.text
	if f.config != nil { // The original's compiled configuration refers to the original's reservations.
		compiled, problems := config.CompileAt(f.config.Config, s.level)
		if len(problems) > 0 {
			return nil, problemsError(problems)
		}
		s.config = compiled.Beside(s.reservations)
	}
	return s, nil
}
