package keaapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/lease"
)

// pageMax is the maximum page size of the admin API for leases.
const pageMax = 5000

// Kea's lease states.
const (
	stateAssigned = 0
	stateDeclined = 1
)

// kept returns the statuses of the leases that Kea would also have. Kea forgets clients whose lease has
// ended.
func kept() []adminv1.LeaseStatus {
	return []adminv1.LeaseStatus{
		adminv1.LeaseStatus_LEASE_STATUS_BOUND, adminv1.LeaseStatus_LEASE_STATUS_DECLINED,
	}
}

// leaseObject returns a lease in Kea's format. Its lifetime runs from the client's last message in the log to
// the end of the booking, because until then the client may have renewed without a log entry.
func leaseObject(l *adminv1.Lease, known *numbers) object {
	address, length, isPrefix := strings.Cut(l.GetAddress(), "/")
	heard, end, state := l.GetLastTime().GetSeconds(), l.GetBookedTime().GetSeconds(), stateAssigned
	if l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_DECLINED {
		end, state = l.GetReusableTime().GetSeconds(), stateDeclined
	}
	lifetime := min(max(end-heard, 1), math.MaxUint32-1)
	if l.GetPermanent() {
		lifetime = math.MaxUint32
	}
	o := object{
		"ip-address": address, "subnet-id": known.of(l.GetSubnet()), "hostname": l.GetHostname(), "state": state,
		"cltt": heard, "valid-lft": lifetime, "fqdn-fwd": false, "fqdn-rev": false,
	}
	if l.GetHardwareAddress() != "" {
		o["hw-address"] = l.GetHardwareAddress()
	}
	if !isIPv6(address) {
		if id, ok := strings.CutPrefix(l.GetClient(), "id:"); ok {
			o["client-id"] = withColons(id)
		}
		return o
	}
	o["duid"], o["iaid"], o["preferred-lft"], o["type"] = withColons(l.GetDuid()), l.GetIaid(), lifetime, "IA_NA"
	if isPrefix {
		o["type"], o["prefix-len"] = "IA_PD", numberIn(length)
	}
	return o
}

// numberIn converts decimal digits to a number.
func numberIn(digits string) (n int) {
	for _, d := range digits {
		n = n*10 + int(d-'0')
	}
	return n
}

// list returns the leases that match a request, and that the arguments admit.
func (s *server) list(ctx context.Context, q *query, req *adminv1.ListLeasesRequest,
) iter.Seq2[*adminv1.Lease, error] {
	if req.Statuses == nil {
		req.Statuses = kept()
	}
	req.PageSize = cmp.Or(req.GetPageSize(), pageMax)
	req.Family = adminv1.AddressFamily_ADDRESS_FAMILY_IPV4
	if q.v6 {
		req.Family = adminv1.AddressFamily_ADDRESS_FAMILY_IPV6
	}
	return func(yield func(*adminv1.Lease, error) bool) {
		admits, err := s.leaseFilter(ctx, q)
		if err != nil {
			yield(nil, err)
			return
		}
		for more := true; more; more = req.PageToken != "" {
			page, err := s.leases.ListLeases(ctx, req)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, l := range page.GetLeases() {
				if admits(l) && !yield(l, nil) {
					return
				}
			}
			req.PageToken = page.GetNextPageToken()
		}
	}
}

// leaseFilter returns a predicate for the leases that the arguments admit.
func (s *server) leaseFilter(ctx context.Context, q *query) (func(*adminv1.Lease) bool, error) {
	only, known := q.filter(leaseFields), &numbers{}
	var err error
	if only["subnet-id"] != nil {
		known, err = s.numbers(ctx)
	}
	return func(l *adminv1.Lease) bool {
		return only.admits(func() object { return leaseObject(l, known) })
	}, err
}

// leasesFound returns an answer that streams the leases.
func (s *server) leasesFound(ctx context.Context, q *query, all iter.Seq2[*adminv1.Lease, error],
) (answer, error) {
	known, err := s.numbers(ctx)
	return answer{leases: &leaseList{family: q.family(), numbers: known, all: all}}, err
}

