package names

import (
	"net/netip"

	"port67/storage/lease"
)

// claim is a lease whose client wants a name.
type claim struct {
	name   string
	addr   netip.Addr
	start  lease.Instant // when the client got the address
	client lease.Key
	htype  uint8
	chaddr string // hardware address, or empty if unknown
}

func claimOf(name string, l *lease.Lease) claim {
	return claim{name, l.Addr, l.Start, l.Client, l.HType, l.CHAddr}
}

// winners returns the addresses, IPv4 first, of the host that wins a name that several clients claim. The
// client that got its address last wins. IPv4 and IPv6 must resolve to the same host, so addresses of other
// hosts in the other protocol are ignored.
func winners(all []claim) (out []netip.Addr) {
	last := newest(all, func(*claim) bool { return true })
	for _, is4 := range []bool{true, false} {
		lead := last
		if last != nil && last.addr.Is4() != is4 {
			lead = counterpart(all, last)
		}
		for i := range all {
			if c := &all[i]; lead != nil && c.addr.Is4() == is4 && sameClient(c, lead) {
				out = append(out, c.addr)
			}
		}
	}
	return out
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
func counterpart(all []claim, c *claim) *claim {
	other := func(o *claim) bool { return o.addr.Is4() != c.addr.Is4() }
	if found := newest(all, func(o *claim) bool { return other(o) && sameHost(o, c) }); found != nil {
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

// sameHost reports whether two claims of different protocols certainly belong to the same host.
func sameHost(a, b *claim) bool {
	return a.client.DUID() != "" && a.client.DUID() == b.client.DUID() ||
		a.chaddr != "" && a.chaddr == b.chaddr && a.htype == b.htype
}
