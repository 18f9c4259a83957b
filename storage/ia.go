package storage

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// In DHCPv6, each identity association (IA) of a machine is a client. An IA_NA gets addresses, and an IA_PD
// gets prefixes for the networks behind a router. Both are handled like other clients; this file contains the
// differences.
//
// A router asks for a length with a prefix such as ::/56, alone or next to its current prefix (RFC 8168). A
// router that names a prefix gets that prefix if it is available (RFC 8168 §3.2). This also holds in a RENEW
// or REBIND, because many routers repeat their default hint in every message. If the router names no
// available prefix, the hint takes precedence over its earlier prefixes if a pool with room fits it better.
// Without this rule, a router that has once run with its default could never get more networks. dhcpcd
// names its present prefix, so it gets a new length only after its lease file is deleted.

const needsLevel = "IPv6 needs feature level 3: upgrade all nodes to this release, then run dhcpctl " +
	"cluster upgrade finalize"

// iasPerMachine is the maximum number of IAs of one machine that have leases on one link. A machine that asks
// for more is only testing the limit.
const iasPerMachine = 16

// releasedPerMachine is the maximum number of released leases in one pool that do not count against
// iasPerMachine. It bounds the work for a message, which reads all leases of its machine.
const releasedPerMachine = 1024

// fits reports whether address a or, if bits is not 0, the prefix a/bits matches the protocol and kind of the
// client with Key k. a may be the zero Addr.
func (s *State) fits(k lease.Key, a netip.Addr, bits uint8) bool {
	switch {
	case k.IsIA() && s.before(feature.IPv6):
		return false
	case !a.IsValid() && bits == 0:
		return true
	case k.IsForPrefixes():
		return lease.ValidPrefix(a, bits)
	}
	return bits == 0 && a.IsValid() && a.Is6() == k.IsIA()
}

// refusedUnit refuses a command whose address or prefix does not fit the client.
func (s *State) refusedUnit(k lease.Key) Result {
	if k.IsIA() && s.before(feature.IPv6) {
		return refuse(WrongLevel, needsLevel)
	}
	return refuse(Internal, "not an address or prefix that the client can have")
}

// serves reports whether sub has the kind of addresses or prefixes that the client needs.
func (c *linkClient) serves(sub *config.CompiledSubnet) bool {
	return sub.Delegates == c.router && sub.Prefix.Addr().Is6() == c.ia
}

// sameIA reports whether l belongs to an IA with the client's kind and IAID. The caller compares hardware
// addresses to find out whether it is the same machine.
func (c *linkClient) sameIA(l *lease.Lease) bool {
	mine, _ := c.key.IAID()
	theirs, ok := l.Client.IAID()
	return ok && mine == theirs && c.router == l.Client.IsForPrefixes()
}

// holdsIA is holds for an IA. Two IAs of a machine are two clients, even if one reservation matches both: the
// reserved address belongs to one IA at a time. Where clients are matched by hardware address, that address
// replaces the DUID.
func (c *linkClient) holdsIA(sub *config.CompiledSubnet, l *lease.Lease) bool {
	mine, decided := c.matchesHardware(l)
	if decided {
		mine = mine && c.sameIA(l)
	} else {
		mine = l.Client == c.key
	}
	return mine || sub != nil && l.Client.IsIA() && c.replaces(sub, l)
}

// sameMachine reports whether l belongs to the client's machine: it has the same hardware address or, if
// either hardware address is unknown, the same DUID.
func (c *linkClient) sameMachine(l *lease.Lease) bool {
	if !c.ia || c.chaddr != "" && l.CHAddr != "" {
		return l.Has(c.htype, c.chaddr)
	}
	return l.Client.IsIA() && l.Client.DUID() == c.key.DUID()
}