// allLeases answers lease4-get-all and lease6-get-all.
func (s *server) allLeases(ctx context.Context, q *query) (answer, error) {
	if !q.has("subnets") {
		return s.leasesFound(ctx, q, s.list(ctx, q, &adminv1.ListLeasesRequest{}))
	}
	numbers, ok := q.arguments["subnets"].([]any)
	if !ok {
		return answer{}, errors.New("'subnets' parameter must be a list")
	}
	var parts []iter.Seq2[*adminv1.Lease, error]
	for _, n := range numbers {
		id, ok := numberOf(n)
		if !ok {
			return answer{}, errors.New("listed subnet identifiers must be numbers")
		}
		sub, err := s.subnetOf(ctx, q, id)
		if err != nil {
			return answer{}, err
		}
		if sub != nil {
			parts = append(parts, s.list(ctx, q, &adminv1.ListLeasesRequest{Subnet: sub.GetPrefix()}))
		}
	}
	return s.leasesFound(ctx, q, func(yield func(*adminv1.Lease, error) bool) {
		for _, part := range parts {
			for l, err := range part {
				if !yield(l, err) {
					return
				}
			}
		}
	})
}

// leasePage answers lease4-get-page and lease6-get-page with a limited number of leases after an address.
// That address need not have a lease.
func (s *server) leasePage(ctx context.Context, q *query) (answer, error) {
	if q.arguments == nil {
		return answer{}, fmt.Errorf("no parameters specified for the %s command", q.name)
	}
	from, err := q.text("from")
	if err != nil {
		return answer{}, err
	}
	if !q.has("limit") {
		return answer{}, errors.New("'limit' parameter not specified")
	}
	limit, err := q.number("limit")
	if err != nil {
		return answer{}, err
	}
	if limit == 0 {
		return answer{}, errors.New("page size of retrieved leases must not be 0")
	}
	after, err := netip.ParseAddr(from)
	places := behind(after)
	if from == "start" {
		places = []netip.Prefix{{}}
	} else if err != nil || after.Is6() != q.v6 {
		return answer{}, fmt.Errorf("'from' parameter value is neither 'start' keyword nor a valid %s address",
			q.family())
	}
	a, err := s.leasesFound(ctx, q, s.first(ctx, q, int(limit), places))
	a.leases.counted = true
	return a, err
}

// first returns up to limit leases in the given prefixes. The zero prefix matches all leases.
func (s *server) first(ctx context.Context, q *query, limit int, places []netip.Prefix,
) iter.Seq2[*adminv1.Lease, error] {
	return func(yield func(*adminv1.Lease, error) bool) {
		n := 0
		for _, place := range places {
			req := &adminv1.ListLeasesRequest{PageSize: int32(min(limit-n, pageMax))}
			if place.IsValid() {
				req.Subnet = place.String()
			}
			for l, err := range s.list(ctx, q, req) {
				// For a subnet that delegates prefixes, the API also returns those prefixes, which lie
				// outside it.
				if err == nil && place.IsValid() && !place.Contains(firstAddress(l)) {
					continue
				}
				if n++; !yield(l, err) || n == limit {
					return
				}
			}
		}
	}
}

// firstAddress returns the address of a lease, or the first one of its prefix.
func firstAddress(l *adminv1.Lease) netip.Addr {
	text, _, _ := strings.Cut(l.GetAddress(), "/")
	a, _ := netip.ParseAddr(text) // The API returns only valid addresses.
	return a
}

// behind returns the prefixes that cover all addresses after a, in ascending order.
func behind(a netip.Addr) (out []netip.Prefix) {
	octets := a.AsSlice()
	for bit := a.BitLen() - 1; bit >= 0; bit-- {
		one := byte(0x80) >> (bit % 8)
		if octets[bit/8]&one != 0 {
			continue
		}
		next := append([]byte{}, octets...)
		next[bit/8] |= one
		first, _ := netip.AddrFromSlice(next)
		out = append(out, netip.PrefixFrom(first, bit+1).Masked())
	}
	return out
}

// leasesByState answers lease4-get-by-state and lease6-get-by-state, which exist since Kea 3.1.5.
func (s *server) leasesByState(ctx context.Context, q *query) (answer, error) {
	state, err := q.state()
	if err != nil {
		return answer{}, err
	}
	var id uint32 // 0 selects all subnets, as in Kea.
	if q.has("subnet-id") {
		if id, err = q.number("subnet-id"); err != nil {
			return answer{}, err
		}
	}
	var sub *adminv1.Subnet
	if id != 0 {
		if sub, err = s.subnetOf(ctx, q, id); err != nil {
			return answer{}, err
		}
	}
	if id != 0 && sub == nil || state > stateDeclined { // Ended leases are omitted, as in the other answers.
		return s.leasesFound(ctx, q, func(func(*adminv1.Lease, error) bool) {})
	}
	status := adminv1.LeaseStatus_LEASE_STATUS_BOUND
	if state == stateDeclined {
		status = adminv1.LeaseStatus_LEASE_STATUS_DECLINED
	}
	return s.leasesFound(ctx, q, s.list(ctx, q, &adminv1.ListLeasesRequest{
		Statuses: []adminv1.LeaseStatus{status}, Subnet: sub.GetPrefix(),
	}))
}

