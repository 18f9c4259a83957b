package reservations

import (
	"context"
	"net/netip"
	"slices"

	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/reservation"
)

// placeOf returns the prefix for which an account needs rights to change r. That is its address if it has
// one, so that rights do not depend on the mask of the subnet.
func placeOf(r *reservation.Record) netip.Prefix {
	if r.Subnet.Contains(r.Address) {
		return api.Host(r.Address)
	}
	return r.Subnet
}

// ownPart returns the part of a subnet in which the cluster chooses an address for the caller.
func ownPart(ctx context.Context, subnet netip.Prefix) netip.Prefix {
	own := api.CallerOf(ctx).Subnets
	if i := slices.IndexFunc(own, subnet.Overlaps); i >= 0 && api.Allowed(ctx, subnet) != nil {
		return own[i]
	}
	return subnet
}

// placeIn is placeOf for a reservation in the configuration file.
func placeIn(in configs.Scope, r *config.Reservation) netip.Prefix {
	if r.Prefix.IsValid() {
		return in.Prefix
	}
	return placeOf(&reservation.Record{Subnet: in.Prefix, Address: r.Address})
}

// mayWrite returns an error unless the caller may change a reservation in the configuration file from was to
// now. It must not get the address of a router, nor the address or a client of a record, because the file
// takes precedence.
func (s *Service) mayWrite(ctx context.Context, in configs.Scope, was, now *config.Reservation) (err error) {
	if err := api.Allowed(ctx, placeIn(in, now)); err != nil {
		return err
	}
	const remedy = "outside the configuration file: change or delete that reservation first"
	had := was.Identities()
	added := slices.DeleteFunc(now.Identities(), func(id string) bool { return slices.Contains(had, id) })
	s.Cluster.Read(func(v storage.View) {
		if o, ok := v.Reservations().At(now.Address); ok && now.Address != was.Address {
			err = api.ErrField("reservation.address", "%v is already reserved %s", o.Address, remedy)
		}
		if sub, ok := v.Config().SubnetOf(now.Address); ok && now.Address != was.Address {
			if why := (crosscheck.Routers{}).Refusal(sub, now.Address); why != "" {
				err = api.ErrField("reservation.address", "%s", why)
			}
		}
		sub, known := v.Config().Subnet(in.Prefix)
		for _, id := range added {
			for _, o := range v.Reservations().Having(id) {
				if known && crosscheck.OnLink(v.Config(), &o, sub.Link) {
					err = api.ErrField("reservation."+string(o.KnownBy()),
						"the client already has the reservation for %s on this link, %s", displayName(&o), remedy)
				}
			}
		}
	})
	return err
}

// mayChange returns an error unless the caller may change both the old and the new place of each record.
func mayChange(ctx context.Context, book *reservation.Book, changes []storage.ReservationChange) error {
	for i := range changes {
		wanted := &changes[i].Record
		if wanted.Subnet.IsValid() {
			if err := api.Allowed(ctx, placeOf(wanted)); err != nil {
				return err
			}
		}
		if r, ok := book.Get(wanted.Number); ok {
			if err := api.Allowed(ctx, placeOf(&r)); err != nil {
				return err
			}
		}
	}
	return nil
}
