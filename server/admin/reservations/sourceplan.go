package reservations

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/devicetable"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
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
	labels  map[string]bool      // the keys of the labels that have a column

	interim    []*sheetRow // the changes of labels in records that do not follow their rows
	scriptless []string    // says which machines get no boot script
}

func (p *sheetPlan) owns(r *reservation.Record) bool {
	return storage.OwnerOf(p.conf, r) == p.source.Name
}

// readOwn makes the record that a source's row describes, and settles the row if it is unchanged. That is
// the usual case, so it is found without comparing the fields individually.
func (p *sheetPlan) readOwn(r *sheetRow, said *adminv1.Reservation) {
	record, err := recordUsing(&p.entry, p.conf, said)
	if err != nil {
		r.refuse("", violationOf(err).GetDescription())
		return
	}
	if len(p.written) > 0 && p.isConfigured(r, said) || p.isNeighbour(r, &record) {
		return
	}
	record.Source = p.source.Name
	r.plan(&record)
	o, ok := p.book.At(record.Address)
	o.Subnet = crosscheck.Subnet(p.conf, &o)
	settled := p.owns(&o) || isProgramHost(&o) // Adopting a host would lock out its program.
	if ok && settled && !p.claimed[o.Number] && o.SameContent(&record) {
		p.claimed[o.Number], r.result, r.old = true, unchanged, o.Number
		if p.owns(&o) {
			p.owned++
		}
	}
}

// replace plans a source's row, which replaces all fields of its record.
func (p *sheetPlan) replace(r *sheetRow) {
	if r.result = added; r.old == 0 {
		return
	}
	if r.result = changed; p.owns(p.oldOf(r)) {
		p.owned++
	}
}

// removeMissing adds a removal for each of the source's records that has no row.
func (p *sheetPlan) removeMissing() {
	p.missing = make(map[uint64]*sheetRow)
	for at := range p.book.Spots(reservation.Cursor{}) {
		if p.claimed[at.Number] || !p.source.Covers(at.Addr) {
			continue
		}
		if o, _ := p.book.Get(at.Number); p.owns(&o) {
			p.owned++
			p.missing[o.Number] = &sheetRow{old: o.Number, result: removed}
			p.rows = append(p.rows, p.missing[o.Number])
		}
	}
}

// spare cancels the removal of the records that refused rows, or rows of the configuration file, may be for.
func (p *sheetPlan) spare() {
	for i := 0; i < p.given && len(p.missing) > 0; i++ {
		r := p.rows[i]
		if r.result != refused && r.record != "" {
			continue
		}
		said := validCells(r.said())
		if !said.Address.IsValid() && len(said.Identities()) == 0 {
			for _, gone := range p.missing {
				gone.result = unchanged
			}
			p.unclear, p.missing = int(r.number), nil
		}
		for _, n := range p.holders(&said) {
			if gone := p.missing[n]; gone != nil {
				gone.result = unchanged
				delete(p.missing, n)
			}
		}
	}
}

// errKept returns an error if the table adds records although the source keeps too many that have no row.
// Otherwise a series of different tables could fill the memory.
func (p *sheetPlan) errKept() error {
	if !slices.ContainsFunc(p.rows, func(r *sheetRow) bool { return r.result == added && !r.waits }) {
		return nil
	}
	for _, r := range p.rows[p.given:] {
		if (r.waits || r.result == unchanged) && p.budget.spend(len(p.oldOf(r).Append(nil))) != nil {
			return fmt.Errorf("nothing is added, because a node with %d MiB of memory cannot also keep the "+
				"reservations that the table lacks: accept their removal, or correct the table", p.budget.memory>>20)
		}
	}
	return nil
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
	if r.old == 0 {
		return false
	}
	old, now := p.oldOf(r), r.planned()
	gone := func(l reservation.Label) bool { return !p.hasColumn(l.Key) }
	return old.Address != now.Address || old.Hostname != "" && now.Hostname == "" ||
		slices.ContainsFunc(old.Labels, gone) || !shareClient(old, now)
}

