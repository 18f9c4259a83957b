package admin

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
	"port67/storage/text"
)

// Reservations beside the configuration, which the log changes one by one (design/clients.md).

// problemsMax is how many problems of changes are told at once.
const problemsMax = 1000

// fitsRecord says whether r, which is to stand in that scope, can be a record.
func fitsRecord(in scope, r *config.Reservation) bool {
	return !in.global && len(r.Class) == 0 && !r.Prefix.IsValid() && !r.RARP && len(r.Hostnames) == 0 &&
		max(len(r.CircuitID), len(r.RemoteID), len(r.RelayID)) <= 1
}

// recordFrom returns the record that the API's reservation describes, in the subnet that it names or else in
// that of its address.
func recordFrom(c *config.Compiled, from *adminv1.Reservation) (r reservation.Record, err error) {
	var made config.Reservation
	for _, field := range changeable {
		if err := takeField(&made, from, field); err != nil {
			return r, err
		}
	}
	in, err := parseScope("reservation.subnet", from.GetSubnet())
	if err != nil {
		return r, err
	}
	if in == (scope{}) {
		sub, ok := c.SubnetOf(made.Address)
		switch {
		case !made.Address.IsValid():
			return r, errField("reservation.subnet", "missing: a reservation without an address must name its subnet")
		case !ok:
			return r, errField("reservation.address", "%s is in no configured subnet", made.Address)
		}
		in.prefix = sub.Home().Prefix
	}
	if !fitsRecord(in, &made) {
		return r, errField("reservation", "a class, a prefix, rarp, several places and the subnet global stand "+
			"only in the configuration: write it there")
	}
	return asRecord(in, &made, from), nil
}

// asRecord makes a record of r, with the words of from.
func asRecord(in scope, r *config.Reservation, from *adminv1.Reservation) reservation.Record {
	one := func(values [][]byte) string {
		if len(values) == 0 {
			return ""
		}
		return string(values[0])
	}
	out := reservation.Record{
		Number: from.GetNumber(), Subnet: in.prefix, Address: r.Address, Hardware: r.Hardware, ClientID: r.ClientID,
		DUID: r.DUID, OneDevice: r.OneDevice, Hostname: r.Hostname, Name: from.GetName(), Note: from.GetNote(),
		Place: reservation.Place{Circuit: one(r.CircuitID), Remote: one(r.RemoteID), Relay: one(r.RelayID)},
	}
	for _, key := range slices.Sorted(maps.Keys(from.GetLabels())) {
		out.Labels = append(out.Labels, reservation.Label{Key: key, Value: from.GetLabels()[key]})
	}
	return out
}

// recorded translates a record for the API. It must not be called while the state is read: see backend.wall.
func (b backend) recorded(r *reservation.Record) *adminv1.Reservation {
	out := undated(r)
	out.CreateTime, out.ChangeTime = b.wall(r.Created.At), b.wall(r.Changed.At)
	return out
}

// undated is recorded but for the times.
func undated(r *reservation.Record) *adminv1.Reservation {
	value := func(v string) []string {
		if v == "" {
			return nil
		}
		return []string{hex.EncodeToString([]byte(v))}
	}
	out := &adminv1.Reservation{
		Subnet: r.Subnet.String(), Hostname: r.Hostname, Hardware: each(r.Hardware, config.FormatHardware),
		ClientId:  append(each(r.ClientID, hex.EncodeToString), each(r.DUID, duidWords)...),
		CircuitId: value(r.Place.Circuit), RemoteId: value(r.Place.Remote), RelayId: value(r.Place.Relay),
		OneDevice: r.OneDevice, Number: r.Number, Name: r.Name, Note: r.Note,
		CreatedBy: r.Created.By, ChangedBy: r.Changed.By, RecordRevision: r.Revision,
	}
	if r.Address.IsValid() {
		out.Address = r.Address.String()
	}
	for _, l := range r.Labels {
		if out.Labels == nil {
			out.Labels = make(map[string]string)
		}
		out.Labels[l.Key] = l.Value
	}
	return out
}

// records returns the records as they are at one moment, to be read while the log goes on.
func (b backend) records(ctx context.Context, stale bool) (book *reservation.Book, err error) {
	err = b.read(ctx, stale, func(v storage.View) { book = v.Reservations().Copy() })
	return book, err
}

// plannedAtOnce is how many changes of records are judged while the state is lent: a millisecond's worth.
const plannedAtOnce = 256

