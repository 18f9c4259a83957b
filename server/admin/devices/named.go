package devices

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/reservationapi"
	"port67/server/admin/reservations"
	"port67/server/diag/search"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// preference reports whether device d hides the other devices with a name.
type preference func(r *roster, d *summary, name string) bool

func noPreference(*roster, *summary, string) bool { return false }

// find returns the device for each text: its key, one of its names, or its address. Only whole texts match,
// because the caller may change the device. field names the texts in errors.
func (r *roster) find(field string, prefer preference, texts ...string) ([]summary, error) {
	found := make(map[string][]summary, len(texts))
	for _, text := range texts {
		found[normal(text)] = nil
	}
	note := func(d *summary, text string) {
		if list, wanted := found[text]; wanted && text != "" &&
			(len(list) == 0 || list[len(list)-1].start != d.start) {
			found[text] = append(list, *d)
		}
	}
	for d := range r.all(false) {
		note(d, d.key())
		for card := range r.cards(d) {
			if card != d.identity.id {
				note(d, config.FormatHardware([]byte(card)))
			}
		}
		for name := range r.names(d) {
			note(d, search.Fold(name))
		}
		for t := range r.addresses(d) {
			note(d, lease.FormatUnit(t.addr, t.bits))
		}
	}
	var out []summary
	for _, text := range texts {
		list := found[normal(text)]
		if own := slices.DeleteFunc(slices.Clone(list), func(d summary) bool {
			return !prefer(r, &d, text)
		}); len(own) > 0 {
			list = own
		}
		switch _, isHardware := api.ParseHardware(text); len(list) {
		case 0:
			if isHardware || !isName(text) {
				return nil, api.ErrField(field, "no device is known by %.80q: see dhcpctl device list", text)
			}
			return nil, api.ErrField(field, "%.80q is not an address, and no device has this name: see dhcpctl "+
				"device list", text)
		case 1:
			out = append(out, list[0])
		default:
			slices.SortStableFunc(list, func(a, b summary) int { return cmp.Compare(a.state, b.state) })
			return nil, api.ErrField(field, "%.80q matches %d devices: use one of %s", text, len(list),
				api.Candidates(list, func(d summary) string {
					return cmp.Or(strings.Join(r.describe(&d).GetAddresses(), ", "), d.key())
				}))
		}
	}
	return out, nil
}

// normal returns the same string for all notations of a name, an address or a hardware address.
func normal(text string) string {
	if hardware, ok := api.ParseHardware(textfile.Trim(text)); ok {
		return config.FormatHardware(hardware)
	}
	if unit, err := api.ParseUnit("", text); err == nil {
		return lease.FormatUnit(unit.Addr, unit.Bits)
	}
	return search.Fold(textfile.Trim(text))
}

// reservedAs reports whether a reservation gives a device this name.
func (r *roster) reservedAs(d *summary, name string) bool {
	for t := range r.chain(d.start) {
		if t.kind == reserved && search.For(name).Is(t.name, r.extras[t.extra].reservation.Hostname) {
			return true
		}
	}
	return false
}