// hasColumn reports whether the table has a column for a label.
func (p *sheetPlan) hasColumn(label string) bool {
	if p.labels == nil {
		p.labels = make(map[string]bool)
		for _, c := range p.table.Columns {
			p.labels[c.Label] = true
			if devicetable.Describe(c).GetSecret() {
				// A stored secret goes without a question.
				p.labels[c.Name] = true
			}
		}
	}
	return p.labels[label]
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
	slices.SortFunc(losses, func(a, b *sheetRow) int { return cmp.Compare(a.old, b.old) })
	sum := sha256.New()
	for _, r := range losses {
		old, now := p.oldOf(r), r.planned()
		fmt.Fprintf(sum, "%d %v %q %v %q\n", old.Number, old.Address, old.Identities(),
			now.Address, now.Identities())
	}
	p.digest = hex.EncodeToString(sum.Sum(nil)[:6])
	limit := p.source.LossesMax(p.owned)
	if waiting {
		limit = p.source.LossesMax(0)
	}
	if len(losses) == 0 || accept == p.digest || recent+len(losses) <= limit && p.given > 0 {
		return len(losses)
	}
	p.losses = len(losses)
	for _, r := range todo {
		r.waits = r.old != 0
	}
	p.judge()
	return 0
}

// whyRefused returns the reason for a row from the reason why its change is refused.
func (p *sheetPlan) whyRefused(r *sheetRow, why string) string {
	if p.source == nil || r.old == 0 {
		return why
	}
	old, now := p.oldOf(r), r.planned()
	if storage.OwnerOf(p.conf, old) != "" || old.SameContent(now) {
		return why
	}
	if isProgramHost(old) {
		why = fmt.Sprintf("a program manages the reservation for %s: remove the row, or make both equal",
			displayName(old))
	}
	return why + "; they differ in " + humanize.Commas(p.changesTo(old, now), (*adminv1.FieldChange).GetField)
}

// status returns the status of the source after the changes of resp.
func (p *sheetPlan) status(resp *adminv1.ImportReservationsResponse) storage.SourceStatus {
	st := storage.SourceStatus{
		Records: uint32(p.owned), Refused: uint32(resp.GetRefused()), Ended: p.table.Ended,
		Losses: uint32(p.losses), Digest: resp.GetDigest(),
	}
	for _, r := range p.todo() {
		if r.removes() {
			st.Records--
		} else if r.old == 0 || !p.owns(p.oldOf(r)) {
			st.Records++
		}
	}
	var lines, remarks []string
	for _, r := range p.rows {
		if r.result == refused && len(lines) < problemsNoted {
			line := fmt.Sprintf("row %d: %s", r.number, r.problems[0].GetText())
			if a := r.said().GetAddress(); !strings.Contains(line, a) {
				line = strings.Replace(line, ":", " ("+a+"):", 1)
			}
			lines = append(lines, oneLine(line, problemLen))
		}
	}
	for _, line := range slices.Concat(devicetable.Meanings(resp.GetColumns()), p.table.Remarks) {
		remarks = append(remarks, remarkMark+oneLine(line, 5*problemLen))
	}
	st.Problems = strings.Join(slices.Concat(lines, p.scriptless, remarks), "\n")
	if n := int(st.Refused); p.losses == 0 && n > 0 && (n == p.given || n > max(p.given/10, 10)) {
		st.Trouble = fmt.Sprintf("%d of %d rows are refused, starting with %s", n, p.given, lines[0])
	} else if p.unclear > 0 {
		st.Trouble = p.whyUnclear()
	}
	return st
}

// remarkMark begins the lines in the Problems of a status that are no problems.
const remarkMark = "note: "

// oneLine returns text from outside as one line of at most that many bytes.
func oneLine(text string, most int) string {
	return devicetable.Clean(strings.Join(strings.Fields(humanize.Truncate(text, most)), " "))
}

func (p *sheetPlan) whyUnclear() string {
	return fmt.Sprintf("no reservation is removed, because it is unclear which device row %d describes: "+
		"correct the row", p.unclear)
}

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
