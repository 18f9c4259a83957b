package reservations

import (
	"cmp"
	"encoding/hex"
	"iter"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/reservation"
)

// selection holds the exact conditions of a request for a list. A zero field is no condition.
type selection struct {
	configs.Scope
	address    netip.Addr
	identifier []byte
	label      string // the host name up to its first dot
	byName     bool
}

func selectionOf(req *adminv1.ListReservationsRequest) (only selection, err error) {
	only.Scope, err = configs.ParseScope("subnet", req.GetSubnet())
	if err != nil {
		return only, err
	}
	if req.GetAddress() != "" {
		only.address, err = api.ParseAddr("address", req.GetAddress())
		if err != nil {
			return only, err
		}
	}
	only.identifier, err = hex.DecodeString(req.GetIdentifier())
	if err != nil {
		return only, api.ErrField("identifier", "%q is not pairs of hex digits: use the form 026700000001",
			req.GetIdentifier())
	}
	only.label, _, _ = strings.Cut(req.GetHostname(), ".")
	only.byName = req.GetHostname() != ""
	return only, nil
}

// admits reports whether r has the address, the identifier and the host name.
func (only *selection) admits(r *config.Reservation) bool {
	if only.address.IsValid() && r.Address != only.address {
		return false
	}
	if only.byName && !only.isName(r.Hostname) && !slices.ContainsFunc(r.Hostnames, only.isName) {
		return false
	}
	id := only.identifier
	return len(id) == 0 || hasValue(r.Hardware, id) || hasValue(r.ClientID, id) || hasValue(r.DUID, id) ||
		hasValue(r.CircuitID, id) && len(r.RemoteID)+len(r.RelayID) == 0
}

func (only *selection) isName(hostname string) bool {
	has, _, _ := strings.Cut(hostname, ".")
	return strings.EqualFold(has, only.label)
}

// inFile returns the selected reservations of the configuration: those of the subnets by prefix, then the
// global ones. Each list is sorted by address, and reservations without an address come first.
func (only *selection) inFile(c *config.Compiled) (out []configured) {
	add := func(in configs.Scope, list []config.Reservation) {
		first := len(out)
		for i := range list {
			if only.admits(&list[i]) {
				out = append(out, configured{in, &list[i]})
			}
		}
		slices.SortStableFunc(out[first:], func(a, b configured) int {
			return a.reservation.Address.Compare(b.reservation.Address)
		})
	}
	subnets := c.Subnets()
	switch {
	case only.Global:
		subnets = nil
	case only.Prefix.IsValid():
		subnets = crosscheck.Overlapping(c, only.Prefix)
	case only.address.IsValid():
		subnets = crosscheck.Overlapping(c, netip.PrefixFrom(only.address, only.address.BitLen()))
	}
	for _, sub := range subnets {
		if len(sub.Reservations) > 0 {
			add(configs.Scope{Prefix: sub.Prefix}, sub.Reservations)
		}
	}
	if !only.Prefix.IsValid() {
		add(configs.Scope{Global: true}, c.Config.Reservations)
	}
	return out
}

// records returns the records that only admits in address order, starting at from. The caller checks the
// scope.
func (only *selection) records(book *reservation.Book, from reservation.Cursor) iter.Seq[reservation.Record] {
	var found []reservation.Record
	switch id := only.identifier; {
	case only.address.IsValid():
		if r, ok := book.At(only.address); ok {
			found = append(found, r)
		}
	case len(id) > 0:
		found = slices.Concat(
			book.Having(reservation.CardIdentity(id)), book.Having(reservation.ClientIDIdentity(id)),
			book.Having(reservation.DUIDIdentity(id)),
			book.Having(reservation.RelayIdentity{Circuit: string(id)}.Identity()))
	case only.byName:
		found = book.Called(only.label)
	default:
		return book.From(from)
	}
	found = slices.DeleteFunc(found, func(r reservation.Record) bool {
		return compareSpots(r.Spot(), from) < 0 || !only.admits(config.FromRecord(&r))
	})
	slices.SortFunc(found, func(a, b reservation.Record) int { return compareSpots(a.Spot(), b.Spot()) })
	same := func(a, b reservation.Record) bool { return a.Number == b.Number }
	return slices.Values(slices.CompactFunc(found, same))
}

func compareSpots(a, b reservation.Cursor) int {
	return cmp.Or(a.Addr.Compare(b.Addr), cmp.Compare(a.Number, b.Number))
}
