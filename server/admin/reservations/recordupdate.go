package reservations

import (
	"cmp"
	"context"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// updateRecord changes the fields of a record that the request names.
func (s *Service) updateRecord(ctx context.Context, old reservation.Record,
	req *adminv1.UpdateReservationRequest,
) (*adminv1.UpdateReservationResponse, error) {
	var e reservationapi.Entry
	e.Load(&old)
	in := configs.Scope{Prefix: old.Subnet}
	now, err := s.configInForce(ctx)
	if err == nil {
		err = setMasked(&e, req, now.Config, old.Subnet, true)
	}
	if err == nil {
		in.Prefix = destination(now.Compiled, old.Subnet, e.Address)
		err = s.setSettings(ctx, &e.Reservation, req.GetSettings(), now.Config, in)
	}
	if err != nil {
		return nil, err
	}
	resp := &adminv1.UpdateReservationResponse{
		Warnings: s.foresee(ctx, transition{
			was: config.FromRecord(&old), now: &e.Reservation, subnet: in.Prefix, record: old.Number,
			gone: req.GetOldDeviceGone(),
		}),
	}
	change := storage.ReservationChange{
		Record:   reservation.Record{Number: old.Number, Subnet: in.Prefix},
		Expected: req.GetReservation().GetRecordRevision(),
	}
	guard := recordGuard{req.ExpectedRevision, req.GetComment(), req.GetValidateOnly()}
	why := cmp.Or(reservationapi.WhyNoRecord(e.Message()), whySettingsInFile(&e.Reservation, old.Subnet))
	needsFile := why != "" || !e.Address.IsValid() && e.Hostname == ""
	needsRecord := e.Name+e.Note+old.Source != "" || len(e.Labels) > 0
	switch {
	case needsFile && !needsRecord:
		resp.Reservation = Describe(now.Config, in, &e.Reservation)
		resp.Revision, err = s.moveToFile(ctx, &old, &e.Reservation, change.Expected, guard)
		return resp, err
	case why != "":
		return nil, api.ErrField("update_mask",
			"the reservation belongs in the configuration file, because %s: "+
				"delete the reservation, and add it there", why)
	}
	e.Store(&change.Record)
	change.Record.Options = append([][]byte{}, change.Record.Options...) // Not nil: see keepOptions.
	change.Record.Extras = append([][]byte{}, change.Record.Extras...)
	resp.Warnings = append(resp.Warnings, s.scriptWarnings(now.Compiled, &e, in.Prefix)...)
	resp.Reservation, resp.Revision, err = s.changeGuarded(ctx, &old, change, guard)
	return resp, err
}

// moveToFile replaces the record old by r in the configuration file, and returns the revision afterwards.
// seen is the record revision in the request. The record is deleted last, so a failure loses no reservation.
func (s *Service) moveToFile(ctx context.Context, old *reservation.Record, r *config.Reservation, seen uint64,
	g recordGuard,
) (uint64, error) {
	if _, err := s.checkGuard(ctx, old, seen, g); err != nil {
		return 0, err
	}
	deletion := storage.ReservationChange{
		Delete: true, Record: reservation.Record{Number: old.Number}, Expected: cmp.Or(seen, old.Revision),
	}
	if _, err := s.changeRecord(ctx, deletion, g.comment, true); err != nil {
		return 0, err
	}
	revision, _, err := s.edit(ctx, g.expected, g.comment, g.validateOnly,
		func(c *config.Config) (configfile.Edit, error) {
			conf, _ := s.inForce()
			to := configs.Scope{Prefix: destination(conf, old.Subnet, r.Address)}
			return s.addTo(ctx, c, to, config.FromRecord(old), *r)
		})
	if err == nil && !g.validateOnly {
		_, err = s.changeRecord(ctx, deletion, g.comment, false)
	}
	return revision, err
}
