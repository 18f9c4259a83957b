package reservations

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/devicetable"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/reservation"
)

// response returns the result of a plan, without its rows. Its plan is a hash that changes if any row's
// result changes. The hash does not cover addresses that the cluster chooses.
func (p *sheetPlan) response() *adminv1.ImportReservationsResponse {
	resp := &adminv1.ImportReservationsResponse{
		Remarks: slices.Concat(p.table.Remarks, p.scriptless, p.waitWarnings(), p.scriptWarnings()),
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
