package lease

import (
	"encoding/hex"
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"
)

// Facet is an attribute by which leases can be looked up, in addition to their address and their client's
// Key.
type Facet uint8

// The facets. They exist in memory only.
const (
	byClient   Facet = 0 // a Key of its client; always indexed
	ByHardware Facet = 1 // one octet of hardware type, then the hardware address
	ByRemoteID Facet = 2 // sub-option 2 of option 82 (RFC 3046 §3.2)
	ByRelayID  Facet = 3 // sub-option 12 of option 82 (RFC 6925 §4)
	ByName     Facet = 4 // the client's host name up to the first dot, in lower case
	byMachine  Facet = 5 // the DUID of its machine; always indexed for IPv6 leases
)

// Facet returns the value of f for l, and whether l has one. An empty value counts as none.
func (l *Lease) Facet(f Facet) (value string, ok bool) {
	switch f {
	case ByHardware:
		if l.CHAddr != "" {
			value = string([]byte{l.HType}) + l.CHAddr
		}
	case ByRemoteID:
		value, _ = RelayOption(l.RelayInfo, SubOptionRemoteID)
	case ByRelayID:
		value, _ = RelayOption(l.RelayInfo, SubOptionRelayID)
	case ByName:
		value, _, _ = strings.Cut(strings.ToLower(l.Hostname), ".")
	}
	return value, value != ""
}

// facets indexes the leases by the hashes of their facets. It exists only while it is needed, because it
// costs memory. It is derived from the leases, so it is in neither snapshots nor digests.
type facets struct {
	*index
	kinds []Facet // the facets that are indexed
	// from is the progress of Collect. whole is set when Collect has finished.
	from  netip.Addr
	whole bool
	// renamed collects the addresses that Table.Renamed returns.
	renamed []netip.Addr
	// nameless collects the leases that Table.Nameless returns.
	nameless []Lease
}

// hashSeed differs in each process, so that an attacker cannot find many values with the same hash.
var hashSeed = maphash.MakeSeed()

// hashOf returns the index key of a value. The index need not store the value, because every lookup compares
// it with the lease. Nothing that nodes store or exchange depends on the hash.
func hashOf(f Facet, value string) uint64 { return maphash.String(hashSeed, value) + uint64(f) }

// facetKey returns the index key of a value for the leases in the sets m. A lease outside the set bound has
// another key, so that a DNS query or a leasequery takes no longer after years of reusing a value.
func facetKey(f Facet, value string, m membership) uint64 {
	if !m.in(bound) {
		return ^hashOf(f, value)
	}
	return hashOf(f, value)
}

// each calls do, a method of the index, with the entries of l, which is in the sets m.
func (x *facets) each(l *Lease, m membership, do func(key uint64, a netip.Addr)) {
	for _, f := range x.kinds {
		if value, ok := l.Facet(f); ok {
			do(facetKey(f, value, m), l.Addr)
		}
	}
}

// put updates the index for l, which replaces old. was and is are their sets. A renewal that changes no facet
// costs nothing.
func (x *facets) put(old, l *Lease, was, is membership) {
	if old.HType != l.HType || old.CHAddr != l.CHAddr || old.RelayInfo != l.RelayInfo ||
		old.Hostname != l.Hostname || was.in(bound) != is.in(bound) {
		x.each(old, was, x.remove)
		x.each(l, is, x.add)
	}
}

// hasNames reports whether clients have names in the DNS.
func (t *Table) hasNames() bool { return t.facets != nil && slices.Contains(t.facets.kinds, ByName) }

// nameFields holds the lease fields that determine its DNS name, together with the configuration. The zero
// value means no name.
type nameFields struct {
	hostname string
	client   Key
	since    Instant
}

// NamedSince returns the time at which the client last claimed its DNS name. The latest claim wins.
func (l *Lease) NamedSince() Instant { return max(l.Start, l.Claimed) }

// named returns the name fields of l. A lease keeps its name until another client can get the address.
func (t *Table) named(l *Lease) nameFields {
	if l.Hostname == "" {
		return nameFields{}
	}
	return t.nameable(l)
}

// nameable is like named, but also for a lease without a host name, which a reservation may name.
func (t *Table) nameable(l *Lease) nameFields {
	if l.Status != Bound || l.Bits != 0 || l.Unnamed || !t.sets(l).in(held) {
		return nameFields{}
	}
	return nameFields{l.Hostname, l.Client, l.NamedSince()}
}

// noteName records the address of l if l has a different name than old, the lease that it replaces.
func (t *Table) noteName(old, l *Lease) {
	switch {
	case !t.hasNames():
	case t.named(old) != t.named(l):
		t.facets.renamed = append(t.facets.renamed, l.Addr)
	case t.nameable(old) != t.nameable(l) || old.CHAddr != l.CHAddr && t.nameable(l) != (nameFields{}):
		t.facets.nameless = append(t.facets.nameless, *old, *l)
	}
}

