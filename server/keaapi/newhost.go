package keaapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/reservationapi"
)

// reserved returns the reservation that the arguments of a new host describe, without its subnet. It refuses
// arguments that it cannot store.
func (q *query) reserved() (*adminv1.Reservation, error) {
	r := &adminv1.Reservation{}
	for _, name := range slices.Sorted(maps.Keys(q.arguments)) {
		var err error
		switch name {
		case "subnet-id", "option-data", "next-server", "server-hostname", "boot-file-name":
			// The caller reads subnet-id, and ownSetting reads the others.
		case "user-context", "comment": // Nothing depends on them.
		case "ip-address":
			r.Address, err = q.text(name)
		case "ip-addresses":
			r.Address, err = q.only(name)
		case "prefixes":
			r.Prefix, err = q.only(name)
		case "hostname":
			full, _ := q.arguments[name].(string)
			r.Hostname = strings.TrimSuffix(full, ".") // The dot only stops Kea from adding its suffix.
		case "hw-address", "duid", "client-id", "circuit-id":
			err = q.identify(r, name)
		default:
			if list, isList := q.arguments[name].([]any); !isList || len(list) > 0 {
				err = fmt.Errorf("%s is not supported by this command: omit it, or write the reservation "+
					"into the configuration (dhcpctl config apply)", name)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return r, nil
}

// only returns the single element of a list, or "" if the list is empty.
func (q *query) only(name string) (string, error) {
	list, ok := q.arguments[name].([]any)
	switch {
	case !ok:
		return "", fmt.Errorf("'%s' parameter must be a list", name)
	case len(list) > 1:
		return "", fmt.Errorf("%s: a reservation can have at most one", name)
	case len(list) == 0:
		return "", nil
	}
	text, _ := list[0].(string)
	return text, nil
}

// identify sets one identifier of a new reservation.
func (q *query) identify(r *adminv1.Reservation, name string) error {
	digits, err := q.octets(name)
	switch name {
	case "hw-address":
		r.Hardware = []string{withColons(digits)}
	case "duid":
		r.ClientId = append(r.ClientId, reservationapi.DUIDMark+digits)
	case "client-id":
		r.ClientId = append(r.ClientId, digits)
	case "circuit-id":
		r.CircuitId = []string{digits}
	}
	return err
}

// ownSetting returns the name of a setting in which a new host differs from its subnet, or "" if there is
// none.
func (s *server) ownSetting(ctx context.Context, q *query, subnet string) (string, error) {
	set := &adminv1.EffectiveSettings{}
	if subnet != globalSubnet {
		resp, err := s.subnets.GetSubnet(ctx, &adminv1.GetSubnetRequest{Prefix: subnet, Stale: true})
		if err != nil {
			return "", err
		}
		set = resp.GetSubnet().GetSettings()
	}
	for name, has := range bootSettings(set) {
		if v := q.arguments[name]; v != nil && v != "" && v != noAddress && v != has {
			return name, nil
		}
	}
	data, _ := q.arguments["option-data"].([]any)
	options := optionData(set, q.v6)
	for _, d := range data {
		wanted, _ := d.(object)
		if !slices.ContainsFunc(options, func(o object) bool {
			return (o["name"] == wanted["name"] || fmt.Sprint(o["code"]) == fmt.Sprint(wanted["code"])) &&
				plain(o["data"]) == plain(wanted["data"])
		}) {
			return "option-data", nil
		}
	}
	return "", nil
}

// updateReservation answers reservation-update of later Kea releases: it replaces the host that has the given
// identifier. To change a host's own settings, the caller has to delete it and add it again.
func (s *server) updateReservation(ctx context.Context, q *query) (answer, error) {
	said, r, in, err := s.parseReservation(ctx, q)
	if err != nil {
		return answer{}, err
	}
	r.Subnet = in
	wanted := hostsOf(r, q.v6)
	if len(wanted) != 1 {
		return answer{}, errors.New("reservation: specify exactly one identifier, such as hw-address")
	}
	hosts, err := s.hosts(ctx, q.v6, in)
	if err != nil {
		return answer{}, err
	}
	i := slices.IndexFunc(hosts, func(h host) bool {
		return h.kind == wanted[0].kind && h.digits == wanted[0].digits
	})
	if i < 0 {
		return answer{Result: empty, Text: "Host not updated (not found)."}, nil
	}
	own, err := s.ownSetting(ctx, said, in)
	switch {
	case err != nil:
		return answer{}, err
	case !hosts[i].alone:
		return answer{}, fmt.Errorf("the reservation of %s has several identifiers: use dhcpctl "+
			"reservation update", hosts[i].key)
	case own != "" || hosts[i].boot != nil || len(hosts[i].GetOptions()) > 0:
		return answer{}, errors.New("reservation: a reservation with its own settings cannot be updated: " +
			"use reservation-del and reservation-add, or dhcpctl config apply")
	}
	key, err := s.keyOf(ctx, &hosts[i])
	if err != nil {
		return answer{}, err
	}
	_, err = s.reservations.UpdateReservation(ctx, &adminv1.UpdateReservationRequest{
		Key: key, Subnet: in, Reservation: r, Comment: q.name,
		UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"address", "hostname", "prefix"}},
	})
	return answer{Text: "Host updated."}, err
}

// plain returns the value of an option without spaces, which are insignificant next to commas.
func plain(v any) string { return strings.ReplaceAll(fmt.Sprint(v), " ", "") }
