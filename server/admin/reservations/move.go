package reservations

import (
	"context"
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/configs"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/configfile"
)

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
		func(present configs.Next) (configs.Next, error) {
			next, err := edited(present, func(c *config.Config) (configfile.Edit, error) {
				edit, err := change(c)
				if to != from {
					edit.Kind = configfile.Delete
				}
				return edit, err
			})
			if err != nil || to == from {
				return next, err
			}
			return edited(next, arrive)
		})
	return resp, err
}
