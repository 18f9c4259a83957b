package reservations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"port67/internal/csvfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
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
	inFile  bool // the row adds a reservation to the configuration file, and has no record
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
			if r.result != unchanged && r.result != refused && !r.waits && !r.inFile && had == (r.old != 0) {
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

// configuredIn indexes the reservations of a configuration by each of their keys.
func configuredIn(c *config.Config) map[string]*adminv1.Reservation {
	out := make(map[string]*adminv1.Reservation)
	for _, l := range (configs.Scope{}).Lists(c) {
		for i := range *l.List {
			r := Describe(c, l.Scope, &(*l.List)[i])
			r.Options = nil // Tables do not contain options.
			for _, name := range reservedNames(r) {
				out[name] = r
			}
		}
	}
	return out
}

// reservedNames returns the keys of r: its address or prefix, and its client identifiers qualified by its
// subnet.
func reservedNames(r *adminv1.Reservation) (out []string) {
	for _, unit := range [...]string{r.GetAddress(), r.GetPrefix()} {
		if unit != "" {
			out = append(out, unit)
		}
	}
	for _, values := range [...][]string{r.GetHardware(), r.GetClientId(), r.GetClass()} {
		for _, v := range values {
			out = append(out, r.GetSubnet()+" "+v)
		}
	}
	place := slices.Concat(r.GetCircuitId(), []string{"/"}, r.GetRemoteId(), []string{"/"}, r.GetRelayId())
	if len(place) > 2 {
		out = append(out, r.GetSubnet()+" "+strings.Join(place, " "))
	}
	return out
}

// find matches a row to a record, either by the device on the link or by the address. Each record is matched
// to at most one row.
func (p *sheetPlan) find(r *sheetRow, byDevice bool) {
	if !byDevice {
		a, _ := netip.ParseAddr(r.said().GetAddress())
		if o, ok := p.book.At(a); ok && !p.claimed[o.Number] {
			p.claimed[o.Number], r.old = true, o.Number
		}
		return
	}
	said, err := *r.planned(), error(nil)
	if r.record == "" {
		said, err = recordUsing(&p.entry, p.conf, r.said())
	}
	sub, ok := p.conf.Subnet(said.Subnet)
	if err != nil || !ok {
		return // compare reports the error.
	}
	for _, id := range said.Identities() {
		for _, o := range p.book.Having(id) {
			if crosscheck.OnLink(p.conf, &o, sub.Link) && !p.claimed[o.Number] {
				p.claimed[o.Number], r.old = true, o.Number
				return
			}
		}
	}
}

// compare computes the result of a row that belongs to no source.
func (p *sheetPlan) compare(r *sheetRow) {
	said, old := r.said(), p.oldOf(r)
	if r.old == 0 && p.isConfigured(r, said) {
		return
	}
	if r.old == 0 && belongsInFile(said) {
		r.result, r.inFile = added, true
		return
	}
	before, after := &adminv1.Reservation{}, said
	if r.old != 0 {
		before = reservationapi.Message(old)
		after = r.merged(before, said)
	}
	record, err := recordUsing(&p.entry, p.conf, after)
	if err != nil {
		r.refuse("", violationOf(err).GetDescription())
		return
	}
	err = api.Allowed(p.ctx, placeOf(&record))
	if err == nil && r.old != 0 {
		err = api.Allowed(p.ctx, placeOf(old))
	}
	if err != nil {
		r.refuse("", err.Error())
		return
	}
	if r.takesProgramHost(old, &record) || record.Address != old.Address && p.isNeighbour(r, &record) {
		return
	}
	switch r.plan(&record); {
	case r.old == 0:
		r.result = added
	case len(fieldChanges(before, after)) > 0:
		r.result = changed
	default:
		r.result = unchanged
	}
}

// isNeighbour refuses a row whose record has the address of a router or a relay agent, and reports whether
// it did. Below feature.Together, the log would accept such a record.
func (p *sheetPlan) isNeighbour(r *sheetRow, record *reservation.Record) bool {
	sub, ok := p.conf.Subnet(record.Subnet)
	if !ok {
		return false
	}
	why := p.routers.Refusal(sub, record.Address)
	if why != "" {
		r.refuse(r.columnOf(reservation.FieldAddress), why)
	}
	return why != ""
}

// configured returns the reservation in the configuration file that has an address or a client of said, or
// nil.
func (p *sheetPlan) configured(said *adminv1.Reservation) *adminv1.Reservation {
	for _, name := range reservedNames(said) {
		if o := p.written[name]; o != nil {
			return o
		}
	}
	return nil
}

// isConfigured reports whether the configuration file contains the row's reservation or a conflicting one. If
// so, it also sets the row's result.
func (p *sheetPlan) isConfigured(r *sheetRow, said *adminv1.Reservation) bool {
	o := p.configured(said)
	if o == nil {
		return false
	}
	changes := fieldChanges(o, r.merged(o, said))
	if len(changes) == 0 {
		r.result = unchanged
		return true
	}
	key := o.GetAddress() + o.GetPrefix()
	if key == "" {
		key = strings.Join(slices.Concat(o.GetHardware(), o.GetClientId(), o.GetClass()), ", ")
	}
	r.refuse("", fmt.Sprintf("the reservation of %s is in the configuration file, and differs in %s: change "+
		"it there, or delete it there and import the table again", key, changes[0].GetField()))
	return true
}

// place determines the subnet of a row's reservation if the row does not give its exact prefix.
func (p *sheetPlan) place(r *sheetRow, to *adminv1.Reservation) {
	if to.GetSubnet() == "" && to.GetAddress() == "" {
		to.Subnet = p.subnet
	}
	if to.GetSubnet() == reservationapi.Global || to.GetPrefix() != "" {
		return // Only the configuration file can contain these reservations.
	}
	a, _ := netip.ParseAddr(to.GetAddress())
	named, err := netip.ParsePrefix(to.GetSubnet())
	switch {
	case a.IsValid() && err == nil && !named.Contains(a):
		r.refuse(r.columnOf(reservation.FieldAddress), fmt.Sprintf("%v lies outside %v, the subnet of the row: "+
			"correct one of them", a, named))
		return
	case a.IsValid():
	case err == nil:
		named = crosscheck.Subnet(p.conf, &reservation.Record{Subnet: named})
		to.Subnet = named.String()
		if _, ok := p.conf.Subnet(named); !ok {
			r.refuse(r.columnOf(reservation.FieldSubnet), fmt.Sprintf("%v is not a configured subnet: add it to "+
				"the configuration first", named))
		}
		return
	case to.GetSubnet() == "":
		r.refuse("", "neither an address nor a subnet: add one of them, or give a default subnet for the import")
		return
	default:
		if a, err = netip.ParseAddr(to.GetSubnet()); err != nil {
			if named, err = api.SubnetNamed(p.conf, to.GetSubnet(), 0); err != nil {
				r.refuse(r.columnOf(reservation.FieldSubnet), err.Error())
			} else {
				to.Subnet = named.String()
			}
			return
		}
	}
	sub, ok := p.conf.SubnetOf(a)
	if !ok {
		r.refuse(r.columnOf(reservation.FieldSubnet), fmt.Sprintf("%v is in no subnet of the configuration: "+
			"add the subnet first", a))
		return
	}
	to.Subnet = sub.Home().Prefix.String()
}

// merged returns a reservation with a row's changes applied. Fields without a column keep their values.
func (r *sheetRow) merged(old, said *adminv1.Reservation) *adminv1.Reservation {
	out := proto.CloneOf(old)
	clients := clientsOf(said)
	isNamed := func(client string) bool { return slices.Contains(clients, client) }
	if len(clients) > 0 && !slices.ContainsFunc(clientsOf(old), isNamed) {
		// The address goes to another device, so remove the identifiers and switches of the old device.
		for _, f := range reservationapi.Fields() {
			if f.Client || f.Kind == reservationapi.Switch {
				f.Set(out)
			}
		}
	}
	for _, name := range r.fields {
		switch f := reservationapi.Named(name); {
		case name == "subnet":
		case f.Kind == reservationapi.Labels:
			r.mergeLabels(out, said)
		case name == "address": // An empty cell keeps the address that was already chosen.
			out.Address = cmp.Or(said.GetAddress(), out.GetAddress())
		case f.Kind == reservationapi.Text:
			if to, from := f.In(out).(*string), f.In(said).(*string); csvfile.Cell(*to) != *from {
				*to = *from
			}
		case len(clients) > 0: // Otherwise the row applies to whichever client has the address.
			f.Set(out, f.Values(said)...)
		}
	}
	if said.GetSubnet() != "" {
		out.Subnet = said.GetSubnet()
	}
	return out
}

// mergeLabels sets the labels that have a column in the table.
func (r *sheetRow) mergeLabels(to, said *adminv1.Reservation) {
	for _, c := range r.Columns {
		if c.Label == "" {
			continue
		}
		key, value := c.Label, said.GetLabels()[c.Label]
		for k := range maps.Keys(to.GetLabels()) {
			if csvfile.Cell(k) == key {
				key = k
			}
		}
		switch {
		case csvfile.Cell(to.GetLabels()[key]) == value && value != "":
		case value == "":
			delete(to.GetLabels(), key)
		case to.Labels == nil:
			to.Labels = map[string]string{key: value}
		default:
			to.Labels[key] = value
		}
	}
}

// clientsOf returns the client identifiers of r.
func clientsOf(r *adminv1.Reservation) []string {
	only := proto.CloneOf(r)
	only.Address, only.Prefix, only.Subnet = "", "", ""
	return reservedNames(only)
}

// fieldChanges returns the fields that differ between two reservations, in the order of the API's message.
// Values are sorted, because their order does not matter.
func fieldChanges(before, after *adminv1.Reservation) (out []*adminv1.FieldChange) {
	for i := range changeOrder {
		f := &changeOrder[i]
		words := func(r *adminv1.Reservation) string {
			return strings.Join(slices.Sorted(slices.Values(f.Values(r))), ", ")
		}
		if was, is := words(before), words(after); was != is {
			out = append(out, &adminv1.FieldChange{Field: f.Name, Before: was, After: is})
		}
	}
	return out
}

// changeOrder has the columns in the order of the API's message. It is read-only.
var changeOrder = slices.SortedFunc(slices.Values(reservationapi.Columns()), reservationapi.ByMessage)

// storedRecords tells the reader of a table about the records that the table may change.
type storedRecords struct {
	source string // empty for manual records
	conf   *config.Compiled
	book   *reservation.Book

	labels map[string]bool // by key; nil until survey has run
	names  bool
}

// At implements devicetable.Earlier.
func (s *storedRecords) At(a netip.Addr) *adminv1.Reservation {
	if r, ok := s.book.At(a); ok && storage.OwnerOf(s.conf, &r) == s.source {
		return reservationapi.Message(new(r))
	}
	return nil
}

// HasNames implements devicetable.Earlier.
func (s *storedRecords) HasNames() bool {
	s.survey()
	return s.names
}

func (s *storedRecords) hasLabel(key string) bool {
	s.survey()
	return s.labels[key]
}

// survey reads all records, unless it has done so before.
func (s *storedRecords) survey() {
	if s.labels != nil {
		return
	}
	s.labels = make(map[string]bool)
	for r := range s.book.All(0) {
		if storage.OwnerOf(s.conf, &r) != s.source {
			continue
		}
		s.names = s.names || r.Name != ""
		for _, l := range r.Labels {
			s.labels[l.Key] = true
		}
	}
}
