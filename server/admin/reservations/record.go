package reservations

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"

	"port67/internal/feature"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/devicetable"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// problemsMax is the maximum number of problems that one call reports.
const problemsMax = 1000

// recordFrom converts a reservation from the API to a record. If the reservation names no subnet, the subnet
// of its address is used.
func recordFrom(c *config.Compiled, from *adminv1.Reservation) (reservation.Record, error) {
	return recordUsing(new(reservationapi.Entry), c, from)
}

// recordUsing is recordFrom for many rows. It overwrites e, which takes a kilobyte.
func recordUsing(e *reservationapi.Entry, c *config.Compiled, from *adminv1.Reservation,
) (r reservation.Record, err error) {
	if err := setFields(e, from); err != nil {
		return r, err
	}
	if e.HasGUID() && !c.ReadsGUIDs() { // The log would refuse the other rows of a table too.
		return r, api.ErrField("hardware", "a GUID needs feature level %d: upgrade all nodes to this release, "+
			"then run dhcpctl cluster upgrade finalize", feature.GUIDs)
	}
	in, err := scopeFor(c, from.GetSubnet(), e.Address)
	if err != nil {
		return r, err
	}
	if why := reservationapi.WhyNoRecord(from); why != "" {
		return r, api.ErrField("reservation", "the reservation belongs in the configuration file, because %s: add "+
			"it there", why)
	}
	if len(from.GetOptions())+len(from.GetOptions6()) > 0 {
		if err := setOptions(e, from, c.Config, in.Prefix); err != nil {
			return r, err
		}
	}
	r.Number, r.Subnet = from.GetNumber(), in.Prefix
	e.Store(&r)
	return r, nil
}

// Recorded converts a record for the API. It must not be called while the state is locked: see backend.wall.
func Recorded(b api.Backend, r *reservation.Record) *adminv1.Reservation {
	now := *r
	b.Cluster.Read(func(v storage.View) { now.Subnet = crosscheck.Subnet(v.Config(), r) })
	return dated(b, reservationapi.Message(&now), &now)
}

// dated sets the timestamps, the options and the owner of out, which is the message for r, and returns out.
func dated(b api.Backend, out *adminv1.Reservation, r *reservation.Record) *adminv1.Reservation {
	if r.Source != "" {
		b.Cluster.Read(func(v storage.View) { out.Source = storage.OwnerOf(v.Config(), r) })
	}
	if len(r.Options)+len(r.Extras) > 0 {
		var c *config.Config
		b.Cluster.Read(func(v storage.View) { c = v.Config().Config })
		own := config.FromRecord(r)
		out.Options, out.Options6 = api.OptionsOf(c, own.Options), api.Options6Of(own.Options6)
		out.Settings = reservationapi.EncodeSettings(own)
	}
	out.CreateTime = b.Wall(r.Created.At)
	if out.ChangeTime = out.CreateTime; r.Changed.At != r.Created.At {
		out.ChangeTime = b.Wall(r.Changed.At)
	}
	return out
}

// currentRecords returns a snapshot of the records, which can be read while the log continues.
func currentRecords(ctx context.Context, b api.Backend, stale bool) (book *reservation.Book, err error) {
	err = b.Read(ctx, stale, func(v storage.View) { book = v.Reservations().Copy() })
	return book, err
}

// configInForce returns the current revision, or an error if there is no configuration.
func (s *Service) configInForce(ctx context.Context) (configs.State, error) {
	now, err := configs.Current(ctx, s.Backend, false)
	if err == nil && now.Config == nil {
		err = api.ErrState("STATE", "config", "no configuration yet: apply one")
	}
	return now, err
}

// plannedAtOnce is the number of record changes that are validated per lock of the state. They take about a
// millisecond.
const plannedAtOnce = 256

// planChanges returns the records that would result from changes, or up to most problems.
func planChanges(b api.Backend, changes []storage.ReservationChange, most int,
) ([]reservation.Record, []storage.ReservationProblem) {
	var book *reservation.Book
	b.Cluster.Read(func(v storage.View) { book = v.Reservations().Copy() })
	if problems := textProblems(book, changes); len(problems) > 0 {
		return nil, problems[:min(len(problems), most)]
	}
	p := storage.PlanReservations(changes, most)
	for more := true; more; {
		b.Cluster.Read(func(v storage.View) { more = p.Go(v, plannedAtOnce) })
	}
	return p.Records, p.Problems
}

