package names

import (
	"cmp"
	"net/netip"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// A name leads to one network card in each protocol, even if several cards send the same DUID or client
// identifier. Otherwise it would also lead to the dock that a laptop has left.
//
// Among the cards of one DUID, a subnet with a router takes precedence, because other networks cannot reach a
// server's storage card. A card without an IPv4 lease is not passed over, because it may be a laptop's card
// in an IPv6-only network.
//
// Reserved names and node names go to no other client, in forward and reverse zones.
//
// The index by name exists only while a domain is configured. If more than 1,024 bound leases have the same
// name, the answer is not always the newest.

// claim is a lease whose client wants a name.
type claim struct {
	name   string
	addr   netip.Addr
	start  lease.Instant // when the client last claimed the name
	client lease.Key
	htype  uint8
	chaddr string // hardware address, or empty if unknown
}

func claimOf(name string, l *lease.Lease) claim {
	return claim{name, l.Addr, l.NamedSince(), l.Client, l.HType, l.CHAddr}
}

// winners returns the addresses, IPv4 first, of the host that wins a name that several clients claim. The
// latest claim wins. IPv4 and IPv6 must resolve to the same host, so addresses of other hosts in the other
// protocol are ignored. So are the addresses of the winner's other network cards.
func (s *Basis) winners(all []claim) (out []netip.Addr) {
	last := newest(all, func(*claim) bool { return true })
	if len(all) > 1 && s.routers {
		last = cmp.Or(s.routedInstead(all, last), last)
	}
	for _, is4 := range []bool{true, false} {
		lead := last
		if last != nil && last.addr.Is4() != is4 {
			lead = s.counterpart(all, last)
		}
		for i := range all {
			c := &all[i]
			if lead != nil && c.addr.Is4() == is4 && sameClient(c, lead) && s.sameCard(c, lead) {
				out = append(out, c.addr)
			}
		}
	}
	return out
}

// routedInstead returns the latest claim of the host of last in a subnet with a router, if the card of last
// is in a subnet without one, such as a storage network. Otherwise it returns nil. Only IPv4 has routers in
// the configuration, and a card may send its DUID in only one protocol.
func (s *Basis) routedInstead(all []claim, last *claim) *claim {
	onCard := func(c *claim) bool { return c == last || c.chaddr != "" && c.chaddr == last.chaddr }
	four := newest(all, func(c *claim) bool { return onCard(c) && c.addr.Is4() })
	host := newest(all, func(c *claim) bool { return onCard(c) && c.client.DUID() != "" })
	if four == nil || host == nil || s.hasRouter(four.addr) {
		return nil
	}
	ofHost := func(c *claim) bool { return c.client.DUID() == host.client.DUID() }
	cards := make(map[string]bool)
	for i := range all {
		if c := &all[i]; ofHost(c) && c.chaddr != "" {
			cards[c.chaddr] = true
		}
	}
	return newest(all, func(c *claim) bool {
		return c.addr.Is4() && (ofHost(c) || cards[c.chaddr]) && s.hasRouter(c.addr)
	})
}

// hasRouter reports whether the subnet or the pool of a gives its clients a default route.
func (s *Basis) hasRouter(a netip.Addr) bool {
	sub, ok := s.config.SubnetOf(a)
	if !ok {
		return false
	}
	pool, _ := sub.PoolOf(a)
	e := s.config.EffectiveFor(sub, pool, nil, nil)
	routers, _ := e.Option(opt4.Routers)
	routes, _ := e.Option(opt4.Routes)
	return len(routers) > 0 && !e.NeverSend[opt4.Routers] || config.HasDefaultRoute(routes)
}

// newest returns the most recent claim for which meant is true, or nil.
func newest(all []claim, meant func(*claim) bool) (last *claim) {
	for i := range all {
		if c := &all[i]; meant(c) && (last == nil || c.start > last.start) {
			last = c
		}
	}
	return last
}

// counterpart returns the claim of c's host in the other protocol. If no claim matches by DUID or hardware
// address, it falls back to a client that does not appear to be another host.
func (s *Basis) counterpart(all []claim, c *claim) *claim {
	other := func(o *claim) bool { return o.addr.Is4() != c.addr.Is4() }
	ofHost := func(o *claim) bool { return other(o) && sameHost(o, c) }
	ofCard := func(o *claim) bool { return ofHost(o) && s.sameCard(o, c) }
	if found := cmp.Or(newest(all, ofCard), newest(all, ofHost)); found != nil {
		return found
	}
	known := make(map[string]bool) // hosts that have an address of the same protocol as c
	for i := range all {
		if o := &all[i]; !other(o) {
			known[o.client.DUID()], known[o.chaddr] = true, true
		}
	}
	known[""] = false
	return newest(all, func(o *claim) bool {
		return other(o) && (o.chaddr == "" || c.chaddr == "") && !known[o.client.DUID()] && !known[o.chaddr]
	})
}

// sameClient reports whether two claims of one protocol belong to the same client. An IPv6 client is
// identified by its DUID.
func sameClient(a, b *claim) bool {
	if a.client.IsIA() && b.client.IsIA() {
		return a.client.Device() == b.client.Device()
	}
	return a.client == b.client
}

// sameCard reports whether two claims may come from one network card. Below feature.NameClaims, all may.
func (s *Basis) sameCard(a, b *claim) bool {
	return !s.claims || a.chaddr == "" || b.chaddr == "" || a.chaddr == b.chaddr
}

// sameHost reports whether two claims of different protocols certainly belong to the same host.
func sameHost(a, b *claim) bool {
	return a.client.DUID() != "" && a.client.DUID() == b.client.DUID() ||
		a.chaddr != "" && a.chaddr == b.chaddr && a.htype == b.htype
}
