package configs

import (
	"context"
	"net/netip"
	"strings"

	"port67/server/admin/places"
	"port67/storage/config"
	"port67/storage/reservation/olddevice"
)

// placeWarnings describes the doubtful places that the file of p reserves for the first time.
func (s *Service) placeWarnings(ctx context.Context, p *planned) []string {
	if p.old == nil {
		return nil
	}
	type key struct {
		subnet netip.Prefix
		place  string
	}
	each := func(c *config.Config, f func(key, *config.Reservation)) {
		for _, l := range (Scope{}).Lists(c) {
			for i := range *l.List {
				if r := &(*l.List)[i]; olddevice.IsForPlace(r) {
					f(key{l.Scope.Prefix, strings.Join(r.Identities(), "")}, r)
				}
			}
		}
	}
	known := map[key]bool{}
	each(p.old.Config, func(k key, _ *config.Reservation) { known[k] = true })
	var check places.Check
	each(p.next.Config, func(k key, r *config.Reservation) {
		if !known[k] {
			check.Add(nil, r, k.subnet)
		}
	})
	return check.PlaceWarnings(ctx, s.Backend, p.next)
}
