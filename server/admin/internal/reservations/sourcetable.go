package reservations

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/internal/api"
	"port67/server/reservationapi"
	"port67/server/spreadsheet"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// sourceView is a source with the state to which its next table is compared. The view is older than the
// table, so the log refuses the changes of a late table if a newer table has changed the same records.
type sourceView struct {
	*config.Source
	state    storage.SourceState
	conf     *config.Compiled
	revision uint64 // of conf
	book     *reservation.Book
}

// round is a table that was applied. The same table has the outcome resp and status for as long as the
// configuration and the records have these revisions, so it need not be parsed.
type round struct {
	digest           [sha256.Size]byte
	etag             string
	revision, record uint64
	resp             *adminv1.ImportReservationsResponse
	status           storage.SourceStatus
}

// lossesAddUp is the time for which the losses of several tables count together. A webhook makes a table of
// each step of a script that empties the inventory.
const lossesAddUp = 10 * time.Minute

// losses counts the removals and moves that this node has applied for a source.
type losses struct {
	since time.Time
	count int
}

func (s *Service) recentLosses(source string) losses {
	stored, _ := s.losses.Load(source)
	if l, _ := stored.(losses); l.count > 0 && time.Since(l.since) < lossesAddUp {
		return l
	}
	return losses{since: time.Now()}
}

// lastRound returns the last round of a source on this node if it can answer req, or the zero round.
func (s *Service) lastRound(at *sourceView, req *adminv1.ImportReservationsRequest) round {
	stored, _ := s.rounds.Load(at.Name)
	last, _ := stored.(round)
	if last.revision != at.revision || last.record != at.book.Revision || req.GetValidateOnly() ||
		req.GetAccept()+req.GetPlan() != "" || last.status.Refused > 0 && !req.GetLeaveRefused() {
		return round{}
	}
	return last
}

// remember stores the round that has made the changes of resp.
func (s *Service) remember(at *sourceView, now round, resp *adminv1.ImportReservationsResponse) {
	now.revision, now.record = at.revision, at.book.Revision+uint64(resp.GetSteps())
	now.resp = &adminv1.ImportReservationsResponse{
		Columns: resp.GetColumns(), Remarks: resp.GetRemarks(), Refused: resp.GetRefused(),
		Unchanged: resp.GetUnchanged() + resp.GetAdded() + resp.GetChanged(),
		Waiting:   resp.GetWaiting(), Digest: resp.GetDigest(),
	}
	for _, r := range resp.GetRows() {
		if r.GetResult() == refused || r.GetWaits() {
			now.resp.Rows = append(now.resp.Rows, r)
		}
	}
	s.rounds.Store(at.Name, now)
}

// RefusedRow returns the first refused row of a source whose valid cells satisfy is, or nil. The caller must
// not change the row. Only the node that has applied the table with the given status has the rows, so known
// is false on other nodes.
func (s *Service) RefusedRow(source string, status *storage.SourceStatus, is func(*config.Reservation) bool,
) (row *adminv1.ImportedRow, known bool) {
	stored, _ := s.rounds.Load(source)
	last, ok := stored.(round)
	if !ok || last.status != *status {
		return nil, false
	}
	var cells config.Reservation
	for _, r := range last.resp.GetRows() {
		if r.GetResult() != refused {
			continue
		}
		said := validCells(r.GetReservation())
		if cells.Load(&said); is(&cells) {
			return r, true
		}
	}
	return nil, true
}

// viewSource returns the current view of a source.
func (s *Service) viewSource(ctx context.Context, name string) (*sourceView, error) {
	var at sourceView
	err := s.Read(ctx, false, func(v storage.View) {
		at = sourceView{v.Config().Source(name), v.Source(name), v.Config(), v.Revision(), v.Reservations().Copy()}
	})
	if err == nil && at.Source == nil {
		err = api.ErrNotFound("source", name, "not listed under reservation-sources in the configuration: an "+
			"administrator can add it there")
	}
	return &at, err
}

// errPaused returns an error if a table must not be applied now.
func (at *sourceView) errPaused(validateOnly bool) error {
	if !at.state.Paused || validateOnly {
		return nil
	}
	return api.ErrState("STATE", at.Name, "source "+at.Name+" is paused: run dhcpctl source resume "+at.Name)
}

// deliver applies the table of a job.
func (s *Service) deliver(ctx context.Context, req *adminv1.ImportReservationsRequest,
) (*adminv1.ImportReservationsResponse, error) {
	at, err := s.viewSource(ctx, req.GetSource())
	if err != nil {
		return nil, err
	}
	if at.URL != "" {
		return nil, api.ErrField("source", "the cluster reads the table of %s from its URL: run dhcpctl source "+
			"sync %[1]s", at.Name)
	}
	places := at.Subnets
	if len(places) == 0 {
		places = []netip.Prefix{{}}
	}
	for _, place := range places {
		if err := cmp.Or(api.Allowed(ctx, place), at.errPaused(req.GetValidateOnly())); err != nil {
			return nil, err
		}
	}
	return s.follow(ctx, at, round{digest: sha256.Sum256(req.GetTable())}, s.lastRound(at, req), req, true)
}

