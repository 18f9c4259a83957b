package spreadsheet

import (
	"encoding/hex"
	"encoding/json"
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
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
			places := len(r.CircuitID) + len(r.RemoteID) + len(r.RelayID) + len(r.Class) + len(r.Hostnames)
			if err != nil || string(settings) != "{}" || places > 0 || r.Prefix.IsValid() || r.RARP ||
				!r.Address.IsValid() {
				return false
			}
			made := &adminv1.Reservation{
				Subnet: s.Prefix.String(), Address: r.Address.String(), Hostname: r.Hostname,
				Name: about[r.Address].Name, Note: about[r.Address].Note,
			}
			for _, b := range r.Hardware {
				made.Hardware = append(made.Hardware, config.FormatHardware(b))
			}
			for _, b := range r.ClientID {
				made.ClientId = append(made.ClientId, hex.EncodeToString(b))
			}
			for _, b := range r.DUID {
				made.ClientId = append(made.ClientId, duidMark+hex.EncodeToString(b))
			}
			out = append(out, made)
			return true
		})
	}
	return out
}