// state returns the argument state, which is a number or one of Kea's names.
func (q *query) state() (uint32, error) {
	name, ok := q.arguments["state"].(string)
	if !ok {
		return q.number("state")
	}
	names := []string{"assigned", "declined", "expired-reclaimed", "released", "registered"} // by number
	if i := slices.Index(names, name); i >= 0 || name == "default" {
		return uint32(max(i, stateAssigned)), nil
	}
	return 0, fmt.Errorf("'state' parameter value (%s) is not recognized: use a number, or one of %s", name,
		strings.Join(names, ", "))
}

// declined answers with the declined addresses. Before Kea had the commands by state, programs queried them
// with an empty hardware address or DUID, because Kea clears these fields in declined leases.
func (s *server) declined(ctx context.Context, q *query) (answer, error) {
	q.arguments["state"] = float64(stateDeclined)
	return s.leasesByState(ctx, q)
}

// leasesByHardware answers lease4-get-by-hw-address.
func (s *server) leasesByHardware(ctx context.Context, q *query) (answer, error) {
	if q.arguments["hw-address"] == "" {
		return s.declined(ctx, q)
	}
	digits, err := q.octets("hw-address")
	if err != nil {
		return answer{}, err
	}
	return s.leasesOf(ctx, q, withColons(digits))
}

// leasesByClientID answers lease4-get-by-client-id.
func (s *server) leasesByClientID(ctx context.Context, q *query) (answer, error) {
	digits, err := q.octets("client-id")
	if err != nil {
		return answer{}, err
	}
	return s.leasesOf(ctx, q, "id:"+digits)
}

// leasesByDUID answers lease6-get-by-duid.
func (s *server) leasesByDUID(ctx context.Context, q *query) (answer, error) {
	if q.arguments["duid"] == "0" { // Kea's empty DUID is a single zero octet.
		return s.declined(ctx, q)
	}
	digits, err := q.octets("duid")
	if err != nil {
		return answer{}, err
	}
	return s.leasesOf(ctx, q, duidOf(digits))
}

// duidOf returns the admin API's name for the client with a DUID. It uses the hex: form, because people
// search for arbitrary digits, and digits that look like a hardware address must not cause an error.
func duidOf(digits string) string { return "duid:hex:" + digits }

// leasesOf answers with the leases of a client.
func (s *server) leasesOf(ctx context.Context, q *query, client string) (answer, error) {
	return s.leasesFound(ctx, q, s.list(ctx, q, &adminv1.ListLeasesRequest{Client: client}))
}

// leasesByHostname answers lease4-get-by-hostname and lease6-get-by-hostname.
func (s *server) leasesByHostname(ctx context.Context, q *query) (answer, error) {
	name, err := q.text("hostname")
	if err != nil {
		return answer{}, err
	}
	like := s.list(ctx, q, &adminv1.ListLeasesRequest{Hostname: name})
	return s.leasesFound(ctx, q, func(yield func(*adminv1.Lease, error) bool) {
		for l, err := range like {
			if (err != nil || strings.EqualFold(l.GetHostname(), name)) && !yield(l, err) {
				return
			}
		}
	})
}

// find returns the lease that the arguments identify, by address or by client and subnet, or nil if there is
// none with one of the statuses.
func (s *server) find(ctx context.Context, q *query, statuses ...adminv1.LeaseStatus,
) (*adminv1.Lease, error) {
	if q.arguments == nil {
		return nil, noArguments
	}
	lookUp := s.findByClient
	if q.has("ip-address") {
		lookUp = s.findByAddress
	}
	l, err := lookUp(ctx, q, statuses)
	if err != nil || l == nil {
		return nil, err
	}
	if admits, err := s.leaseFilter(ctx, q); err != nil || !admits(l) {
		return nil, err
	}
	return l, nil
}

