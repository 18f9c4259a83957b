package spreadsheet

import (
	"encoding/json"
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/reservationapi"
	"port67/storage/config"
)

// Take removes the device reservations from an imported configuration and returns them for Write, because
// reservations outside the configuration can have names and notes. Reservations with their own settings stay.
// about holds the names and notes, by address.
func Take(c *config.Config, about map[netip.Addr]config.About) (out []*adminv1.Reservation) {
	for i := range c.Subnets {
		s := &c.Subnets[i]
		s.Reservations = slices.DeleteFunc(s.Reservations, func(r config.Reservation) bool {
			settings, err := json.Marshal(r.Settings)
			e := reservationapi.Entry{Reservation: r, Name: about[r.Address].Name, Note: about[r.Address].Note}
			made := e.Message()
			made.Subnet = s.Prefix.String()
			if err != nil || string(settings) != "{}" || reservationapi.WhyNoRecord(made) != "" ||
				len(r.Hostnames)+len(r.CircuitID)+len(r.RemoteID)+len(r.RelayID) > 0 || !r.Address.IsValid() {
				return false
			}
			out = append(out, made)
			return true
		})
	}
	return out
}
