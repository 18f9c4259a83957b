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
}

// sheetRow is a row with its planned result.
type sheetRow struct {
	input  *spreadsheet.Row
	out    *adminv1.ImportedRow
	old    *reservation.Record // the record that the row changes; nil if there is none
	change storage.ReservationChange
}

// ImportReservations creates or updates records from the rows of a table, or previews the result.
func (s *Service) ImportReservations(ctx context.Context, req *adminv1.ImportReservationsRequest,
) (*adminv1.ImportReservationsResponse, error) {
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
	p := sheetPlan{
		Table: table, ctx: ctx, backend: s.Backend, subnet: req.GetSubnet(), conf: now.Compiled,
		written: configuredIn(now.Config), rows: make([]sheetRow, len(table.Rows)), claimed: make(map[uint64]bool),
	}
	if p.book, err = currentRecords(ctx, s.Backend, false); err != nil {
		return nil, err
	}
	p.make()
	resp := p.response()
	if req.GetValidateOnly() {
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
	return resp, s.changeInSteps(ctx, &p)
}

// changeInSteps applies the changes of a plan in the largest batches that the log accepts.
func (s *Service) changeInSteps(ctx context.Context, p *sheetPlan) error {
	todo := p.todo()
	for first := 0; first < len(todo); first += storage.ReservationChangesMax {
		step := todo[first:min(first+storage.ReservationChangesMax, len(todo))]
		made, _, err := s.changeRecords(ctx, changesOf(step), "", false)
		if err != nil {
			if first == 0 {
				return err
			}
			return fmt.Errorf("%d of %d reservations were changed before this error; import the table again for the "+
				"others: %w", first, len(todo), err)
		}
		for i, r := range made {
			step[i].out.Reservation = r
		}
	}
	return nil
}

// todo returns the rows that change something. Updates come before new records, because an update may free an
// address.
func (p *sheetPlan) todo() (out []*sheetRow) {
	for _, had := range [...]bool{true, false} {
		for i := range p.rows {
			r := &p.rows[i]
			changes := r.out.Result == adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_ADDED ||
				r.out.Result == adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_CHANGED
			if changes && had == (r.old != nil) {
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
		if r.out.Result == 0 {
			p.place(r)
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
		if r := &p.rows[i]; r.out.Result == 0 {
			p.compare(r)
		}
	}
	p.refuseDoubles()
	p.judge()
}

// judge validates the changes against the state. It drops refused changes and repeats until none is refused.
func (p *sheetPlan) judge() {
	for todo := p.todo(); len(todo) > 0; todo = p.todo() {
		planned, problems := planChanges(p.backend, changesOf(todo), len(todo))
		for _, problem := range problems {
			todo[problem.Index].refuse(p.columnOf(problem.Field, todo[problem.Index]), problem.Why)
		}
		if len(problems) > 0 {
			continue
		}
		for i := range planned {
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
	first := make(map[string]*sheetRow)
	claim := func(r *sheetRow, key string, field reservation.Field, what string) {
		o := first[key]
		if o == nil {
			first[key] = r
			return
		}
		r.refuse(p.columnOf(field, r), fmt.Sprintf("%s is also in row %d: keep one", what, o.input.Number))
		o.refuse(p.columnOf(field, o), fmt.Sprintf("%s is also in row %d: keep one", what, r.input.Number))
	}
	for i := range p.rows {
		r := &p.rows[i]
		record := &r.change.Record
		if !record.Subnet.IsValid() {
			continue
		}
		if record.Address.IsValid() {
			claim(r, record.Address.String(), reservation.FieldAddress, record.Address.String())
		}
		sub, ok := p.conf.Subnet(record.Subnet)
		if !ok {
			continue
		}
		for _, id := range record.Identities() {
			claim(r, sub.Link.Name+"\x00"+id, reservation.FieldClient, "the device")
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
	r.out.Result = adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_REFUSED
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
		resp.Rows = append(resp.Rows, r.out)
		switch r.out.Result {
		case adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_ADDED:
			resp.Added++
		case adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_CHANGED:
			resp.Changed++
		case adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_UNCHANGED:
			resp.Unchanged++
		default:
			resp.Refused++
		}
		fmt.Fprintf(sum, "%d %d %d %x\n", r.input.Number, r.out.Result, r.change.Expected,
			r.change.Record.Append(nil))
	}
	resp.Plan = hex.EncodeToString(sum.Sum(nil)[:16])
	changes := int(resp.GetAdded() + resp.GetChanged())
	resp.Steps = int32((changes + storage.ReservationChangesMax - 1) / storage.ReservationChangesMax)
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
