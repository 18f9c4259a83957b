package reservations

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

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