// changeRecords applies changes to records. With validateOnly it returns all problems. Otherwise it returns
// the first problem as an error. The comment is for the audit trail.
func (s *Service) changeRecords(ctx context.Context, changes []storage.ReservationChange,
	comment string, validateOnly bool,
) ([]*adminv1.Reservation, []storage.ReservationProblem, error) {
	book, err := currentRecords(ctx, s.Backend, false)
	if err != nil {
		return nil, nil, err
	}
	planned := make([]reservation.Record, len(changes))
	if validateOnly { // Otherwise commitRecords and the log validate the changes.
		if err := mayChange(ctx, book, changes); err != nil {
			return nil, nil, err
		}
		var problems []storage.ReservationProblem
		if planned, problems = planChanges(s.Backend, changes, problemsMax); len(problems) > 0 {
			return nil, problems, nil
		}
		subject := withComment(recordsSubject(s.conf(), book, changes), comment)
		if _, err := s.Submit(ctx, subject, storage.ChangeReservations{Changes: changes}, true); err != nil {
			return nil, nil, err
		}
	}
	for i := range changes {
		if c := &changes[i]; c.Delete {
			planned[i], _ = book.Get(c.Record.Number)
		} else if !validateOnly {
			planned[i] = c.Record
		}
	}
	if !validateOnly {
		made, err := s.commitRecords(ctx, book, changes, comment)
		if err != nil {
			return nil, nil, err
		}
		before := book.Revision
		s.Cluster.Read(func(v storage.View) { book = v.Reservations().Copy() })
		for i, one := range made {
			if now, ok := book.Get(one.Number); ok && now.Revision > before {
				planned[i] = now
			} else {
				planned[i].Number, planned[i].Address = one.Number, one.Address
			}
		}
	}
	out := make([]*adminv1.Reservation, len(planned))
	for i := range planned {
		out[i] = Recorded(s.Backend, &planned[i])
	}
	return out, nil, nil
}

// commitRecords proposes changes to the records of book, and waits a moment for this node to apply them.
func (s *Service) commitRecords(ctx context.Context, book *reservation.Book,
	changes []storage.ReservationChange, comment string,
) ([]storage.ReservationResult, error) {
	subject := withComment(recordsSubject(s.conf(), book, changes), comment)
	if err := mayChange(ctx, book, changes); err != nil {
		return nil, err
	}
	if problems := textProblems(book, changes); len(problems) > 0 {
		return nil, errProblem(subject, problems[0], changes)
	}
	keepOptions(book, changes)
	r, err := s.Propose(ctx, subject, storage.ChangeReservations{Changes: changes, Author: api.AuthorOf(ctx)})
	if r.Refusal == storage.BadReservation {
		err = cmp.Or(s.refusedField(subject, changes), err)
	}
	if err == nil {
		_ = s.Barrier(ctx) // A follower learns the result before it applies the change.
	}
	return r.Reserved, err
}

// keepOptions gives each changed record its present options, unless the change has a list of options, which
// may be empty. The same holds for its extras, but another machine must not inherit a boot file. Tables and
// some programs know neither. A program's host keeps its mark in any case.
func keepOptions(book *reservation.Book, changes []storage.ReservationChange) {
	for i := range changes {
		r := &changes[i].Record
		old, ok := book.Get(r.Number)
		sameFamily := ok && old.Subnet.Addr().Is4() == r.Subnet.Addr().Is4()
		if sameFamily && r.Options == nil {
			r.Options = old.Options
		}
		if sameFamily && r.Extras == nil && shareClient(&old, r) {
			r.Extras = old.Extras
		}
		if isProgramHost(&old) && !changes[i].Delete {
			markProgramHost(r)
		}
	}
}

// textProblems returns the changes whose new texts exceed the limits. The log does not check these limits,
// because earlier releases had none.
func textProblems(book *reservation.Book, changes []storage.ReservationChange,
) (problems []storage.ReservationProblem) {
	for i := range changes {
		old, _ := book.Get(changes[i].Record.Number)
		if why, field := devicetable.WhyNoText(&changes[i].Record, &old); why != "" {
			problems = append(problems, storage.ReservationProblem{Index: i, Why: why, Field: field})
		}
	}
	return problems
}

