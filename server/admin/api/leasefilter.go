package api

import (
	"cmp"
	"context"
	"encoding/hex"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// LeaseFilter selects leases.
type LeaseFilter struct {
	places   []netip.Prefix // sorted; empty: all addresses
	Statuses []adminv1.LeaseStatus
	Search   Search
	Hostname string // "": all names
	client   ClientSelector
}

// leaseRequest has the fields that all requests for leases share.
type leaseRequest interface {
	GetSubnet() string
	GetSearch() string
}

// FilterFor builds the filter for a request.
func (b Backend) FilterFor(req leaseRequest, family adminv1.AddressFamily, client string,
) (f LeaseFilter, err error) {
	f.Search = SearchFor(req.GetSearch())
	if client != "" {
		if f.client, err = ParseClient("client", client); err != nil {
			return f, err
		}
	}
	var only netip.Prefix
	switch family {
	case adminv1.AddressFamily_ADDRESS_FAMILY_UNSPECIFIED:
	case adminv1.AddressFamily_ADDRESS_FAMILY_IPV4:
		only = netip.PrefixFrom(netip.IPv4Unspecified(), 0)
	case adminv1.AddressFamily_ADDRESS_FAMILY_IPV6:
		only = netip.PrefixFrom(netip.IPv6Unspecified(), 0)
	default:
		return f, ErrField("family", "%d is not an address family: leave it out to get both IPv4 and IPv6", family)
	}
	if req.GetSubnet() == "" {
		if only.IsValid() {
			f.places = []netip.Prefix{only}
		}
		return f, nil
	}
	subnet, err := ParsePrefix("subnet", req.GetSubnet())
	if err != nil {
		return f, err
	}
	if only.IsValid() && !only.Contains(subnet.Addr()) {
		return f, ErrField("family", "%s belongs to the other IP version: leave out either family or subnet",
			subnet)
	}
	f.places = b.placesOf(subnet)
	return f, nil
}

// placesOf returns the prefixes that contain a subnet's leases: its own prefix and those of its delegating
// pools.
func (b Backend) placesOf(subnet netip.Prefix) []netip.Prefix {
	places := []netip.Prefix{subnet}
	b.Cluster.Read(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		if s, ok := v.Config().Subnet(subnet); ok {
			for _, d := range s.Delegating() {
				places = append(places, d.Prefix)
			}
		}
	})
	slices.SortFunc(places, netip.Prefix.Compare)
	return places
}

// Has reports whether a is in one of the filter's prefixes.
func (f *LeaseFilter) Has(a netip.Addr) bool {
	in := func(p netip.Prefix) bool { return p.Contains(a) }
	return len(f.places) == 0 || slices.ContainsFunc(f.places, in)
}

// Match reports whether a lease matches the filter.
func (f *LeaseFilter) Match(l *lease.Lease, out *adminv1.Lease) bool {
	if len(f.Statuses) > 0 && !slices.Contains(f.Statuses, out.GetStatus()) || !f.names(l) {
		return false
	}
	return f.Search.In(out.GetAddress(), out.GetClient(), out.GetHardwareAddress(), out.GetHostname(),
		out.GetCircuitId(), out.GetRemoteId(), out.GetVendorClass(), out.GetReservationName())
}

// names reports whether l has the client and the host name of f.
func (f *LeaseFilter) names(l *lease.Lease) bool {
	return f.client.Is(l) && (f.Hostname == "" || strings.EqualFold(l.Hostname, f.Hostname))
}

// signatures returns signatures of which each matching lease has one, or none if any lease can match.
func (f *LeaseFilter) signatures() (all lease.Signatures) {
	if k := f.client.Key; k != "" {
		all.Add(lease.OctetsSignature(cmp.Or(k.DUID(), string(k))))
	}
	if f.client.Hardware != "" {
		all.Add(lease.OctetsSignature(f.client.Hardware))
	}
	ascii := utf8.RuneCountInString(f.Hostname) == len(f.Hostname) // A signature ignores only the case of ASCII.
	if len(all) == 0 && f.Hostname != "" && ascii {
		all.Add(lease.NameSignature(f.Hostname))
	}
	return all
}

