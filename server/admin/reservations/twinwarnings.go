package reservations

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/configs"
	"port67/storage/config"
	"port67/storage/reservation"
)

// beforeReplacement returns the stored reservation if req may change its card or its address. Otherwise the
// result is empty. It leaves errors to the change.
func (s *Service) beforeReplacement(ctx context.Context, req *adminv1.UpdateReservationRequest,
) *config.Reservation {
	paths := req.GetUpdateMask().GetPaths()
	if slices.Contains(paths, "hardware") || slices.Contains(paths, "address") {
		if stored, _, err := s.lookUp(ctx, req.GetKey(), req.GetSubnet()); err == nil {
			return config.FromRecord(new(validCells(stored)))
		}
	}
	return &config.Reservation{}
}

// otherFamilyWarnings names the reservations in the other IP version that an update of was leaves behind.
func (s *Service) otherFamilyWarnings(was *config.Reservation, resp *adminv1.UpdateReservationResponse,
) (warnings []string) {
	if !was.Address.IsValid() {
		return nil
	}
	now := validCells(resp.GetReservation())
	gone, fresh := lacking(was.Hardware, now.Hardware), lacking(now.Hardware, was.Hardware)
	conf, book := s.inForce()
	others := withCard(conf.Config, book, slices.Concat(was.Hardware, fresh))
	for _, o := range append(others, cardlessNamesakes(conf.Config, book, was.Hostname)...) {
		if o.Address.Is4() == was.Address.Is4() {
			continue
		}
		command := "dhcpctl reservation update " + o.Address.String()
		if staysBehind(conf, was.Address, now.Address, o.Address) {
			warnings = append(warnings, fmt.Sprintf("the device's reservation of %v stays in its subnet: if that "+
				"subnet is not on the new link, run %s --address NEW", o.Address, command))
		}
		kept := lacking(o.Hardware, gone)
		switch {
		case len(gone) == 0, len(fresh) == 0, o.Address.String() == resp.GetOtherFamily().GetAddress():
		case len(kept) < len(o.Hardware):
			cards := humanize.Each(slices.Concat(kept, lacking(fresh, kept)), config.FormatHardware)
			warnings = append(warnings, fmt.Sprintf("%v stays reserved for the old card: to change it too, run "+
				"%s --hardware %s", o.Address, command, strings.Join(cards, " --hardware ")))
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
