package reservations

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/prose"
	adminv1 "port67/proto/admin/v1"
	"port67/server/reservationapi"
	"port67/server/spreadsheet"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// The results of a row.
const (
	added     = adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_ADDED
	changed   = adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_CHANGED
	unchanged = adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_UNCHANGED
	refused   = adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_REFUSED
	removed   = adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_REMOVED
)

// problemsNoted is the maximum number of refused rows in the status of a source, and problemLen is the
// maximum length of each in bytes.
const (
	problemsNoted = 20
	problemLen    = 400
)

// sourcePlan is the part of a sheetPlan for the complete table of a source. The plan does not decide who may
// change a record: package storage refuses such changes when the plan is judged.
type sourcePlan struct {
	source  *config.Source       // nil for other tables
	owned   int                  // the number of the source's records before the table
	missing map[uint64]*sheetRow // the removals, by the number of the record
	unclear int                  // a refused row that may be for any record and so prevents removals, or 0
	losses  int                  // the number of removals and moves that wait for a person
	digest  string               // of the removals and moves
	entry   reservationapi.Entry // working memory

	interim    []*sheetRow // the changes of labels in records that do not follow their rows
	scriptless []string    // says which machines get no boot script
}

func (p *sheetPlan) owns(r *reservation.Record) bool {
	return storage.OwnerOf(p.conf, r) == p.source.Name
}

// readOwn makes the record that a source's row describes, and settles the row if it is unchanged. That is
// the usual case, so it is found without comparing the fields individually.
func (p *sheetPlan) readOwn(r *sheetRow) {
	record, err := recordUsing(&p.entry, p.conf, r.input.Reservation)
	if err != nil {
		r.refuse("", violationOf(err).GetDescription())
		return
	}
	if len(p.written) > 0 && p.isConfigured(r) {
		return
	}
	record.Source = p.source.Name
	r.change.Record = record
	if o, ok := p.book.At(record.Address); ok && p.owns(&o) && !p.claimed[o.Number] && o.SameContent(&record) {
		p.claimed[o.Number], r.out.Result, r.same = true, unchanged, o.Number
		p.owned++
	}
}

// replace plans a source's row, which replaces all fields of its record.
func (p *sheetPlan) replace(r *sheetRow) {
	if r.out.Result = added; r.old == nil {
		return
	}
	r.out.Result, r.change.Record.Number, r.change.Expected = changed, r.old.Number, r.old.Revision
	r.out.Changes = fieldChanges(reservationapi.Message(r.old), reservationapi.Message(&r.change.Record))
	if p.owns(r.old) {
		p.owned++
	} else if len(r.out.Changes) == 0 {
		r.out.Changes = []*adminv1.FieldChange{{Field: "source", After: p.source.Name}}
	}
}

// removeMissing adds a removal for each of the source's records that has no row.
func (p *sheetPlan) removeMissing() {
	for at := range p.book.Spots(reservation.Cursor{}) {
		if p.claimed[at.Number] || !p.source.Covers(at.Addr) {
			continue
		}
		if o, _ := p.book.Get(at.Number); p.owns(&o) {
			p.owned++
			p.rows = append(p.rows, sheetRow{
				old: new(o), out: &adminv1.ImportedRow{Result: removed, Reservation: reservationapi.Message(&o)},
				change: storage.ReservationChange{
					Delete: true, Expected: o.Revision, Record: reservation.Record{Number: o.Number, Source: o.Source},
				},
			})
		}
	}
	p.missing = make(map[uint64]*sheetRow)
	for i := len(p.Rows); i < len(p.rows); i++ {
		p.missing[p.rows[i].old.Number] = &p.rows[i]
	}
}

// spare cancels the removal of the records that refused rows, or rows of the configuration file, may be for.
func (p *sheetPlan) spare() {
	for i := 0; i < len(p.Rows) && len(p.missing) > 0; i++ {
		r := &p.rows[i]
		if r.out.Result != refused && r.change.Record.Source != "" {
			continue
		}
		said := validCells(r.input.Reservation)
		if !said.Address.IsValid() && len(said.Identities()) == 0 {
			for _, gone := range p.missing {
				gone.out.Result = unchanged
			}
			p.unclear, p.missing = r.input.Number, nil
		}
		for _, n := range p.holders(&said) {
			if gone := p.missing[n]; gone != nil {
				gone.out.Result = unchanged
				delete(p.missing, n)
			}
		}
	}
}

// validCells returns the record that the valid cells of a row describe.
func validCells(row *adminv1.Reservation) (said reservation.Record) {
	e, _ := parseReservation(row)
	e.Store(&said)
	return said
}

// holders returns the numbers of the records that have the address of r, or a client of r in the same address
// family.
func (p *sheetPlan) holders(r *reservation.Record) (out []uint64) {
	if o, ok := p.book.At(r.Address); ok {
		out = append(out, o.Number)
	}
	for _, id := range r.Identities() {
		for _, o := range p.book.Having(id) {
			if r.Address == (netip.Addr{}) || r.Address.Is4() == o.Subnet.Addr().Is4() {
				out = append(out, o.Number)
			}
		}
	}
	return out
}

