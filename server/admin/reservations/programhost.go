package reservations

import (
	"fmt"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// isProgramHost reports whether a program has written r with the field settings or managed (see the package
// comment).
func isProgramHost(r *reservation.Record) bool { return len(r.Extras) > 0 && r.Source == "" }

// markProgramHost gives r one unset extra, unless r has extras.
func markProgramHost(r *reservation.Record) {
	if len(r.Extras) == 0 {
		r.Extras = [][]byte{{}}
	}
}

// markManaged marks the records whose change in req has the field managed. It skips a record that has extras
// already, so that keepOptions keeps them. A cluster that cannot store the mark refuses deletions too,
// because Terraform replaces a reservation by deleting and creating it.
func (s *Service) markManaged(req *adminv1.ChangeReservationsRequest, changes []storage.ReservationChange,
) error {
	if !slices.ContainsFunc(req.GetChanges(), (*adminv1.ReservationChange).GetManaged) {
		return nil
	}
	marked := storage.ChangeReservations{Changes: make([]storage.ReservationChange, 1)}
	markProgramHost(&marked.Changes[0].Record)
	if r, beyond := storage.Beyond(marked, s.level()); beyond {
		return api.ErrRefusal("reservations", r)
	}
	_, book := s.inForce()
	for i, c := range req.GetChanges() {
		if !c.GetManaged() || c.GetDelete() {
			continue
		}
		if old, _ := book.Get(changes[i].Record.Number); len(old.Extras) == 0 {
			markProgramHost(&changes[i].Record)
		}
	}
	return nil
}

// belongsToFile reports whether r is a program's host that the configuration file repeats. Commands then
// change the reservation in the file, because that reservation applies.
func (s *Service) belongsToFile(r *reservation.Record, book *reservation.Book) bool {
	return isProgramHost(r) && s.isCopied(r, book)
}

// isCopied reports whether the configuration file repeats r, which is in book.
func (s *Service) isCopied(r *reservation.Record, book *reservation.Book) bool {
	var file *config.Config
	s.Cluster.Read(func(v storage.View) { file = v.Config().Config })
	_, copied := configs.CopiedRecords(file, book)[r.Number]
	return copied
}

// copyWarnings returns a warning for the deletion of r, if the configuration file repeats r.
func (s *Service) copyWarnings(r *reservation.Record) []string {
	var book *reservation.Book
	s.Cluster.Read(func(v storage.View) { book = v.Reservations().Copy() })
	if !s.isCopied(r, book) {
		return nil
	}
	return []string{"the reservation keeps working, because the configuration file has it too: " +
		"to end the reservation, also delete it in the file"}
}

// takesProgramHost refuses a row that changes the address or the host name of a program's host, or removes
// one of its identifiers. It reports whether it has refused the row.
func (r *sheetRow) takesProgramHost(old, now *reservation.Record) bool {
	if !isProgramHost(old) {
		return false
	}
	kept := now.Identities()
	isGone := func(id string) bool { return !slices.Contains(kept, id) }
	renames := old.Hostname != "" && old.Hostname != now.Hostname
	if old.Address == now.Address && !renames && !slices.ContainsFunc(old.Identities(), isGone) {
		return false
	}
	r.refuse("", fmt.Sprintf("a program manages the reservation for %s, so a table cannot change its "+
		"address, device or host name: correct the row, or change the reservation in that program",
		displayName(old)))
	return true
}