// refusedField returns the refusal of changes with the field that causes it. The log's result names no field,
// so the changes are validated again. It returns nil if they have become valid meanwhile.
func (s *Service) refusedField(subject string, changes []storage.ReservationChange) error {
	_, problems := planChanges(s.Backend, changes, 1)
	if len(problems) == 0 {
		return nil
	}
	return errProblem(subject, problems[0], changes)
}

// errProblem returns the refusal of changes for one of their problems.
func errProblem(subject string, p storage.ReservationProblem, changes []storage.ReservationChange) error {
	beside := api.ErrReservation(p, &changes[p.Index].Record)
	if len(changes) > 1 {
		beside = api.Inside(fmt.Sprintf("changes[%d]", p.Index), beside)
	}
	api.AsCall(beside).Text = api.ErrRefusal(subject, p.Result(len(changes))).Error()
	return beside
}

// ChangeReservations changes many records at once.
func (s *Service) ChangeReservations(ctx context.Context, req *adminv1.ChangeReservationsRequest,
) (*adminv1.ChangeReservationsResponse, error) {
	if n := len(req.GetChanges()); n == 0 || n > storage.ReservationChangesMax {
		return nil, api.ErrField("changes", "%d changes: send 1 to %d per call", n, storage.ReservationChangesMax)
	}
	now, err := s.configInForce(ctx)
	if err != nil {
		return nil, err
	}
	resp := &adminv1.ChangeReservationsResponse{}
	changes := make([]storage.ReservationChange, 0, len(req.GetChanges()))
	for i, c := range req.GetChanges() {
		change := storage.ReservationChange{
			Delete: c.GetDelete(), Choose: c.GetChooseAddress(), Expected: c.GetReservation().GetRecordRevision(),
			Record: reservation.Record{Number: c.GetReservation().GetNumber()},
		}
		if !change.Delete {
			if change.Record, err = recordFrom(now.Compiled, c.GetReservation()); err != nil {
				if !req.GetValidateOnly() {
					return nil, api.Inside(fmt.Sprintf("changes[%d]", i), err)
				}
				resp.Problems = append(resp.Problems, problemOf(i, err))
				continue
			}
		}
		changes = append(changes, change)
	}
	if len(resp.GetProblems()) > 0 {
		return resp, nil
	}
	if err := s.markManaged(req, changes); err != nil {
		return nil, err
	}
	newPlaces := s.placesOf(changes)
	made, problems, err := s.changeRecords(ctx, changes, "", req.GetValidateOnly())
	if err != nil {
		return nil, err
	}
	for _, p := range problems {
		resp.Problems = append(resp.Problems, &adminv1.ReservationProblem{
			Index: int32(p.Index), Text: p.Why, Field: api.FieldOf(p, &changes[p.Index].Record),
		})
	}
	resp.Reservations = made
	resp.Warnings = s.ScriptWarnings(now.Compiled, func(yield func(reservation.Record) bool) {
		for i := range changes {
			if !changes[i].Delete && !yield(changes[i].Record) {
				return
			}
		}
	})
	resp.Warnings = append(resp.Warnings, newPlaces.Warnings(ctx, s.Backend, now.Compiled)...)
	return resp, nil
}

// problemOf converts the error for change i of a request to a problem.
func problemOf(i int, err error) *adminv1.ReservationProblem {
	return &adminv1.ReservationProblem{
		Index: int32(i), Text: fmt.Sprintf("changes[%d]: %v", i, err),
		Field: strings.TrimPrefix(violationOf(err).GetField(), "reservation."),
	}
}

// violationOf returns the field that an error of recordFrom is about, and the description of the problem.
func violationOf(err error) *errdetails.BadRequest_FieldViolation {
	for _, d := range api.AsCall(err).Details {
		if bad, ok := d.(*errdetails.BadRequest); ok {
			return bad.GetFieldViolations()[0]
		}
	}
	return &errdetails.BadRequest_FieldViolation{Description: err.Error()}
}