// parse reads a source's table, and refuses everything that may be another document or a part of the table.
// An error does not quote the file, because a URL may lead to a page that the caller must not see.
// bounded is false if the transport cannot tell whether the file is complete.
func (at *sourceView) parse(file []byte, bounded bool) (*spreadsheet.Table, error) {
	if bytes.HasPrefix(bytes.TrimLeft(file, "\ufeff \t\r\n"), []byte("<")) {
		return nil, errors.New("a web page arrived instead of a table: check the URL and the token")
	}
	table, err := spreadsheet.ReadWhole(file)
	switch {
	case errors.Is(err, spreadsheet.ErrTooLong):
		return nil, err
	case err != nil || !table.Headed ||
		!slices.ContainsFunc(table.Columns, func(c spreadsheet.Column) bool { return c.Field == "address" }) ||
		!slices.ContainsFunc(table.Columns, func(c spreadsheet.Column) bool {
			return reservationapi.Named(c.Field).Client
		}):
		return nil, errors.New("the text is not a table with headings for the address and an identifier: " +
			"begin it with a row such as address,hardware")
	case at.state.Status.Ended && !table.Ended:
		return nil, errors.New(`the table is incomplete, because its last row is not "# end" as it was before: ` +
			"check the program that writes it")
	case !bounded && !table.Ended:
		return nil, errors.New(`the table may be incomplete, because the answer has no length: end the table ` +
			`with the row "# end"`)
	}
	return table, nil
}

// follow makes the records of a source equal to the table of req, which has the digest of now. last is the
// result of lastRound.
func (s *Service) follow(ctx context.Context, at *sourceView, now, last round,
	req *adminv1.ImportReservationsRequest, bounded bool,
) (*adminv1.ImportReservationsResponse, error) {
	expected := at.URL == "" && at.Every > 0 // Other nodes learn the time of a delivery only through the log.
	if now.digest == last.digest {
		last.etag = now.etag
		s.rounds.Store(at.Name, last)
		return last.resp, s.note(ctx, at, storage.NoteSource{Status: last.status}, expected)
	}
	table, err := at.parse(req.GetTable(), bounded)
	if err != nil {
		return nil, s.failed(ctx, at, err, req.GetValidateOnly())
	}
	p := s.newPlan(ctx, table, at.conf, at.book)
	p.source = at.Source
	p.make()
	recent := s.recentLosses(at.Name)
	lost := p.hold(req.GetAccept(), at.state.Status.Losses > 0, recent.count)
	if req.GetAccept() != "" && req.GetAccept() != p.digest {
		return nil, api.ErrState("PLAN", at.Name, fmt.Sprintf("the removals and moves of the table are not "+
			"those of the digest %.20s: check the table again", req.GetAccept()))
	}
	p.withhold()
	resp, err := s.carryOut(ctx, p, req)
	if err != nil || req.GetValidateOnly() {
		return resp, err
	}
	if recent.count += lost; req.GetAccept() != "" {
		recent = losses{}
	}
	s.losses.Store(at.Name, recent)
	now.status = p.status(resp)
	s.remember(at, now, resp)
	return resp, s.note(ctx, at, storage.NoteSource{Status: now.status}, expected || resp.GetSteps() > 0)
}

// tableError is an error that failed has noted.
type tableError struct{ error }

func (e tableError) Unwrap() error { return e.error }

// failed notes why a source has no table, and returns the reason as the error of a call.
func (s *Service) failed(ctx context.Context, at *sourceView, why error, validateOnly bool) error {
	if !validateOnly && ctx.Err() == nil {
		c := storage.NoteSource{Failed: true, Status: storage.SourceStatus{Trouble: why.Error()}}
		_ = s.note(ctx, at, c, false) // The caller needs the first error.
	}
	return tableError{api.ErrState("TABLE", at.Name, "source "+at.Name+": "+why.Error())}
}

// note commits the status of a source if it is news, or always. It writes no audit record.
func (s *Service) note(ctx context.Context, at *sourceView, c storage.NoteSource, always bool) error {
	s.Cluster.Read(func(v storage.View) {
		now, state := v.Config().Source(at.Name), v.Source(at.Name)
		known := state.Status == c.Status || c.Failed && state.Status.Trouble == c.Status.Trouble
		if now != nil && now.URL == at.URL && !state.Paused && (always || !known) {
			c.Name = at.Name
		}
	})
	if c.Name == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
	defer cancel()
	_, err := s.Cluster.Cluster.Propose(ctx, c)
	return err
}