// succeedsHolder reports whether l is the address or prefix that is reserved for the client, and its holder
// is an earlier system on the same network card, such as an installer. The holder must have the client's
// DUID or, with card-handover, the client's reservation for a device. A DUID alone is not enough, because all
// cards of a machine send the same DUID (design/dhcpv6.md#one-device-with-several-systems).
func (c *linkClient) succeedsHolder(l *lease.Lease) bool {
	if !c.succeeds || !c.ia || c.s.before(feature.Clients) || !l.Has(c.htype, c.chaddr) {
		return false
	}
	if a, bits, ok := c.reservedUnit(); !ok || a != l.Addr || bits != l.Bits {
		return false
	}
	i := &c.link.Identity
	if l.Client.DUID() == c.key.DUID() {
		return i.FirmwareHandover
	}
	byCard := i.CardHandover || c.s.before(feature.FirmLeases) && i.FirmwareHandover
	if !byCard || !c.s.mayRevoke(l) {
		return false
	}
	holder := c.s.config.Holder(l)
	theirs, ok := c.link.ReservationFor(&holder)
	return ok && theirs.Is(c.reservation) && len(theirs.Hardware)+len(theirs.DUID) > 0
}

// leasesOfDUID returns the current and past leases of the machine's IAs of the client's kind, on any link, by
// ascending address. The result of the first call is cached, and the caller must not modify it.
func (c *linkClient) leasesOfDUID() []lease.Lease {
	if !c.lookedUpDUID {
		c.ofDUID, c.lookedUpDUID = c.s.leases.ByMachine(c.key), true
	}
	return c.ofDUID
}

// leasesOfMachine returns the leases on the link that belong to the machine's IAs of the client's kind.
func (c *linkClient) leasesOfMachine() []lease.Lease {
	out := append(c.s.leases.ByHardware(c.hardware, c.key.Kind()), c.leasesOfDUID()...)
	slices.SortFunc(out, func(a, b lease.Lease) int { return a.Addr.Compare(b.Addr) })
	out = slices.CompactFunc(out, func(a, b lease.Lease) bool { return a.Addr == b.Addr })
	return slices.DeleteFunc(out, func(l lease.Lease) bool { _, ok := c.subnet(l.Addr); return !ok })
}

// tooManyIAs reports whether at least iasPerMachine other IAs of the machine have leases on the link.
// Released leases do not count while their pool can spare them, because some clients draw a new IAID at each
// start.
func (c *linkClient) tooManyIAs() bool {
	if !c.ia || !c.s.leases.MachineMayHave(c.key, iasPerMachine) {
		return false
	}
	others := make(map[lease.Key]bool)
	spare := make(map[*config.CompiledPool]uint64)
	for _, l := range c.s.leases.ByClient(c.key.Device()) {
		if l.Client != c.key && l.FreeFrom() > c.s.clock && c.link.Contains(l.Addr) && !c.s.spares(&l, spare) {
			others[l.Client] = true
		}
	}
	return len(others) >= iasPerMachine
}

// spares reports whether l is released, and its pool can spare it. A pool that is less than half in use can
// spare a tenth of its size for one machine. left holds the number of leases that each pool can still spare
// for the machine of l, and spares updates it.
func (s *State) spares(l *lease.Lease, left map[*config.CompiledPool]uint64) bool {
	if l.Status != lease.Released || s.before(feature.ReleasedIAs) {
		return false
	}
	sub, ok := s.config.SubnetOf(l.Addr)
	if !ok {
		return false
	}
	pool, ok := sub.PoolOf(l.Addr)
	if !ok {
		return false
	}
	n, known := left[pool]
	if !known && s.use(pool) < 500 {
		n = min(s.sizeOf(pool)/10, releasedPerMachine)
	}
	left[pool] = n - min(n, 1)
	return n > 0
}

// reservedUnit returns the address or the prefix that is reserved for the client.
func (c *linkClient) reservedUnit() (a netip.Addr, bits uint8, ok bool) {
	r := c.reservation
	switch {
	case r == nil:
		return netip.Addr{}, 0, false
	case !c.router:
		return r.Address, 0, r.Address.IsValid()
	case !r.Prefix.IsValid():
		return netip.Addr{}, 0, false
	}
	return r.Prefix.Addr(), uint8(r.Prefix.Bits()), true
}

