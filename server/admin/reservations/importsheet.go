package reservations

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/devicetable"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// ImportReservations creates or updates records from the rows of a table, or previews the result.
func (s *Service) ImportReservations(ctx context.Context, req *adminv1.ImportReservationsRequest,
) (*adminv1.ImportReservationsResponse, error) {
	memory := room{s: s}
	defer memory.leave()
	if err := memory.widen(ctx, len(req.GetTable())); err != nil {
		return nil, err
	}
	if req.GetSource() != "" {
		return s.deliver(ctx, &memory, req)
	}
	if req.GetAccept() != "" {
		return nil, api.ErrField("accept", "applies only to the table of a source: name the source")
	}
	if _, err := configs.ParseScope("subnet", req.GetSubnet()); err != nil {
		return nil, err
	}
	now, err := s.configInForce(ctx)
	if err != nil {
		return nil, err
	}
	// A preview proposes no command, so it would not meet the gate.
	if r, beyond := storage.Beyond(storage.ChangeReservations{}, s.level()); beyond {
		return nil, api.ErrRefusal("table", r)
	}
	book, err := currentRecords(ctx, s.Backend, false)
	if err != nil {
		return nil, err
	}
	options, err := optionsFor("", req.GetColumns(), now.Compiled, book)
	if err != nil {
		return nil, err
	}
	options.Reserved = s.isReserved
	options.SharesCard = func(unit string) bool { return len(s.SharersOfCard(api.StartOf(unit))) > 0 }
	if err := memory.parsing(ctx, req.GetTable()); err != nil {
		return nil, err
	}
	table, err := devicetable.Open(req.GetTable(), options)
	if err != nil {
		return nil, withChoices(api.ErrField("table", "%v", err), err)
	}
	p := s.newPlan(ctx, table, now.Compiled, book)
	p.subnet = req.GetSubnet()
	if err := p.read(); err != nil {
		return nil, cmp.Or(ctx.Err(), api.ErrField("table", "%v", err))
	}
	p.make()
	s.judgeFileRows(ctx, p)
	return s.carryOut(ctx, p, req)
}

// isReserved reports whether a reservation has an address or a prefix.
func (s *Service) isReserved(unit string) (is bool) {
	a := api.StartOf(unit)
	s.Cluster.Read(func(v storage.View) {
		if sub, ok := v.Config().SubnetOf(a); ok {
			_, is = sub.ReservationAt(a)
		}
	})
	return is
}

// columnsMax is the maximum number of named columns.
const columnsMax = 200

// optionsFor returns the options for reading a table of a source, or of no source, with these named columns.
func optionsFor(source string, columns []string, c *config.Compiled, book *reservation.Book,
) (o devicetable.Options, err error) {
	if len(columns) > columnsMax {
		return o, api.ErrField("columns", "%d entries: at most %d", len(columns), columnsMax)
	}
	for _, text := range columns {
		named, err := config.ParseColumn(text)
		if err != nil {
			return o, api.ErrField("columns", "%v", err)
		}
		o.Named = append(o.Named, named)
	}
	stored := &storedRecords{source: source, conf: c, book: book}
	o.Used, o.Stored = UsedLabels(c), stored.hasLabel
	if source != "" {
		o.Earlier = stored
	}
	return o, nil
}

// withChoices adds the proposals of an ambiguous table to the error of a call. cause is the reader's error.
func withChoices(err, cause error) error {
	if a := new(devicetable.Ambiguous); errors.As(cause, &a) {
		info := &errdetails.ErrorInfo{Reason: "COLUMNS", Domain: api.ReasonDomain, Metadata: map[string]string{}}
		for i, named := range a.Choices {
			info.Metadata["choice"+strconv.Itoa(i+1)] = strings.Join(named, "\n")
		}
		info.Metadata["why"] = a.Why
		api.AsCall(err).Details = append(api.AsCall(err).Details, info)
	}
	return err
}

// carryOut returns the result of a plan, and makes its changes if req permits them.
func (s *Service) carryOut(ctx context.Context, p *sheetPlan, req *adminv1.ImportReservationsRequest,
) (*adminv1.ImportReservationsResponse, error) {
	if err := ctx.Err(); err != nil { // The plan may be incomplete.
		return nil, err
	}
	stated, blocks := p.blocks(req.GetOldDeviceGone())
	st, err := s.checkDeclaration(ctx, req, stated)
	if err != nil {
		return nil, err
	}
	resp, steps := p.response(), p.steps()
	resp.Steps = int32(len(steps) + min(1, len(p.fileRows())))
	if !req.GetValidateOnly() {
		if req.GetPlan() != "" && req.GetPlan() != resp.GetPlan() {
			return nil, api.ErrState("PLAN", "table", "reservations have changed since the table was checked, so "+
				"the result would be different: check the table again")
		}
		if n := resp.GetRefused(); n > 0 && !req.GetLeaveRefused() {
			return nil, api.ErrField("table", "%d rows are refused, starting with %s: correct them, or import only "+
				"the others", n, p.firstRefused())
		}
		if err := s.addToFile(ctx, p.fileRows(), false); err != nil {
			return nil, err
		}
		if err := s.changeInSteps(ctx, p, steps, len(p.fileRows())); err != nil {
			return nil, err
		}
	}
	if resp.Freed, err = st.carryOut(ctx); err != nil {
		return nil, err
	}
	p.lasting = resp.GetRemarks()
	resp.Remarks = slices.Concat(resp.GetRemarks(), p.leftBehind(), p.placeWarnings(ctx))
	if !req.GetValidateOnly() { // A lease that has changed meanwhile is not deleted.
		blocks = append(s.BlocksAt(addressesOf(stated)), blocks...)
	}
	s.listBlocks(req, resp, blocks)
	p.list(func(r *sheetRow) bool { return p.source == nil || r.result != unchanged }).addTo(resp)
	return resp, nil
}

