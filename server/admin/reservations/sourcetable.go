package reservations

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"runtime/debug"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"port67/internal/humanize"
	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/devicetable"
	"port67/server/admin/reservationapi"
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
	total    int  // the number of rows that the server says it has, or 0
	begun    bool // this call has noted that it has begun a table
}

// round is a table that was applied or refused. The same table has the outcome resp and status for as long as
// the configuration and the records have these revisions, so it need not be parsed.
type round struct {
	digest           [sha256.Size]byte
	etag             string
	revision, record uint64
	resp             *adminv1.ImportReservationsResponse
	rows             listing      // those that are refused or wait
	blocked          []netip.Addr // the addresses that were blocked, which may be free by now
	status           storage.SourceStatus
	refusal          error // the reason if the whole table was refused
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
		req.GetOldDeviceGone() || req.GetAccept()+req.GetPlan() != "" ||
		last.status.Refused > 0 && !req.GetLeaveRefused() {
		return round{}
	}
	return last
}

// remember stores the round that has made the changes of resp.
func (s *Service) remember(at *sourceView, now round, p *sheetPlan, resp *adminv1.ImportReservationsResponse,
) {
	now.revision, now.record = at.revision, at.book.Revision+uint64(resp.GetSteps())
	now.resp = &adminv1.ImportReservationsResponse{
		Columns: resp.GetColumns(), Remarks: p.lasting, Refused: resp.GetRefused(),
		Unchanged: resp.GetUnchanged() + resp.GetAdded() + resp.GetChanged(),
		Waiting:   resp.GetWaiting(), Digest: resp.GetDigest(), Skipped: resp.GetSkipped(),
	}
	now.rows = p.list(func(r *sheetRow) bool { return r.result == refused || r.waits })
	now.rows.encoded = bytes.Clone(now.rows.encoded) // It has spare capacity.
	for _, x := range resp.GetBlocked() {
		a, _ := netip.ParseAddr(x.GetAddress())
		now.blocked = append(now.blocked, a)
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
	if !ok || last.refusal != nil || last.status != *status {
		return nil, false
	}
	var cells config.Reservation
	for r := range last.rows.all() {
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
		at = sourceView{
			Source: v.Config().Source(name), state: v.Source(name), conf: v.Config(), revision: v.Revision(),
			book: v.Reservations().Copy(),
		}
	})
	if err == nil && at.Source == nil {
		err = api.ErrNotFound("source", name, "not listed under reservation-sources in the configuration: an "+
			"administrator can add it there")
	}
	return &at, err
}

// isExpected reports whether each table is noted, because other nodes learn the time of a delivery only
// through the log.
func (at *sourceView) isExpected() bool { return at.URL == "" && at.Every > 0 }

// errPaused returns an error if a table must not be applied now.
func (at *sourceView) errPaused(validateOnly bool) error {
	if !at.state.Paused || validateOnly {
		return nil
	}
	return api.ErrState("STATE", at.Name, "source "+at.Name+" is paused: run dhcpctl source resume "+at.Name)
}

// deliver applies the table of a job.
func (s *Service) deliver(ctx context.Context, memory *room, req *adminv1.ImportReservationsRequest,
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
	if len(at.Columns) > 0 && len(req.GetColumns()) > 0 {
		return nil, api.ErrField("columns", "the configuration names the columns of %s: name them in one place",
			at.Name)
	}
	now := round{digest: digestOf(req.GetTable(), req.GetColumns())}
	return s.follow(ctx, memory, at, now, s.lastRound(at, req), req, true)
}

// digestOf identifies a table together with what else decides about its outcome.
func digestOf(file []byte, more ...any) [sha256.Size]byte {
	sum := sha256.New()
	fmt.Fprintf(sum, "%#v", more)
	sum.Write(file)
	return [sha256.Size]byte(sum.Sum(nil))
}

// errNotTable does not quote the file, because a URL may lead to a page that the caller must not see.
var errNotTable = errors.New("the text is not a table with headings for the address and an identifier: " +
	"begin it with a row such as address,hardware, or name its columns")

