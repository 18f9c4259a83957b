package keaapi

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
)

// globalSubnet is the admin API's subnet name for reservations that belong to no subnet.
const globalSubnet = "global"

// host is a reservation in Kea's model, which has exactly one identifier. A reservation with several
// identifiers becomes several hosts.
type host struct {
	*adminv1.Reservation
	kind   string              // Kea's name for the identifier type
	digits string              // the identifier in hexadecimal
	key    string              // the reservation's key in the admin API
	alone  bool                // whether the reservation has no other identifier
	file   *config.Reservation // nil for a record
	conf   *configuration
	subnet uint32 // subnet ID; 0 for a global reservation
}

// hostKey lets the admin API skip the reservations that a command does not name, so that one host costs the
// same at any site. The API compares more loosely than Kea. The zero hostKey skips nothing.
type hostKey struct {
	address  netip.Addr
	digits   string // of an identifier
	hostname string
}

// hosts returns the reservations of one IP version that the arguments admit, in one subnet or in all. It
// omits reservations that match only by class or by several relay agent sub-options, because Kea cannot
// express them.
func (s *server) hosts(ctx context.Context, q *query, subnet string, by hostKey) (out []host, err error) {
	req := &adminv1.ListReservationsRequest{
		Subnet: subnet, PageSize: pageMax, Identifier: by.digits, Hostname: by.hostname,
	}
	if by.address.IsValid() {
		req.Address = by.address.WithZone("").String()
	}
	for more := true; more; more = req.PageToken != "" {
		page, err := s.reservations.ListReservations(ctx, req)
		if err != nil {
			return nil, err
		}
		for _, r := range page.GetReservations() {
			out = append(out, hostsOf(r, q.v6)...)
		}
		req.PageToken = page.GetNextPageToken()
	}
	conf, err := s.configuration(ctx)
	if err != nil {
		return nil, err
	}
	known, err := s.numbers(ctx)
	if err != nil {
		return nil, err
	}
	for i := range out {
		h := &out[i]
		if h.conf, h.subnet = conf, known.of(h.GetSubnet()); h.GetNumber() == 0 {
			h.file = conf.hosts[fileKey(h.GetSubnet(), h.Reservation)]
		}
	}
	only := q.filter(hostFields)
	return slices.DeleteFunc(out, func(h host) bool { return !only.admits(h.fields) }), nil
}

// fields returns the fields that identify a host.
func (h *host) fields() object {
	o := object{
		h.kind: h.digits, "subnet-id": h.subnet, "ip-address": h.GetAddress(), "prefixes": h.GetPrefix(),
		"hostname": h.GetHostname(),
	}
	if h.file != nil {
		if i := nameIndex(h.file, h.kind, h.digits); i >= 0 && i < len(h.file.Hostnames) {
			o["hostname"] = h.file.Hostnames[i]
		}
	}
	return o
}

// hostsOf converts a reservation into Kea hosts. It returns none if the reservation is for the other IP
// version.
func hostsOf(r *adminv1.Reservation, v6 bool) []host {
	// A global reservation without an address applies to both versions.
	place := r.GetSubnet() + r.GetAddress() + r.GetPrefix()
	if place != globalSubnet && isIPv6(place) != v6 {
		return nil
	}
	out := slices.DeleteFunc(allHostsOf(r), func(h host) bool {
		return v6 && (h.kind == "client-id" || h.kind == "circuit-id")
	})
	for i := range out {
		out[i].alone = len(out) == 1
	}
	return out
}

// allHostsOf returns a host for each identifier of r that Kea can express.
func allHostsOf(r *adminv1.Reservation) (out []host) {
	add := func(kind, digits, key string) {
		out = append(out, host{Reservation: r, kind: kind, digits: digits, key: key})
	}
	for _, hw := range r.GetHardware() {
		add("hw-address", digitsOf(hw), hw)
	}
	for _, id := range r.GetClientId() {
		if duid, ok := strings.CutPrefix(id, reservationapi.DUIDMark); ok {
			add("duid", duid, id)
		} else {
			add("client-id", id, "id:"+id)
		}
	}
	if len(r.GetRemoteId())+len(r.GetRelayId()) == 0 {
		for _, id := range r.GetCircuitId() {
			add("circuit-id", id, "circuit-id:"+id)
		}
	}
	return out
}

// bySubnet groups the objects of hosts by subnet ID.
func bySubnet(hosts []host, v6 bool) map[uint32][]object {
	out := make(map[uint32][]object)
	for i := range hosts {
		id := hosts[i].subnet
		out[id] = append(out[id], hosts[i].object(v6))
	}
	return out
}

