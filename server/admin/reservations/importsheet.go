package reservations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/devicetable"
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
	return s.carryOut(ctx, p, req)
}

// columnsMax is the maximum number of named columns.
const columnsMax = 200

// optionsFor returns the options for reading a table of a source, or of no source, with these named columns.
func optionsFor(source string, columns []string, c *config.Compiled, book *reservation.Book,
) (o devicetable.Options, err error) {
	if len(columns) > columnsMax {
		return o, api.ErrField("columns", "%d entries: at most %d", len(columns), columnsMax)
	}
	for _, words := range columns {
		named, err := config.ParseColumn(words)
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
	if resp.Steps = int32(len(steps)); !req.GetValidateOnly() {
		if req.GetPlan() != "" && req.GetPlan() != resp.GetPlan() {
			return nil, api.ErrState("PLAN", "table", "reservations have changed since the table was checked, so "+
				"the result would be different: check the table again")
		}
		if n := resp.GetRefused(); n > 0 && !req.GetLeaveRefused() {
			return nil, api.ErrField("table", "%d rows are refused, starting with %s: correct them, or import only "+
				"the others", n, p.firstRefused())
		}
		if err := s.changeInSteps(ctx, p, steps); err != nil {
			return nil, err
		}
	}
	if resp.Freed, err = st.carryOut(ctx); err != nil {
		return nil, err
	}
	p.lasting = resp.GetRemarks()
	resp.Remarks = slices.Concat(resp.GetRemarks(), p.leftBehind(), p.placeWarnings(ctx))
	s.noteBlocks(req, resp, blocks)
	p.list(func(r *sheetRow) bool { return p.source == nil || r.result != unchanged }).addTo(resp)
	return resp, nil
}

// changeInSteps applies each step as one command.
func (s *Service) changeInSteps(ctx context.Context, p *sheetPlan, steps [][]*sheetRow) error {
	done := 0
	for _, step := range steps {
		made, err := s.commitRecords(ctx, p.book, p.changesOf(step), "")
		if err != nil {
			if done == 0 {
				return err
			}
			return fmt.Errorf("%d of %d reservations were changed before this error; import the table again for the "+
				"others: %w", done, len(slices.Concat(steps...)), err)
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