// full reports whether the pool of a, a free address of sub, has reached its limit of leases. An IPv4 pool
// may have a lease for every address.
func (c *linkClient) full(sub *config.CompiledSubnet, a netip.Addr) bool {
	if !c.ia {
		return false
	}
	pool, ok := sub.PoolOf(a)
	return ok && c.s.isFull(pool)
}

// isFull reports whether pool has reached its limit of leases. Released leases count, because they stay in
// the table. But a pool that is smaller than its limit cannot exceed the limit, so early-reuse applies there.
func (s *State) isFull(pool *config.CompiledPool) bool {
	if !s.before(feature.Clients) && pool.Subnet.EarlyReuse && pool.Size() < pool.Limit {
		return false
	}
	size := s.sizeOf(pool)
	return pool.Limit > 0 && s.heldMost(pool) >= size && s.held(pool) >= size
}

// nearest returns the link's prefix pools in order of preference for a router that asks for a length: first
// that length, then shorter prefixes, which contain more addresses, then longer prefixes.
func (c *linkClient) nearest() (out []*config.CompiledPool) {
	for _, sub := range c.link.Subnets {
		if c.serves(sub) {
			out = append(out, sub.Pools...)
		}
	}
	slices.SortStableFunc(out, func(a, b *config.CompiledPool) int {
		return cmp.Compare(c.distance(a.Length), c.distance(b.Length))
	})
	return out
}

// distance ranks a prefix length for a router that asks for a length. The lowest value fits best.
func (c *linkClient) distance(bits uint8) int {
	d := int(c.length) - int(bits)
	if d < 0 {
		return 128 - d
	}
	return d
}

// nearerToHint returns a prefix that fits the length that a router asks for better than its own prefix at a,
// if the limits allow the router to have both. The other arguments are those of choose.
func (c *linkClient) nearerToHint(a netip.Addr, wishes []netip.Addr, owned *lease.BucketSet,
	taken *lease.Space,
) (netip.Addr, bool) {
	if c.length == 0 || c.s.before(feature.LengthHints) {
		return netip.Addr{}, false
	}
	has, _ := c.s.leases.Get(a)
	for _, pool := range c.nearest() {
		if c.distance(pool.Length) >= c.distance(has.Bits) {
			break
		}
		better, rung, ok := c.ofLength(pool, wishes, owned, taken)
		if !ok {
			continue
		}
		if _, allowed := c.withinLimits(better); allowed && !c.wouldCrowd(better) {
			return c.took(rung, better), true
		}
	}
	return netip.Addr{}, false
}

// ofLength returns a prefix of the length that pool delegates: the router's own, one of wishes, or a free
// prefix of pool. So a router has at most one prefix of each length, however often it changes its hint.
func (c *linkClient) ofLength(pool *config.CompiledPool, wishes []netip.Addr, owned *lease.BucketSet,
	taken *lease.Space,
) (netip.Addr, AllocationRule, bool) {
	fitting := slices.DeleteFunc(slices.Clone(c.leases()), func(l lease.Lease) bool {
		return l.Bits != pool.Length
	})
	if a, ok := c.own(fitting, taken); ok {
		return a, RungOwn, true
	}
	for _, a := range wishes {
		if sub, ok := c.subnet(a); ok && !c.in(taken, sub, a) && c.mayHave(sub, a, pool.Length) {
			return a, RungAsked, true
		}
	}
	a, ok := c.freeIn(pool, owned, taken, 0)
	return a, RungFree, ok
}

// startIn returns where the search for a free address or prefix of pool begins.
func (c *linkClient) startIn(pool *config.CompiledPool) netip.Addr {
	switch {
	case pool.Subnet.Allocation == config.AllocationLowest:
		return netip.Addr{}
	case !c.ia:
		return lease.SpreadStart(c.key, pool.Ranges)
	}
	return lease.HiddenStart(&c.s.known6.spread, c.key, lease.Range(pool.Range), pool.Length)
}
