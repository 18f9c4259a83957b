package keaapi

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
)

// newHost is the argument reservation of a command that adds or updates a host.
type newHost struct {
	reservationapi.Entry
	said   *query // the fields of the argument
	subnet string // in the admin API's form
	conf   *configuration
	// recalled is true if the name, the note and the labels are those of a deleted host.
	recalled bool
	// without names what could not be stored, and why.
	without string
}

// parseHost begins to read the argument reservation.
func (s *server) parseHost(ctx context.Context, q *query) (*newHost, error) {
	fields, ok := q.arguments["reservation"].(object)
	if !ok {
		return nil, errors.New("reservation must be specified")
	}
	n := &newHost{said: &query{name: q.name, v6: q.v6, arguments: arguments(fields)}}
	var err error
	if n.subnet, err = s.scope(ctx, n.said); err == nil {
		n.conf, err = s.configuration(ctx)
	}
	return n, err
}

// read adds the fields of the argument to n.Entry, which has only what Kea's format lacks. It refuses fields
// that it cannot store.
func (n *newHost) read() (err error) {
	for _, name := range slices.Sorted(maps.Keys(n.said.arguments)) {
		if err = n.readField(name); err != nil {
			return err
		}
	}
	full, _ := n.said.arguments["hostname"].(string)
	name := strings.TrimSuffix(full, ".") // The dot only stops Kea from adding its suffix.
	if own := n.identified(); len(own) == 1 && len(n.Hostnames) > 0 {
		if i := nameIndex(&n.Reservation, own[0].kind, own[0].digits); i >= 0 && i <= len(n.Hostnames) {
			n.Hostnames = slices.Insert(n.Hostnames, i, name)
		}
	} else {
		n.Hostname = name
	}
	n.UserContext, err = n.said.userContext()
	return err
}

func (n *newHost) readField(name string) error {
	v := n.said.arguments[name]
	list, isList := v.([]any)
	if v == nil || v == "" || isList && len(list) == 0 {
		return nil
	}
	switch name {
	case "subnet-id", "hostname", "user-context", "comment":
		return nil
	case "hw-address", "duid", "client-id", "circuit-id":
		digits, err := n.said.octets(name)
		octets, _ := hex.DecodeString(digits) // octets has checked the digits.
		to := identifiers(&n.Reservation, name)
		*to = slices.Insert(withoutValue(*to, digits), 0, octets)
		return err
	case "option-data", "ip-addresses", "prefixes":
		if !isList {
			return fmt.Errorf("'%s' parameter must be a list", name)
		}
	case "ip-address", "next-server", "server-hostname", "boot-file-name":
		list = []any{v}
	default:
		return fmt.Errorf("%s is not supported by this command: omit it, or write the reservation "+
			"into the configuration (dhcpctl config apply)", name)
	}
	if name == "option-data" {
		var err error
		n.Settings, err = n.conf.options(n.said.v6).Join(list, n.Settings)
		return err
	}
	if len(list) > 1 {
		return fmt.Errorf("%s: a reservation can have at most one", name)
	}
	text, err := arguments{name: list[0]}.text(name)
	if err != nil {
		return err
	}
	return n.readText(name, text)
}

func (n *newHost) readText(name, text string) (err error) {
	switch name {
	case "server-hostname":
		n.ServerName = text
	case "boot-file-name":
		n.BootFile = text
	case "prefixes":
		n.Prefix, err = netip.ParsePrefix(strings.TrimSpace(text))
	case "next-server":
		if text != noAddress {
			n.NextServer, err = netip.ParseAddr(strings.TrimSpace(text))
		}
	default:
		if text != noAddress {
			n.Address, err = netip.ParseAddr(strings.TrimSpace(text))
		}
	}
	if err != nil {
		return keaErrorf("%s: Failed to convert string to address '%s': Invalid argument", name, text)
	}
	return nil
}

// identified returns a host for each identifier in the argument, with only that identifier set.
func (n *newHost) identified() (out []host) {
	for _, kind := range identifierKinds() {
		if digits, err := n.said.octets(kind); err == nil {
			out = append(out, host{kind: kind, digits: digits})
		}
	}
	return out
}