// plan returns what would come of changes of records, or at most so many problems.
func (b backend) plan(changes []storage.ReservationChange, most int,
) ([]reservation.Record, []storage.ReservationProblem) {
	p := storage.PlanReservations(changes, most)
	for more := true; more; {
		b.cluster.Read(func(v storage.View) { more = p.Go(v, plannedAtOnce) })
	}
	return p.Records, p.Problems
}

// changeRecords changes records, or says what is wrong with the changes. With validateOnly it tells all
// problems, and otherwise the first as an error.
func (s *reservations) changeRecords(ctx context.Context, changes []storage.ReservationChange,
	validateOnly bool,
) ([]*adminv1.Reservation, []storage.ReservationProblem, error) {
	book, err := s.records(ctx, false)
	if err != nil {
		return nil, nil, err
	}
	if err := mayChange(ctx, book, changes); err != nil {
		return nil, nil, err
	}
	planned := make([]reservation.Record, len(changes))
	if validateOnly { // Else the log judges, and once is enough.
		var problems []storage.ReservationProblem
		if planned, problems = s.plan(changes, problemsMax); len(problems) > 0 {
			return nil, problems, nil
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
		r, err := s.propose(ctx, recordsSubject(book, changes),
			storage.ChangeReservations{Changes: changes, Author: authorOf(ctx)})
		if err != nil {
			return nil, nil, s.besideField(err, r, changes)
		}
		s.cluster.Read(func(v storage.View) { book = v.Reservations().Copy() })
		for i, one := range r.Reserved {
			if now, ok := book.Get(one.Number); ok {
				planned[i] = now
			} else {
				planned[i].Number, planned[i].Address = one.Number, one.Address
			}
		}
	}
	out := make([]*adminv1.Reservation, len(planned))
	for i := range planned {
		out[i] = s.recorded(&planned[i])
	}
	return out, nil, nil
}

// besideField returns err with the field that a refused record was refused for, if that can still be told.
func (s *reservations) besideField(err error, r storage.Result, changes []storage.ReservationChange) error {
	if r.Refusal != storage.BadReservation {
		return err
	}
	_, problems := s.plan(changes, 1)
	if len(problems) == 0 || !strings.HasSuffix(r.Detail, problems[0].Why) {
		return err
	}
	p := problems[0]
	beside := errReservation(p, &changes[p.Index].Record)
	if len(changes) > 1 {
		beside = inside(fmt.Sprintf("changes[%d]", p.Index), beside)
	}
	asCall(beside).text = err.Error()
	return beside
}

// mayChange says whether the caller may change what the records are and what they are to be.
func mayChange(ctx context.Context, book *reservation.Book, changes []storage.ReservationChange) error {
	for i := range changes {
		wanted := &changes[i].Record
		if wanted.Subnet.IsValid() {
			if err := allowed(ctx, wanted.Subnet); err != nil {
				return err
			}
		}
		if r, ok := book.Get(wanted.Number); ok {
			if err := allowed(ctx, r.Subnet); err != nil {
				return err
			}
		}
	}
	return nil
}

// ChangeReservations changes many records at once.
func (s *reservations) ChangeReservations(ctx context.Context, req *adminv1.ChangeReservationsRequest,
) (*adminv1.ChangeReservationsResponse, error) {
	if n := len(req.GetChanges()); n == 0 || n > storage.ReservationChangesMax {
		return nil, errField("changes", "%d of them: 1 to %d at once", n, storage.ReservationChangesMax)
	}
	now, err := s.revisionNow(ctx, false)
	if err != nil {
		return nil, err
	}
	if now.config == nil {
		return nil, errState("STATE", "config", "no configuration yet: apply one")
	}
	resp := &adminv1.ChangeReservationsResponse{}
	changes := make([]storage.ReservationChange, 0, len(req.GetChanges()))
	for i, c := range req.GetChanges() {
		change := storage.ReservationChange{
			Delete: c.GetDelete(), Choose: c.GetChooseAddress(), Expected: c.GetReservation().GetRecordRevision(),
			Record: reservation.Record{Number: c.GetReservation().GetNumber()},
		}
		if !change.Delete {
			if change.Record, err = recordFrom(now.compiled, c.GetReservation()); err != nil {
				if !req.GetValidateOnly() {
					return nil, inside(fmt.Sprintf("changes[%d]", i), err)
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
	made, problems, err := s.changeRecords(ctx, changes, req.GetValidateOnly())
	if err != nil {
		return nil, err
	}
	for _, p := range problems {
		resp.Problems = append(resp.Problems, &adminv1.ReservationProblem{
			Index: int32(p.Index), Text: p.Why, Field: fieldOf(p, &changes[p.Index].Record),
		})
	}
	resp.Reservations = made
	return resp, nil
}

// problemOf says why change i of a request is no change of a record.
func problemOf(i int, err error) *adminv1.ReservationProblem {
	p := &adminv1.ReservationProblem{Index: int32(i), Text: fmt.Sprintf("changes[%d]: %v", i, err)}
	for _, d := range asCall(err).details {
		if bad, ok := d.(*errdetails.BadRequest); ok {
			p.Field = strings.TrimPrefix(bad.GetFieldViolations()[0].GetField(), "reservation.")
		}
	}
	return p
}

// findRecord returns the record that key names, in one subnet or in all; false if there is none.
func (s *reservations) findRecord(ctx context.Context, key, in string) (found reservation.Record, ok bool,
	err error,
) {
	match, err := matchReservation(key)
	if err != nil {
		return found, false, err
	}
	only, err := parseScope("subnet", in)
	if err != nil || only.global {
		return found, false, err
	}
	book, err := s.records(ctx, false)
	if err != nil {
		return found, false, err
	}
	for r := range candidates(book, key) {
		if only.prefix.IsValid() && r.Subnet != only.prefix || !match(config.FromRecord(&r)) {
			continue
		}
		if ok {
			return found, true, errField("subnet", "missing: %s has several reservations", key)
		}
		found, ok = r, true
	}
	return found, ok, err
}

// candidates returns the records among which the one is that key names: for an address or a hardware address
// those that an index knows, and else all.
func candidates(b *reservation.Book, key string) iter.Seq[reservation.Record] {
	if a, err := netip.ParseAddr(text.Trim(key)); err == nil {
		return func(yield func(reservation.Record) bool) {
			if r, ok := b.At(a); ok {
				yield(r)
			}
		}
	}
	if hw, ok := parseHardware(text.Trim(key)); ok {
		return slices.Values(b.Having(reservation.HardwareIdentity(hw)))
	}
	return b.All(0)
}

// updateRecord changes the fields of a record that the request names.
func (s *reservations) updateRecord(ctx context.Context, old reservation.Record,
	req *adminv1.UpdateReservationRequest,
) (*adminv1.Reservation, error) {
	from, words, r := req.GetReservation(), s.recorded(&old), config.FromRecord(&old)
	for _, field := range req.GetUpdateMask().GetPaths() {
		switch field {
		case "name":
			words.Name = from.GetName()
		case "note":
			words.Note = from.GetNote()
		case "labels":
			words.Labels = from.GetLabels()
		default:
			if err := takeField(r, from, field); err != nil {
				return nil, err
			}
		}
	}
	in := scope{prefix: old.Subnet}
	if !fitsRecord(in, r) {
		return nil, errField("update_mask", "a class, a prefix, rarp and several places stand only in the "+
			"configuration: delete the reservation, and write it there")
	}
	change := storage.ReservationChange{
		Record: asRecord(in, r, words), Expected: cmp.Or(from.GetRecordRevision(), old.Revision),
	}
	return s.changeRecord(ctx, change, req.GetValidateOnly())
}

// changeRecord changes one record.
func (s *reservations) changeRecord(ctx context.Context, change storage.ReservationChange, validateOnly bool,
) (*adminv1.Reservation, error) {
	made, problems, err := s.changeRecords(ctx, []storage.ReservationChange{change}, validateOnly)
	switch {
	case err != nil:
		return nil, err
	case len(problems) > 0:
		return nil, errReservation(problems[0], &change.Record)
	}
	return made[0], nil
}

// createRecord makes a record of what the request wants, if it can be one. Who says something about a
// revision of the configuration means that, and below their feature level there are no records.
func (s *reservations) createRecord(ctx context.Context, req *adminv1.CreateReservationRequest,
	made *config.Reservation,
) (resp *adminv1.CreateReservationResponse, done bool, err error) {
	level, choose := uint32(0), req.GetChooseAddress() && !made.Address.IsValid()
	s.cluster.Read(func(v storage.View) { level = v.Level() })
	speaks := req.ExpectedRevision != nil || req.GetComment() != ""
	if speaks || level < 3 || !made.Address.IsValid() && made.Hostname == "" && !choose {
		if choose {
			return nil, true, errField("choose_address", "only for records: from feature level 3 on, and without a "+
				"comment or a revision of the configuration")
		}
		err = wordy(req)
		return nil, err != nil, err
	}
	now, err := s.revisionNow(ctx, false)
	if err != nil || now.config == nil {
		return nil, err != nil, err
	}
	in, err := listFor(now.config, req.GetReservation().GetSubnet(), made.Address)
	if err == nil && !fitsRecord(in.scope, made) {
		err = wordy(req)
		return nil, err != nil, err
	}
	if err != nil {
		return nil, true, err
	}
	change := storage.ReservationChange{Record: asRecord(in.scope, made, req.GetReservation()), Choose: choose}
	change.Record.Number = 0
	r, err := s.changeRecord(ctx, change, req.GetValidateOnly())
	if err != nil {
		return nil, true, err
	}
	return &adminv1.CreateReservationResponse{Reservation: r, Revision: now.revision}, true, nil
}

// wordy refuses a reservation that is going to stand in the configuration, and has what only records have.
func wordy(req *adminv1.CreateReservationRequest) error {
	r := req.GetReservation()
	if r.GetName()+r.GetNote() == "" && len(r.GetLabels()) == 0 {
		return nil
	}
	return errField("reservation", "name, note and labels: only for devices and places, from feature level 3 "+
		"on, and without a comment or a revision of the configuration; else write a comment into its text")
}

// recordsToken begins the page tokens of records, which no reservation of the configuration has.
const recordsToken = "record "

// recordsFrom returns where a page of records begins; false if the token is none of them.
func recordsFrom(token string) (from reservation.Spot, ok bool) {
	key, err := decodePage(token)
	if err != nil {
		return from, false
	}
	words, ok := strings.CutPrefix(key, recordsToken)
	if !ok {
		return from, false
	}
	addr, number, _ := strings.Cut(words, " ")
	if from.Addr, err = netip.ParseAddr(addr); err == nil {
		from.Number, err = strconv.ParseUint(number, 10, 64)
	}
	return from, err == nil
}

// recordsPage fills up a page with records by address, from a place on.
func (s *reservations) recordsPage(ctx context.Context, page []*adminv1.Reservation,
	req *adminv1.ListReservationsRequest, from reservation.Spot, revision uint64,
) (*adminv1.ListReservationsResponse, error) {
	only, err := parseScope("subnet", req.GetSubnet())
	if err != nil {
		return nil, err
	}
	n, err := pageSize(req.GetPageSize())
	if err != nil {
		return nil, err
	}
	resp, search := &adminv1.ListReservationsResponse{Revision: revision}, searchFor(req.GetSearch())
	if only.prefix.IsValid() && from == (reservation.Spot{}) {
		from.Addr = only.prefix.Addr()
	}
	book, err := s.records(ctx, req.GetStale())
	if err != nil {
		return nil, err
	}
	for r := range book.From(from) {
		if only.global || only.prefix.IsValid() && !only.prefix.Contains(r.Spot().Addr) {
			break
		}
		if only.prefix.IsValid() && r.Subnet != only.prefix || !search.inRecord(&r) {
			continue
		}
		if len(page) >= n {
			at := r.Spot()
			resp.NextPageToken = encodePage(fmt.Sprintf("%s%v %d", recordsToken, at.Addr, at.Number))
			break
		}
		page = append(page, s.recorded(&r))
	}
	resp.Reservations = page
	return resp, nil
}

// inRecord says whether r has what is looked for, in the words of undated. There may be very many records:
// what they are known by is only written out for a search that may be for that.
func (s search) inRecord(r *reservation.Record) bool {
	if len(s) == 0 || s.in(r.Hostname, r.Name, r.Note) {
		return true
	}
	for _, l := range r.Labels {
		if s.in(l.Key + "=" + l.Value) {
			return true
		}
	}
	if strings.Trim(s[0], "0123456789abcdef.:- /iu") != "" {
		return false
	}
	var room [256]byte
	known := r.Address.AppendTo(room[:0])
	for _, b := range r.Hardware {
		known = append(append(known, ' '), config.FormatHardware(b)...)
	}
	for _, b := range r.ClientID {
		known = hex.AppendEncode(append(known, ' '), b)
	}
	for _, b := range r.DUID {
		known = hex.AppendEncode(append(known, " "+duidPrefix...), b)
	}
	for _, v := range [...]string{r.Place.Circuit, r.Place.Remote, r.Place.Relay} {
		known = hex.AppendEncode(append(known, ' '), []byte(v))
	}
	return s.in(string(known))
}