// findByAddress returns the lease of an address or a delegated prefix.
func (s *server) findByAddress(ctx context.Context, q *query, statuses []adminv1.LeaseStatus,
) (*adminv1.Lease, error) {
	address, err := q.address()
	if err != nil {
		return nil, err
	}
	// GetLease would also search the history, for a start time that Kea does not have.
	resp, err := s.leases.ListLeases(ctx, &adminv1.ListLeasesRequest{
		Subnet: fmt.Sprintf("%v/%d", address, address.BitLen()), Statuses: statuses,
	})
	return firstOf(resp.GetLeases(), func(l *adminv1.Lease) bool {
		first, _, isPrefix := strings.Cut(l.GetAddress(), "/")
		return first == address.String() && isPrefix == q.wantsPrefix()
	}), err
}

// findByClient returns the first lease of a client in a subnet.
func (s *server) findByClient(ctx context.Context, q *query, statuses []adminv1.LeaseStatus,
) (*adminv1.Lease, error) {
	sub, err := s.subnetNamed(ctx, q)
	if err != nil {
		return nil, err
	}
	kind, err := q.text("identifier-type")
	if err != nil {
		return nil, err
	}
	digits, err := q.octets("identifier")
	if err != nil {
		return nil, err
	}
	var client string
	switch {
	case kind == "duid" && q.v6:
		client = duidOf(digits)
	case kind == "hw-address" && !q.v6:
		client = withColons(digits)
	case kind == "client-id" && !q.v6:
		client = "id:" + digits
	default:
		return nil, keaErrorf("Query by %s is not allowed in %s.", kind, q.family()[2:])
	}
	iaid := uint32(0)
	if q.has("iaid") {
		if iaid, err = q.number("iaid"); err != nil {
			return nil, err
		}
	}
	resp, err := s.leases.ListLeases(ctx, &adminv1.ListLeasesRequest{
		Subnet: sub.GetPrefix(), Client: client, Statuses: statuses,
	})
	return firstOf(resp.GetLeases(), func(l *adminv1.Lease) bool {
		isPrefix := strings.Contains(l.GetAddress(), "/")
		return !q.v6 || l.GetIaid() == iaid && isPrefix == q.wantsPrefix()
	}), err
}

// lease answers lease4-get and lease6-get.
func (s *server) lease(ctx context.Context, q *query) (answer, error) {
	l, err := s.find(ctx, q, kept()...)
	if err != nil {
		return answer{}, err
	}
	if l == nil {
		return answer{Result: empty, Text: "Lease not found."}, nil
	}
	known, err := s.numbers(ctx)
	if err != nil {
		return answer{}, err
	}
	return answer{Text: q.family() + " lease found.", Arguments: leaseObject(l, known)}, nil
}

// deleteLease answers lease4-del and lease6-del. As in Kea, the address is free at once. Unlike in Kea,
// the deletion is refused while a node is not responding.
func (s *server) deleteLease(ctx context.Context, q *query) (answer, error) {
	l, err := s.find(ctx, q, kept()...)
	if err == nil && l == nil { // Kea would have freed a released address, but here it is still booked.
		l, err = s.find(ctx, q, adminv1.LeaseStatus_LEASE_STATUS_RELEASED)
	}
	if err != nil {
		return answer{}, err
	}
	if l == nil {
		return answer{Result: empty, Text: q.family() + " lease not found."}, nil
	}
	_, err = s.leases.DeleteLease(ctx, &adminv1.DeleteLeaseRequest{
		Address: l.GetAddress(), Force: true, ExpectedClient: cmp.Or(l.GetClient(), lease.NoClient),
	})
	return answer{Text: q.family() + " lease deleted."}, err
}

// reclaimLeases answers leases-reclaim, which scripts send to free the addresses of expired leases.
func (s *server) reclaimLeases(context.Context, *query) (answer, error) {
	return answer{Text: "Nothing to reclaim: each address is free as soon as its booking ends."}, nil
}

// wipeLeases refuses lease4-wipe and lease6-wipe.
func (s *server) wipeLeases(_ context.Context, q *query) (answer, error) {
	return answer{}, fmt.Errorf("%s is refused, because clients would keep using addresses that are given "+
		"to other clients: delete the leases of devices that are switched off one by one, with %s", q.name,
		strings.Replace(q.name, "-wipe", "-del", 1))
}
