package leasequery

import (
	"net/netip"

	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// selector is the key of a query. It selects by address, by client identifier or by facet. The zero selector
// selects all leases.
type selector struct {
	addr  netip.Addr  // ciaddr
	key   lease.Key   // client identifier
	facet lease.Facet // with value
	value string
}

// byClient returns the selectors for the address, hardware address and client identifier in q. An all-zero
// hardware address is ignored, because some requesters always fill in its type and length.
func byClient(q *dhcp4.Query) []selector {
	var found []selector
	if !q.CIAddr.IsUnspecified() {
		found = append(found, selector{addr: q.CIAddr})
	}
	hw := string(q.Hardware())
	if hw != string(make([]byte, len(hw))) {
		value := string([]byte{q.HType}) + hw
		found = append(found, selector{facet: lease.ByHardware, value: value})
	}
	if id, _ := q.Options.Get(opt4.ClientID); len(id) > 0 {
		found = append(found, selector{key: lease.ClientIDKey(id)})
	}
	return found
}

// byRelay returns the selectors for the remote-id and relay-id in q.
func byRelay(q *dhcp4.Query) []selector {
	info, _ := q.Options.Get(opt4.RelayInfo)
	asked := lease.Lease{RelayInfo: string(info)}
	var found []selector
	for _, f := range [...]lease.Facet{lease.ByRemoteID, lease.ByRelayID} {
		if value, ok := asked.Facet(f); ok {
			found = append(found, selector{facet: f, value: value})
		}
	}
	return found
}

// selectorOf returns the key of a UDP query. Option 82 is a key only if there is no other, because a relay
// agent may have added it on the way (RFC 6148 §4). Only its remote-id is accepted: a relay-id selects whole
// networks, which requires TCP (RFC 6926 §7.2).
func selectorOf(q *dhcp4.Query) (selector, bool) {
	found := byClient(q)
	if len(found) == 0 {
		for _, s := range byRelay(q) {
			if s.facet == lease.ByRemoteID {
				found = append(found, s)
			}
		}
	}
	if len(found) != 1 {
		return selector{}, false // LQ-007
	}
	return found[0], true
}

// candidates is like leases, but may omit the leases that are not active.
func (s *selector) candidates(view storage.View, limit int) ([]lease.Lease, bool) {
	if s.facet != 0 {
		return view.BoundLeasesHaving(s.facet, s.value, limit)
	}
	return s.leases(view, netip.Addr{}, limit)
}

// leases returns up to limit current and past leases that s selects, in ascending order starting at from. It
// returns false if this node's index is not ready yet.
func (s *selector) leases(view storage.View, from netip.Addr, limit int) ([]lease.Lease, bool) {
	var out []lease.Lease
	switch {
	case s.facet != 0:
		return view.LeasesHaving(s.facet, s.value, from, limit)
	case s.key != "":
		for _, l := range view.Held(s.key) {
			if len(out) < limit && l.Addr.Is4() && !l.Addr.Less(from) {
				out = append(out, l)
			}
		}
	case s.addr.IsValid():
		if l, ok := view.Lease(s.addr); ok {
			out = append(out, l)
		}
	default:
		for l := range view.Leases(from) {
			if len(out) == limit || !l.Addr.Is4() { // IPv6 addresses come last.
				break
			}
			out = append(out, l)
		}
	}
	return out, true
}