// named returns the device with a name, and the roster that has it.
func (s *Service) named(ctx context.Context, field, name string, prefer preference,
) (*roster, *summary, error) {
	r, err := s.rosterFor(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	found, err := r.find(field, prefer, name)
	if err != nil {
		return nil, nil, err
	}
	return r, &found[0], nil
}

// ResolveCall is an interceptor that replaces the name of a device in a request with the address of its
// lease, or with the key of its reservation. So a name cannot evade the restriction of an account to subnets.
func (s *Service) ResolveCall(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	if update, ok := req.(*adminv1.UpdateReservationRequest); ok {
		ctx = reservations.WithGivenKey(ctx, update.GetKey())
	}
	if err := s.resolve(ctx, req); err != nil {
		return nil, err
	}
	return next(ctx, req)
}

func (s *Service) resolve(ctx context.Context, req any) error {
	switch req := req.(type) {
	case *adminv1.GetLeaseRequest:
		return s.resolveAddress(ctx, &req.Address, (*roster).presentAs, true)
	case *adminv1.ReleaseLeaseRequest:
		return s.resolveAddress(ctx, &req.Address, (*roster).presentAs, false)
	case *adminv1.DeleteLeaseRequest: // The caller may well mean a former device.
		return s.resolveAddress(ctx, &req.Address, noPreference, false)
	case *adminv1.UpdateReservationRequest:
		return s.resolveKey(ctx, &req.Key, &req.Subnet, req)
	case *adminv1.DeleteReservationRequest:
		return s.resolveKey(ctx, &req.Key, &req.Subnet, nil)
	}
	return nil
}

// isName reports whether text cannot be meant as an address or as a key with a kind. The errors for those
// say more.
func isName(text string) bool {
	text = textfile.Trim(text)
	kind, rest, marked := strings.Cut(text, ":")
	if marked {
		return strings.Contains(kind, " ") || strings.HasPrefix(rest, " ")
	}
	return text != "" && (strings.Trim(text, "0123456789./") != "" || !strings.Contains(text, "."))
}

// resolveAddress replaces a name with the address of the device's lease. If the device has several leases,
// only a call that reads may take the first.
func (s *Service) resolveAddress(ctx context.Context, address *string, prefer preference, reads bool) error {
	if _, isHardware := api.ParseHardware(*address); !isName(*address) && !isHardware {
		return nil
	}
	r, d, err := s.named(ctx, "address", *address, prefer)
	if err != nil {
		return err
	}
	var all []*trace
	for t := range r.chain(d.start) {
		if t.kind == boundLease || t.kind == pastLease && d.place.kind != boundLease {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b *trace) int {
		return cmp.Or(a.addr.BitLen()-b.addr.BitLen(), cmp.Compare(b.seen, a.seen))
	})
	unit := func(t *trace) string { return lease.FormatUnit(t.addr, t.bits) }
	switch {
	case len(all) == 0:
		return api.ErrNotFound("lease", *address, "this device has no lease: dhcpctl device says why")
	case len(all) > 1 && !reads:
		return api.ErrField("address", "%q has %d leases: use one of %s", *address, len(all),
			api.Candidates(all, unit))
	}
	*address = unit(all[0])
	return nil
}

// reservationsOf returns the reservations of a device.
func (s *Service) reservationsOf(r *roster, d *summary) (all []*adminv1.Reservation) {
	for t := range r.chain(d.start) {
		if t.kind == reserved {
			all = append(all, s.apiReservation(r.now.Config, r.extras[t.extra].scopedReservation))
		}
	}
	return all
}

// resolveKey replaces a name with the key and the subnet of the device's reservation. update is nil for
// other requests.
func (s *Service) resolveKey(ctx context.Context, key, subnet *string,
	update *adminv1.UpdateReservationRequest,
) error {
	if _, err := reservations.Match(*key); err == nil || !isName(*key) {
		return nil
	}
	r, d, err := s.named(ctx, "key", *key, (*roster).reservedAs)
	if update != nil && (err != nil || !d.reserved) {
		if *key, err = s.fullName(ctx, *key); err == nil {
			r, d, err = s.named(ctx, "key", *key, (*roster).reservedAs)
		}
	}
	if err != nil {
		return err
	}
	all := slices.DeleteFunc(s.reservationsOf(r, d), func(o *adminv1.Reservation) bool {
		return *subnet != "" && o.GetSubnet() != *subnet
	})
	if len(all) == 0 {
		if others := s.reservationsOf(r, d); len(others) > 0 {
			return errReservedElsewhere(*key, *subnet, others, update)
		}
	}
	// The name that a client sends does not delete a reservation that has another name.
	byName := r.reservedAs(d, *key)
	if !byName && s.isSeveral(r, d) {
		return api.ErrField("key", "several devices show the hardware address of %q: give the reserved address",
			*key)
	}
	if all = slices.DeleteFunc(all, func(o *adminv1.Reservation) bool {
		hasOther := update == nil && o.GetName()+o.GetHostname() != ""
		return !search.For(*key).Is(o.GetName(), o.GetHostname()) && (byName || hasOther)
	}); len(all) == 0 && !byName && d.reserved && !search.For(*key).Is(d.name) {
		return api.ErrNotFound("reservation", *key, fmt.Sprintf("the device that sends this name is reserved as "+
			"%q: use that name", d.name))
	}
	all = meantBy(update, all)
	switch len(all) {
	case 0:
		return api.ErrNotFound("reservation", *key, "this device has no reservation")
	case 1:
		*key, *subnet = keyOf(all[0]), all[0].GetSubnet()
		return nil
	}
	return api.ErrField("subnet", "missing: %q has reservations in %s", *key,
		api.Candidates(all, (*adminv1.Reservation).GetSubnet))
}

// isSeveral reports whether d stands for several running devices that show one card, and no reservation of
// that card has made them one.
func (s *Service) isSeveral(r *roster, d *summary) (shared bool) {
	for t := range r.chain(d.start) {
		if t.kind == reserved && t.by == byHardware {
			return false
		}
		shared = shared || t.kind == boundLease && len(s.SharersOfCard(t.addr)) > 0
	}
	return shared
}

// fullName returns the name of the device that a search for name finds by its whole name, for example with
// another spelling or with its domain. Reservations come first. It returns name if the search finds nothing.
// A device that the search finds otherwise is only named in an error, because an update asks no question, and
// a part of a name may belong to another device tomorrow.
func (s *Service) fullName(ctx context.Context, name string) (string, error) {
	query, err := parseDeviceQuery(name)
	if err != nil {
		return "", err
	}
	now, err := configs.Current(ctx, s.Backend, true)
	if err != nil {
		return "", err
	}
	found, partial := s.match(ctx, &now, query)
	var names []string
	for _, p := range found.reservations {
		names = append(names, search.Fold(p.name()))
	}
	if len(names) == 0 {
		for i := range found.leases {
			names = append(names, search.Fold(found.leases[i].Hostname))
		}
	}
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(n string) bool { return n == "" })
	if len(names) == 0 && len(found.messages) == 0 {
		if similar := s.candidates(ctx, &now, found, partial, api.CandidatesMax+1); len(similar) > 0 {
			return "", api.ErrField("key", "%.80q is not a whole name: did you mean %s?", name,
				describeCandidates(similar))
		}
	}
	switch {
	case len(names) == 0 || slices.Contains(names, search.Fold(name)):
		return name, nil
	case len(names) == 1:
		return names[0], nil
	}
	return "", api.ErrField("key", "%.80q matches several devices: use one of %s", name,
		api.Candidates(names, func(n string) string { return n }))
}