// findRecord returns the record that key identifies, in one subnet or in all. ok is false if there is none,
// or if the record belongs to the configuration file.
func (s *Service) findRecord(ctx context.Context, key, in string) (found reservation.Record, ok bool,
	err error,
) {
	match, err := Match(key)
	if err != nil {
		return found, false, err
	}
	only, err := configs.ParseScope("subnet", in)
	if err != nil || only.Global {
		return found, false, err
	}
	book, err := currentRecords(ctx, s.Backend, false)
	if err != nil {
		return found, false, err
	}
	var own config.Reservation
	var all []reservation.Record
	for r := range candidates(book, key) {
		own.Load(&r)
		if (!only.Prefix.IsValid() || liesIn(&r, only.Prefix)) && match(&own) {
			all = append(all, r)
		}
	}
	if slices.ContainsFunc(all, func(r reservation.Record) bool { return r.Subnet == only.Prefix }) {
		all = slices.DeleteFunc(all, func(r reservation.Record) bool { return r.Subnet != only.Prefix })
	}
	switch len(all) {
	case 0:
		return found, false, nil
	case 1:
		found = all[0]
		s.Cluster.Read(func(v storage.View) { found.Subnet = crosscheck.Subnet(v.Config(), &found) })
		return found, !s.belongsToFile(&found, book), nil
	}
	if only.Prefix.IsValid() {
		return found, true, api.ErrField("key", "%s is in several reservations of %s: name one by its address",
			key, only)
	}
	return found, true, api.ErrField("subnet", "missing: %s has several reservations", key)
}

// checkUnique returns an error if key, which identifies the record r, also identifies another reservation in
// the configuration file. With newCard, that may be the reservation in the other IP version: the response
// warns of it, and scripts change the two one after the other.
func (s *Service) checkUnique(key, in string, r *reservation.Record, newCard bool) error {
	if _, ok := config.ParseAddress(textfile.Trim(key)); ok {
		return nil
	}
	conf, book := s.inForce()
	list, i, err := findReservation(conf.Config, key, in)
	if list.List == nil || s.isCopied(r, book) {
		return nil
	}
	if other := (*list.List)[i].Address; err == nil && other.IsValid() && r.Address.IsValid() &&
		(other == r.Address || newCard && other.Is4() != r.Address.Is4()) {
		return nil
	}
	return api.ErrField("key", "%s has several reservations, in the configuration file and outside it: name "+
		"one by its address or its subnet", key)
}

// liesIn reports whether r belongs to a subnet, which may have had another prefix when r was written.
func liesIn(r *reservation.Record, subnet netip.Prefix) bool { return placeOf(r).Overlaps(subnet) }

// candidates returns the records that may match key. It uses an index for an address or the identifier of a
// device, and returns all records for any other key.
func candidates(b *reservation.Book, key string) iter.Seq[reservation.Record] {
	if a, ok := config.ParseAddress(textfile.Trim(key)); ok {
		return func(yield func(reservation.Record) bool) {
			if r, ok := b.At(a); ok {
				yield(r)
			}
		}
	}
	if hw, ok := api.ParseHardware(textfile.Trim(key)); ok {
		if reservation.IsGUID(hw) { // Many identifiers can contain a GUID.
			return b.All(0)
		}
		return slices.Values(b.Having(reservation.CardIdentity(hw)))
	}
	switch kind, text, _ := strings.Cut(configfile.TrimValue(key), ":"); kind { // Match has checked the value.
	case "id", string(config.ByClientID):
		id, _ := config.ParseClientID(text)
		return slices.Values(b.Having(reservation.ClientIDIdentity(id)))
	case "duid":
		duid, _ := config.ParseDUID(text)
		return slices.Values(b.Having(reservation.DUIDIdentity(duid)))
	}
	return b.All(0)
}

// changeRecord changes one record.
func (s *Service) changeRecord(ctx context.Context, change storage.ReservationChange, comment string,
	validateOnly bool,
) (*adminv1.Reservation, error) {
	made, problems, err := s.changeRecords(ctx, []storage.ReservationChange{change}, comment, validateOnly)
	switch {
	case err != nil:
		return nil, err
	case len(problems) > 0:
		return nil, api.ErrReservation(problems[0], &change.Record)
	}
	return made[0], nil
}

