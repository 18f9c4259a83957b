package reservations

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"port67/storage/reservation"
)

// outdated is a record of a source that stays although the table does not confirm it.
type outdated struct {
	old     uint64 // the number of the record
	why     string
	waiting *sheetRow   // the row whose change waits, if there is one
	rows    []*sheetRow // the rows that certainly describe this device at this address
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
		followed, _ := p.book.Get(o.old)
		old := new(followed)
		for _, key := range use.followed {
			if value, agreed := o.cell(key); agreed && p.hasColumn(key) {
				followed.Labels = withLabel(followed.Labels, key, value)
			}
		}
		if why, _ := followed.Wrong(); why != "" { // A bad cell must not prevent the withholding.
			followed = *old
		}
		if r := o.waiting; r != nil && !p.loses(r) && use.onlyWithdraws(old, followed, r.planned()) {
			r.waits = false
			continue
		}
		now, stale := followed, o.waiting == nil || use.changesScripts(old, o.waiting.planned())
		now.Labels = slices.Clone(now.Labels)
		for i, l := range now.Labels {
			if stale && slices.Contains(use.withheld, l.Key) {
				now.Labels[i].Value = "" // The key stays, so that a lost column still counts as a loss.
			}
		}
		if slices.ContainsFunc(now.Labels, func(l reservation.Label) bool { return l.Value == "" }) {
			stopped = append(stopped, o)
		}
		if !now.SameContent(old) {
			r := &sheetRow{old: o.old}
			r.plan(&now)
			p.interim = append(p.interim, r)
		}
	}
	p.judgeInterim(stopped)
}

// outdatedRecords returns the outdated records in the order of their numbers.
func (p *sheetPlan) outdatedRecords() []*outdated {
	all := make(map[uint64]*outdated)
	for _, r := range p.rows {
		o := outdated{old: r.old, why: "its row is missing or unreadable"}
		switch {
		case r.removes() && (r.waits || r.result == unchanged):
		case r.waits:
			o.waiting, o.why = r, fmt.Sprintf("row %d waits to be accepted", r.number)
		case r.result != refused:
			continue
		}
		if r.old != 0 && p.owns(p.oldOf(r)) {
			all[r.old] = new(o)
		}
	}
	for i := 0; i < p.given && len(all) > 0; i++ {
		if r := p.rows[i]; r.waits || r.result == refused {
			said := validCells(r.said())
			for _, n := range p.holders(&said) {
				if old, _ := p.book.Get(n); all[n] != nil {
					all[n].add(r, &old, &said)
				}
			}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *outdated) int { return cmp.Compare(a.old, b.old) })
}

// add notes a row that names the address or the device of the record old. said has the valid cells of the
// row.
func (o *outdated) add(r *sheetRow, old, said *reservation.Record) {
	if r.result == refused && o.waiting == nil {
		o.why = fmt.Sprintf("row %d is refused", r.number)
	}
	if !r.damaged && shareClient(old, said) && (!said.Address.IsValid() || said.Address == old.Address) {
		o.rows = append(o.rows, r)
	}
}

// cell returns the value of a label if the record has rows, and all of them agree on it.
func (o *outdated) cell(key string) (value string, agreed bool) {
	if len(o.rows) == 0 {
		return "", false
	}
	value = o.rows[0].said().GetLabels()[key]
	differs := func(r *sheetRow) bool { return r.said().GetLabels()[key] != value }
	return value, !slices.ContainsFunc(o.rows[1:], differs)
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
	for again := true; again && p.ctx.Err() == nil; {
		again = false
		for rows := range slices.Chunk(p.interim, sourceStep) {
			_, problems := planChanges(p.backend, p.changesOf(rows), len(rows))
			for _, problem := range problems {
				old := p.oldOf(rows[problem.Index])
				failed[old.Number], again = true, true
				lines = append(lines, fmt.Sprintf("%v keeps its outdated labels, because its reservation cannot be "+
					"changed: %s", old.Address, problem.Why))
			}
		}
		p.interim = slices.DeleteFunc(p.interim, func(r *sheetRow) bool { return failed[r.old] })
	}
	for _, o := range stopped {
		if old, _ := p.book.Get(o.old); !failed[o.old] {
			lines = append(lines, fmt.Sprintf("%v gets no boot script, because %s", old.Address, o.why))
		}
	}
	if more := len(lines) - problemsNoted; more > 0 {
		lines = append(slices.Clone(lines[:problemsNoted]), fmt.Sprintf("and %d more outdated reservations", more))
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
