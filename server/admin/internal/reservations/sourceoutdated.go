package reservations

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/spreadsheet"
	"port67/storage"
	"port67/storage/reservation"
)

// outdated is a record of a source that stays although the table does not confirm it.
type outdated struct {
	old     *reservation.Record
	why     string
	waiting *sheetRow           // the row whose change waits, if there is one
	cells   []map[string]string // the labels of the rows that certainly describe this device at this address
}

// withhold plans the labels of the outdated records, so that no machine installs itself because its row waits
// or is refused (design/configuration.md#outdated-rows). It runs after hold.
func (p *sheetPlan) withhold() {
	use := labelUseOf(p.conf)
	if len(use.scripts)+len(use.followed) == 0 {
		return
	}
	var stopped []*outdated
	for _, o := range p.outdatedRecords() {
		followed := *o.old
		for _, key := range use.followed {
			if value, agreed := o.cell(key); agreed && p.hasColumn(key) {
				followed.Labels = withLabel(followed.Labels, key, value)
			}
		}
		if why, _ := followed.Wrong(); why != "" { // A bad cell must not prevent the withholding.
			followed = *o.old
		}
		if r := o.waiting; r != nil && !p.loses(r) && use.onlyWithdraws(o.old, followed, &r.change.Record) {
			r.out.Waits = false
			continue
		}
		now, stale := followed, o.waiting == nil || use.changesScripts(o.old, &o.waiting.change.Record)
		now.Labels = slices.Clone(now.Labels)
		for i, l := range now.Labels {
			if stale && slices.Contains(use.withheld, l.Key) {
				now.Labels[i].Value = "" // The key stays, so that a lost column still counts as a loss.
			}
		}
		if slices.ContainsFunc(now.Labels, func(l reservation.Label) bool { return l.Value == "" }) {
			stopped = append(stopped, o)
		}
		if !now.SameContent(o.old) {
			p.interim = append(p.interim, &sheetRow{
				old: o.old, out: &adminv1.ImportedRow{},
				change: storage.ReservationChange{Record: now, Expected: o.old.Revision},
			})
		}
	}
	p.judgeInterim(stopped)
}

// outdatedRecords returns the outdated records in the order of their numbers.
func (p *sheetPlan) outdatedRecords() []*outdated {
	all := make(map[uint64]*outdated)
	for i := range p.rows {
		r := &p.rows[i]
		o := outdated{old: r.old, why: "its row is missing or unreadable"}
		switch {
		case r.change.Delete && (r.out.Waits || r.out.Result == unchanged):
		case r.out.Waits:
			o.waiting, o.why = r, fmt.Sprintf("row %d waits to be accepted", r.input.Number)
		case r.out.Result != refused:
			continue
		case r.same != 0:
			same, _ := p.book.Get(r.same)
			o.old = &same
		}
		if o.old != nil && p.owns(o.old) {
			all[o.old.Number] = new(o)
		}
	}
	for i := 0; i < len(p.Rows) && len(all) > 0; i++ {
		if r := &p.rows[i]; r.out.Waits || r.out.Result == refused {
			said := validCells(r.input.Reservation)
			for _, n := range p.holders(&said) {
				if o := all[n]; o != nil {
					o.add(r, &said)
				}
			}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *outdated) int {
		return cmp.Compare(a.old.Number, b.old.Number)
	})
}

// add notes a row that names the address or the device of o. said has the valid cells of the row.
func (o *outdated) add(r *sheetRow, said *reservation.Record) {
	if r.out.Result == refused && o.waiting == nil {
		o.why = fmt.Sprintf("row %d is refused", r.input.Number)
	}
	damaged := slices.ContainsFunc(r.input.Problems, func(p spreadsheet.Problem) bool { return p.Column == "" })
	if !damaged && shareClient(o.old, said) && (!said.Address.IsValid() || said.Address == o.old.Address) {
		o.cells = append(o.cells, r.input.Reservation.GetLabels())
	}
}

// cell returns the value of a label if the record has rows, and all of them agree on it.
func (o *outdated) cell(key string) (value string, agreed bool) {
	if len(o.cells) == 0 {
		return "", false
	}
	value = o.cells[0][key]
	return value, !slices.ContainsFunc(o.cells, func(row map[string]string) bool { return row[key] != value })
}

// onlyWithdraws reports whether the record row gives no script a new value, and differs from followed only by
// emptied labels of scripts. followed is old with the followed labels of the row.
func (u *labelUse) onlyWithdraws(old *reservation.Record, followed reservation.Record,
	row *reservation.Record,
) bool {
	for _, key := range u.scripts {
		if value := labelOf(row, key); value == "" {
			followed.Labels = withLabel(followed.Labels, key, "")
		} else if value != labelOf(old, key) {
			return false
		}
	}
	return followed.SameContent(row)
}

// changesScripts reports whether two records may give different scripts, or give them to different machines.
func (u *labelUse) changesScripts(old, row *reservation.Record) bool {
	rest := *row
	rest.Note, rest.Labels = old.Note, old.Labels
	return !rest.SameContent(old) ||
		slices.ContainsFunc(u.scripts, func(key string) bool { return labelOf(old, key) != labelOf(row, key) })
}

// judgeInterim drops the interim changes that the log would refuse, and describes the result. stopped are
// the records that have a withheld label if their changes are made.
func (p *sheetPlan) judgeInterim(stopped []*outdated) {
	var lines []string
	failed := make(map[uint64]bool)
	for len(p.interim) > 0 && p.ctx.Err() == nil {
		_, problems := planChanges(p.backend, changesOf(p.interim), len(p.interim))
		if len(problems) == 0 {
			break
		}
		for _, problem := range problems {
			old := p.interim[problem.Index].old
			failed[old.Number] = true
			lines = append(lines, fmt.Sprintf("%v keeps its outdated labels, because its reservation cannot be "+
				"changed: %s", old.Address, problem.Why))
		}
		p.interim = slices.DeleteFunc(p.interim, func(r *sheetRow) bool { return failed[r.old.Number] })
	}
	for _, o := range stopped {
		if !failed[o.old.Number] {
			lines = append(lines, fmt.Sprintf("%v gets no boot script, because %s", o.old.Address, o.why))
		}
	}
	if more := len(lines) - problemsNoted; more > 0 {
		lines = append(lines[:problemsNoted:problemsNoted], fmt.Sprintf("and %d more outdated reservations", more))
	}
	p.scriptless = lines
}

// labelOf returns the value of a label of r, or "".
func labelOf(r *reservation.Record, key string) string {
	if i, has := slices.BinarySearchFunc(r.Labels, reservation.Label{Key: key}, byKey); has {
		return r.Labels[i].Value
	}
	return ""
}

// withLabel returns a copy of labels in which key has the value. An empty value removes the label.
func withLabel(labels []reservation.Label, key, value string) []reservation.Label {
	out := slices.DeleteFunc(slices.Clone(labels), func(l reservation.Label) bool { return l.Key == key })
	if value != "" {
		out = append(out, reservation.Label{Key: key, Value: value})
		slices.SortFunc(out, byKey)
	}
	return out
}
