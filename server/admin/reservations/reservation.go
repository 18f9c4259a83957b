package reservations

import (
	"bytes"
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// Service implements ReservationService.
type Service struct {
	adminv1.UnimplementedReservationServiceServer
	api.Backend

	rounds sync.Map // the last round by the name of the source
	losses sync.Map // the recent losses by the name of the source
	large  turn     // of the one large table that is in memory
}

// ListReservations returns a page of reservations.
func (s *Service) ListReservations(ctx context.Context, req *adminv1.ListReservationsRequest,
) (*adminv1.ListReservationsResponse, error) {
	only, err := selectionOf(req)
	if err != nil {
		return nil, err
	}
	if req.GetStale() {
		s = &Service{Backend: s.Served()}
	}
	var conf *config.Compiled
	var revision uint64
	err = s.Read(ctx, req.GetStale(), func(v storage.View) {
		conf = v.Config()
		revision = v.Revision()
	})
	if err != nil {
		return nil, err
	}
	if conf == nil {
		return &adminv1.ListReservationsResponse{}, nil
	}
	if sub, ok := conf.Subnet(only.Prefix); only.Prefix.IsValid() && (!ok || sub.Delegates) {
		return nil, api.ErrNotFound("subnet", req.GetSubnet(), "not configured")
	}
	if from, ok := recordsFrom(req.GetPageToken()); ok {
		return s.recordsPage(ctx, nil, req, from, revision)
	}
	search := s.searchFor(ctx, req.GetSearch())
	all := slices.DeleteFunc(only.inFile(conf), func(p configured) bool { return !search.InFile(p.reservation) })
	some, next, err := api.PageOf(all, req.GetPageToken(), req.GetPageSize(), configured.key)
	if err != nil {
		return nil, err
	}
	page := make([]*adminv1.Reservation, len(some))
	for i, p := range some {
		page[i] = Describe(conf.Config, p.in, p.reservation)
	}
	if next == "" {
		return s.recordsPage(ctx, page, req, reservation.Cursor{}, revision)
	}
	s.MarkBlocked(page)
	return &adminv1.ListReservationsResponse{
		Reservations: page, NextPageToken: next, Revision: revision,
	}, nil
}

// configured is a reservation in the configuration file, with its scope.
type configured struct {
	in          configs.Scope
	reservation *config.Reservation
}

// key returns a text that identifies the reservation within the configuration.
func (p configured) key() string {
	r := p.reservation
	b := r.Prefix.AppendTo(r.Address.AppendTo(p.in.Prefix.AppendTo(nil)))
	for _, values := range [...][][]byte{r.Hardware, r.ClientID, r.DUID, r.CircuitID, r.RemoteID, r.RelayID} {
		b = append(append(b, ' '), bytes.Join(values, []byte{' '})...)
	}
	return string(b) + strings.Join(r.Class, " ")
}

// Describe converts a reservation in the configuration file for the API.
func Describe(c *config.Config, in configs.Scope, r *config.Reservation) *adminv1.Reservation {
	out := (&reservationapi.Entry{Reservation: *r}).Message()
	out.Subnet, out.Options, out.Options6 = in.String(), api.OptionsOf(c, r.Options), api.Options6Of(r.Options6)
	return out
}

// create creates a record, or adds the reservation to the configuration file if WhyInFile gives a reason.
func (s *Service) create(ctx context.Context, req *adminv1.CreateReservationRequest,
) (*adminv1.CreateReservationResponse, error) {
	want := req.GetReservation()
	if want == nil {
		return nil, api.ErrField("reservation", "missing")
	}
	entry, err := parseReservation(want)
	if err != nil {
		return nil, err
	}
	if len(entry.Names()) == 0 {
		return nil, api.ErrField("reservation",
			"no identifier: give hardware or client_id, or circuit_id, remote_id and relay_id, or class")
	}
	now, err := s.configInForce(ctx)
	if err != nil {
		return nil, err
	}
	at, err := scopeFor(now.Compiled, want.GetSubnet(), entry.Address)
	if err == nil {
		err = setOptions(&entry, want, now.Config, at.Prefix)
	}
	if err == nil {
		err = s.setSettings(ctx, &entry.Reservation, req.GetSettings(), now.Config, at)
	}
	if err != nil {
		return nil, err
	}
	made := entry.Reservation
	why := cmp.Or(reservationapi.WhyInFile(req), whySettingsInFile(&made, at.Prefix))
	switch {
	case why == "":
		warnings := s.foresee(ctx, transition{now: &made, subnet: at.Prefix, gone: req.GetOldDeviceGone()})
		resp, err := s.createRecord(ctx, req, &entry, at, &now)
		if err == nil {
			resp.Warnings = append(warnings, s.scriptWarnings(now.Compiled, &entry, at.Prefix)...)
		}
		return resp, err
	case req.GetChooseAddress() && !made.Address.IsValid():
		return nil, api.ErrField("choose_address", "the reservation goes into the configuration file, because %s. "+
			"The cluster cannot choose an address there: give the address", why)
	case entry.Name+entry.Note != "" || len(entry.Labels) > 0:
		return nil, api.ErrField("reservation", "the reservation goes into the configuration file, because %s. "+
			"The file has no name, note and labels: write a comment in the file instead", why)
	}
	resp := &adminv1.CreateReservationResponse{FileReason: why, Reservation: Describe(now.Config, at, &made)}
	resp.Revision, _, err = s.edit(ctx, req.ExpectedRevision, req.GetComment(), req.GetValidateOnly(),
		func(c *config.Config) (configfile.Edit, error) {
			edit, err := s.addTo(ctx, c, at, &config.Reservation{}, made)
			if err == nil {
				resp.Warnings = s.foresee(ctx, transition{
					now: &made, subnet: at.Prefix, gone: req.GetOldDeviceGone(), file: c,
				})
			}
			return edit, err
		})
	return resp, err
}

// addTo adds made to c, and returns the edit of the text. was is the record that made replaces, or empty.
func (s *Service) addTo(ctx context.Context, c *config.Config, at configs.Scope, was *config.Reservation,
	made config.Reservation,
) (configfile.Edit, error) {
	in, err := at.ListIn(c)
	if err != nil {
		return configfile.Edit{}, err
	}
	if err := s.mayWrite(ctx, in.Scope, was, &made); err != nil {
		return configfile.Edit{}, err
	}
	made.Keep = true
	*in.List = append(*in.List, made)
	return in.Edit(c, len(*in.List)-1, configfile.Add), nil
}

// update changes the fields of a reservation that the update mask names.
func (s *Service) update(ctx context.Context, req *adminv1.UpdateReservationRequest,
) (*adminv1.UpdateReservationResponse, error) {
	if len(req.GetUpdateMask().GetPaths()) == 0 {
		r, revision, err := s.lookUp(ctx, req.GetKey(), req.GetSubnet())
		if err == nil && req.ExpectedRevision != nil && req.GetExpectedRevision() != revision {
			err = api.ErrRevision(req.GetExpectedRevision(), revision)
		}
		err = cmp.Or(err, checkRecordRevision(req.GetReservation().GetRecordRevision(), r.GetRecordRevision()))
		return &adminv1.UpdateReservationResponse{Reservation: r, Revision: revision}, err
	}
	switch r, ok, err := s.findRecord(ctx, req.GetKey(), req.GetSubnet()); {
	case err != nil:
		return nil, err
	case ok:
		newCard := slices.Equal(req.GetUpdateMask().GetPaths(), []string{"hardware"})
		if err := s.checkUnique(req.GetKey(), req.GetSubnet(), &r, newCard); err != nil {
			return nil, err
		}
		return s.updateRecord(ctx, r, req)
	}
	return s.updateInFile(ctx, req)
}

// DeleteReservation deletes a record, or a reservation in the configuration file.
func (s *Service) DeleteReservation(ctx context.Context, req *adminv1.DeleteReservationRequest,
) (*adminv1.DeleteReservationResponse, error) {
	resp := &adminv1.DeleteReservationResponse{}
	switch r, ok, err := s.findRecord(ctx, req.GetKey(), req.GetSubnet()); {
	case err != nil:
		return nil, err
	case ok:
		if err := s.checkUnique(req.GetKey(), req.GetSubnet(), &r, false); err != nil {
			return nil, err
		}
		resp.Warnings = s.foresee(ctx, transition{was: config.FromRecord(&r), record: r.Number})
		resp.Warnings = append(resp.Warnings, s.copyWarnings(&r)...)
		change := storage.ReservationChange{
			Delete:   true,
			Record:   reservation.Record{Number: r.Number},
			Expected: req.GetRecordRevision(),
		}
		resp.Reservation, resp.Revision, err = s.changeGuarded(ctx, &r, change,
			recordGuard{req.ExpectedRevision, req.GetComment(), req.GetValidateOnly()})
		return resp, err
	}
	revision, _, err := s.edit(ctx, req.ExpectedRevision, req.GetComment(), req.GetValidateOnly(),
		one(ctx, req, configfile.Delete, func(c *config.Config, in configs.ReservationList, i int) error {
			resp.Reservation = Describe(c, in.Scope, &(*in.List)[i])
			was := (*in.List)[i]
			*in.List = slices.Delete(*in.List, i, i+1)
			resp.Warnings = s.foresee(ctx, transition{was: &was, file: c})
			return checkRecordRevision(req.GetRecordRevision(), 0)
		}))
	resp.Revision = revision
	return resp, err
}

// one returns an edit of the reservation that a request names, if the caller may change it.
func one(ctx context.Context, req interface {
	GetKey() string
	GetSubnet() string
},
	kind configfile.EditKind, f func(c *config.Config, in configs.ReservationList, i int) error,
) func(*config.Config) (configfile.Edit, error) {
	return func(c *config.Config) (configfile.Edit, error) {
		in, i, err := findReservation(c, req.GetKey(), req.GetSubnet())
		if err != nil {
			return configfile.Edit{}, err
		}
		if err := api.Allowed(ctx, placeIn(in.Scope, &(*in.List)[i])); err != nil {
			return configfile.Edit{}, err
		}
		return in.Edit(c, i, kind), f(c, in, i)
	}
}

// edit calls f on a copy of the current configuration, and applies the result. In the text, only the part
// that f names is changed.
func (s *Service) edit(ctx context.Context, expected *uint64, comment string, validateOnly bool,
	f func(*config.Config) (configfile.Edit, error),
) (uint64, bool, error) {
	return s.revise(ctx, expected, comment, validateOnly,
		func(now *configs.State) (configs.Next, error) { return edited(now, now.Next(), f) })
}

// revise applies the configuration that f makes of the current one.
func (s *Service) revise(ctx context.Context, expected *uint64, comment string, validateOnly bool,
	f func(*configs.State) (configs.Next, error),
) (uint64, bool, error) {
	return configs.Set(ctx, s.Backend, expected, comment, validateOnly,
		func(ctx context.Context, now *configs.State) (configs.Next, error) {
			if now.Config == nil {
				return configs.Next{}, api.ErrState("STATE", "config", "no configuration yet: apply one")
			}
			if err := now.ReserveAll(ctx, configs.ToApply); err != nil {
				return configs.Next{}, err
			}
			return f(now)
		})
}

// edited returns a copy of a configuration and its texts, with the change that f makes.
func edited(now *configs.State, present configs.Next, f func(*config.Config) (configfile.Edit, error),
) (configs.Next, error) {
	c, err := copyOf(present.Config)
	if err != nil {
		return configs.Next{}, err
	}
	change, err := f(c)
	if err != nil {
		return configs.Next{}, err
	}
	if problems := c.Validate(); len(problems) > 0 {
		return configs.Next{}, api.ErrInvalid(problems)
	}
	part := change.PartIn(c)
	source, err := change.Rewrite(present.Source(now, part), present.Config, c)
	return present.With(c, part, source), err
}

// copyOf returns a copy of c that shares no memory with c.
func copyOf(c *config.Config) (*config.Config, error) {
	octets, err := c.Marshal()
	if err != nil {
		return nil, err
	}
	return config.Unmarshal(octets)
}

// scopeFor returns the scope of a new reservation: the subnet that it names, or else that of its address.
func scopeFor(c *config.Compiled, named string, a netip.Addr) (configs.Scope, error) {
	sub, ok := c.SubnetOf(a)
	switch {
	case named != "":
		in, err := configs.ParseScope("reservation.subnet", named)
		if ok && in.Prefix.Contains(a) { // The caller may know a former prefix.
			in.Prefix = sub.Home().Prefix
		}
		return in, err
	case !a.IsValid():
		return configs.Scope{}, api.ErrField("reservation.subnet",
			"missing: a reservation without an address must name its subnet, or global")
	case !ok:
		return configs.Scope{}, api.ErrField("reservation.address", "%s is in no configured subnet", a)
	}
	return configs.Scope{Prefix: sub.Home().Prefix}, nil
}

// findReservation finds the only reservation that matches key, in all scopes or in the given scope.
func findReservation(c *config.Config, key, in string) (found configs.ReservationList, index int, err error) {
	match, err := Match(key)
	if err != nil {
		return found, 0, err
	}
	only, err := configs.ParseScope("subnet", in)
	if err != nil {
		return found, 0, err
	}
	lists := only.Lists(c)
	if len(lists) == 0 { // The caller may know a former prefix.
		lists = slices.DeleteFunc((configs.Scope{}).Lists(c), func(l configs.ReservationList) bool {
			return !l.Scope.Prefix.Overlaps(only.Prefix)
		})
	}
	for _, l := range lists {
		for j := range *l.List {
			switch {
			case !match(&(*l.List)[j]):
			case found.List == nil:
				found, index = l, j
			case found.List == l.List:
				return l, 0, api.ErrField("key", "%s is in several reservations of %s: name one by its address", key,
					l.Scope)
			default:
				return l, 0, api.ErrField("subnet", "missing: %s is reserved in both %s and %s", key, found.Scope,
					l.Scope)
			}
		}
	}
	if found.List == nil {
		return found, 0, api.ErrNotFound("reservation", key, "no such reservation")
	}
	return found, index, nil
}

// destination returns the subnet of a reservation in from after it has got address a. A reservation keeps its
// IP version, and a global one stays global.
func destination(c *config.Compiled, from netip.Prefix, a netip.Addr) netip.Prefix {
	if sub, ok := c.SubnetOf(a); ok && !from.Contains(a) && from.Addr().BitLen() == a.BitLen() {
		return sub.Home().Prefix
	}
	return from
}

// updateInFile changes a reservation in the configuration file. If its new address is in another subnet, the
// same revision removes the reservation and adds it there.
func (s *Service) updateInFile(ctx context.Context, req *adminv1.UpdateReservationRequest,
) (resp *adminv1.UpdateReservationResponse, err error) {
	resp = &adminv1.UpdateReservationResponse{}
	conf, _ := s.inForce()
	var was config.Reservation
	var now reservationapi.Entry
	var from, to configs.Scope
	describe := func(c *config.Config) {
		resp.Reservation = Describe(c, to, &now.Reservation)
		resp.Warnings = s.foresee(ctx, transition{
			was: &was, now: &now.Reservation, subnet: to.Prefix, file: c, gone: req.GetOldDeviceGone(),
		})
	}
	change := one(ctx, req, configfile.Change, func(c *config.Config, in configs.ReservationList, i int) error {
		if err := checkRecordRevision(req.GetReservation().GetRecordRevision(), 0); err != nil {
			return err
		}
		was, from, to = (*in.List)[i], in.Scope, in.Scope
		now = reservationapi.Entry{Reservation: was}
		if err := setMasked(&now, req, c, from.Prefix, false); err != nil {
			return err
		}
		to.Prefix = destination(conf, from.Prefix, now.Address)
		if err := s.setSettings(ctx, &now.Reservation, req.GetSettings(), c, to); err != nil {
			return err
		}
		if to != from {
			*in.List = slices.Delete(*in.List, i, i+1)
			return s.mayWrite(ctx, to, &config.Reservation{}, &now.Reservation)
		}
		(*in.List)[i] = now.Reservation
		describe(c)
		return s.mayWrite(ctx, to, &was, &now.Reservation)
	})
	arrive := func(c *config.Config) (configfile.Edit, error) {
		in, err := to.ListIn(c)
		if err != nil {
			return configfile.Edit{}, err
		}
		*in.List = append(*in.List, now.Reservation)
		describe(c)
		return in.Edit(c, len(*in.List)-1, configfile.Add), nil
	}
	resp.Revision, _, err = s.revise(ctx, req.ExpectedRevision, req.GetComment(), req.GetValidateOnly(),
		func(present *configs.State) (configs.Next, error) {
			next, err := edited(present, present.Next(), func(c *config.Config) (configfile.Edit, error) {
				edit, err := change(c)
				if to != from {
					edit.Kind = configfile.Delete
				}
				return edit, err
			})
			if err != nil || to == from {
				return next, err
			}
			return edited(present, next, arrive)
		})
	return resp, err
}

// userContextMax is the maximum size in bytes of the user context of a record, which is read for every reply.
const userContextMax = 16 << 10

// level returns the feature level of the cluster.
func (s *Service) level() (level uint32) {
	s.Cluster.Read(func(v storage.View) { level = v.Level() })
	return level
}

// setSettings copies the field settings of a request to r, unless the field is empty.
func (s *Service) setSettings(ctx context.Context, r *config.Reservation, settings string, c *config.Config,
	in configs.Scope,
) error {
	if settings == "" {
		return nil
	}
	if settings == reservationapi.NoSettings &&
		reservationapi.EncodeSettings(r) == reservationapi.EncodeSettings(&config.Reservation{}) {
		return nil // Nothing changes, so the account does not matter.
	}
	if err := api.Allowed(ctx, netip.Prefix{}); err != nil {
		return err
	}
	if err := reservationapi.DecodeSettings(r, settings); err != nil {
		return api.ErrField("settings", "%v: use the settings of a reservation unchanged", err)
	}
	return validateAlone(r, *c, in)
}

// validateAlone applies the rules of the file to r, as the only reservation in c.
func validateAlone(r *config.Reservation, c config.Config, in configs.Scope) error {
	c.Subnets = slices.Clone(c.Subnets)
	for _, l := range (configs.Scope{}).Lists(&c) {
		*l.List = nil
	}
	own, err := in.ListIn(&c)
	if err != nil {
		return err
	}
	*own.List = []config.Reservation{*r}
	for _, check := range []func() []config.Problem{c.Validate, c.Contradictions} {
		for _, p := range check() {
			if _, key, ok := strings.Cut(p.Path, "reservations[0]"); ok {
				return api.ErrField("reservation"+key, "%s", p.Text)
			}
		}
	}
	return nil
}

// whySettingsInFile continues reservationapi.WhyInFile for the settings of r. A record can have the settings
// if it returns them unchanged.
func whySettingsInFile(r *config.Reservation, subnet netip.Prefix) string {
	stored := reservation.Record{Subnet: subnet}
	r.Store(&stored)
	back := config.FromRecord(&stored)
	if len(r.UserContext) > userContextMax ||
		reservationapi.EncodeSettings(back) != reservationapi.EncodeSettings(r) {
		return "only the file supports its settings"
	}
	return ""
}