// loses reports whether a device loses its reserved address or its host name through the row, or a label
// whose column has gone. An empty label does not count, because operators empty one to end an installation.
func (p *sheetPlan) loses(r *sheetRow) bool {
	if r.old == nil {
		return false
	}
	now, gone := &r.change.Record, func(l reservation.Label) bool { return !p.hasColumn(l.Key) }
	return r.old.Address != now.Address || r.old.Hostname != "" && now.Hostname == "" ||
		slices.ContainsFunc(r.old.Labels, gone) || !shareClient(r.old, now)
}

// hasColumn reports whether the table has a column for a label.
func (p *sheetPlan) hasColumn(label string) bool {
	return slices.ContainsFunc(p.Columns, func(c spreadsheet.Column) bool { return c.Label == label })
}

// shareClient reports whether two records have an identifier in common.
func shareClient(a, b *reservation.Record) bool {
	had := a.Identities()
	return slices.ContainsFunc(b.Identities(), func(id string) bool { return slices.Contains(had, id) })
}

// hold makes all changes except additions wait if the table loses too much, unless accept is the digest of
// the losses. The digest covers nothing else, so that it survives other changes of a busy inventory. It
// omits the revisions of the records, because withhold changes them.
//
// If losses are waiting already, the limit does not grow with the number of records. Otherwise a wrong table
// could raise the limit through its own additions.
//
// recent is the number of earlier losses that count, too. The result counts the losses that do not wait.
func (p *sheetPlan) hold(accept string, waiting bool, recent int) int {
	todo := p.todo()
	losses := slices.DeleteFunc(slices.Clone(todo), func(r *sheetRow) bool { return !p.loses(r) })
	slices.SortFunc(losses, func(a, b *sheetRow) int { return cmp.Compare(a.old.Number, b.old.Number) })
	sum := sha256.New()
	for _, r := range losses {
		fmt.Fprintf(sum, "%d %v %q %v %q\n", r.old.Number, r.old.Address, r.old.Identities(),
			r.change.Record.Address, r.change.Record.Identities())
	}
	p.digest = hex.EncodeToString(sum.Sum(nil)[:6])
	limit := p.source.LossesMax(p.owned)
	if waiting {
		limit = p.source.LossesMax(0)
	}
	if len(losses) == 0 || accept == p.digest || recent+len(losses) <= limit && len(p.Rows) > 0 {
		return len(losses)
	}
	p.losses = len(losses)
	for _, r := range todo {
		r.out.Waits = r.old != nil
	}
	p.judge()
	return 0
}

// whyRefused returns the reason for a row from the reason why its change is refused.
func (p *sheetPlan) whyRefused(r *sheetRow, why string) string {
	if p.source != nil && r.old != nil && storage.OwnerOf(p.conf, r.old) == "" &&
		!r.old.SameContent(&r.change.Record) {
		return why + "; they differ in " + prose.Commas(r.out.Changes, (*adminv1.FieldChange).GetField)
	}
	return why
}

// status returns the status of the source after the changes of resp.
func (p *sheetPlan) status(resp *adminv1.ImportReservationsResponse) storage.SourceStatus {
	st := storage.SourceStatus{
		Records: uint32(p.owned), Refused: uint32(resp.GetRefused()), Ended: p.Ended, Losses: uint32(p.losses),
		Digest: resp.GetDigest(),
	}
	for _, r := range p.todo() {
		if r.change.Delete {
			st.Records--
		} else if r.old == nil || !p.owns(r.old) {
			st.Records++
		}
	}
	var lines []string
	for _, r := range resp.GetRows() {
		if r.GetResult() == refused && len(lines) < problemsNoted {
			line := fmt.Sprintf("row %d: %s", r.GetRow(), r.GetProblems()[0].GetText())
			if a := r.GetReservation().GetAddress(); !strings.Contains(line, a) {
				line = strings.Replace(line, ":", " ("+a+"):", 1)
			}
			lines = append(lines, strings.ToValidUTF8(line[:min(len(line), problemLen)], ""))
		}
	}
	st.Problems = strings.Join(slices.Concat(lines, p.scriptless), "\n")
	if n := int(st.Refused); p.losses == 0 && n > 0 && (n == len(p.Rows) || n > max(len(p.Rows)/10, 10)) {
		st.Trouble = fmt.Sprintf("%d of %d rows are refused, starting with %s", n, len(p.Rows), lines[0])
	} else if p.unclear > 0 {
		st.Trouble = p.whyUnclear()
	}
	return st
}

func (p *sheetPlan) whyUnclear() string {
	return fmt.Sprintf("no reservation is removed, because it is unclear which device row %d describes: "+
		"correct the row", p.unclear)
}