// Nameless returns the old and new versions of the leases whose change since the last call affects the DNS
// only if a reservation names their device.
func (t *Table) Nameless() (all []Lease) {
	if t.facets != nil {
		all, t.facets.nameless = t.facets.nameless, nil
	}
	return all
}

// Renamed returns the addresses at which a client's name was added, changed or removed since the last call.
// It returns none unless leases are indexed by name.
func (t *Table) Renamed() (all []netip.Addr) {
	if t.facets != nil {
		all, t.facets.renamed = t.facets.renamed, nil
	}
	return all
}

// IndexFacets sets the facets to index, which must be in ascending order. After a change, Collect has to be
// called until the index is complete.
func (t *Table) IndexFacets(wanted ...Facet) {
	switch {
	case len(wanted) == 0:
		t.facets = nil
	case t.facets == nil || !slices.Equal(t.facets.kinds, wanted):
		t.facets = &facets{index: newIndex(), kinds: wanted}
	}
}

// Collect indexes up to limit more of the leases that existed before IndexFacets, so that no caller waits for
// all of them.
func (t *Table) Collect(limit int) {
	x := t.facets
	if x == nil || x.whole {
		return
	}
	for l := range t.All(x.from) {
		if limit == 0 {
			x.from = l.Addr
			return
		}
		limit--
		x.each(&l, t.sets(&l), x.add)
	}
	x.whole = true
}

// Collecting reports whether Collect has leases left to index.
func (t *Table) Collecting() bool { return t.facets != nil && !t.facets.whole }

// Having returns up to limit leases with that value of f, in ascending order from address from. ok is false
// if f is not indexed or the index is incomplete.
func (t *Table) Having(f Facet, value string, from netip.Addr, limit int) (found []Lease, ok bool) {
	found, ok = t.having(f, value, known, from, limit)
	running, _ := t.having(f, value, bound, from, limit) // See facetKey.
	found = ascending(append(found, running...))
	if limit >= 0 && len(found) > limit {
		found = found[:limit]
	}
	return found, ok
}

// BoundHaving is like Having, but only for the Bound leases whose addresses Advance has not freed.
func (t *Table) BoundHaving(f Facet, value string, limit int) (found []Lease, ok bool) {
	return t.having(f, value, bound, netip.Addr{}, limit)
}

// having is Having for the leases that are in a set and have the key of that set.
func (t *Table) having(f Facet, value string, set int, from netip.Addr, limit int) (found []Lease, ok bool) {
	x := t.facets
	if x == nil || !x.whole || !slices.Contains(x.kinds, f) {
		return nil, false
	}
	for a := range x.of(facetKey(f, value, 1<<set), from) {
		if len(found) == limit {
			break
		}
		l, _ := t.Get(a)
		if v, _ := l.Facet(f); v == value && t.sets(&l).in(set) {
			found = append(found, l)
		}
	}
	return found, true
}

// The sub-options of the relay agent information (option 82) that identify a client's place (RFC 3046 §3.1,
// §3.2; RFC 6925 §4).
const (
	SubOptionCircuitID = 1
	SubOptionRemoteID  = 2
	SubOptionRelayID   = 12
)

// The sub-options by which a relay agent selects a link: that of RFC 3527, and the default of Cisco's agents.
const (
	SubOptionLinkSelection      = 5
	SubOptionLinkSelectionCisco = 150
)

// RelayOption returns a sub-option of the relay agent information info (RFC 3046 §2.0), and whether it is
// present. A truncated sub-option ends the list.
func RelayOption[T ~string | ~[]byte](info T, code uint8) (value T, ok bool) {
	for b := info; len(b) >= 2 && len(b) >= 2+int(b[1]); b = b[2+int(b[1]):] {
		if b[0] == code {
			return b[2 : 2+int(b[1])], true
		}
	}
	return value, false
}

// RelayIDs returns the circuit ID and the remote ID of option 82 in readable form.
func RelayIDs(info string) (circuit, remote string) {
	circuit, _ = RelayOption(info, SubOptionCircuitID)
	remote, _ = RelayOption(info, SubOptionRemoteID)
	return OctetsText(circuit), OctetsText(remote)
}

// OctetsText returns octets as text if every one is printable ASCII, else as hex:….
func OctetsText(octets string) string {
	for i := range len(octets) {
		if octets[i] < ' ' || octets[i] > '~' {
			return "hex:" + hex.EncodeToString([]byte(octets))
		}
	}
	return octets
}