// hostAlone returns a host as a standalone object, which includes its subnet ID.
func (q *query) hostAlone(h *host) object {
	o := h.object(q.v6)
	o["subnet-id"] = h.subnet
	return o
}

// hostsFound returns an answer with the wanted hosts.
func hostsFound(q *query, hosts []host, err error, wanted func(*host) bool) (answer, error) {
	list := []object{}
	for i := range hosts {
		if wanted(&hosts[i]) {
			list = append(list, q.hostAlone(&hosts[i]))
		}
	}
	text := fmt.Sprintf("%d %s host(s) found.", len(list), q.family())
	return found(len(list), text, object{"hosts": list}), err
}

// scope converts the argument subnet-id into the admin API's subnet name.
func (s *server) scope(ctx context.Context, q *query) (string, error) {
	if id, err := q.number("subnet-id"); err == nil && id == 0 {
		return globalSubnet, nil
	}
	sub, err := s.subnetNamed(ctx, q)
	return sub.GetPrefix(), err
}

// hostsNamed returns the hosts in the subnet of the optional argument subnet-id, or all hosts.
func (s *server) hostsNamed(ctx context.Context, q *query, by hostKey) ([]host, error) {
	if !q.has("subnet-id") {
		return s.hosts(ctx, q, "", by)
	}
	in, err := s.scope(ctx, q)
	if err != nil {
		return nil, err
	}
	return s.hosts(ctx, q, in, by)
}

// reservationsOfSubnet answers reservation-get-all.
func (s *server) reservationsOfSubnet(ctx context.Context, q *query) (answer, error) {
	if q.arguments == nil {
		return answer{}, noArguments
	}
	in, err := s.scope(ctx, q)
	if err != nil {
		return answer{}, err
	}
	hosts, err := s.hosts(ctx, q, in, hostKey{})
	return hostsFound(q, hosts, err, func(*host) bool { return true })
}

// reservationPage answers reservation-get-page. A host's number is its index in the list. In Kea, source 0 is
// the configuration, and programs change only the hosts in the other sources, its databases. Here every host
// appears in the configuration and can be changed, so each source has all hosts, and paging never moves to
// another source.
func (s *server) reservationPage(ctx context.Context, q *query) (answer, error) {
	if q.arguments == nil {
		return answer{}, noArguments
	}
	limit, err := q.number("limit")
	if err != nil {
		return answer{}, err
	}
	var from, source uint32
	for name, to := range map[string]*uint32{"from": &from, "source-index": &source} {
		if q.has(name) {
			if *to, err = q.number(name); err != nil {
				return answer{}, err
			}
		}
	}
	hosts, err := s.hostsNamed(ctx, q, hostKey{})
	if err != nil {
		return answer{}, err
	}
	hosts = hosts[min(int(from), len(hosts)):]
	hosts = hosts[:min(int(limit), len(hosts))]
	a, err := hostsFound(q, hosts, nil, func(*host) bool { return true })
	said := a.Arguments.(object)
	said["count"] = len(hosts)
	if len(hosts) > 0 {
		said["next"] = object{"source-index": source, "from": int(from) + len(hosts)}
	}
	return a, err
}

// reservationsByHostname answers reservation-get-by-hostname.
func (s *server) reservationsByHostname(ctx context.Context, q *query) (answer, error) {
	name, err := q.text("hostname")
	if err != nil {
		return answer{}, err
	}
	hosts, err := s.hostsNamed(ctx, q, hostKey{hostname: canonicalText("hostname", name)})
	return hostsFound(q, hosts, err, func(h *host) bool {
		return slices.Equal(canonical("hostname", h.fields()["hostname"]), canonical("hostname", name))
	})
}

// reservationsByAddress answers reservation-get-by-address.
func (s *server) reservationsByAddress(ctx context.Context, q *query) (answer, error) {
	address, err := q.address()
	if err != nil {
		return answer{}, err
	}
	hosts, err := s.hostsNamed(ctx, q, hostKey{address: address})
	return hostsFound(q, hosts, err, func(h *host) bool { return h.GetAddress() == address.String() })
}

// reservationsByID answers reservation-get-by-id.
func (s *server) reservationsByID(ctx context.Context, q *query) (answer, error) {
	named, err := q.identifier()
	if err != nil {
		return answer{}, err
	}
	hosts, err := s.hosts(ctx, q, "", hostKey{digits: named.digits})
	return hostsFound(q, hosts, err, named.sameIdentifier)
}

// identifier returns a host that has only the identifier in the arguments.
func (q *query) identifier() (h host, err error) {
	h.kind, err = q.text("identifier-type")
	if err != nil {
		return h, err
	}
	h.digits, err = q.octets("identifier")
	return h, err
}

func (h *host) sameIdentifier(o *host) bool { return h.kind == o.kind && h.digits == o.digits }