// existing returns the host that has the only identifier in the argument, or nil if there is none.
func (s *server) existing(ctx context.Context, n *newHost) (*host, error) {
	own := n.identified()
	if len(own) != 1 {
		return nil, errors.New("reservation: specify exactly one identifier, such as hw-address")
	}
	hosts, err := s.hosts(ctx, &query{v6: n.said.v6}, n.subnet, hostKey{digits: own[0].digits})
	for i := range hosts {
		if own[0].sameIdentifier(&hosts[i]) {
			return &hosts[i], nil
		}
	}
	return nil, err
}

// message returns the part of n that the admin API can write.
func (n *newHost) message() *adminv1.Reservation {
	m := n.Message()
	m.Subnet = n.subnet
	return m
}

// hasExtras reports whether r has parts for which the admin API's Reservation has no writable field.
func hasExtras(r *config.Reservation) bool {
	return r.UserContext != "" || len(r.Hostnames) > 0 || !isEmpty(&r.Settings)
}

// omit records that a part of n is not stored.
func (n *newHost) omit(what, why string) { n.without += " Without " + what + ", because " + why + "." }

// dispenses reports whether clients notice nothing if an account that may not change the configuration
// writes n through the admin API. If so, it records the loss of the user context.
func (n *newHost) dispenses() bool {
	if len(n.Hostnames) > 0 || !n.conf.inherits(n.subnet, n.Settings) {
		return false
	}
	if n.UserContext != "" {
		n.omit("its user-context", "this account may not change the configuration")
	}
	return true
}

// addAfterEdit answers reservation-add. Stork edits a host by deleting and adding it, and does not undo the
// deletion, so a refusal says that. Kea's own texts stay as they are, because programs compare them.
func (s *server) addAfterEdit(ctx context.Context, q *query) (answer, error) {
	a, err := s.addReservation(ctx, q)
	if _, asKea := errors.AsType[keaError](err); err == nil || asKea || !q.has("reservation") {
		return a, err
	}
	a = failed(err)
	a.Text += "; if you have edited this host in Stork, it is deleted now, and must be saved again"
	return a, nil
}

// addReservation adds a host.
func (s *server) addReservation(ctx context.Context, q *query) (answer, error) {
	if q.arguments == nil {
		return answer{}, errors.New("no parameters specified for the command")
	}
	n, err := s.parseHost(ctx, q)
	if err != nil {
		return answer{}, err
	}
	if n.Entry, err = n.said.rest(); err != nil {
		return answer{}, err
	}
	several := len(n.Names()) > 0
	if err = n.read(); err != nil {
		return answer{}, err
	}
	if several || n.subnet == globalSubnet { // Another host of the same reservation may have brought it back.
		switch h, _ := s.existing(ctx, n); {
		case h == nil:
		case several && !h.alone && n.equals(h):
			return answer{Text: "Host added."}, nil
		case n.completes(h):
			return s.addPart(ctx, q, n, h)
		}
	}
	err = s.createAgain(ctx, n)
	return answer{Text: "Host added." + n.without}, err
}

// equals reports whether h has the addresses and the settings of n.
func (n *newHost) equals(h *host) bool {
	r := h.entry()
	return r.Address == n.Address && r.Prefix == n.Prefix && r.Hostname == n.Hostname &&
		jsonOf(&r.Settings) == jsonOf(&n.Settings)
}

// create stores a new host (design/configuration.md#record-or-file).
func (s *server) create(ctx context.Context, n *newHost) error {
	req := &adminv1.CreateReservationRequest{Reservation: n.message(), Comment: n.said.name}
	req.Settings = reservationapi.NoSettings // Any settings make a record a program's host.
	described := isDescribed(&n.Entry)
	if !hasExtras(&n.Reservation) {
		if described && !n.recalled {
			req.Comment, req.Settings = "", "" // The host was a manual record.
		}
		_, err := s.reservations.CreateReservation(ctx, req)
		return err
	}
	if len(n.Hostnames) == 0 {
		req.Settings = reservationapi.EncodeSettings(&n.Reservation)
		if _, err := s.reservations.CreateReservation(ctx, req); !isRefusal(err) {
			return err
		}
		req.Settings = reservationapi.NoSettings // The steps below serve restricted accounts, and described hosts.
	}
	if described {
		req.Reservation.Name, req.Reservation.Note, req.Reservation.Labels = "", "", nil
		n.omit("its name, note and labels", "a reservation with its own settings cannot have them")
	}
	req.ValidateOnly = true // The API checks the host against the records.
	if _, err := s.reservations.CreateReservation(ctx, req); err != nil {
		return err
	}
	n.Keep = true
	err := s.configure(ctx, n, nil)
	if status.Code(err) == codes.PermissionDenied && n.dispenses() {
		req.ValidateOnly = false
		_, err = s.reservations.CreateReservation(ctx, req)
	}
	return err
}

