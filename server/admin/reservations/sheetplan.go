package reservations

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/devicetable"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/reservation"
)

// sheetPlan is the plan for importing a table.
type sheetPlan struct {
	table   *devicetable.Reader
	ctx     context.Context
	backend api.Backend
	book    *reservation.Book // the records with which the rows are compared
	conf    *config.Compiled
	subnet  string                          // default for rows that name no subnet
	written map[string]*adminv1.Reservation // the reservations in the configuration file, by each of their keys
	rows    []*sheetRow                     // the rows of the table, followed by the removals
	given   int                             // the number of rows of the table
	claimed map[uint64]bool                 // the records that are matched to a row
	entry   reservationapi.Entry            // working memory
	budget  budget
	lasting []string // the remarks that also hold for a repetition of the table

	routers crosscheck.Routers
	sourcePlan
}

// sheetRow is a row with its planned result. It holds its reservations encoded, because as messages and
// records they would take ten times the memory.
type sheetRow struct {
	*sheetForm        // nil for a removal
	cells      []byte // the reservation that the row describes, as a message; nil if record says the same
	record     string // the record that the row gives; empty if there is none
	problems   []*adminv1.ColumnProblem
	old        uint64     // the number of the record that the row changes, or 0
	made       uint64     // the number of the record after the change was applied, or 0
	chosen     netip.Addr // the address that the cluster would choose
	number     int32
	result     adminv1.ImportedRowResult

	waits   bool
	damaged bool // the row has a problem that concerns no single column
}

// sheetForm is shared by the rows that have the same columns, and set the same fields.
type sheetForm struct {
	*devicetable.Layout
	fields []string
}

// said returns the reservation that the row describes.
func (r *sheetRow) said() *adminv1.Reservation {
	if r.cells == nil && r.record != "" {
		m := reservationapi.Message(r.planned())
		m.Number, m.Source = 0, ""
		return m
	}
	m := &adminv1.Reservation{}
	_ = proto.Unmarshal(r.cells, m) // read has encoded it.
	return m
}

// planned returns the record that the row gives, or the zero Record.
func (r *sheetRow) planned() *reservation.Record {
	record, _ := reservation.Parse(r.record) // An empty text gives the zero Record.
	return &record
}

func (r *sheetRow) plan(record *reservation.Record) { r.record = string(record.Append(nil)) }

func (r *sheetRow) removes() bool { return r.sheetForm == nil && r.record == "" }

// refuse marks a row as refused, and adds the reason unless it is already listed.
func (r *sheetRow) refuse(column, why string) {
	r.result = refused
	if len(r.problems) < devicetable.ProblemsMax &&
		!slices.ContainsFunc(r.problems, func(p *adminv1.ColumnProblem) bool { return p.GetText() == why }) {
		r.problems = append(r.problems, &adminv1.ColumnProblem{Column: column, Text: why})
	}
}

// oldOf returns the record that a row changes, or the zero Record.
func (p *sheetPlan) oldOf(r *sheetRow) *reservation.Record {
	record, _ := p.book.Get(r.old)
	record.Subnet = crosscheck.Subnet(p.conf, &record)
	return &record
}

// changesOf returns the changes that the rows make. Each carries the revision of its record in the plan's
// snapshot, so the log refuses the change if the record was modified in the meantime.
func (p *sheetPlan) changesOf(rows []*sheetRow) []storage.ReservationChange {
	out := make([]storage.ReservationChange, len(rows))
	for i, r := range rows {
		c, old := &out[i], p.oldOf(r)
		if c.Record, c.Expected, c.Delete = *r.planned(), old.Revision, r.removes(); c.Delete {
			c.Record.Source = old.Source
		}
		c.Record.Number, c.Choose = r.old, r.old == 0 && !c.Record.Address.IsValid()
	}
	return out
}

func (s *Service) newPlan(ctx context.Context, table *devicetable.Reader, c *config.Compiled,
	book *reservation.Book,
) *sheetPlan {
	return &sheetPlan{
		table: table, ctx: ctx, backend: s.Backend, conf: c, book: book, written: configuredIn(c.Config),
		claimed: make(map[uint64]bool), budget: newBudget(),
		routers: crosscheck.Routers{},
	}
}

// read reads the rows of the table, and checks each on its own.
func (p *sheetPlan) read() error {
	type formKey struct {
		*devicetable.Layout
		fields string
	}
	forms := make(map[formKey]*sheetForm)
	err := p.table.Each(func(in devicetable.Row, layout *devicetable.Layout) (err error) {
		key := formKey{layout, strings.Join(in.Fields, " ")}
		if forms[key] == nil {
			forms[key] = &sheetForm{layout, in.Fields}
		}
		r := &sheetRow{sheetForm: forms[key], number: int32(in.Number)}
		if p.check(r, &in); r.record == "" {
			r.cells, err = proto.Marshal(in.Reservation)
		}
		p.rows = append(p.rows, r)
		size := len(r.cells) + len(r.record)
		for _, problem := range r.problems {
			size += len(problem.GetText())
		}
		return errors.Join(err, p.ctx.Err(), p.budget.spend(size))
	})
	p.given = len(p.rows)
	return err
}

// check refuses a row for the problems of its cells, and completes its subnet.
func (p *sheetPlan) check(r *sheetRow, in *devicetable.Row) {
	for _, problem := range in.Problems {
		r.refuse(problem.Column, problem.Text)
		r.damaged = r.damaged || problem.Column == ""
	}
	if r.result == 0 && p.source != nil && in.Reservation.GetAddress() == "" {
		r.refuse("", "no address: the cluster chooses none, because the inventory would not learn of it")
	}
	if r.result == 0 {
		p.place(r, in.Reservation)
	}
	if r.result == 0 && p.source != nil {
		p.readOwn(r, in.Reservation)
	}
}

