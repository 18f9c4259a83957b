package keaapi

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// isIPv6 reports whether an address or prefix in text form is IPv6.
func isIPv6(text string) bool { return strings.Contains(text, ":") }

// subnetsOf returns the subnets of one IP version that the arguments admit, sorted by prefix.
func (s *server) subnetsOf(ctx context.Context, q *query) (out []*adminv1.Subnet, err error) {
	req, only := &adminv1.ListSubnetsRequest{}, q.filter(subnetFields)
	for {
		page, err := s.subnets.ListSubnets(ctx, req)
		if err != nil {
			return nil, err
		}
		for _, sub := range page.GetSubnets() {
			if isIPv6(sub.GetPrefix()) == q.v6 && only.admits(func() object { return summaryOf(sub) }) {
				out = append(out, sub)
			}
		}
		if req.PageToken = page.GetNextPageToken(); req.PageToken == "" {
			return out, nil
		}
	}
}

// subnetAt returns the subnet with a prefix, or nil if there is none.
func (s *server) subnetAt(ctx context.Context, prefix string) (*adminv1.Subnet, error) {
	resp, err := s.subnets.GetSubnet(ctx, &adminv1.GetSubnetRequest{Prefix: prefix})
	if code := status.Code(err); code == codes.NotFound || code == codes.InvalidArgument {
		return nil, nil
	}
	return resp.GetSubnet(), err
}

// subnetOf returns the subnet with a Kea ID, or nil if there is none.
func (s *server) subnetOf(ctx context.Context, q *query, id uint32) (*adminv1.Subnet, error) {
	known, err := s.numbers(ctx)
	if err != nil {
		return nil, err
	}
	prefix := known.prefixes[subnetKey{q.v6, id}]
	if prefix == "" && !q.v6 {
		prefix = known.successorOf(id)
		if prefix != "" {
			q.presentIDs = append(q.presentIDs, fmt.Sprint(known.of(prefix)))
		}
	}
	if prefix == "" {
		return nil, nil
	}
	return s.subnetAt(ctx, prefix)
}

// subnetNamed returns the subnet that the argument subnet-id names.
func (s *server) subnetNamed(ctx context.Context, q *query) (*adminv1.Subnet, error) {
	id, err := q.number("subnet-id")
	if err != nil {
		return nil, err
	}
	sub, err := s.subnetOf(ctx, q, id)
	if err == nil && sub == nil {
		err = fmt.Errorf("%s subnet with ID of '%d' is not configured: %s-list shows the IDs, and kea-id "+
			"in the configuration sets the ID of a subnet", q.family(), id, q.subnetWord())
	}
	return sub, err
}

// subnetWord returns Kea's key for subnets of the query's IP version.
func (q *query) subnetWord() string {
	if q.v6 {
		return "subnet6"
	}
	return "subnet4"
}

// summaryOf returns a subnet as subnet4-list shows it.
func summaryOf(sub *adminv1.Subnet) object {
	o := object{"id": sub.GetKeaId(), "subnet": sub.GetPrefix(), "shared-network-name": nil}
	if name := sub.GetSharedNetwork(); name != "" {
		o["shared-network-name"] = name
	}
	return o
}

// subnetList answers subnet4-list and subnet6-list.
func (s *server) subnetList(ctx context.Context, q *query) (answer, error) {
	all, err := s.subnetsOf(ctx, q)
	if err != nil {
		return answer{}, err
	}
	list := []object{}
	for _, sub := range all {
		list = append(list, summaryOf(sub))
	}
	noun := humanize.Plural(len(list), "subnet", "subnets")
	return found(len(list), fmt.Sprintf("%d %s %s found", len(list), q.family(), noun),
		object{"subnets": list}), nil
}

// subnet answers subnet4-get and subnet6-get.
func (s *server) subnet(ctx context.Context, q *query) (answer, error) {
	var sub *adminv1.Subnet
	var missing string
	var err error
	switch {
	case q.has("id"):
		var id uint32
		if id, err = q.number("id"); err == nil {
			sub, err = s.subnetOf(ctx, q, id)
		}
		missing = fmt.Sprintf("No subnet with id %d found", id)
	case q.has("subnet"):
		var prefix string
		if prefix, err = q.text("subnet"); err == nil && isIPv6(prefix) == q.v6 {
			sub, err = s.subnetAt(ctx, prefix)
		}
		missing = "No " + prefix + " subnet found"
	default:
		err = errors.New("'id' or 'subnet' parameter required")
	}
	if err != nil {
		return answer{}, err
	}
	if sub == nil || !q.filter(subnetFields).admits(func() object { return summaryOf(sub) }) {
		return answer{Result: empty, Text: missing}, nil
	}
	hosts, err := s.hosts(ctx, q, sub.GetPrefix(), hostKey{})
	if err != nil {
		return answer{}, err
	}
	conf, err := s.configuration(ctx)
	if err != nil {
		return answer{}, err
	}
	o, err := s.subnetObject(ctx, conf, sub, bySubnet(hosts, q.v6))
	if err != nil {
		return answer{}, err
	}
	return answer{
		Text: fmt.Sprintf("Info about %s subnet %s (id %d) returned", q.family(), sub.GetPrefix(),
			sub.GetKeaId()),
		Arguments: object{q.subnetWord(): []object{o}},
	}, nil
}

// firstOf returns the first wanted element of list, or the zero value.
func firstOf[T any](list []T, wanted func(T) bool) (none T) {
	for _, v := range list {
		if wanted(v) {
			return v
		}
	}
	return none
}

// rangeOf formats an address pool as first-last. Kea does so unless the pool is a prefix. Here the format is
// always used, for programs that expect the hyphen.
func rangeOf(pool string) string {
	if p, err := netip.ParsePrefix(pool); err == nil {
		return p.Addr().String() + "-" + config.LastAddr(p).String()
	}
	if a, err := netip.ParseAddr(pool); err == nil {
		return a.String() + "-" + a.String()
	}
	return pool
}