// errReservedElsewhere returns the error for a device that has only reservations outside subnet.
func errReservedElsewhere(name, subnet string, all []*adminv1.Reservation,
	update *adminv1.UpdateReservationRequest,
) error {
	remedy := "correct or omit the subnet"
	if update.GetReservation().GetAddress() != "" {
		remedy = "omit the subnet, because the address alone (dhcpctl: --address) moves the reservation"
	}
	return api.ErrNotFound("reservation", name, fmt.Sprintf("this device is reserved in %s, not in %s: %s",
		api.Candidates(all, (*adminv1.Reservation).GetSubnet), subnet, remedy))
}

// meantBy narrows the reservations of a device with one address in each IP version to the one that update
// begins with.
func meantBy(update *adminv1.UpdateReservationRequest, all []*adminv1.Reservation) []*adminv1.Reservation {
	isIPv6 := func(r *adminv1.Reservation) bool { return strings.Contains(r.GetAddress(), ":") }
	if len(all) != 2 || isIPv6(all[0]) == isIPv6(all[1]) ||
		all[0].GetAddress() == "" || all[1].GetAddress() == "" {
		return all
	}
	wanted := update.GetReservation()
	moves := wanted.GetAddress() != "" && slices.Contains(update.GetUpdateMask().GetPaths(), "address")
	oneCard := slices.ContainsFunc(all[0].GetHardware(), func(card string) bool {
		return slices.Contains(all[1].GetHardware(), card)
	})
	if moves || oneCard && reservations.ConcernsDevice(update) {
		return slices.DeleteFunc(all, func(r *adminv1.Reservation) bool { return isIPv6(r) != isIPv6(wanted) })
	}
	return all
}

// keyOf returns a key that identifies a reservation in its subnet.
func keyOf(r *adminv1.Reservation) string {
	first := func(mark string, values []string) string {
		if len(values) == 0 {
			return ""
		}
		if strings.HasPrefix(values[0], reservationapi.DUIDMark) {
			return values[0]
		}
		return mark + values[0]
	}
	return cmp.Or(r.GetAddress(), r.GetPrefix(), first("", r.GetHardware()), first("id:", r.GetClientId()),
		first("circuit-id:", r.GetCircuitId()), first("remote-id:", r.GetRemoteId()),
		first("relay-id:", r.GetRelayId()), first("class:", r.GetClass()))
}

// problemsNamed is the number of refused devices that an error names.
const problemsNamed = 10

