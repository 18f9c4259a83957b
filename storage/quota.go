package storage

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// A circuit is the combination of link, circuit ID and remote ID. Snooping switches need both IDs to identify
// a port, and agents without a remote ID often repeat circuit IDs on every link. A remote ID counts across
// links, because it is globally unique (RFC 3046 §3.2).
//
// The lease stores the client's limited classes, because a renewal passes no relay agent.
//
// Subnets have no limit, because their pools already limit them.
//
// Counts come from a ranked tree, ordered by counted item and end of booking. A count takes O(log² n), expiry
// needs no work, and without limits the tree does not exist. After a new limit, Apply adds existing leases
// gradually, so that no entry stalls.

// The maximum number of existing leases that each command counts after a limit was set. It is low for
// ordinary commands, so that no client waits, and higher for a Tick, for which no client waits.
const (
	countMax     = 256
	countTickMax = 4096
)

// quota is the maximum number of addresses that the clients of one circuit, remote ID or class may hold.
type quota struct {
	key   lease.CountKey // by which their leases are counted
	most  uint32
	words string // completes the message "as many as are allowed to "
}

func circuitKey(link, info string) (lease.CountKey, bool) {
	circuit, ok := lease.RelayOption(info, lease.SubOptionCircuitID)
	if !ok || circuit == "" {
		return 0, false
	}
	remote, _ := lease.RelayOption(info, lease.SubOptionRemoteID)
	return lease.NewCountKey("circuit", link, circuit, remote), true
}

func remoteKey(info string) (lease.CountKey, bool) {
	remote, ok := lease.RelayOption(info, lease.SubOptionRemoteID)
	return lease.NewCountKey("remote-id", remote), ok && remote != ""
}

func classKey(name string) lease.CountKey { return lease.NewCountKey("class", name) }

// countedSep separates the names in lease.Lease.Counted.
const countedSep = "\x00"

