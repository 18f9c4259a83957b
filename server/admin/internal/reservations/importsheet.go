package reservations

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/internal/api"
	"port67/server/admin/internal/configs"
	"port67/server/reservationapi"
	"port67/server/spreadsheet"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// sheetPlan is the plan for importing a table.
type sheetPlan struct {
	*spreadsheet.Table
	ctx     context.Context
	backend api.Backend
	book    *reservation.Book // the records with which the rows are compared
	conf    *config.Compiled
	subnet  string                          // default for rows that name no subnet
	written map[string]*adminv1.Reservation // the reservations in the configuration file, by each of their keys
	rows    []sheetRow
	claimed map[uint64]bool // the records that are matched to a row
	sourcePlan
}

// sheetRow is a row with its planned result.
type sheetRow struct {
	input  *spreadsheet.Row // nil for a removal
	out    *adminv1.ImportedRow
	old    *reservation.Record // the record that the row changes; nil if there is none
	change storage.ReservationChange
	same   uint64 // the number of the source's record that equals the row; old is nil then
}

// ImportReservations creates or updates records from the rows of a table, or previews the result.
func (s *Service) ImportReservations(ctx context.Context, req *adminv1.ImportReservationsRequest,
) (*adminv1.ImportReservationsResponse, error) {
	if req.GetSource() != "" {
		return s.deliver(ctx, req)
	}
	if req.GetAccept() != "" {
		return nil, api.ErrField("accept", "applies only to the table of a source: name the source")
	}
	table, err := spreadsheet.Read(req.GetTable())
	if err != nil {
		return nil, api.ErrField("table", "%v", err)
	}
	if _, err := configs.ParseScope("subnet", req.GetSubnet()); err != nil {
		return nil, err
	}
	now, err := s.configInForce(ctx)
	if err != nil {
		return nil, err
	}
	level := uint32(0)
	if s.Cluster.Read(func(v storage.View) { level = v.Level() }); level < reservationapi.RecordsLevel {
		return nil, api.ErrState("LEVEL", "cluster",
			"importing reservations needs feature level 3, and the cluster "+
				fmt.Sprintf("is at %d: see dhcpctl cluster upgrade", level))
	}
	book, err := currentRecords(ctx, s.Backend, false)
	if err != nil {
		return nil, err
	}
	p := s.newPlan(ctx, table, now.Compiled, book)
	p.subnet = req.GetSubnet()
	p.make()
	return s.carryOut(ctx, p, req)
}

func (s *Service) newPlan(ctx context.Context, table *spreadsheet.Table, c *config.Compiled,
	book *reservation.Book,
) *sheetPlan {
	return &sheetPlan{
		Table: table, ctx: ctx, backend: s.Backend, conf: c, book: book, written: configuredIn(c.Config),
		rows: make([]sheetRow, len(table.Rows)), claimed: make(map[uint64]bool, len(table.Rows)),
	}
}

// carryOut returns the result of a plan, and makes its changes if req permits them.
func (s *Service) carryOut(ctx context.Context, p *sheetPlan, req *adminv1.ImportReservationsRequest,
) (*adminv1.ImportReservationsResponse, error) {
	if err := ctx.Err(); err != nil { // The plan may be incomplete.
		return nil, err
	}
	resp, steps := p.response(), p.steps()
	if resp.Steps = int32(len(steps)); req.GetValidateOnly() {
		return resp, nil
	}
	if req.GetPlan() != "" && req.GetPlan() != resp.GetPlan() {
		return nil, api.ErrState("PLAN", "table", "reservations have changed since the table was checked, so the "+
			"result would be different: check the table again")
	}
	if n := resp.GetRefused(); n > 0 && !req.GetLeaveRefused() {
		return nil, api.ErrField("table",
			"%d rows are refused, starting with %s: correct them, or import only the others", n, p.firstRefused())
	}
	return resp, s.changeInSteps(ctx, steps)
}

// changeInSteps applies each step as one command.
func (s *Service) changeInSteps(ctx context.Context, steps [][]*sheetRow) error {
	done := 0
	for _, step := range steps {
		made, _, err := s.changeRecords(ctx, changesOf(step), "", false)
		if err != nil {
			if done == 0 {
				return err
			}
			return fmt.Errorf("%d of %d reservations were changed before this error; import the table again for the "+
				"others: %w", done, len(slices.Concat(steps...)), err)
		}
		for i, r := range made {
			step[i].out.Reservation = r
		}
		done += len(step)
	}
	return nil
}

