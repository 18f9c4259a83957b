package reservations

import (
	"context"
	"fmt"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// A record cannot have a prefix, so the rows of routers are added to the configuration file, in one revision.

// belongsInFile reports whether the reservation of a row has a prefix, and nothing that the file lacks.
func belongsInFile(said *adminv1.Reservation) bool {
	return said.GetPrefix() != "" && said.GetSubnet() != reservationapi.Global &&
		said.GetName()+said.GetNote() == "" && len(said.GetLabels()) == 0
}

// fileRows returns the rows that add a reservation to the configuration file.
func (p *sheetPlan) fileRows() (rows []*sheetRow) {
	for _, r := range p.rows {
		if r.inFile && r.result == added {
			rows = append(rows, r)
		}
	}
	return rows
}

// fileRemarks says that rows go into the configuration file, if any do.
func (p *sheetPlan) fileRemarks() []string {
	rows := p.fileRows()
	if len(rows) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("reservations with a prefix go into the configuration file; the first is row %d",
		rows[0].number)}
}

// judgeFileRows refuses the rows whose reservations the configuration file cannot take.
func (s *Service) judgeFileRows(ctx context.Context, p *sheetPlan) {
	if len(p.fileRows()) == 0 {
		return
	}
	p.refuseRecordedTwice()
	c, err := copyOf(p.conf.Config)
	if err == nil {
		s.sift(ctx, p, c, p.fileRows())
		err = s.addToFile(ctx, p.fileRows(), true)
	}
	if err != nil {
		for _, r := range p.fileRows() {
			r.refuse("", err.Error())
		}
	}
}

// refuseRecordedTwice refuses a row for the file if another row gives its address or its device a record.
func (p *sheetPlan) refuseRecordedTwice() {
	type use struct {
		link *config.Link
		what string // an address, or an identity
	}
	usesOf := func(r *reservation.Record) (all []use) {
		if sub, ok := p.conf.Subnet(r.Subnet); ok {
			for _, id := range r.Identities() {
				all = append(all, use{sub.Link, id})
			}
		}
		if r.Address.IsValid() {
			all = append(all, use{nil, r.Address.String()})
		}
		return all
	}
	recorded := map[use]*sheetRow{}
	for _, r := range p.todo() {
		for _, u := range usesOf(r.planned()) {
			recorded[u] = r
		}
	}
	for _, r := range p.fileRows() {
		made, at, _ := inFile(p.conf, r) // sift reports the error.
		like := reservation.Record{Subnet: at.Prefix}
		made.Store(&like)
		for _, u := range usesOf(&like) {
			if o := recorded[u]; o != nil {
				r.refuse("", fmt.Sprintf("the device or its address is also in row %d: keep one", o.number))
			}
		}
	}
}

// inFile returns the reservation that a row adds to the configuration file, with its scope.
func inFile(c *config.Compiled, r *sheetRow) (config.Reservation, configs.Scope, error) {
	said := r.said()
	entry, err := parseReservation(said)
	if err != nil {
		return config.Reservation{}, configs.Scope{}, err
	}
	near := entry.Address
	if said.GetSubnet() == "" && !near.IsValid() {
		near = entry.Prefix.Addr()
	}
	at, err := scopeFor(c, said.GetSubnet(), near)
	return entry.Reservation, at, err
}

// sift adds the reservations of rows to c, and refuses the rows that would make c invalid. Validation reads
// the whole configuration, so sift tries many rows together.
func (s *Service) sift(ctx context.Context, p *sheetPlan, c *config.Config, rows []*sheetRow) {
	before := slices.Clone(c.Subnets)
	err := s.addRows(ctx, p.conf, c, rows)
	if err == nil || ctx.Err() != nil {
		return
	}
	c.Subnets = before
	if len(rows) == 1 {
		rows[0].refuse("", err.Error())
		return
	}
	s.sift(ctx, p, c, rows[:len(rows)/2])
	s.sift(ctx, p, c, rows[len(rows)/2:])
}

// addRows adds the reservations of rows to c, a copy of conf, and validates the result.
func (s *Service) addRows(ctx context.Context, conf *config.Compiled, c *config.Config, rows []*sheetRow,
) error {
	for _, r := range rows {
		made, at, err := inFile(conf, r)
		if err != nil {
			return err
		}
		if _, err := s.addTo(ctx, c, at, &config.Reservation{}, made); err != nil {
			return err
		}
	}
	if problems := c.Validate(); len(problems) > 0 {
		return api.ErrInvalid(problems)
	}
	return nil
}

// addToFile adds the reservations of rows to the configuration file.
func (s *Service) addToFile(ctx context.Context, rows []*sheetRow, validateOnly bool) error {
	if len(rows) == 0 {
		return nil
	}
	conf, _ := s.inForce()
	_, _, err := s.revise(ctx, nil, "import a table of reservations", validateOnly,
		func(present *configs.State) (configs.Next, error) {
			c, err := copyOf(present.Config)
			if err == nil {
				err = s.addRows(ctx, conf, c, rows)
			}
			if err != nil {
				return configs.Next{}, err
			}
			return withAppended(present, c)
		})
	return err
}

// withAppended returns c with its texts. c has the current configuration, and further reservations in
// subnets.
func withAppended(now *configs.State, c *config.Config) (configs.Next, error) {
	next := now.Next()
	written := map[string]bool{}
	for i := range c.Subnets {
		part := c.Subnets[i].Part
		if written[part] || len(c.Subnets[i].Reservations) == len(now.Config.Subnets[i].Reservations) {
			continue
		}
		written[part] = true
		source, err := configfile.AppendReservations(now.Source(part), part, now.Config, c)
		if err != nil {
			return next, err
		}
		next = next.With(c, part, source)
	}
	return next, nil
}