// limitedClasses returns the client's classes that have a limit, in the form of Lease.Counted. The lease
// stores them because Apply knows a client's classes only from the names in a command.
func (c *linkClient) limitedClasses() string {
	q := c.s.config.Quotas
	if q == nil {
		return ""
	}
	var names []string
	for _, name := range c.classes {
		if q.OfClass(name) > 0 && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return strings.Join(names, countedSep)
}

// counter returns the function that gives a lease's count keys under c, or nil if c has no limits.
//
// A lease is counted until its booking ends, because it keeps the address from other clients until then. That
// includes a released lease, except with early-reuse. The client's lease time may end earlier, but the log
// cannot know that, because renewals within the booking are answered without it.
func counter(c *config.Compiled) func(*lease.Lease, []lease.CountKey) []lease.CountKey {
	if c == nil || c.Quotas == nil {
		return nil
	}
	return func(l *lease.Lease, to []lease.CountKey) []lease.CountKey {
		if l.Status != lease.Bound && l.Status != lease.Released {
			return to
		}
		sub, ok := c.SubnetOf(l.Addr)
		if ok && givenBack(sub, l) {
			return to
		}
		if c.Quotas.PerCircuit > 0 && ok {
			if k, has := circuitKey(sub.Link.Name, l.RelayInfo); has {
				to = append(to, k)
			}
		}
		if c.Quotas.PerRemoteID > 0 {
			if k, has := remoteKey(l.RelayInfo); has {
				to = append(to, k)
			}
		}
		if l.Counted == "" {
			return to
		}
		for name := range strings.SplitSeq(l.Counted, countedSep) {
			to = append(to, classKey(name))
		}
		return to
	}
}

// countUnder reports whether leases are counted in the same way under updated as under old.
func countUnder(old, updated *config.Compiled) bool {
	if old == nil || old.Quotas == nil || updated.Quotas == nil {
		return old != nil && old.Quotas == updated.Quotas
	}
	same := func(a, b *config.CompiledSubnet) bool {
		return a.Prefix == b.Prefix && a.Link.Name == b.Link.Name && a.EarlyReuse == b.EarlyReuse
	}
	return (old.Quotas.PerCircuit > 0) == (updated.Quotas.PerCircuit > 0) &&
		(old.Quotas.PerRemoteID > 0) == (updated.Quotas.PerRemoteID > 0) &&
		slices.EqualFunc(old.Subnets(), updated.Subnets(), same) &&
		slices.EqualFunc(delegating(old), delegating(updated), same)
}

// delegating returns the subnets that delegate prefixes, which Subnets omits. They can move to another link.
func delegating(c *config.Compiled) (out []*config.CompiledSubnet) {
	for _, l := range c.Links {
		for _, s := range l.Subnets {
			if s.Delegates {
				out = append(out, s)
			}
		}
	}
	return out
}

// quotas returns the quotas towards which a further address of the client would count, given option 82 info.
func (c *linkClient) quotas(info string) []quota {
	q := c.s.config.Quotas
	var out []quota
	if k, ok := circuitKey(c.link.Name, info); ok && q.PerCircuit > 0 {
		out = append(out, quota{k, q.PerCircuit, "the client's circuit"})
	}
	if k, ok := remoteKey(info); ok && q.PerRemoteID > 0 {
		out = append(out, quota{k, q.PerRemoteID, "the client's remote-id"})
	}
	if names := c.limitedClasses(); names != "" {
		for name := range strings.SplitSeq(names, countedSep) {
			out = append(out, quota{classKey(name), q.OfClass(name), "class " + name})
		}
	}
	return out
}

// overLimit describes the limit that keeps the client from an address to which e entitles it, or returns "".
// l is the lease of the address if has is set. No limit applies to a reserved address, or to an address that
// is booked for the client, wherever the client is now. The limits for a move were checked when its address
// was held, because the client has given up its former address since.
func (c *linkClient) overLimit(e entitlement, l *lease.Lease, has bool) string {
	if c.s.config.Quotas == nil || e.pool == nil {
		return ""
	}
	mine := has && c.holds(e.subnet, l)
	bound := l.Status == lease.Bound || l.Status == lease.Released && !givenBack(e.subnet, l)
	if mine && (bound && l.Booked > c.s.clock || c.heldForMove(l)) {
		return ""
	}
	info := c.relayInfo
	if info == "" && mine && l.Client == c.key {
		info = l.RelayInfo // The lease will keep this value.
	}
	var already []lease.CountKey // The keys under which the address is counted; a takeover adds nothing.
	if !c.s.before(feature.Takeovers) && has && l.Booked > c.s.clock {
		taken := *l // Copy here; otherwise l would escape to the heap on every call.
		already = counter(c.s.config)(&taken, nil)
	}
	for _, q := range c.quotas(info) {
		n := c.s.leases.Count(q.key, c.s.clock)
		if n > 0 && slices.Contains(already, q.key) {
			n--
		}
		if n >= uint64(q.most) {
			return fmt.Sprintf("%d addresses are held, which is the limit for %s", n, q.words)
		}
	}
	return ""
}

// withinLimits reports whether the limits allow the client to get a, an address that it could otherwise have.
func (c *linkClient) withinLimits(a netip.Addr) (why string, ok bool) {
	if c.s.config.Quotas == nil {
		return "", true
	}
	sub, found := c.subnet(a)
	if !found {
		return "", true
	}
	e := c.entitlementTo(sub, a, 0)
	l, has := c.s.leases.At(a, e.bits, c.s.clock)
	why = c.overLimit(e, &l, has)
	return why, why == ""
}

// use returns the share of a pool that cannot be given to another client. A high share shortens lease times.
func (s *State) use(pool *config.CompiledPool) config.Permille {
	size := s.sizeOf(pool)
	if size == 0 {
		return 0
	}
	return config.Permille(s.held(pool) * 1000 / size)
}

// leaseTime returns the lease time under settings e for a client with entitlement t that requests asked. A
// full pool does not shorten the lease of a reserved address, because no other client competes for it.
func (s *State) leaseTime(e *config.Effective, t entitlement, asked lease.Seconds) lease.Seconds {
	span := e.LeaseTime(asked)
	if e.PressureMax != 0 && t.pool != nil {
		span = e.LeaseTimeAt(asked, s.use(t.pool))
	}
	if s.before(feature.Ceilings) {
		return span
	}
	// The ceiling is never lower unless it lacks a layer of settings. A recovery would then end too early.
	return min(span, s.config.Ceilings.At(t.addr).For(asked))
}