// make computes the result of each row that read has left open. All rows are compared with one snapshot of
// the records, while the log continues.
func (p *sheetPlan) make() {
	for _, byDevice := range [...]bool{true, false} { // A device keeps its record even if its address changes.
		for _, r := range p.rows {
			if r.result == 0 && r.old == 0 {
				p.find(r, byDevice)
			}
		}
	}
	for _, r := range p.rows {
		if r.result == 0 && p.source != nil {
			p.replace(r)
		} else if r.result == 0 {
			p.compare(r)
		}
	}
	if p.refuseDoubles(); p.source != nil {
		p.removeMissing()
	}
	p.judge()
}

// todo returns the rows that change something now. Updates come before new records, because an update may
// free an address.
func (p *sheetPlan) todo() (out []*sheetRow) {
	for _, had := range [...]bool{true, false} {
		for _, r := range p.rows {
			if r.result != unchanged && r.result != refused && !r.waits && had == (r.old != 0) {
				out = append(out, r)
			}
		}
	}
	return out
}

// exactRounds is the number of rounds of judge in which only the rows with a problem are dropped. Each can
// give another row a problem, so a long chain of such rows would take quadratic time.
const exactRounds = 6

// judge validates the changes against the state. It drops refused changes and repeats until none is refused.
// It validates one step at a time, because the steps are independent unless the cluster chooses addresses.
func (p *sheetPlan) judge() {
	chooses := func(r *sheetRow) bool { return r.old == 0 && !r.planned().Address.IsValid() }
	for round, again := 0, true; again && p.ctx.Err() == nil; round++ {
		p.spare()
		todo := p.todo()
		groups := p.groups(todo)
		if again = p.dropLarge(groups); again {
			continue
		}
		batches := pack(groups, sourceStep)
		if p.source == nil && slices.ContainsFunc(todo, chooses) {
			batches = [][]*sheetRow{todo}
		}
		for _, rows := range batches {
			planned, problems := planChanges(p.backend, p.changesOf(rows), len(rows))
			for _, problem := range problems {
				p.drop(rows[problem.Index], problem.Field, problem.Why)
			}
			for i := range planned {
				rows[i].chosen = planned[i].Address
			}
			again = again || len(problems) > 0
		}
		if round >= exactRounds {
			p.dropChains(groups)
		}
	}
}

// drop takes a row out of the changes that are made now.
func (p *sheetPlan) drop(r *sheetRow, field reservation.Field, why string) {
	switch {
	case p.losses > 0: // The row needs the address or the client of a record whose change waits.
		r.waits = true
	case r.removes(): // The record was changed meanwhile, so the next table decides.
		r.result = unchanged
	default:
		r.refuse(r.columnOf(field), p.whyRefused(r, why))
	}
}

// dropLarge drops the rows of the groups that do not fit in one command, and reports whether there were any.
func (p *sheetPlan) dropLarge(groups [][]*sheetRow) (dropped bool) {
	why := fmt.Sprintf("more than %d rows pass addresses or cards to one another: change them in several tables",
		storage.ReservationChangesMax)
	for _, group := range groups {
		for i := 0; len(group) > storage.ReservationChangesMax && i < len(group); i++ {
			p.drop(group[i], "", why)
			dropped = true
		}
	}
	return dropped
}

// dropChains drops all rows of the groups in which a row was dropped.
func (p *sheetPlan) dropChains(groups [][]*sheetRow) {
	isDropped := func(r *sheetRow) bool { return r.waits || r.result == refused || r.result == unchanged }
	for _, group := range groups {
		i := slices.IndexFunc(group, isDropped)
		if i < 0 {
			continue
		}
		why := fmt.Sprintf("the row exchanges addresses with a chain of rows, of which row %d is refused: "+
			"correct the first refusal of the chain", group[i].number)
		for _, r := range group {
			if !isDropped(r) {
				p.drop(r, "", why)
			}
		}
	}
}

// refuseDoubles refuses all rows that reserve the same address, or that name the same device on the same
// link.
func (p *sheetPlan) refuseDoubles() {
	type device struct {
		link     *config.Link
		identity string
	}
	addresses, devices := make(map[netip.Addr]*sheetRow), make(map[device]*sheetRow)
	both := func(r, o *sheetRow, what string, field reservation.Field) {
		r.refuse(r.columnOf(field), fmt.Sprintf("%s is also in row %d: keep one", what, o.number))
		o.refuse(o.columnOf(field), fmt.Sprintf("%s is also in row %d: keep one", what, r.number))
	}
	for _, r := range p.rows {
		record := r.planned()
		if o := addresses[record.Address]; o != nil {
			both(r, o, record.Address.String(), reservation.FieldAddress)
		} else if record.Address.IsValid() {
			addresses[record.Address] = r
		}
		sub, ok := p.conf.Subnet(record.Subnet)
		if !ok {
			continue
		}
		for _, id := range record.Identities() {
			if o := devices[device{sub.Link, id}]; o != nil {
				both(r, o, "the device", reservation.FieldClient)
			} else {
				devices[device{sub.Link, id}] = r
			}
		}
	}
}

// columnOf returns the name of the column from which a row got a field, or "" if there is none.
func (r *sheetRow) columnOf(field reservation.Field) string {
	names := []string{string(field)} // Columns use the field names of the API.
	switch field {
	case reservation.FieldSubnet:
		names = []string{"subnet", "address"}
	case reservation.FieldClient:
		names = []string{"hardware", "client_id", "circuit_id", "remote_id", "relay_id"}
	}
	for _, name := range names {
		for _, c := range r.Columns {
			if c.Field == name && slices.Contains(r.fields, name) {
				return c.Name
			}
		}
	}
	return ""
}