// changeInSteps applies each step as one command. done counts the reservations that were changed before.
func (s *Service) changeInSteps(ctx context.Context, p *sheetPlan, steps [][]*sheetRow, done int) error {
	all := done + len(slices.Concat(steps...))
	for _, step := range steps {
		made, err := s.commitRecords(ctx, p.book, p.changesOf(step), "")
		if err != nil {
			if done == 0 {
				return err
			}
			return fmt.Errorf("%d of %d reservations were changed before this error; import the table again for the "+
				"others: %w", done, all, err)
		}
		for i, one := range made {
			step[i].made, step[i].chosen = one.Number, one.Address
		}
		done += len(step)
	}
	return nil
}

// firstRefused names the first row that is refused, with the reason.
func (p *sheetPlan) firstRefused() string {
	for _, r := range p.rows {
		if len(r.problems) > 0 {
			return fmt.Sprintf("row %d: %s", r.number, r.problems[0].GetText())
		}
	}
	return ""
}

// sourceStep is the usual maximum number of changes in one command of a source. Nobody chooses the moment of
// such a command, so clients must not notice it.
const sourceStep = 2000

// steps divides the changes of a plan into commands. The interim labels come first, so that no other change
// delays them.
func (p *sheetPlan) steps() [][]*sheetRow {
	todo, size := p.todo(), storage.ReservationChangesMax
	if p.source != nil {
		size = sourceStep
	}
	out := slices.Collect(slices.Chunk(p.interim, size))
	if len(todo) <= size {
		return slices.AppendSeq(out, slices.Chunk(todo, size))
	}
	return append(out, pack(p.groups(todo), size)...)
}

// groups puts each row together with the rows whose records have its address or its client. A group belongs
// in one command, so that devices can swap addresses.
func (p *sheetPlan) groups(todo []*sheetRow) [][]*sheetRow {
	first, byRecord := make([]int, len(todo)), make(map[uint64]int) // first is a union-find forest.
	for i, r := range todo {
		if first[i] = i; r.old != 0 {
			byRecord[r.old] = i
		}
	}
	root := func(i int) int {
		for ; first[i] != i; i = first[i] {
			first[i] = first[first[i]]
		}
		return i
	}
	for i, r := range todo {
		for _, n := range p.holders(r.planned()) {
			if j, ok := byRecord[n]; ok {
				a, b := root(i), root(j)
				first[max(a, b)] = min(a, b)
			}
		}
	}
	groups := make([][]*sheetRow, len(todo))
	for i, r := range todo {
		groups[root(i)] = append(groups[root(i)], r)
	}
	return slices.DeleteFunc(groups, func(group []*sheetRow) bool { return group == nil })
}

// pack joins groups to lists of up to size rows. A larger group stays whole.
func pack(groups [][]*sheetRow, size int) (out [][]*sheetRow) {
	for _, group := range groups {
		if last := len(out) - 1; last >= 0 && len(out[last])+len(group) <= size {
			out[last] = append(out[last], group...)
		} else {
			out = append(out, slices.Clip(group))
		}
	}
	return out
}

// response returns the result of a plan, without its rows. Its plan is a hash that changes if any row's
// result changes. The hash does not cover addresses that the cluster chooses.
func (p *sheetPlan) response() *adminv1.ImportReservationsResponse {
	resp := &adminv1.ImportReservationsResponse{
		Remarks: slices.Concat(p.table.Remarks, p.fileRemarks(), p.scriptless, p.waitWarnings(),
			p.scriptWarnings()),
		Skipped: int32(p.table.Skipped),
	}
	for _, c := range p.table.Columns {
		resp.Columns = append(resp.Columns, devicetable.Describe(c))
	}
	sum := sha256.New()
	for _, r := range p.rows {
		switch {
		case r.waits:
			resp.Waiting, resp.Digest = resp.Waiting+1, p.digest
		case r.result == added:
			resp.Added++
		case r.result == changed:
			resp.Changed++
		case r.result == removed:
			resp.Removed++
		case r.result == refused:
			resp.Refused++
		case !r.removes():
			resp.Unchanged++
		}
		if p.source == nil || r.result != unchanged {
			fmt.Fprintf(sum, "%d %d %d %d %x\n", r.number, r.result, r.old, p.oldOf(r).Revision, r.record)
		}
	}
	if resp.Plan = hex.EncodeToString(sum.Sum(nil)[:16]); p.unclear > 0 {
		resp.Remarks = append(resp.Remarks, p.whyUnclear())
	}
	return resp
}