// todo returns the rows that change something now. Updates come before new records, because an update may
// free an address.
func (p *sheetPlan) todo() (out []*sheetRow) {
	for _, had := range [...]bool{true, false} {
		for i := range p.rows {
			r := &p.rows[i]
			if r.out.Result != unchanged && r.out.Result != refused && !r.out.Waits && had == (r.old != nil) {
				out = append(out, r)
			}
		}
	}
	return out
}

func changesOf(rows []*sheetRow) []storage.ReservationChange {
	out := make([]storage.ReservationChange, len(rows))
	for i := range rows {
		out[i] = rows[i].change
	}
	return out
}

// make computes the result of each row. All rows are compared with one snapshot of the records, while the log
// continues. Each change carries the record revision from that snapshot, so the log refuses the change if the
// record was modified in the meantime.
func (p *sheetPlan) make() {
	for i := range p.rows {
		r := &p.rows[i]
		r.input = &p.Rows[i]
		r.out = &adminv1.ImportedRow{Row: int32(r.input.Number), Reservation: r.input.Reservation}
		for _, problem := range r.input.Problems {
			r.refuse(problem.Column, problem.Text)
		}
		if r.out.Result == 0 && p.source != nil && r.input.Reservation.GetAddress() == "" {
			r.refuse("", "no address: the cluster chooses none, because the inventory would not learn of it")
		}
		if r.out.Result == 0 {
			p.place(r)
		}
		if r.out.Result == 0 && p.source != nil {
			p.readOwn(r)
		}
	}
	for _, byDevice := range [...]bool{true, false} { // A device keeps its record even if its address changes.
		for i := range p.rows {
			if r := &p.rows[i]; r.out.Result == 0 && r.old == nil {
				p.find(r, byDevice)
			}
		}
	}
	for i := range p.rows {
		if r := &p.rows[i]; r.out.Result == 0 && p.source != nil {
			p.replace(r)
		} else if r.out.Result == 0 {
			p.compare(r)
		}
	}
	if p.refuseDoubles(); p.source != nil {
		p.removeMissing()
	}
	p.judge()
}

// judge validates the changes against the state. It drops refused changes and repeats until none is refused.
func (p *sheetPlan) judge() {
	for p.ctx.Err() == nil {
		p.spare()
		todo := p.todo()
		planned, problems := planChanges(p.backend, changesOf(todo), len(todo))
		for _, problem := range problems {
			switch r := todo[problem.Index]; {
			case p.losses > 0: // The row needs the address or the client of a record whose change waits.
				r.out.Waits = true
			case r.change.Delete: // The record was changed meanwhile, so the next table decides.
				r.out.Result = unchanged
			default:
				r.refuse(p.columnOf(problem.Field, r), p.whyRefused(r, problem.Why))
			}
		}
		if len(problems) > 0 {
			continue
		}
		for i := range planned {
			if todo[i].change.Delete {
				continue
			}
			now := reservationapi.Message(&planned[i])
			if todo[i].old == nil {
				now.Number = 0 // The number is assigned when the record is created.
			}
			todo[i].out.Reservation = now
		}
		return
	}
}

// refuseDoubles refuses all rows that reserve the same address, or that name the same device on the same
// link.
func (p *sheetPlan) refuseDoubles() {
	type key struct {
		address  netip.Addr
		link     *config.Link
		identity string
	}
	first := make(map[key]*sheetRow, 2*len(p.rows))
	claim := func(r *sheetRow, k key, field reservation.Field) {
		o, what := first[k], "the device"
		if o == nil {
			first[k] = r
			return
		}
		if k.address.IsValid() {
			what = k.address.String()
		}
		r.refuse(p.columnOf(field, r), fmt.Sprintf("%s is also in row %d: keep one", what, o.input.Number))
		if len(o.out.Problems) < problemsNoted { // Thousands of rows may have one placeholder.
			o.refuse(p.columnOf(field, o), fmt.Sprintf("%s is also in row %d: keep one", what, r.input.Number))
		}
	}
	for i := range p.rows {
		r := &p.rows[i]
		record := &r.change.Record
		if !record.Subnet.IsValid() {
			continue
		}
		if record.Address.IsValid() {
			claim(r, key{address: record.Address}, reservation.FieldAddress)
		}
		sub, ok := p.conf.Subnet(record.Subnet)
		if !ok {
			continue
		}
		for _, id := range record.Identities() {
			claim(r, key{link: sub.Link, identity: id}, reservation.FieldClient)
		}
	}
}

