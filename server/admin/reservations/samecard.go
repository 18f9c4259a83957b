package reservations

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// startOf returns the address of r or, if it has none, the start of its prefix.
func startOf(r *config.Reservation) netip.Addr { return cmp.Or(r.Address, r.Prefix.Addr()) }

// keyOf returns the address of r or, if it has none, its prefix.
func keyOf(r *config.Reservation) string {
	if r.Address.IsValid() {
		return r.Address.String()
	}
	return r.Prefix.String()
}

// identityOf returns the identifiers, the host name, the address and the prefix of r.
func identityOf(r *adminv1.Reservation) *config.Reservation {
	out := config.FromRecord(new(validCells(r)))
	out.Prefix, _ = netip.ParsePrefix(r.GetPrefix())
	return out
}

// withCard returns the reservations that have an address or a prefix, and one of the cards.
func withCard(c *config.Config, book *reservation.Book, cards [][]byte) (found []*config.Reservation) {
	add := func(r *config.Reservation) {
		shares := slices.ContainsFunc(cards, func(card []byte) bool { return hasValue(r.Hardware, card) })
		isKnown := func(o *config.Reservation) bool { return startOf(o) == startOf(r) }
		if shares && startOf(r).IsValid() && !slices.ContainsFunc(found, isKnown) {
			found = append(found, r)
		}
	}
	for i := range c.Reservations {
		add(&c.Reservations[i])
	}
	for i := range c.Subnets {
		for j := range c.Subnets[i].Reservations {
			add(&c.Subnets[i].Reservations[j])
		}
	}
	for _, card := range cards {
		for _, r := range book.Having(reservation.CardIdentity(card)) {
			add(config.FromRecord(&r))
		}
	}
	return found
}

// inForce returns the configuration, and a snapshot of the records.
func (s *Service) inForce() (conf *config.Compiled, book *reservation.Book) {
	s.Cluster.Read(func(v storage.View) { conf, book = v.Config(), v.Reservations().Copy() })
	return conf, book
}

// leftBehind warns of those others that have the host name of r, a new reservation in a subnet. The others
// share a card with r.
func leftBehind(r *config.Reservation, in netip.Prefix, others []*config.Reservation) (warnings []string) {
	for _, o := range others {
		elsewhere := o.Address.BitLen() == in.Addr().BitLen() && !in.Contains(o.Address)
		if elsewhere && r.Hostname != "" && strings.EqualFold(o.Hostname, r.Hostname) {
			warnings = append(warnings, fmt.Sprintf("%v in another subnet stays reserved for the same card, so the "+
				"name %s has both addresses: if the device has moved, run dhcpctl reservation delete %[1]v",
				o.Address, r.Hostname))
		}
	}
	return warnings
}

// ConcernsDevice reports whether req changes nothing that belongs to only one IP version of a device.
func ConcernsDevice(req *adminv1.UpdateReservationRequest) bool {
	paths := req.GetUpdateMask().GetPaths()
	return req.GetBothFamilies() && (len(paths) == 0 || slices.Equal(paths, []string{"hardware"}))
}

