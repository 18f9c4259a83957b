// Package names knows which names clients have in the DNS.
//
// Nothing is stored for that: names follow from the leases and the configuration
// (design/dns.md#names-from-leases). So every node answers alike, and a failover is nothing to notice.
//
//	names.go     who has a name
//	host.go      which of several clients with one name has it
//	list.go      all names in a domain, or of the addresses in a prefix
//	prospect.go  which name a client is going to have, for the answer to it
//
// Questions about names are answered by server/names/zones. This package is pure.
package names

import (
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// sameNameMax is how many leases of clients with one name are compared. Where thousands of telephones have
// the name of their model, it finds one of them.
const sameNameMax = 1024

// nameMax is how long a name may be, without the dot at its end (RFC 1035 §2.3.4).
const nameMax = 253

// Basis is what names follow from beside the leases. It is never changed, and may be kept.
type Basis struct {
	config *config.Compiled
	clock  lease.Instant
	nodes  []storage.Node // that were not removed
	// recovers says that the cluster was restored from a backup, and does not know who has renewed since.
	recovers bool
}

// BasisOf returns the present Basis.
func BasisOf(v storage.View) *Basis {
	nodes := slices.DeleteFunc(v.Nodes(), func(n storage.Node) bool { return n.Removed })
	return &Basis{v.Config(), v.Clock(), nodes, v.Recovery() != 0}
}

// Nodes returns the members of the cluster. The caller does not change them.
func (s *Basis) Nodes() []storage.Node { return s.nodes }

// node returns the member of that name: it has its name in every domain.
func (s *Basis) node(label string) (storage.Node, bool) {
	for _, n := range s.nodes {
		if config.FirstLabel(n.Name) == label {
			return n, true
		}
	}
	return storage.Node{}, false
}

// counts says whether l gives its client a name: until another client can get the address, unless the client
// wants none. The serial numbers of the zones follow the same rule (storage/lease).
//
// A restore from a backup cuts all bookings off, without the grace that follows others. Their clients may be
// there all the same, and nobody else gets their addresses while the cluster recovers: they keep their names.
func (s *Basis) counts(l *lease.Lease) bool {
	return l.Status == lease.Bound && l.Bits == 0 && !l.Unnamed &&
		(s.clock < l.FreeFrom() || s.recovers && l.Booked == l.Reusable)
}

// nameOf returns the name of whoever has address a, empty if it has none; l is what is known of a.
func (s *Basis) nameOf(a netip.Addr, l *lease.Lease) string {
	for _, n := range s.nodes {
		if slices.Contains(n.Addresses, a) {
			return s.config.NameOf(a, n.Name)
		}
	}
	var hostname string
	if s.counts(l) {
		hostname = l.Hostname
	}
	name := s.config.NameOf(a, hostname)
	_, own := s.node(config.FirstLabel(name)) // It calls itself like a node.
	if own && len(s.config.ReservedName(name)) == 0 || len(name) > nameMax {
		return ""
	}
	return name
}

// Of returns the name of whoever has address a, empty if it has none.
func Of(v storage.View, a netip.Addr) string {
	l, _ := v.Lease(a)
	return BasisOf(v).nameOf(a, &l)
}

// Addresses returns what a name stands for: a label in one of the domains of clients, both in lower case. A
// reserved name stands for its address whether the device is on or not. A name that several clients have is
// that of the one which got its address last: a laptop that left its dock has another card, and the same
// name.
func Addresses(v storage.View, label, domain string) []netip.Addr {
	return BasisOf(v).addresses(v, label+"."+domain)
}

func (s *Basis) addresses(v storage.View, name string) []netip.Addr {
	if fixed := s.fixed(name); len(fixed) > 0 {
		return fixed
	}
	all, _ := v.LeasesHaving(lease.ByName, config.FirstLabel(name), netip.Addr{}, sameNameMax)
	var claims []claim
	for i := range all {
		if s.counts(&all[i]) && s.config.NameOf(all[i].Addr, all[i].Hostname) == name {
			claims = append(claims, claimOf(name, &all[i]))
		}
	}
	return winners(claims)
}

// fixed returns the addresses of a name that is reserved or a node's: it is no client's for the taking.
func (s *Basis) fixed(name string) (out []netip.Addr) {
	for _, r := range s.config.ReservedName(name) {
		out = append(out, r.Address)
	}
	if n, ok := s.node(config.FirstLabel(name)); ok && len(out) == 0 {
		return n.Addresses
	}
	return out
}

// Wanted returns the name that a is to have in the DNS, empty if none, and whose it is. forward says that the
// name leads to a, too: of several clients with one name it leads to the last that came. client is empty if
// nobody has a, which has its name by a reservation or as a node's own address.
func Wanted(v storage.View, a netip.Addr) (name string, client lease.Key, forward bool) {
	l, _ := v.Lease(a)
	s := BasisOf(v)
	if name = s.nameOf(a, &l); name == "" {
		return "", "", false
	}
	if s.counts(&l) {
		client = l.Client
	}
	return name, client, slices.Contains(s.addresses(v, name), a)
}