// columnOf returns the name of the column from which a row got a field, or "" if there is none.
func (p *sheetPlan) columnOf(field reservation.Field, r *sheetRow) string {
	names := []string{string(field)} // Columns use the field names of the API.
	switch field {
	case reservation.FieldSubnet:
		names = []string{"subnet", "address"}
	case reservation.FieldClient:
		names = []string{"hardware", "client_id", "circuit_id", "remote_id", "relay_id"}
	}
	for _, name := range names {
		for _, c := range p.Columns {
			if c.Field == name && slices.Contains(r.input.Fields, name) {
				return c.Name
			}
		}
	}
	return ""
}

// refuse marks a row as refused, and adds the reason unless it is already listed.
func (r *sheetRow) refuse(column, why string) {
	r.out.Result = refused
	r.out.Changes = nil
	if !slices.ContainsFunc(r.out.Problems, func(p *adminv1.ColumnProblem) bool { return p.GetText() == why }) {
		r.out.Problems = append(r.out.Problems, &adminv1.ColumnProblem{Column: column, Text: why})
	}
}

// firstRefused names the first row that is refused, with the reason.
func (p *sheetPlan) firstRefused() string {
	for i := range p.rows {
		if problems := p.rows[i].out.GetProblems(); len(problems) > 0 {
			return fmt.Sprintf("row %d: %s", p.rows[i].input.Number, problems[0].GetText())
		}
	}
	return ""
}

// response returns the result of each row. Its plan is a hash that changes if any row's result changes. The
// hash does not cover addresses that the cluster chooses.
func (p *sheetPlan) response() *adminv1.ImportReservationsResponse {
	resp := &adminv1.ImportReservationsResponse{Remarks: p.Remarks}
	for _, c := range p.Columns {
		resp.Columns = append(resp.Columns, &adminv1.ImportedColumn{Name: c.Name, Field: c.Field, Label: c.Label})
	}
	sum := sha256.New()
	for i := range p.rows {
		r := &p.rows[i]
		switch result := r.out.Result; {
		case r.out.Waits:
			resp.Waiting, resp.Digest = resp.Waiting+1, p.digest
		case result == added:
			resp.Added++
		case result == changed:
			resp.Changed++
		case result == removed:
			resp.Removed++
		case result == refused:
			resp.Refused++
		case r.input != nil:
			resp.Unchanged++
		}
		if p.source == nil || r.out.Result != unchanged {
			resp.Rows = append(resp.Rows, r.out)
			fmt.Fprintf(sum, "%d %d %d %x\n", r.out.Row, r.out.Result, r.change.Expected, r.change.Record.Append(nil))
		}
	}
	resp.Remarks = slices.Concat(resp.Remarks, p.scriptless)
	if resp.Plan = hex.EncodeToString(sum.Sum(nil)[:16]); p.unclear > 0 {
		resp.Remarks = append(resp.Remarks, p.whyUnclear())
	}
	return resp
}

// place determines the subnet of a row's reservation if the row does not give its exact prefix.
func (p *sheetPlan) place(r *sheetRow) {
	to := r.input.Reservation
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
		r.refuse(p.columnOf(reservation.FieldAddress, r), fmt.Sprintf("%v lies outside %v, the subnet of the row: "+
			"correct one of them", a, named))
		return
	case a.IsValid():
	case err == nil:
		if _, ok := p.conf.Subnet(named); !ok {
			r.refuse(p.columnOf(reservation.FieldSubnet, r), fmt.Sprintf("%v is not a configured subnet: add it to "+
				"the configuration first", named))
		}
		return
	case to.GetSubnet() == "":
		r.refuse("", "neither an address nor a subnet: add one of them, or give a default subnet for the import")
		return
	default:
		if a, err = netip.ParseAddr(to.GetSubnet()); err != nil {
			if named, err = api.SubnetNamed(p.conf, to.GetSubnet(), 0); err != nil {
				r.refuse(p.columnOf(reservation.FieldSubnet, r), err.Error())
			} else {
				to.Subnet = named.String()
			}
			return
		}
	}
	sub, ok := p.conf.SubnetOf(a)
	if !ok {
		r.refuse(p.columnOf(reservation.FieldSubnet, r), fmt.Sprintf("%v is in no subnet of the configuration: "+
			"add the subnet first", a))
		return
	}
	to.Subnet = sub.Home().Prefix.String()
}