// inBothFamilies returns req and, if both_families applies, the request for the other IP version, in the
// order in which to make them.
func (s *Service) inBothFamilies(ctx context.Context, req *adminv1.UpdateReservationRequest,
) (steps []*adminv1.UpdateReservationRequest, warnings []string, err error) {
	steps = append(steps, req)
	newCard := slices.Contains(req.GetUpdateMask().GetPaths(), "hardware")
	if !req.GetBothFamilies() || !newCard && !req.GetOldDeviceGone() {
		return steps, nil, nil
	}
	if _, err := s.configInForce(ctx); err != nil {
		return nil, nil, err
	}
	conf, book := s.inForce()
	if card, ok := api.ParseHardware(req.GetKey()); ok && req.GetSubnet() == "" && ConcernsDevice(req) {
		pair := withCard(conf.Config, book, [][]byte{card})
		if len(pair) == 2 && len(twinsOf(conf, pair[0], pair)) == 1 {
			req.Key = keyOf(pair[0])
		}
	}
	stored, planned, err := s.beforeAndAfter(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	was := identityOf(stored)
	now := identityOf(planned)
	others := withCard(conf.Config, book, was.Hardware)
	twins := twinsOf(conf, was, others)
	if len(twins) == 0 { // An earlier call may have changed only the twin.
		twins = twinsOf(conf, was, withCard(conf.Config, book, now.Hardware))
	}
	if len(twins) != 1 {
		return steps, nil, nil
	}
	twin := twinRequest(req, twins[0], was, now)
	if twin.GetUpdateMask() == nil && !req.GetOldDeviceGone() {
		return steps, nil, nil
	}
	switch _, err := s.tryUpdate(ctx, twin); {
	case err != nil && req.GetOldDeviceGone():
		return nil, nil, prefixed(err, "the device also has "+twin.GetKey()+" (name a subnet to leave it out)")
	case err != nil:
		warnings = append(warnings, fmt.Sprintf("the reservation of %s stays as it is: %v", twin.GetKey(), err))
		return steps, warnings, nil
	case req.ExpectedRevision != nil:
		return append(steps, twin), nil, nil
	}
	return slices.Insert(steps, 0, twin), nil, nil // After a failure, the key of req still finds the old card.
}

// beforeAndAfter returns the reservation of req as it is, and as it would be.
func (s *Service) beforeAndAfter(ctx context.Context, req *adminv1.UpdateReservationRequest,
) (stored, planned *adminv1.Reservation, err error) {
	planned, err = s.tryUpdate(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	stored, _, err = s.lookUp(ctx, req.GetKey(), req.GetSubnet())
	return stored, planned, err
}

// twinsOf returns those reservations with a card of r that may be its counterpart in the other IP version.
// If the card is reserved on several links, the link or the host name must show that.
func twinsOf(conf *config.Compiled, r *config.Reservation, others []*config.Reservation,
) (twins []*config.Reservation) {
	sub, ok := conf.SubnetOf(startOf(r))
	if !ok {
		return nil
	}
	alone := !slices.ContainsFunc(others, func(o *config.Reservation) bool {
		return startOf(o) != startOf(r) && o.Address.Is4() == r.Address.Is4()
	})
	for _, o := range others {
		switch {
		case o.Address.Is4() == r.Address.Is4():
		case sub.Link.Twin != nil && sub.Link.Twin.Contains(startOf(o)):
			return []*config.Reservation{o}
		case alone, r.Hostname != "" && strings.EqualFold(o.Hostname, r.Hostname):
			twins = append(twins, o)
		}
	}
	return twins
}

// lacking returns the cards of a that b lacks.
func lacking(a, b [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(a), func(card []byte) bool { return hasValue(b, card) })
}

// twinRequest returns the request that gives twin the new cards of a change, in place of the removed ones.
func twinRequest(req *adminv1.UpdateReservationRequest, twin, was, now *config.Reservation,
) *adminv1.UpdateReservationRequest {
	out := &adminv1.UpdateReservationRequest{
		Key: keyOf(twin), Comment: req.GetComment(), ValidateOnly: req.GetValidateOnly(),
		OldDeviceGone: req.GetOldDeviceGone(), Reservation: &adminv1.Reservation{},
	}
	fresh := lacking(now.Hardware, slices.Concat(was.Hardware, twin.Hardware))
	if len(fresh) == 0 {
		return out
	}
	out.UpdateMask = &fieldmaskpb.FieldMask{Paths: []string{"hardware"}}
	for _, card := range append(lacking(twin.Hardware, lacking(was.Hardware, now.Hardware)), fresh...) {
		out.Reservation.Hardware = append(out.Reservation.Hardware, config.FormatHardware(card))
	}
	return out
}

// beforeReplacement returns the stored reservation if req may change its card or its address. Otherwise the
// result is empty. It leaves errors to the change.
func (s *Service) beforeReplacement(ctx context.Context, req *adminv1.UpdateReservationRequest,
) *config.Reservation {
	paths := req.GetUpdateMask().GetPaths()
	if slices.Contains(paths, "hardware") || slices.Contains(paths, "address") {
		if stored, _, err := s.lookUp(ctx, req.GetKey(), req.GetSubnet()); err == nil {
			return identityOf(stored)
		}
	}
	return &config.Reservation{}
}

// otherFamilyWarnings names the reservations in the other IP version that an update of was leaves behind.
func (s *Service) otherFamilyWarnings(was *config.Reservation, resp *adminv1.UpdateReservationResponse,
) (warnings []string) {
	if !startOf(was).IsValid() {
		return nil
	}
	now := validCells(resp.GetReservation())
	twin := resp.GetOtherFamily()
	gone, fresh := lacking(was.Hardware, now.Hardware), lacking(now.Hardware, was.Hardware)
	conf, book := s.inForce()
	others := withCard(conf.Config, book, slices.Concat(was.Hardware, fresh))
	for _, o := range append(others, cardlessNamesakes(conf.Config, book, was.Hostname)...) {
		if o.Address.Is4() == was.Address.Is4() {
			continue
		}
		command := "dhcpctl reservation update " + keyOf(o)
		if o.Address.IsValid() && staysBehind(conf, was.Address, now.Address, o.Address) {
			warnings = append(warnings, fmt.Sprintf("the device's reservation of %v stays in its subnet: if that "+
				"subnet is not on the new link, run %s --address NEW", o.Address, command))
		}
		kept := lacking(o.Hardware, gone)
		switch {
		case len(gone) == 0, len(fresh) == 0, keyOf(o) == cmp.Or(twin.GetAddress(), twin.GetPrefix()):
		case len(kept) < len(o.Hardware):
			cards := humanize.Each(slices.Concat(kept, lacking(fresh, kept)), config.FormatHardware)
			warnings = append(warnings, fmt.Sprintf("%v stays reserved for the old card: to change it too, run "+
				"%s --hardware %s", keyOf(o), command, strings.Join(cards, " --hardware ")))
		case len(o.Hardware) == 0 && len(o.DUID) > 0:
			warnings = append(warnings, fmt.Sprintf("%v has the same host name, and stays reserved for its DUID: "+
				"if the DUID has changed, run %s --client-id duid:NEW", o.Address, command))
		}
	}
	return warnings
}

// staysBehind reports whether a device changes its link, and its address other may be on the former link.
func staysBehind(conf *config.Compiled, from, to, other netip.Addr) bool {
	before, served := conf.SubnetOf(from)
	after, stays := conf.SubnetOf(to)
	switch {
	case !served || !stays || before.Link == after.Link:
		return false
	case before.Link.Twin != nil:
		return before.Link.Twin.Contains(other)
	}
	return after.Link.Twin == nil || !after.Link.Twin.Contains(other)
}

// cardlessNamesakes returns the reservations that have an address and the host name, but no card.
func cardlessNamesakes(c *config.Config, book *reservation.Book, name string) (found []*config.Reservation) {
	if name == "" {
		return nil
	}
	add := func(r *config.Reservation) {
		if len(r.Hardware) == 0 && r.Address.IsValid() && strings.EqualFold(r.Hostname, name) {
			found = append(found, r)
		}
	}
	for _, l := range (configs.Scope{}).Lists(c) {
		for i := range *l.List {
			add(&(*l.List)[i])
		}
	}
	for _, r := range book.Called(name) {
		add(config.FromRecord(&r))
	}
	return found
}
