// Package names determines the DNS names of clients.
//
// Names are not stored, but derived from the leases and the configuration (design/dns.md#names-from-leases).
// Therefore all nodes give the same answers, and a failover is invisible.
//
//	names.go    the name of an address, and the addresses of a name
//	host.go     conflicts between clients that claim the same name
//	device.go   reserved names at addresses that are not reserved
//	rename.go   renewals that change a name
//	boot.go     boots that take a name back
//	list.go     all names in a domain, or of the addresses in a prefix
//	pending.go  the name that a client will get, for the reply to the client
//
// server/dns/zones answers DNS queries. This package is pure.
package names

import (
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// sameNameMax is the maximum number of bound leases with the same name that are compared. If thousands of
// phones use their model name, the name resolves to one of them.
const sameNameMax = 1024

// nameMax is the maximum length of a name without its trailing dot (RFC 1035 §2.3.4).
const nameMax = 253

// Basis holds the data, other than the leases, from which names are derived. It is immutable and may be kept.
type Basis struct {
	config  *config.Compiled
	records *reservation.Book // those that config searches
	clock   lease.Instant
	nodes   []storage.Node // without removed nodes
	devices bool           // see storage.View.NamesDevices
	claims  bool           // the cluster has feature.NameClaims
	routers bool           // the cluster has feature.RoutedNames
}

// BasisOf returns the current Basis.
func BasisOf(v storage.View) *Basis {
	s := basisWith(v, v.Nodes())
	return &s
}

// borrowedBasis is like BasisOf, but the result shares memory with the state, and must not outlast v.
func borrowedBasis(v storage.View) Basis { return basisWith(v, v.NodesInPlace()) }

func basisWith(v storage.View, nodes []storage.Node) Basis {
	if removed := func(n storage.Node) bool { return n.Removed }; slices.ContainsFunc(nodes, removed) {
		nodes = slices.DeleteFunc(slices.Clone(nodes), removed)
	}
	claims := v.Level() >= feature.NameClaims
	routers := v.Level() >= feature.RoutedNames
	return Basis{v.Config(), v.Reservations(), v.Clock(), nodes, v.NamesDevices(), claims, routers}
}

// Nodes returns the members of the cluster. The caller must not modify them.
func (s *Basis) Nodes() []storage.Node { return s.nodes }

// node returns the member with the given name. A node has its name in every domain.
func (s *Basis) node(label string) (storage.Node, bool) {
	for _, n := range s.nodes {
		if config.FirstLabel(n.Name) == label {
			return n, true
		}
	}
	return storage.Node{}, false
}

// counts reports whether l gives its client a name. The name lasts until another client can get the address,
// unless the client wants no name. The serial numbers of the zones follow the same rule (storage/lease).
func (s *Basis) counts(l *lease.Lease) bool {
	return l.Status == lease.Bound && l.Bits == 0 && !l.Unnamed && s.clock < l.FreeFrom()
}

// nameOf returns the name of address a, or "" if it has none. l is the lease of a.
func (s *Basis) nameOf(a netip.Addr, l *lease.Lease, at leaseAt) string {
	for _, n := range s.nodes {
		if slices.Contains(n.Addresses, a) {
			return s.config.NameOf(a, n.Name)
		}
	}
	var name string
	if s.counts(l) {
		name = s.claimed(l, at)
	} else {
		name = s.config.NameOf(a, "")
	}
	_, own := s.node(config.FirstLabel(name)) // The client uses the name of a node.
	if own && len(s.config.ReservedName(name)) == 0 || len(name) > nameMax {
		return ""
	}
	return name
}

// Of returns the name of address a, or "" if it has none.
func Of(v storage.View, a netip.Addr) string {
	l, _ := v.Lease(a)
	s := borrowedBasis(v)
	return s.nameOf(a, &l, v.Lease)
}

// Addresses resolves a label in a client domain; both must be in lower case. A reserved name resolves to its
// address whether the device is on or not. If several clients use a name, the one that claimed it last
// wins: a laptop that leaves its dock uses another network card but the same name.
func Addresses(v storage.View, label, domain string) []netip.Addr {
	return BasisOf(v).addresses(v, label+"."+domain)
}

// AddressesIn is like Addresses, but returns only the IPv4 addresses if is4 is set, and otherwise only the
// IPv6 addresses. exists reports whether the name has an address in any protocol.
func AddressesIn(v storage.View, label, domain string, is4 bool) (found []netip.Addr, exists bool) {
	s := borrowedBasis(v)
	name := label + "." + domain
	inProtocol := func(a netip.Addr) bool { return a.Is4() == is4 }
	all := s.fixed(name)
	if !slices.ContainsFunc(all, inProtocol) { // In the protocol of a fixed address, no lease adds to the name.
		all = s.withClaimed(v, name, all)
	}
	for _, a := range all {
		if inProtocol(a) {
			found = append(found, a)
		}
	}
	return found, len(all) > 0
}

func (s *Basis) addresses(v storage.View, name string) []netip.Addr {
	return s.withClaimed(v, name, s.fixed(name))
}

// withClaimed returns the fixed addresses of a name, followed by those of the leases that win the name.
func (s *Basis) withClaimed(v storage.View, name string, fixed []netip.Addr) []netip.Addr {
	label := config.FirstLabel(name)
	if _, isNode := s.node(label); isNode && len(fixed) > 0 && len(s.config.ReservedName(name)) == 0 {
		return fixed
	}
	all := s.candidates(v, label, sameNameMax)
	var claims []claim
	for i := range all {
		if l := &all[i]; s.counts(l) && !slices.Contains(fixed, l.Addr) && s.claimed(l, v.Lease) == name {
			claims = append(claims, claimOf(name, l))
		}
	}
	return append(slices.Clip(fixed), s.winners(claims)...)
}

// fixed returns the reserved addresses of a name, or a node's addresses. Other clients cannot claim the name.
func (s *Basis) fixed(name string) []netip.Addr {
	out := s.config.ReservedAddresses(name)
	if n, ok := s.node(config.FirstLabel(name)); ok && len(out) == 0 {
		return n.Addresses
	}
	return out
}

// Wanted returns the name that a should have in the DNS, or "", and the client that owns it. forward is true
// if the name also resolves to a; a name that several clients use resolves to the newest. client is empty if
// a has no lease and is named by a reservation or is a node's address.
func Wanted(v storage.View, a netip.Addr) (name string, client lease.Key, forward bool) {
	l, _ := v.Lease(a)
	s := BasisOf(v)
	if name = s.nameOf(a, &l, v.Lease); name == "" {
		return "", "", false
	}
	if s.counts(&l) {
		client = l.Client
	}
	return name, client, slices.Contains(s.addresses(v, name), a)
}