// ReserveDevices creates the missing reservations of devices, and labels all their reservations.
func (s *Service) ReserveDevices(ctx context.Context, req *adminv1.ReserveDevicesRequest,
) (*adminv1.ReserveDevicesResponse, error) {
	if n := len(req.GetDevices()); n == 0 || n > api.PageSizeMax {
		return nil, api.ErrField("devices", "%d devices: give 1 to %d", n, api.PageSizeMax)
	}
	if err := s.Barrier(ctx); err != nil {
		return nil, err
	}
	r, err := s.roster(ctx)
	if err != nil {
		return nil, err
	}
	found, err := r.find("devices", (*roster).presentAs, req.GetDevices()...)
	if err != nil {
		return nil, err
	}
	changes, seen := &adminv1.ChangeReservationsRequest{ValidateOnly: true}, map[int32]bool{}
	var names, problems []string // names has the device of each change
	for i := range found {
		d := &found[i]
		if seen[d.start] {
			continue
		}
		seen[d.start] = true
		own, why := s.changesFor(r, d, req.GetLabels())
		if why != "" {
			problems = append(problems, cmp.Or(d.name, d.key())+" "+why)
		}
		changes.Changes = append(changes.Changes, own...)
		names = append(names, slices.Repeat([]string{cmp.Or(d.name, d.key())}, len(own))...)
	}
	resp := &adminv1.ChangeReservationsResponse{}
	if len(names) > 0 {
		resp, err = s.Records.ChangeReservations(ctx, changes)
	}
	for _, p := range resp.GetProblems() {
		why := strings.Replace(p.GetText(), storage.SpecifyAddress,
			"add a reservation with an address outside the pools", 1)
		problems = append(problems, names[p.GetIndex()]+": "+why)
	}
	if more := len(problems) - problemsNamed; more > 0 {
		problems = append(problems[:problemsNamed], fmt.Sprint("and ", more, " more"))
	}
	if len(problems) > 0 {
		return nil, api.ErrField("devices", "%s", strings.Join(problems, "; "))
	}
	if changes.ValidateOnly = false; err == nil && len(names) > 0 && !req.GetValidateOnly() {
		resp, err = s.Records.ChangeReservations(ctx, changes)
	}
	return &adminv1.ReserveDevicesResponse{
		Reservations: resp.GetReservations(), Warnings: resp.GetWarnings(),
	}, err
}

// changesFor returns the changes after which a device has a reservation with these labels, or why not.
func (s *Service) changesFor(r *roster, d *summary, labels map[string]string,
) (changes []*adminv1.ReservationChange, why string) {
	if s.isSeveral(r, d) {
		return nil, "shares its hardware address with another running device: use dhcpctl lease reserve for " +
			"each address, and then change each reservation by its address"
	}
	sub, here := r.subnet(d), false
	for _, own := range s.reservationsOf(r, d) {
		prefix, err := netip.ParsePrefix(own.GetSubnet())
		here = here || err != nil || sub == nil || sub.Link.Contains(prefix.Addr()) ||
			sub.Link.Twin != nil && sub.Link.Twin.Contains(prefix.Addr()) // A global reservation has no prefix.
		wanted := map[string]string{}
		maps.Copy(wanted, own.GetLabels())
		if maps.Copy(wanted, labels); maps.Equal(wanted, own.GetLabels()) {
			continue
		}
		if own.GetNumber() == 0 {
			return nil, "is reserved in the configuration file, which has no labels: leave this device out"
		}
		own.Labels, own.Options, own.Options6 = wanted, nil, nil // The record keeps its options.
		changes = append(changes, &adminv1.ReservationChange{Reservation: own})
	}
	if here {
		return changes, ""
	} else if sub == nil {
		return nil, "is in no configured subnet: add its subnet first"
	}
	made := &adminv1.Reservation{Subnet: sub.Prefix.String(), Name: d.name, Labels: labels}
	switch {
	case len(d.hardware()) == lease.GUIDLen && !r.now.Compiled.ReadsGUIDs():
		made.ClientId = []string{hex.EncodeToString(lease.GUIDKey(d.hardware()).Identifier())}
	case d.hardware() != "":
		made.Hardware = []string{d.key()}
	default:
		made.ClientId = []string{strings.TrimPrefix(d.key(), "id:")}
	}
	if d.state == adminv1.DeviceState_DEVICE_STATE_WITH_ADDRESS && d.place.bits == 0 {
		made.Address = d.place.addr.String()
	}
	chosen := made.GetAddress() == ""
	return append(changes, &adminv1.ReservationChange{Reservation: made, ChooseAddress: chosen}), ""
}