// isRefusal reports whether the admin API has changed nothing, because of the request or the account.
func isRefusal(err error) bool {
	return status.Code(err) == codes.InvalidArgument || status.Code(err) == codes.PermissionDenied
}

// updateReservation answers reservation-update of later Kea releases: it replaces the host that has the given
// identifier, and keeps what Kea's format lacks.
func (s *server) updateReservation(ctx context.Context, q *query) (answer, error) {
	return s.changeHost(ctx, q, "updated")
}

// changeHost gives an existing host the values of q. done is the verb of the answer.
func (s *server) changeHost(ctx context.Context, q *query, done string) (answer, error) {
	n, err := s.parseHost(ctx, q)
	if err != nil {
		return answer{}, err
	}
	h, err := s.existing(ctx, n)
	if err != nil || h == nil {
		return answer{Result: empty, Text: "Host not " + done + " (not found)."}, err
	}
	_, n.Entry = h.split(q.v6)
	if err = cmp.Or(n.read(), n.checkSubnet()); err != nil {
		return answer{}, err
	}
	key, err := s.keyOf(ctx, h)
	if err != nil {
		return answer{}, err
	}
	if err := s.checkRepeatedRecord(ctx, n, h); err != nil {
		return answer{}, err
	}
	old := h.entry()
	same := jsonOf(&old.Settings) == jsonOf(&n.Settings) && old.UserContext == n.UserContext
	inFile := h.file != nil && (!same || len(n.Hostnames) > 0)
	req := &adminv1.UpdateReservationRequest{
		Key: key, Subnet: n.subnet, Reservation: n.message(), Comment: q.name, ValidateOnly: inFile,
		UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"address", "hostname", "prefix"}},
	}
	if len(n.Hostnames) > 0 {
		req.UpdateMask.Paths = []string{"address", "prefix"}
	}
	if h.file == nil && !same {
		err = s.updateRecord(ctx, n, &old.Reservation, req)
	} else if _, err = s.reservations.UpdateReservation(ctx, req); err == nil && inFile {
		err = s.configure(ctx, n, h.file)
		if status.Code(err) == codes.PermissionDenied && !hasExtras(h.file) && n.dispenses() {
			req.ValidateOnly = false
			_, err = s.reservations.UpdateReservation(ctx, req)
		}
	}
	return answer{Text: "Host " + done + "." + n.without}, err
}

// checkSubnet refuses an address outside the subnet of n, because the admin API would move the host.
func (n *newHost) checkSubnet() error {
	prefix, _ := netip.ParsePrefix(n.subnet) // A global host has no prefix.
	if prefix.IsValid() && n.Address.IsValid() && !prefix.Contains(n.Address) {
		return fmt.Errorf("reservation: %v is outside %v: to move the host to another subnet, use "+
			"reservation-del and reservation-add", n.Address, prefix)
	}
	return nil
}

// updateRecord sends req for the record old, whose settings differ from those of n.
func (s *server) updateRecord(ctx context.Context, n *newHost, old *config.Reservation,
	req *adminv1.UpdateReservationRequest,
) error {
	req.Settings = reservationapi.EncodeSettings(&n.Reservation)
	_, err := s.reservations.UpdateReservation(ctx, req)
	if status.Code(err) != codes.PermissionDenied || hasExtras(old) || !n.dispenses() {
		return err
	}
	req.Settings = ""
	_, err = s.reservations.UpdateReservation(ctx, req)
	return err
}