// createRecord stores e, the parsed reservation of req, as a new record.
func (s *Service) createRecord(ctx context.Context, req *adminv1.CreateReservationRequest,
	e *reservationapi.Entry, in configs.Scope, now *configs.State,
) (*adminv1.CreateReservationResponse, error) {
	if err := configs.CheckComment(req.GetComment()); err != nil {
		return nil, err
	}
	present := configs.Scope{Prefix: crosscheck.Subnet(now.Compiled, &reservation.Record{Subnet: in.Prefix})}
	if _, err := present.ListIn(now.Config); err != nil {
		return nil, err
	}
	change := storage.ReservationChange{
		Record: reservation.Record{Subnet: present.Prefix}, Choose: req.GetChooseAddress() && !e.Address.IsValid(),
	}
	if change.Choose && s.level() >= feature.Together { // Below, the log accepts only the prefix of a subnet.
		change.Record.Subnet = ownPart(ctx, in.Prefix)
	}
	e.Store(&change.Record)
	if req.GetSettings() != "" {
		markProgramHost(&change.Record)
	}
	made, err := s.changeRecord(ctx, change, req.GetComment(), req.GetValidateOnly())
	resp := &adminv1.CreateReservationResponse{Reservation: made, Revision: now.Revision}
	if err == nil && req.GetComment() != "" && req.GetSettings() == "" && !req.GetValidateOnly() {
		resp.Revision = s.commentRevision(ctx, now, req.GetComment())
	}
	return resp, err
}

// recordsToken begins the page tokens of records. No key of a reservation in the configuration begins with
// it.
const recordsToken = "record "

// pageLenMax is the number of bytes of notes, labels and settings after which a page ends, to fit a message.
const pageLenMax = 16 << 20

// recordsFrom returns the position at which a page of records begins. ok is false for any other page token.
func recordsFrom(token string) (from reservation.Cursor, ok bool) {
	key, err := api.DecodePage(token)
	if err != nil {
		return from, false
	}
	text, ok := strings.CutPrefix(key, recordsToken)
	if !ok {
		return from, false
	}
	addr, number, _ := strings.Cut(text, " ")
	if from.Addr, err = netip.ParseAddr(addr); err == nil {
		from.Number, err = strconv.ParseUint(number, 10, 64)
	}
	return from, err == nil
}

// recordsPage fills the rest of a page with records, sorted by address and starting at from.
func (s *Service) recordsPage(ctx context.Context, page []*adminv1.Reservation,
	req *adminv1.ListReservationsRequest, from reservation.Cursor, revision uint64,
) (*adminv1.ListReservationsResponse, error) {
	only, err := selectionOf(req)
	if err != nil {
		return nil, err
	}
	n, err := api.PageSize(req.GetPageSize())
	if err != nil {
		return nil, err
	}
	resp := &adminv1.ListReservationsResponse{Revision: revision}
	if only.Prefix.IsValid() && from == (reservation.Cursor{}) {
		from.Addr = only.Prefix.Addr()
	}
	book, err := currentRecords(ctx, s.Backend, req.GetStale())
	if err != nil {
		return nil, err
	}
	page = slices.Grow(page, max(n-len(page), 0))
	converter, search := reservationapi.NewConverter(), s.searchFor(ctx, req.GetSearch())
	var conf *config.Compiled
	s.Cluster.Read(func(v storage.View) { conf = v.Config() })
	size := 0
	for r := range only.records(book, from) {
		if only.Global || only.Prefix.IsValid() && !only.Prefix.Contains(r.Spot().Addr) {
			break
		}
		at := r.Spot()
		r.Subnet = crosscheck.Subnet(conf, &r)
		if !search.InRecord(&r) {
			continue
		}
		if len(page) >= n || size > pageLenMax {
			resp.NextPageToken = api.EncodePage(fmt.Sprintf("%s%v %d", recordsToken, at.Addr, at.Number))
			break
		}
		page = append(page, dated(s.Backend, converter.Message(&r), &r))
		size += len(r.Note) + len(page[len(page)-1].GetSettings())
		for _, l := range r.Labels {
			size += len(l.Key) + len(l.Value)
		}
	}
	s.MarkBlocked(page)
	resp.Reservations = page
	return resp, nil
}

