package admin

import (
	"bytes"
	"context"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// reservations implements ReservationService.
type reservations struct {
	adminv1.UnimplementedReservationServiceServer
	backend
}

// ListReservations returns a page of reservations.
func (s *reservations) ListReservations(ctx context.Context, req *adminv1.ListReservationsRequest,
) (*adminv1.ListReservationsResponse, error) {
	only, err := parseScope("subnet", req.GetSubnet())
	if err != nil {
		return nil, err
	}
	now, err := s.revisionNow(ctx, req.GetStale())
	if err != nil {
		return nil, err
	}
	if now.config == nil {
		return &adminv1.ListReservationsResponse{}, nil
	}
	if only.prefix.IsValid() && !slices.ContainsFunc(now.config.Subnets, func(s config.Subnet) bool {
		return s.Prefix == only.prefix
	}) {
		return nil, errNotFound("subnet", req.GetSubnet(), "not configured")
	}
	if from, ok := recordsFrom(req.GetPageToken()); ok {
		return s.recordsPage(ctx, nil, req, from, now.revision)
	}
	var all []configured
	search := newReservationSearch(searchFor(req.GetSearch()))
	for _, l := range only.lists(now.config) {
		for _, r := range reservationsByAddress(*l.list) {
			if search.inFile(r) {
				all = append(all, configured{l.scope, r})
			}
		}
	}
	some, next, err := pageOf(all, req.GetPageToken(), req.GetPageSize(), configured.key)
	if err != nil {
		return nil, err
	}
	page := make([]*adminv1.Reservation, len(some))
	for i, p := range some {
		page[i] = reservationOf(now.config, p.in, p.reservation)
	}
	if next == "" {
		return s.recordsPage(ctx, page, req, reservation.Cursor{}, now.revision)
	}
	return &adminv1.ListReservationsResponse{
		Reservations: page, NextPageToken: next, Revision: now.revision,
	}, nil
}

// subnetsByPrefix returns the subnets in the order of their prefixes.
func subnetsByPrefix(c *config.Config) []*config.Subnet {
	subs := make([]*config.Subnet, len(c.Subnets))
	for i := range c.Subnets {
		subs[i] = &c.Subnets[i]
	}
	slices.SortFunc(subs, func(a, b *config.Subnet) int { return a.Prefix.Compare(b.Prefix) })
	return subs
}

// Words of the API for the subnet of a global reservation, and before a DUID.
const global, duidPrefix = reservationapi.Global, reservationapi.DUIDMark

// scope is the location of reservations: one subnet, or the global list. The zero scope includes all
// locations.
type scope struct {
	prefix netip.Prefix
	global bool
}

// String returns the scope in the notation of the API.
func (s scope) String() string {
	if s.global {
		return global
	}
	return s.prefix.String()
}

func parseScope(field, text string) (scope, error) {
	switch text {
	case "":
		return scope{}, nil
	case global:
		return scope{global: true}, nil
	}
	p, err := parsePrefix(field, text)
	return scope{prefix: p}, err
}

// reservationList points to the reservations of one scope, so that they can be changed in place.
type reservationList struct {
	scope scope
	list  *[]config.Reservation
}

// edit returns the edit of the configuration text for reservation i of the list.
func (l reservationList) edit(c *config.Config, i int, kind configfile.EditKind) configfile.Edit {
	e := configfile.Edit{Subnet: configfile.Global, Index: i, Kind: kind}
	if !l.scope.global {
		e.Subnet = slices.IndexFunc(c.Subnets, func(s config.Subnet) bool { return s.Prefix == l.scope.prefix })
	}
	return e
}

// lists returns the reservation lists of c in scope s, sorted by prefix, with the global list last.
func (s scope) lists(c *config.Config) []reservationList {
	var out []reservationList
	for _, sub := range subnetsByPrefix(c) {
		if s == (scope{}) || s.prefix == sub.Prefix {
			out = append(out, reservationList{scope{prefix: sub.Prefix}, &sub.Reservations})
		}
	}
	if s == (scope{}) || s.global {
		out = append(out, reservationList{scope{global: true}, &c.Reservations})
	}
	return out
}

// reservationsByAddress sorts reservations by address. Reservations without an address come first.
func reservationsByAddress(all []config.Reservation) []*config.Reservation {
	rs := make([]*config.Reservation, len(all))
	for i := range all {
		rs[i] = &all[i]
	}
	slices.SortStableFunc(rs, func(a, b *config.Reservation) int { return a.Address.Compare(b.Address) })
	return rs
}

// configured is a reservation in the configuration file, with its scope.
type configured struct {
	in          scope
	reservation *config.Reservation
}

// key returns a text that identifies the reservation within the configuration.
func (p configured) key() string {
	r := p.reservation
	b := r.Prefix.AppendTo(r.Address.AppendTo(p.in.prefix.AppendTo(nil)))
	for _, values := range [...][][]byte{r.Hardware, r.ClientID, r.DUID, r.CircuitID, r.RemoteID, r.RelayID} {
		b = append(append(b, ' '), bytes.Join(values, []byte{' '})...)
	}
	return string(b) + strings.Join(r.Class, " ")
}

// reservationOf converts a reservation in the configuration file for the API.
func reservationOf(c *config.Config, in scope, r *config.Reservation) *adminv1.Reservation {
	out := (&reservationapi.Entry{Reservation: *r}).Message()
	out.Subnet, out.Options = in.String(), optionsOf(c, r.Options)
	return out
}

// CreateReservation creates a record, or adds the reservation to the configuration file if WhyInFile gives a
// reason.
func (s *reservations) CreateReservation(ctx context.Context, req *adminv1.CreateReservationRequest,
) (*adminv1.CreateReservationResponse, error) {
	want := req.GetReservation()
	if want == nil {
		return nil, errField("reservation", "missing")
	}
	if len(want.GetOptions()) > 0 {
		return nil, errField("reservation.options", "options can be set only in the configuration file")
	}
	entry, err := parseReservation(want)
	if err != nil {
		return nil, err
	}
	made := entry.Reservation
	if len(made.Names()) == 0 {
		return nil, errField("reservation", "no identifier: give hardware or client_id, or circuit_id, remote_id "+
			"and relay_id, or class")
	}
	now, err := s.configInForce(ctx)
	if err != nil {
		return nil, err
	}
	at, err := scopeFor(now.compiled, want.GetSubnet(), made.Address)
	if err != nil {
		return nil, err
	}
	var level uint32
	s.cluster.Read(func(v storage.View) { level = v.Level() })
	why := reservationapi.WhyInFile(req, level)
	switch {
	case why == "":
		return s.createRecord(ctx, req, &entry, at, &now)
	case req.GetChooseAddress() && !made.Address.IsValid():
		return nil, errField("choose_address", "the reservation goes into the configuration file, because %s. "+
			"The cluster cannot choose an address there: give the address", why)
	case entry.Name+entry.Note != "" || len(entry.Labels) > 0:
		return nil, errField("reservation", "the reservation goes into the configuration file, because %s. "+
			"The file has no name, note and labels: write a comment in the file instead", why)
	}
	resp := &adminv1.CreateReservationResponse{FileReason: why}
	revision, _, err := s.edit(ctx, req.ExpectedRevision, req.GetComment(), req.GetValidateOnly(),
		func(c *config.Config) (configfile.Edit, error) {
			in, err := at.listIn(c)
			if err != nil {
				return configfile.Edit{}, err
			}
			if err := allowed(ctx, in.scope.prefix); err != nil {
				return configfile.Edit{}, err
			}
			if err := s.freeOfRecords(in.scope.prefix, &config.Reservation{}, &made); err != nil {
				return configfile.Edit{}, err
			}
			*in.list = append(*in.list, made)
			resp.Reservation = reservationOf(c, in.scope, &made)
			return in.edit(c, len(*in.list)-1, configfile.Add), nil
		})
	resp.Revision = revision
	return resp, err
}

// UpdateReservation changes the fields of a reservation that the update mask names.
func (s *reservations) UpdateReservation(ctx context.Context, req *adminv1.UpdateReservationRequest,
) (*adminv1.UpdateReservationResponse, error) {
	if len(req.GetUpdateMask().GetPaths()) == 0 {
		return nil, errField("update_mask", "empty: it must name the fields to change")
	}
	resp := &adminv1.UpdateReservationResponse{}
	switch r, ok, err := s.findRecord(ctx, req.GetKey(), req.GetSubnet()); {
	case err != nil:
		return nil, err
	case ok:
		resp.Reservation, resp.Revision, err = s.updateRecord(ctx, r, req)
		return resp, err
	}
	revision, _, err := s.edit(ctx, req.ExpectedRevision, req.GetComment(), req.GetValidateOnly(),
		one(ctx, req, configfile.Change, func(c *config.Config, in reservationList, i int) error {
			r := &(*in.list)[i]
			changed := reservationapi.Entry{Reservation: *r}
			if err := setMasked(&changed, req, false); err != nil {
				return err
			}
			if err := s.freeOfRecords(in.scope.prefix, r, &changed.Reservation); err != nil {
				return err
			}
			*r = changed.Reservation
			resp.Reservation = reservationOf(c, in.scope, r)
			return nil
		}))
	resp.Revision = revision
	return resp, err
}

// DeleteReservation deletes a record, or a reservation in the configuration file.
func (s *reservations) DeleteReservation(ctx context.Context, req *adminv1.DeleteReservationRequest,
) (*adminv1.DeleteReservationResponse, error) {
	resp := &adminv1.DeleteReservationResponse{}
	switch r, ok, err := s.findRecord(ctx, req.GetKey(), req.GetSubnet()); {
	case err != nil:
		return nil, err
	case ok:
		change := storage.ReservationChange{Delete: true, Record: reservation.Record{Number: r.Number}}
		resp.Reservation, resp.Revision, err = s.changeGuarded(ctx, &r, change,
			recordGuard{req.ExpectedRevision, req.GetComment(), req.GetValidateOnly()})
		return resp, err
	}
	revision, _, err := s.edit(ctx, req.ExpectedRevision, req.GetComment(), req.GetValidateOnly(),
		one(ctx, req, configfile.Delete, func(c *config.Config, in reservationList, i int) error {
			resp.Reservation = reservationOf(c, in.scope, &(*in.list)[i])
			*in.list = slices.Delete(*in.list, i, i+1)
			return nil
		}))
	resp.Revision = revision
	return resp, err
}

// one returns an edit of the reservation that a request names, if the caller may change it.
func one(ctx context.Context, req interface {
	GetKey() string
	GetSubnet() string
},
	kind configfile.EditKind, f func(c *config.Config, in reservationList, i int) error,
) func(*config.Config) (configfile.Edit, error) {
	return func(c *config.Config) (configfile.Edit, error) {
		in, i, err := findReservation(c, req.GetKey(), req.GetSubnet())
		if err != nil {
			return configfile.Edit{}, err
		}
		if err := allowed(ctx, in.scope.prefix); err != nil {
			return configfile.Edit{}, err
		}
		return in.edit(c, i, kind), f(c, in, i)
	}
}

// edit calls f on a copy of the current configuration, and applies the result. In the text, only the part
// that f names is changed.
func (b backend) edit(ctx context.Context, expected *uint64, comment string, validateOnly bool,
	f func(*config.Config) (configfile.Edit, error),
) (uint64, bool, error) {
	return b.setConfig(ctx, expected, comment, validateOnly, func(now *configState) (newConfig, error) {
		if now.config == nil {
			return newConfig{}, errState("STATE", "config", "no configuration yet: apply one")
		}
		octets, err := now.config.Marshal()
		if err != nil {
			return newConfig{}, err
		}
		c, err := config.Unmarshal(octets)
		if err != nil {
			return newConfig{}, err
		}
		change, err := f(c)
		if err != nil {
			return newConfig{}, err
		}
		if problems := c.Validate(); len(problems) > 0 {
			return newConfig{}, errInvalid(problems)
		}
		if validateOnly {
			return newConfig{config: c, source: now.source}, nil
		}
		source, err := change.Rewrite(now.source, now.config, c)
		return newConfig{config: c, source: source}, err
	})
}

// scopeFor returns the scope of a new reservation: the subnet that it names, or else that of its address.
func scopeFor(c *config.Compiled, named string, a netip.Addr) (scope, error) {
	sub, ok := c.SubnetOf(a)
	switch {
	case named != "":
		return parseScope("reservation.subnet", named)
	case !a.IsValid():
		return scope{}, errField("reservation.subnet", "missing: a reservation without an address must name its "+
			"subnet, or global")
	case !ok:
		return scope{}, errField("reservation.address", "%s is in no configured subnet", a)
	}
	return scope{prefix: sub.Home().Prefix}, nil
}

// listIn returns the reservation list of c for scope s, which is not the zero scope.
func (s scope) listIn(c *config.Config) (none reservationList, err error) {
	if found := s.lists(c); len(found) > 0 {
		return found[0], nil
	}
	return none, errNotFound("subnet", s.String(), "not configured: add it to the configuration first")
}

// findReservation finds the only reservation that matches key, in all scopes or in the given scope.
func findReservation(c *config.Config, key, in string) (found reservationList, index int, err error) {
	match, err := matchReservation(key)
	if err != nil {
		return found, 0, err
	}
	only, err := parseScope("subnet", in)
	if err != nil {
		return found, 0, err
	}
	for _, l := range only.lists(c) {
		for j := range *l.list {
			switch {
			case !match(&(*l.list)[j]):
			case found.list == nil:
				found, index = l, j
			case found.list == l.list:
				return l, 0, errField("key", "%s is in several reservations of %s: name one by its address", key, l.scope)
			default:
				return l, 0, errField("subnet", "missing: %s is reserved in both %s and %s", key, found.scope, l.scope)
			}
		}
	}
	if found.list == nil {
		return found, 0, errNotFound("reservation", key, "no such reservation")
	}
	return found, index, nil
}
