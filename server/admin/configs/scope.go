package configs

import (
	"net/netip"
	"slices"

	"port67/server/admin/api"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/configfile"
)

// subnetsByPrefix returns the subnets in the order of their prefixes.
func subnetsByPrefix(c *config.Config) []*config.Subnet {
	subs := make([]*config.Subnet, len(c.Subnets))
	for i := range c.Subnets {
		subs[i] = &c.Subnets[i]
	}
	slices.SortFunc(subs, func(a, b *config.Subnet) int { return a.Prefix.Compare(b.Prefix) })
	return subs
}

// Scope is the location of reservations: one subnet, or the global list. The zero scope includes all
// locations.
type Scope struct {
	Prefix netip.Prefix
	Global bool
}

// String returns the scope in the notation of the API.
func (s Scope) String() string {
	if s.Global {
		return reservationapi.Global
	}
	return s.Prefix.String()
}

// ParseScope reads a subnet, "global" or nothing. Errors name field.
func ParseScope(field, text string) (Scope, error) {
	switch text {
	case "":
		return Scope{}, nil
	case reservationapi.Global:
		return Scope{Global: true}, nil
	}
	p, err := api.ParsePrefix(field, text)
	return Scope{Prefix: p}, err
}

// ReservationList points to the reservations of one scope, so that they can be changed in place.
type ReservationList struct {
	Scope Scope
	List  *[]config.Reservation
}

// Edit returns the edit of the configuration text for reservation i of the list.
func (l ReservationList) Edit(c *config.Config, i int, kind configfile.EditKind) configfile.Edit {
	e := configfile.Edit{Subnet: configfile.Global, Index: i, Kind: kind}
	if !l.Scope.Global {
		e.Subnet = slices.IndexFunc(c.Subnets, func(s config.Subnet) bool { return s.Prefix == l.Scope.Prefix })
	}
	return e
}

// Lists returns the reservation lists of c in scope s, sorted by prefix, with the global list last.
func (s Scope) Lists(c *config.Config) []ReservationList {
	var out []ReservationList
	for _, sub := range subnetsByPrefix(c) {
		if s == (Scope{}) || s.Prefix == sub.Prefix {
			out = append(out, ReservationList{Scope{Prefix: sub.Prefix}, &sub.Reservations})
		}
	}
	if s == (Scope{}) || s.Global {
		out = append(out, ReservationList{Scope{Global: true}, &c.Reservations})
	}
	return out
}

// ListIn returns the reservation list of c for scope s, which is not the zero scope.
func (s Scope) ListIn(c *config.Config) (none ReservationList, err error) {
	if found := s.Lists(c); len(found) > 0 {
		return found[0], nil
	}
	return none, api.ErrNotFound("subnet", s.String(), "not configured: add it to the configuration first")
}