// listing holds rows of a response in the encoding of its field rows, which takes a tenth of the memory of
// the messages. A receiver cannot tell the difference.
type listing struct {
	encoded []byte
	omitted int
}

const (
	rowsField = 2 // the number of the field rows
	// listingMax is the maximum size of a listing in bytes. Clients accept messages of 64 MiB.
	listingMax = 60 << 20
)

// list returns the rows that satisfy wanted, with the records as they are now if the plan was applied.
func (p *sheetPlan) list(wanted func(*sheetRow) bool) (l listing) {
	now := p.book
	if slices.ContainsFunc(p.rows, func(r *sheetRow) bool { return r.made != 0 }) {
		now, _ = currentRecords(p.ctx, p.backend, true) // Without them, the planned records are listed.
	}
	most, count := min(listingMax, int(p.budget.memory/listingShare)), 0
	for _, r := range p.rows {
		if wanted(r) {
			count++
		}
	}
	l.encoded = make([]byte, 0, min(most, count<<10)) // A buffer that grows would leave copies behind.
	for _, r := range p.rows {
		if !wanted(r) {
			continue
		} else if l.omitted == 0 {
			b, _ := proto.Marshal(p.shown(r, now)) // All texts are valid UTF-8.
			if len(l.encoded)+len(b)+8 <= most {
				l.encoded = protowire.AppendBytes(protowire.AppendTag(l.encoded, rowsField, protowire.BytesType), b)
				continue
			}
		}
		l.omitted++
	}
	return l
}

// addTo makes l the rows of resp.
func (l listing) addTo(resp *adminv1.ImportReservationsResponse) {
	if resp.ProtoReflect().SetUnknown(l.encoded); l.omitted > 0 {
		resp.Remarks = append(slices.Clip(resp.Remarks), fmt.Sprintf("the last %d rows are counted but not "+
			"listed, because the list would be too large", l.omitted))
	}
}

// all returns the rows of l.
func (l listing) all() iter.Seq[*adminv1.ImportedRow] {
	return func(yield func(*adminv1.ImportedRow) bool) {
		for rest := l.encoded; len(rest) > 0; {
			b, n := protowire.ConsumeBytes(rest[protowire.SizeTag(rowsField):])
			rest = rest[protowire.SizeTag(rowsField)+n:]
			if r := new(adminv1.ImportedRow); proto.Unmarshal(b, r) == nil && !yield(r) {
				return
			}
		}
	}
}

// shown returns a row for the response. now has the records after the changes, and may be nil.
func (p *sheetPlan) shown(r *sheetRow, now *reservation.Book) *adminv1.ImportedRow {
	out := &adminv1.ImportedRow{Row: r.number, Result: r.result, Problems: r.problems, Waits: r.waits}
	old := p.oldOf(r)
	switch {
	case r.removes():
		out.Reservation = reservationapi.Message(old)
	case r.result == refused || r.record == "":
		if out.Reservation = r.said(); r.result == unchanged {
			out.Reservation = p.configured(out.Reservation)
		}
	case r.result == unchanged:
		out.Reservation = reservationapi.Message(old)
	default:
		record := r.planned()
		if record.Number = r.old; r.old == 0 {
			if record.Number = r.made; r.chosen.IsValid() {
				record.Address = r.chosen
			}
		} else {
			out.Changes = p.changesTo(old, record)
		}
		out.Reservation = reservationapi.Message(record)
		if r.made != 0 && now != nil {
			if stored, ok := now.Get(r.made); ok && stored.Revision > p.book.Revision {
				out.Reservation = Recorded(p.backend, &stored)
			}
		}
	}
	return out
}

// changesTo returns the differences between a record and its successor.
func (p *sheetPlan) changesTo(old, now *reservation.Record) []*adminv1.FieldChange {
	before, after := reservationapi.Message(old), reservationapi.Message(now)
	for key, was := range before.GetLabels() { // The logs of jobs would keep a secret.
		switch is, stays := after.GetLabels()[key]; {
		case is == was:
		case !stays && len(key) <= devicetable.HeadingMax && devicetable.IsSecret(key),
			devicetable.WithoutPasswords(was) != was:
			before.Labels[key] = "…"
		}
	}
	changes := fieldChanges(before, after)
	if len(changes) == 0 && now.Source != storage.OwnerOf(p.conf, old) {
		return []*adminv1.FieldChange{{Field: "source", After: now.Source}}
	}
	return changes
}