// identifies reports whether the arguments have an identifier of that kind, as a host has it.
func (q *query) identifies(kind string) bool { return len(canonical(kind, q.arguments[kind])) > 0 }

// findHost returns the host that the arguments identify in a subnet, by address or identifier, or nil if
// there is none.
func (s *server) findHost(ctx context.Context, q *query) (*host, error) {
	if q.arguments == nil {
		return nil, noArguments
	}
	in, err := s.scope(ctx, q)
	if err != nil {
		return nil, err
	}
	var is func(*host) bool
	var by hostKey
	kind := slices.IndexFunc(identifierKinds(), q.identifies)
	switch {
	case q.has("ip-address"):
		by.address, err = q.address()
		is = func(h *host) bool { return h.GetAddress() == by.address.String() }
	case !q.has("identifier") && kind >= 0:
		// The arguments are a whole host, and hosts compares them, even a list of identifiers.
		by.digits, _ = q.octets(identifierKinds()[kind])
		is = func(*host) bool { return true }
	default:
		var named host
		named, err = q.identifier()
		by.digits = named.digits
		is = named.sameIdentifier
	}
	if err != nil {
		return nil, err
	}
	hosts, err := s.hosts(ctx, q, in, by)
	if i := slices.IndexFunc(hosts, func(h host) bool { return is(&h) }); i >= 0 {
		return &hosts[i], nil
	}
	return nil, err
}

// reservation answers reservation-get.
func (s *server) reservation(ctx context.Context, q *query) (answer, error) {
	h, err := s.findHost(ctx, q)
	if err != nil {
		return answer{}, err
	}
	if h == nil {
		return answer{Result: empty, Text: "Host not found."}, nil
	}
	return answer{Text: "Host found.", Arguments: q.hostAlone(h)}, nil
}

// deleteReservation answers reservation-del.
func (s *server) deleteReservation(ctx context.Context, q *query) (answer, error) {
	h, err := s.findHost(ctx, q)
	if err != nil {
		return answer{}, err
	}
	if h == nil {
		return answer{Result: empty, Text: "Host not deleted (not found)."}, nil
	}
	if err := s.checkAdditions(ctx); err != nil {
		return answer{}, err
	}
	if !h.alone && q.filter(hostFields)["ip-address"] == nil {
		return answer{}, fmt.Errorf("the reservation of %s has several identifiers: delete it by its "+
			"ip-address, or remove one identifier with dhcpctl reservation update", h.key)
	}
	if h.inBoth() && h.hasSettings(!q.v6) {
		return s.deletePart(ctx, q, h)
	}
	key, err := s.keyOf(ctx, h)
	if err != nil {
		return answer{}, err
	}
	d, err := s.describedHost(ctx, q.v6, h)
	if err != nil {
		return answer{}, err
	}
	_, err = s.reservations.DeleteReservation(ctx, &adminv1.DeleteReservationRequest{
		Key: key, Subnet: h.GetSubnet(), Comment: "reservation-del",
	})
	if d != nil { // After an error, the host may be deleted too.
		s.deleted.remember(d)
	}
	return answer{Text: "Host deleted."}, err
}

// checkAdditions returns an error while the feature level is too low to add hosts. Stork edits a host by
// deleting and adding it, so a deletion would lose the host.
func (s *server) checkAdditions(ctx context.Context) error {
	if s.addsHosts.Load() {
		return nil
	}
	now, err := s.cluster.GetStatus(ctx, &adminv1.GetStatusRequest{})
	if err != nil {
		return err
	}
	if now.GetLevel() < feature.AddedHosts {
		return fmt.Errorf("the host is not deleted, because it could not be added again at feature level %d: "+
			"run dhcpctl cluster upgrade finalize, or use dhcpctl reservation delete", now.GetLevel())
	}
	s.addsHosts.Store(true)
	return nil
}

// keyOf returns the key with which the admin API finds h. A host in the configuration can share its address
// or its identifier with a record, which the API finds first. So a dry run tests each key.
func (s *server) keyOf(ctx context.Context, h *host) (string, error) {
	first := cmp.Or(h.GetAddress(), h.key)
	if h.GetNumber() != 0 {
		return first, nil
	}
	for _, key := range [...]string{first, h.key} {
		found, err := s.reservations.DeleteReservation(ctx, &adminv1.DeleteReservationRequest{
			Key: key, Subnet: h.GetSubnet(), ValidateOnly: true,
		})
		if err != nil || found.GetReservation().GetNumber() == 0 {
			return key, err
		}
	}
	return "", fmt.Errorf("%s is reserved both in and outside the configuration file: first delete the "+
		"reservation outside the file, with dhcpctl reservation delete", first)
}