// updateRecord changes the fields of a record that the request names.
func (s *Service) updateRecord(ctx context.Context, old reservation.Record,
	req *adminv1.UpdateReservationRequest,
) (*adminv1.UpdateReservationResponse, error) {
	var e reservationapi.Entry
	e.Load(&old)
	in := configs.Scope{Prefix: old.Subnet}
	now, err := s.configInForce(ctx)
	if err == nil {
		err = setMasked(&e, req, now.Config, old.Subnet, true)
	}
	if err == nil {
		in.Prefix = destination(now.Compiled, old.Subnet, e.Address)
		err = s.setSettings(ctx, &e.Reservation, req.GetSettings(), now.Config, in)
	}
	if err != nil {
		return nil, err
	}
	resp := &adminv1.UpdateReservationResponse{
		Warnings: s.foresee(ctx, transition{
			was: config.FromRecord(&old), now: &e.Reservation, subnet: in.Prefix, record: old.Number,
			gone: req.GetOldDeviceGone(),
		}),
	}
	change := storage.ReservationChange{
		Record:   reservation.Record{Number: old.Number, Subnet: in.Prefix},
		Expected: req.GetReservation().GetRecordRevision(),
	}
	guard := recordGuard{req.ExpectedRevision, req.GetComment(), req.GetValidateOnly()}
	why := cmp.Or(reservationapi.WhyNoRecord(e.Message()), whySettingsInFile(&e.Reservation, old.Subnet))
	needsFile := why != "" || !e.Address.IsValid() && e.Hostname == ""
	needsRecord := e.Name+e.Note+old.Source != "" || len(e.Labels) > 0
	switch {
	case needsFile && !needsRecord:
		resp.Reservation = Describe(now.Config, in, &e.Reservation)
		resp.Revision, err = s.moveToFile(ctx, &old, &e.Reservation, change.Expected, guard)
		return resp, err
	case why != "":
		return nil, api.ErrField("update_mask",
			"the reservation belongs in the configuration file, because %s: "+
				"delete the reservation, and add it there", why)
	}
	e.Store(&change.Record)
	change.Record.Options = append([][]byte{}, change.Record.Options...) // Not nil: see keepOptions.
	change.Record.Extras = append([][]byte{}, change.Record.Extras...)
	if err := s.checkRelease(&old, &change.Record, req); err != nil {
		return nil, err
	}
	resp.Warnings = append(resp.Warnings, s.scriptWarnings(now.Compiled, &e, in.Prefix)...)
	resp.Reservation, resp.Revision, err = s.changeGuarded(ctx, &old, change, guard)
	return resp, err
}

// checkRelease refuses an update whose only effect would be to release labels that a restore has withheld,
// unless the update sets labels. Such an update is usually a mistyped attempt to remove a label.
func (s *Service) checkRelease(old, next *reservation.Record, req *adminv1.UpdateReservationRequest) error {
	var withheld bool
	s.Cluster.Read(func(v storage.View) { withheld = len(old.Labels) > 0 && v.OldLabels().Has(old) })
	if !withheld || len(req.GetReservation().GetLabels()) > 0 || !old.SameContent(next) {
		return nil
	}
	return api.ErrField("update_mask", "the update changes nothing, so the restored labels of the reservation "+
		"stay withheld: check the spelling of the label")
}

// moveToFile replaces the record old by r in the configuration file, and returns the revision afterwards.
// seen is the record revision in the request. The record is deleted last, so a failure loses no reservation.
func (s *Service) moveToFile(ctx context.Context, old *reservation.Record, r *config.Reservation, seen uint64,
	g recordGuard,
) (uint64, error) {
	if _, err := s.checkGuard(ctx, old, seen, g); err != nil {
		return 0, err
	}
	deletion := storage.ReservationChange{
		Delete: true, Record: reservation.Record{Number: old.Number}, Expected: cmp.Or(seen, old.Revision),
	}
	if _, err := s.changeRecord(ctx, deletion, g.comment, true); err != nil {
		return 0, err
	}
	revision, _, err := s.edit(ctx, g.expected, g.comment, g.validateOnly,
		func(c *config.Config) (configfile.Edit, error) {
			conf, _ := s.inForce()
			to := configs.Scope{Prefix: destination(conf, old.Subnet, r.Address)}
			return s.addTo(ctx, c, to, config.FromRecord(old), *r)
		})
	if err == nil && !g.validateOnly {
		_, err = s.changeRecord(ctx, deletion, g.comment, false)
	}
	return revision, err
}
