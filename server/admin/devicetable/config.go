package devicetable

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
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

// Put is the inverse of Take: it adds the rows of a table to c. A row is skipped if c already reserves its
// address. name is the table's name for messages.
func Put(c *config.Config, name string, file []byte) error {
	t, err := Read(file, Options{})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	compiled, problems := config.Compile(c)
	if compiled == nil {
		return fmt.Errorf("the configuration is not valid: %v", problems)
	}
	added := make(map[netip.Prefix][]config.Reservation)
	var wrong []error
	for _, row := range t.Rows {
		r, err := reservationOf(&row)
		in, _, _ := strings.Cut(row.Reservation.GetSubnet(), "/")
		at, _ := netip.ParseAddr(in)
		sub, known := compiled.SubnetOf(cmp.Or(r.Address, at))
		if err == nil && !known {
			err = errors.New("the row has no address or subnet of the configuration: correct it, or add the subnet")
		}
		if err != nil {
			wrong = append(wrong, fmt.Errorf("%s: row %d: %w", name, row.Number, err))
		} else if _, written := sub.ReservationAt(r.Address); !written {
			added[sub.Home().Prefix] = append(added[sub.Home().Prefix], r)
		}
	}
	for i := range c.Subnets {
		c.Subnets[i].Reservations = append(c.Subnets[i].Reservations, added[c.Subnets[i].Prefix]...)
	}
	return errors.Join(wrong[:min(len(wrong), errorsMax)]...)
}

// errorsMax is the maximum number of rows that an error of Put names.
const errorsMax = 20

// reservationOf returns the reservation of a row, without its descriptions.
func reservationOf(row *Row) (_ config.Reservation, err error) {
	var e reservationapi.Entry
	if len(row.Problems) > 0 {
		return e.Reservation, errors.New(row.Problems[0].Text)
	}
	for _, f := range reservationapi.Fields() {
		for _, value := range f.Values(row.Reservation) {
			switch v := f.InEntry(&e).(type) {
			case *string:
				*v = value
			case *bool:
				*v = true
			case *[]string:
				*v = append(*v, value)
			case *netip.Addr:
				*v, err = netip.ParseAddr(value)
			case *netip.Prefix:
				*v, err = netip.ParsePrefix(value)
			case *[][]byte:
				err = e.AddIdentifier(v, value)
			}
			if err != nil {
				return e.Reservation, err
			}
		}
	}
	return e.Reservation, nil
}