// read reads the rows of a source's table, and refuses everything that may be another document or a part of
// the table. bounded is false if the transport cannot tell whether the file is complete. It takes the table
// out of req, so that the file need not stay in memory.
func (s *Service) read(ctx context.Context, at *sourceView, req *adminv1.ImportReservationsRequest,
	options devicetable.Options, bounded bool,
) (_ *sheetPlan, err error) {
	defer func() {
		if cause := recover(); cause != nil { // Otherwise the table would end one leader after another.
			s.Log.ErrorContext(ctx, "a table cannot be read", "source", at.Name, "cause", cause, "stack",
				string(debug.Stack()))
			err = errors.New("a fault of Port67 has stopped the reading of the table: report it with the node's log")
		}
	}()
	file := req.GetTable()
	if req.Table = nil; bytes.HasPrefix(bytes.TrimLeft(file, "\ufeff \t\r\n"), []byte("<")) {
		return nil, errors.New("a web page arrived instead of a table: check the URL and the token")
	}
	options.Whole = true
	table, err := devicetable.Open(file, options)
	has := func(is func(field string) bool) bool {
		return slices.ContainsFunc(table.Columns, func(c devicetable.Column) bool { return is(c.Field) })
	}
	switch a := new(devicetable.Ambiguous); {
	case errors.As(err, &a) && a.Headed && at.URL != "":
		return nil, errors.New(a.Say(asKey) + " in the configuration of the source")
	case errors.Is(err, devicetable.ErrNoTable), errors.As(err, &a) && at.URL != "":
		return nil, errNotTable
	case err != nil:
		return nil, err
	case !table.Headed && len(options.Named) == 0, !has(func(f string) bool { return f == "address" }),
		!has(func(f string) bool { return reservationapi.Named(f).Client }):
		return nil, errNotTable
	}
	p := s.newPlan(ctx, table, at.conf, at.book)
	p.source = at.Source
	switch err := p.read(); {
	case err != nil:
		return nil, err
	case table.Read+table.Skipped < at.total:
		return nil, errFirstPage
	case at.state.Status.Ended && !table.Ended:
		return nil, errors.New(`the table is incomplete, because its last row is not "# end" as it was before: ` +
			"check the program that writes it")
	case !bounded && !table.Ended:
		return nil, errors.New(`the table may be incomplete, because the answer has no length: end the table ` +
			`with the row "# end"`)
	}
	return p, nil
}

// asKey returns named columns as the key of a source.
func asKey(named []string) string { return "columns: [" + humanize.Commas(named, strconv.Quote) + "]" }

// follow makes the records of a source equal to the table of req, which has the digest of now. last is the
// result of lastRound.
func (s *Service) follow(ctx context.Context, memory *room, at *sourceView, now, last round,
	req *adminv1.ImportReservationsRequest, bounded bool,
) (*adminv1.ImportReservationsResponse, error) {
	if now.digest == last.digest {
		if last.etag = now.etag; last.refusal != nil {
			return nil, s.failed(ctx, at, last.refusal, false)
		}
		s.rounds.Store(at.Name, last)
		resp := proto.CloneOf(last.resp)
		last.rows.addTo(resp)
		for _, k := range s.BlocksAt(last.blocked) {
			resp.Blocked = append(resp.Blocked, s.Blocked(&k))
		}
		return resp, s.note(ctx, at, storage.NoteSource{Status: last.status}, at.isExpected())
	}
	options, err := optionsFor(at.Name, slices.Concat(at.Columns, req.GetColumns()), at.conf, at.book)
	if err != nil {
		return nil, err
	}
	if err := memory.parsing(ctx, req.GetTable()); err != nil {
		return nil, err
	}
	if len(req.GetTable()) >= largeTable && !req.GetValidateOnly() {
		finish, err := s.begin(ctx, at, len(req.GetTable()))
		if err != nil {
			return nil, err
		}
		resp, err := s.readAndApply(ctx, at, now, req, options, bounded)
		finish() // It is not deferred, because the note must outlast a panic.
		return resp, err
	}
	return s.readAndApply(ctx, at, now, req, options, bounded)
}

// readAndApply is follow for a table that is not known.
func (s *Service) readAndApply(ctx context.Context, at *sourceView, now round,
	req *adminv1.ImportReservationsRequest, options devicetable.Options, bounded bool,
) (*adminv1.ImportReservationsResponse, error) {
	p, err := s.read(ctx, at, req, options, bounded)
	if err != nil {
		if !req.GetValidateOnly() && ctx.Err() == nil {
			now.revision, now.record, now.refusal = at.revision, at.book.Revision, err
			s.rounds.Store(at.Name, now)
		}
		return nil, s.failed(ctx, at, err, req.GetValidateOnly())
	}
	return s.apply(ctx, at, now, p, req)
}

