package devices

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/leases"
	"port67/server/diag/lastseen"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	suggestedDevicesMax = 8
	suggestedSubnetsMax = 4
	itemsPerDevice      = 4 // A device can have several leases.
	// suggestTimeout is the maximum time for which suggestions wait for the last messages of other nodes.
	suggestTimeout = 500 * time.Millisecond
)

// Searches implements SearchService.
type Searches struct {
	adminv1.UnimplementedSearchServiceServer
	Devices *Service
	Leases  *leases.Service
}

// Suggest returns a few devices and subnets that match a text.
func (s Searches) Suggest(ctx context.Context, req *adminv1.SuggestRequest,
) (*adminv1.SuggestResponse, error) {
	if textfile.Trim(req.GetSearch()) == "" {
		return &adminv1.SuggestResponse{}, nil
	}
	wanted, err := parseDeviceQuery(req.GetSearch())
	if err != nil {
		return nil, err
	}
	now, err := configs.Current(ctx, s.Devices.Backend, true)
	if err != nil {
		return nil, err
	}
	wanted.both, wanted.timeout = true, suggestTimeout
	wanted.most = suggestedDevicesMax * itemsPerDevice
	exact, partial := s.Devices.match(ctx, &now, wanted)
	return &adminv1.SuggestResponse{
		Devices: s.Devices.candidates(ctx, &now, exact, partial, suggestedDevicesMax),
		Subnets: suggestedSubnets(now.Compiled, wanted),
	}, ctx.Err()
}

// Identify returns the key of the only device that matches a text, or "" if no device matches. If several
// devices match, the error lists them for field. A present device that matches exactly hides the former
// devices, unless the caller asks about a time before its lease. at is that time, or nil.
func (s *Service) Identify(ctx context.Context, field, text string, at *timestamppb.Timestamp,
) (string, error) {
	wanted, err := parseDeviceQuery(text)
	if err != nil {
		return "", nil //nolint:nilerr // An empty text matches no device.
	}
	now, err := configs.Current(ctx, s.Backend, true)
	if err != nil {
		return "", err
	}
	const most = api.CandidatesMax + 1
	wanted.most = most * itemsPerDevice
	exact, partial := s.match(ctx, &now, wanted)
	found := s.candidates(ctx, &now, exact, partial, most)
	present := exact.present(now.Now)
	if len(found) > 1 && !present.isEmpty() && (at == nil || s.begunBy(present.leases, at.AsTime())) {
		found = s.candidates(ctx, &now, present, matches{}, most)
	}
	switch len(found) {
	case 0:
		return "", ctx.Err()
	case 1:
		return found[0].GetKey(), nil
	default:
		return "", api.ErrField(field, "%.80q matches several devices: use one of %s", text,
			describeCandidates(found))
	}
}

// describeCandidates lists devices by their keys and names.
func describeCandidates(found []*adminv1.SuggestedDevice) string {
	return api.Candidates(found, func(d *adminv1.SuggestedDevice) string {
		return d.GetKey() + " (" + cmp.Or(d.GetName(), d.GetAddress(), "no name") + ")"
	})
}

// candidates returns the first devices that match, without their details.
func (s *Service) candidates(ctx context.Context, now *configs.State, exact, partial matches, most int,
) (out []*adminv1.SuggestedDevice) {
	var g deviceIndex
	about := map[*device]*adminv1.SuggestedDevice{}
	var holders []lastseen.Holder
	note := func(ids []deviceIdentifier, reserved, name, address string) {
		if g.find(ids) == nil && len(g.all) == most || len(ids) == 0 {
			return
		}
		g.add(ids)
		d := g.find(ids)
		d.out.Name = cmp.Or(d.out.GetName(), reserved)
		about[d] = &adminv1.SuggestedDevice{
			Name: cmp.Or(about[d].GetName(), name), Address: cmp.Or(about[d].GetAddress(), address),
		}
	}
	for _, found := range append(exact.byPriority(now.Now, most), partial.byPriority(now.Now, most)...) {
		for _, l := range found.leases {
			note(leaseIdentifiers(&l), leases.ReservationName(now.Compiled, &l), l.Hostname,
				lease.FormatUnit(l.Addr, l.Bits))
			holders = append(holders, lastseen.Holder{Client: l.Client, Hardware: l.CHAddr})
		}
		for _, p := range found.reservations {
			r := s.apiReservation(now.Config, p)
			note(reservationIdentifiers(p.reservation), p.name(), "", cmp.Or(r.GetAddress(), r.GetPrefix()))
		}
		for _, m := range found.messages {
			note(messageIdentifiers(m), "", m.Hostname, "")
		}
	}
	messages := slices.Concat(exact.messages, partial.messages)
	if len(holders) > 0 {
		last, _ := api.AskLastMessages(ctx, s.Backend, &lastseen.Query{Holders: holders})
		messages = append(messages, last...)
	}
	for _, d := range g.all {
		d.finish()
		about[d].Key = d.out.GetKey()
		about[d].Name = cmp.Or(d.out.GetName(), sentName(slices.DeleteFunc(slices.Clone(messages),
			func(m *api.LastMessage) bool { return g.find(messageIdentifiers(m)) != d })), about[d].GetName())
		out = append(out, about[d])
	}
	return out
}

// suggestedSubnets returns the subnets that have the text as their name or contain it as an address, and then
// those that have the text in their name, prefix or shared network. c may be nil.
func suggestedSubnets(c *config.Compiled, w *deviceQuery) []*adminv1.SuggestedSubnet {
	if c == nil {
		return nil
	}
	address, _ := netip.ParseAddr(w.words)
	var exact, partial []*adminv1.SuggestedSubnet
	for _, s := range c.Subnets() {
		switch prefix := s.Prefix.String(); {
		case w.part.Is(s.Name, prefix), s.Prefix.Contains(address):
			exact = append(exact, &adminv1.SuggestedSubnet{Prefix: prefix, Name: s.Name})
		case len(partial) < suggestedSubnetsMax && w.part.Text.In(s.Name, prefix, s.Link.Name):
			partial = append(partial, &adminv1.SuggestedSubnet{Prefix: prefix, Name: s.Name})
		}
	}
	return append(exact, partial...)[:min(len(exact)+len(partial), suggestedSubnetsMax)]
}