// Seek returns the leases in the prefixes of f, as Walk does. It may skip leases that do not match f.
func (b Backend) Seek(ctx context.Context, f *LeaseFilter, from netip.Addr) iter.Seq[lease.Lease] {
	signatures := f.signatures()
	in := func(p netip.Prefix) iter.Seq[lease.Lease] {
		if len(signatures) > 0 {
			return b.Sift(ctx, &signatures, p, from)
		}
		return b.Walk(ctx, p, from)
	}
	places := f.places
	if len(places) == 0 {
		places = []netip.Prefix{{}}
	}
	return func(yield func(lease.Lease) bool) {
		for _, p := range places {
			for l := range in(p) {
				if f.names(&l) && !yield(l) {
					return
				}
			}
		}
	}
}

// ClientSelector selects a client by its Key, which may identify a whole machine, or by its hardware address
// regardless of the Key. The zero value matches all clients.
type ClientSelector struct {
	Key      lease.Key
	Hardware string // a hardware address or a GUID, as raw octets
}

// Is reports whether l belongs to the selected client. The zero selector matches every lease.
func (c *ClientSelector) Is(l *lease.Lease) bool {
	return *c == ClientSelector{} || c.Key != "" && l.Client.Is(c.Key) ||
		c.Hardware != "" && lease.IsCard(c.Hardware, l.Client, l.CHAddr)
}

// clientForms lists the accepted ways to name a client, for error messages.
const clientForms = "give a hardware address (02:67:00:00:00:01), a DUID (duid:00030001026700000001), or a " +
	"client as shown in lists (id:01026700000001)"

// duidTypeLen is the length of a DUID's type, in octets. The first octet of all defined types is 0
// (RFC 9915 §11.1).
const duidTypeLen = 2

// ParseWholeClient is like ParseClient, but it does not take the first octets of a hardware address for a
// short DUID.
func ParseWholeClient(text string) (ClientSelector, bool) {
	const hardwareLen = 6
	c, err := ParseClient("", text)
	short := c.Key.DUID() != "" && len(c.Key.DUID()) < hardwareLen
	if err != nil || short && !strings.Contains(text, reservationapi.DUIDMark) {
		return ClientSelector{}, false
	}
	return c, true
}

// ParseClient parses a client's Key, a DUID, or a hardware address. A DUID matches all clients on a machine,
// and a hardware address matches every client that used it.
func ParseClient(field, text string) (c ClientSelector, err error) {
	text = textfile.Trim(text)
	if duid, ok := strings.CutPrefix(text, reservationapi.DUIDMark); ok && !strings.Contains(duid, "/") {
		octets, err := config.ParseDUID(duid)
		if err != nil {
			return c, ErrField(field, "%v", err)
		}
		text = reservationapi.DUIDMark + hex.EncodeToString(octets)
	}
	for _, form := range []string{"id:", "hw:", reservationapi.DUIDMark} {
		if strings.HasPrefix(text, form) {
			if c.Key, err = lease.ParseKey(text); err != nil {
				return c, ErrField(field, "%v", err)
			}
			return c, nil
		}
	}
	if b, ok := ParseHardware(text); ok && len(b) != lease.GUIDLen {
		return ClientSelector{lease.HardwareKey(Ethernet, b), string(b)}, nil
	} else if ok {
		c.Hardware = string(b)
	}
	if duid, err := config.ParseDUID(text); err == nil && len(duid) > duidTypeLen && duid[0] == 0 {
		c.Key = lease.DUIDKey(duid)
		if guid, ok := config.ParseGUID(text); ok { // Many GUIDs begin like a DUID, so both are selected.
			c.Hardware = string(guid)
		}
	}
	if c != (ClientSelector{}) {
		return c, nil
	}
	return c, ErrField(field, "%q is not a client: %s", text, clientForms)
}