// apply plans the changes for the rows of p, and makes them.
func (s *Service) apply(ctx context.Context, at *sourceView, now round, p *sheetPlan,
	req *adminv1.ImportReservationsRequest,
) (*adminv1.ImportReservationsResponse, error) {
	p.make()
	recent := s.recentLosses(at.Name)
	lost := p.hold(req.GetAccept(), at.state.Status.Losses > 0, recent.count)
	if req.GetAccept() != "" && req.GetAccept() != p.digest {
		return nil, api.ErrState("PLAN", at.Name, fmt.Sprintf("the removals and moves of the table are not "+
			"those of the digest %.20s: check the table again", req.GetAccept()))
	}
	if err := p.errKept(); err != nil && !req.GetValidateOnly() {
		return nil, s.failed(ctx, at, err, false)
	}
	p.withhold()
	resp, err := s.carryOut(ctx, p, req)
	if err != nil {
		return resp, err
	}
	if req.GetValidateOnly() {
		resp.Trouble = p.status(resp).Trouble
		return resp, nil
	}
	if recent.count += lost; req.GetAccept() != "" {
		recent = losses{}
	}
	s.losses.Store(at.Name, recent)
	now.status = p.status(resp)
	s.remember(at, now, p, resp)
	return resp, s.note(ctx, at, storage.NoteSource{Status: now.status}, at.isExpected() || resp.GetSteps() > 0)
}

// tableError is an error that failed has noted.
type tableError struct{ error }

func (e tableError) Unwrap() error { return e.error }

// failed notes why a source has no table, and returns the reason as the error of a call.
func (s *Service) failed(ctx context.Context, at *sourceView, why error, validateOnly bool) error {
	if !validateOnly && ctx.Err() == nil {
		c := troubleNote(oneLine(why.Error(), 5*problemLen))
		_ = s.note(ctx, at, c, false) // The caller needs the first error.
	}
	return tableError{withChoices(api.ErrState("TABLE", at.Name, "source "+at.Name+": "+why.Error()), why)}
}

// note commits the status of a source if it is news, or always. It writes no audit record.
func (s *Service) note(ctx context.Context, at *sourceView, c storage.NoteSource, always bool) error {
	s.Cluster.Read(func(v storage.View) {
		now, state := v.Config().Source(at.Name), v.Source(at.Name)
		known := state.Status == c.Status || c.Failed && state.Status.Trouble == c.Status.Trouble
		if !c.Failed && v.OldLabels().Awaits(at.Name) {
			known = false
		}
		// Only the node that has begun a table replaces that note with a failure.
		others := c.Failed && !at.begun && alarms.IsUnfinished(state.Status.Trouble)
		if now != nil && now.URL == at.URL && !state.Paused && (always || !known) && !others {
			c.Name = at.Name
		}
	})
	if c.Name == "" {
		return nil
	}
	return s.commitNote(ctx, c)
}

// commitNote commits a command without an audit record.
func (s *Service) commitNote(ctx context.Context, c storage.Command) error {
	ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
	defer cancel()
	_, err := s.Cluster.Cluster.Propose(ctx, c)
	return err
}

// finishWait is the time for which a node waits for another node to finish a table of the same source.
const finishWait = 20 * time.Second

// begin notes in the log that this node begins a large table, and refuses the table while an earlier one is
// unfinished. So a table that ends a node does not end the next (see the package comment). The caller must
// call finish unless there is an error.
func (s *Service) begin(ctx context.Context, at *sourceView, size int) (finish func(), err error) {
	before := s.troubleOf(at.Name)
	for end := time.Now().Add(finishWait); alarms.IsUnfinished(before); before = s.troubleOf(at.Name) {
		if time.Now().After(end) || !wallclock.Sleep(ctx, lookEvery) {
			return nil, tableError{api.ErrState("TABLE", at.Name,
				fmt.Sprintf("source %s: %s: %s", at.Name, before, alarms.UnfinishedRemedy(at.Name)))}
		}
	}
	at.begun = true
	own := alarms.Unfinished(s.SelfName(), size)
	if err := s.note(ctx, at, troubleNote(own), true); err != nil {
		s.unmark(ctx, at, own, before) // The note may still be committed.
		return nil, err
	}
	_ = s.Barrier(ctx) // Later notes are compared with this one.
	return func() { s.unmark(ctx, at, own, before) }, nil
}

// unmark restores the earlier trouble unless another note has replaced the note own. If that fails, it keeps
// trying in the background, because a lost quorum is the usual reason why a table is left unfinished.
func (s *Service) unmark(ctx context.Context, at *sourceView, own, before string) {
	ctx = context.WithoutCancel(ctx)
	try := func() bool {
		ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
		defer cancel()
		return s.Barrier(ctx) == nil &&
			(s.troubleOf(at.Name) != own || s.note(ctx, at, troubleNote(before), true) == nil)
	}
	if !try() {
		go func() {
			for end := time.Now().Add(24 * time.Hour); time.Now().Before(end) && !try(); {
				wallclock.Sleep(ctx, time.Second)
			}
		}()
	}
}

func troubleNote(trouble string) storage.NoteSource {
	return storage.NoteSource{Failed: true, Status: storage.SourceStatus{Trouble: trouble}}
}

func (s *Service) troubleOf(source string) (trouble string) {
	s.Cluster.Read(func(v storage.View) { trouble = v.Source(source).Status.Trouble })
	return trouble
}
