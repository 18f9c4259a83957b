package storage

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"iter"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
)

// View gives read-only access to a State, for decisions and for display. It is passed to a function and must
// not outlive the call, but the values that it returns may be kept.
type View struct{ s *State }

// ViewOf returns a View of s.
func ViewOf(s *State) View { return View{s} }

// Clock returns the cluster time of the last entry applied here.
func (v View) Clock() lease.Instant { return v.s.clock }

// Index returns the index of the last entry applied here.
func (v View) Index() uint64 { return v.s.index }

// Config returns the current configuration, or nil if there is none yet.
func (v View) Config() *config.Compiled { return v.s.config }

// Serial returns the serial number of the names in the subnet with that number in the configuration. It rises
// whenever a name is added, changed or removed. A zone's serial number is the highest of its subnets.
func (v View) Serial(subnet int) uint64 { return v.s.serials.Of(subnet) }

// HighestSerial returns the highest serial number in a set, or 0 if the set is empty.
func (v View) HighestSerial(set zone.SerialSet) uint64 { return v.s.serials.Highest(set) }

// LastSerial returns the serial number of the last change to any name, or 0 if clients have no names.
func (v View) LastSerial() uint64 { return v.s.serials.Last() }

// Revision returns the revision of the current configuration, or 0 if there is none yet.
func (v View) Revision() uint64 { return v.s.revision }

// Lease returns the current or past lease of address a.
func (v View) Lease(a netip.Addr) (lease.Lease, bool) { return v.s.leases.Get(a) }

// Overlapping returns the leases that overlap the prefix a/bits, whatever their length.
func (v View) Overlapping(a netip.Addr, bits uint8) iter.Seq[lease.Lease] {
	return v.s.leases.Overlapping(a, bits)
}

// PrefixesOfCard returns the delegated prefixes of the routers with the hardware address in k.
func (v View) PrefixesOfCard(k lease.Key) []lease.Lease {
	return v.s.leases.ByHardware(k, lease.Prefixes)
}

// Held returns the leases of a client, on all links, by ascending address.
func (v View) Held(k lease.Key) []lease.Lease { return v.s.leases.ByClient(k) }

// Suitable returns the address to offer to client c on link at the view's clock, in the order of
// RFC 2131 §4.3.1: reserved, held, held before, requested, free. Free addresses come only from the buckets in
// owned; the other rules ignore buckets. An address in taken is skipped unless it is reserved or still booked
// for the client, which takes precedence over an offer to another client.
//
// A free address that ends in .0 or .255 is in no share, so it is returned only if owned is nil.
//
// The possible refusals are NoSuchLink, Exhausted and OverLimit. The result is only a proposal, because only
// the log assigns addresses.
func (v View) Suitable(c Client, link string, asked netip.Addr, owned *lease.BucketSet,
	taken *lease.Space,
) (netip.Addr, Refusal) {
	return v.s.suitable(c, link, asked, owned, taken)
}

// SuitableIA is Suitable for an IA. bits is the prefix length that a router prefers, or 0. It also returns
// the length of the prefix, or 0 for an address. given holds the addresses that other IAs of the same machine
// get in the same message, because a reservation serves only one IA.
func (v View) SuitableIA(c Client, link string, wish netip.Addr, bits uint8, owned *lease.BucketSet,
	taken *lease.Space, given ...netip.Addr,
) (a netip.Addr, length uint8, r Refusal) {
	return v.s.suitableIA(c, link, wish, bits, owned, taken, given...)
}

// FreeIn returns an address of pool p that is free at the view's clock, is in a bucket in owned, and is not
// in taken. It is the address that a client would be offered if its search began at from. If owned is nil,
// every free address counts, even one that is offered last. The result is false if there is none.
func (v View) FreeIn(p *config.CompiledPool, from netip.Addr, owned *lease.BucketSet, taken *lease.Space,
) (netip.Addr, bool) {
	return v.freeIn(p, from, owned, taken, false)
}

// NextFreeIn is like FreeIn, but returns the first free IPv4 address from from on, although others may never
// have been leased.
func (v View) NextFreeIn(p *config.CompiledPool, from netip.Addr, owned *lease.BucketSet, taken *lease.Space,
) (netip.Addr, bool) {
	return v.freeIn(p, from, owned, taken, true)
}

func (v View) freeIn(p *config.CompiledPool, from netip.Addr, owned *lease.BucketSet, taken *lease.Space,
	byPosition bool,
) (netip.Addr, bool) {
	if v.s.isClosed(p) {
		return netip.Addr{}, false
	}
	buckets := lease.AllBuckets()
	if owned != nil {
		buckets = v.s.firstChoice(owned, p.Range.First.Is6())
	}
	return v.s.leases.Free(lease.FreeQuery{
		Ranges: p.Ranges, Bits: p.Length, Start: from, Buckets: buckets, Early: p.Subnet.EarlyReuse, Beside: taken,
		Reserved: v.s.reservations.Taken(), Taken: v.s.isShut, Now: v.s.clock, ByPosition: byPosition,
	})
}

// IsWithheld reports whether no new client is offered a, because it is the address of a member, or of a host
// that the configuration names.
func (v View) IsWithheld(a netip.Addr) bool { return v.s.isWithheld(a) }

// SuitableBOOTP is Suitable for a BOOTP client. booked reports whether the log has booked the address for the
// client permanently, so that a node may answer again without a commit.
func (v View) SuitableBOOTP(c Client, link string, wish netip.Addr, owned *lease.BucketSet,
	taken *lease.Space,
) (a netip.Addr, booked bool, r Refusal) {
	return v.s.suitableBOOTP(c, link, wish, owned, taken)
}

// Renewal returns the lease time that a node may give c without a commit. c is the holder of address a or, if
// bits is not 0, of the prefix a/bits. told is min(L, B − upper), where upper is an upper bound on cluster
// time and L is the lease time for a client that requests asked. extend reports whether the booking should be
// raised soon. ok is false if a commit is needed: the client does not hold a, firmware had it last, the lease
// is from a backup, the client is no longer entitled to it, or less than half of L is left. remaining is
// min(L, B − upper) even then, for nodes without a quorum, or 0 if no time may be given.
func (v View) Renewal(a netip.Addr, bits uint8, c *Client, asked lease.Seconds, upper lease.Instant,
) (told lease.Seconds, extend, ok bool, remaining lease.Seconds) {
	return v.s.renewal(renewalQuery{a, bits, c, asked, upper, false})
}

// BucketOwner returns the node that owns bucket b, and the epoch of the table.
func (v View) BucketOwner(b uint8) (NodeID, uint64) { return v.s.buckets[b], v.s.epoch }

// BucketsOf returns the buckets that id owns.
func (v View) BucketsOf(id NodeID) lease.BucketSet { return v.s.ownership.owned[id] }

// Serving returns the members that own buckets and the members that own none, sorted by ID and without
// witnesses. The caller must not modify the slices.
func (v View) Serving() (serving, idle []NodeID) { return v.s.ownership.serving, v.s.ownership.idle }

// Nodes returns the members, removed ones included, by ID.
func (v View) Nodes() []Node { return v.s.nodeList() }

// NodesInPlace is like Nodes, but copies nothing. The caller must not modify or keep the result.
func (v View) NodesInPlace() []Node { return v.s.nodes }

// Node returns one member.
func (v View) Node(id NodeID) (Node, bool) { return v.s.node(id) }

// ZoneRecords returns the records in the zones of DNS servers for the addresses above after, sorted by
// address, or for all addresses if after is the zero Addr. The records of one address are never split, even
// if that exceeds limit.
func (v View) ZoneRecords(after netip.Addr, limit int) (out []zone.Record) {
	for r := range v.s.zones.From(after) {
		if n := len(out); n >= limit && (n == 0 || out[n-1].Addr != r.Addr) {
			break
		}
		if r.Addr != after {
			out = append(out, r)
		}
	}
	return out
}

// ZoneRecordsOf returns the records in the zones of DNS servers for address a.
func (v View) ZoneRecordsOf(a netip.Addr) (out []zone.Record) {
	for r := range v.s.zones.From(a) {
		if r.Addr != a {
			break
		}
		out = append(out, r)
	}
	return out
}

// ZoneRecordsNamed returns the records with that name in the zones of DNS servers, sorted by address.
func (v View) ZoneRecordsNamed(name string) []zone.Record { return v.s.zones.Named(name) }

// ZoneKey returns the key with that name, including its secret.
func (v View) ZoneKey(name string) (zone.Key, bool) { return v.s.zones.Key(name) }

// ZoneKeys returns all keys for DNS servers, sorted by name. The caller must not modify their secrets.
func (v View) ZoneKeys() []zone.Key { return slices.Clone(v.s.zones.Keys) }

// ZoneTroubles returns the problems that prevent updates of zones, sorted by zone.
func (v View) ZoneTroubles() []zone.Trouble { return slices.Clone(v.s.zones.Troubles) }

// OwnerOfAddress returns the member that has, or had, a as its own IPv4 address.
func (v View) OwnerOfAddress(a netip.Addr) (NodeID, bool) { return v.s.ownerOfAddress(a) }

// FormerIdentifier reports whether a was recently the server identifier of a member or a subnet.
func (v View) FormerIdentifier(a netip.Addr) bool { return v.s.isFormer(a) }

// Leases returns the leases from address a on, ascending; all of them if a is the zero Addr.
func (v View) Leases(from netip.Addr) iter.Seq[lease.Lease] { return v.s.leases.All(from) }

// LeasesHaving returns up to limit leases with that value of f, in ascending order from address from. The
// result is false unless the configuration enables such queries, and also while the index is being built.
func (v View) LeasesHaving(f lease.Facet, value string, from netip.Addr, limit int) ([]lease.Lease, bool) {
	return v.s.leases.Having(f, value, from, limit)
}

// BoundLeasesHaving is like LeasesHaving, but only for the Bound leases whose addresses are not free yet.
// After a jump of the clock, it can include free addresses for a moment.
func (v View) BoundLeasesHaving(f lease.Facet, value string, limit int) ([]lease.Lease, bool) {
	return v.s.leases.BoundHaving(f, value, limit)
}

// SiftLeases continues a search for the leases that fit wanted: see lease.Table.Sift.
func (v View) SiftLeases(found []lease.Lease, wanted lease.Signatures, from netip.Addr,
) ([]lease.Lease, netip.Addr) {
	return v.s.leases.Sift(found, wanted, from)
}

// LeaseCount returns the number of current and past leases.
func (v View) LeaseCount() int { return v.s.leases.Len() }

// Accounts returns the accounts and tokens of the admin API. The caller must not modify them.
func (v View) Accounts() access.Book { return v.s.access }

// Trail returns the audit trail of recent changes through the admin API.
func (v View) Trail() access.Trail { return v.s.trail }

// Usage counts the addresses of r by their use, in O(log n).
func (v View) Usage(r lease.Range) lease.Usage { return v.s.leases.Usage(r, 0, nil) }

// PoolUsage counts the addresses of pool p by their use. Addresses that early-reuse frees are not held.
func (v View) PoolUsage(p *config.CompiledPool) (u lease.Usage) {
	for _, r := range p.Ranges {
		u = u.Add(v.s.leases.Usage(r, p.Length, v.s.reservations.Taken()))
		if p.Subnet.EarlyReuse {
			free := v.s.leases.GivenBack(r, p.Length, v.s.reservations.Taken())
			u.Held, u.Released = u.Held-free, u.Released-free
		}
	}
	u.Size = v.s.sizeOf(p)
	return u
}

// ClearedDeclines returns the leases that were declined, and whose quarantine an operator has ended while
// they were still booked. It knows the last declinesMax declines.
func (v View) ClearedDeclines() (out []lease.Lease) {
	seen := map[netip.Addr]bool{}
	for _, d := range slices.Backward(v.s.declines) {
		if seen[d.addr] {
			continue
		}
		seen[d.addr] = true
		l, _ := v.s.leases.Get(d.addr)
		if l.Status == lease.Released && l.Last == d.at && l.FreeFrom() > v.s.clock {
			out = append(out, l)
		}
	}
	return out
}

// Declined returns the declined leases in ascending order from address a, even if their quarantine is over.
func (v View) Declined(a netip.Addr) iter.Seq[lease.Lease] {
	return func(yield func(lease.Lease) bool) {
		for a := range v.s.leases.DeclinedFrom(a) {
			if l, ok := v.s.leases.Get(a); ok && !yield(l) {
				return
			}
		}
	}
}

// BookingFactor returns the factor k that a Bind in pool p would get now at most, in percent.
func (v View) BookingFactor(p *config.CompiledPool) uint64 { return v.s.factor(p) }

// Use returns the share of pool p that cannot be given to another client, in thousandths.
func (v View) Use(p *config.CompiledPool) config.Permille { return v.s.use(p) }

// ClusterID returns the name of the cluster, empty before it is founded.
func (v View) ClusterID() string { return v.s.identity.clusterID }

// CA returns the certificate (DER) and the key (PKCS #8 DER) of the cluster's certificate authority.
func (v View) CA() (cert, key []byte) {
	return bytes.Clone(v.s.identity.caCert), bytes.Clone(v.s.identity.caKey)
}

// Secret returns the secret for the given purpose. Only the nodes of the cluster know the secret. It is
// derived from the key of the certificate authority, and reveals nothing about that key or the secrets for
// other purposes.
func (v View) Secret(purpose string) (secret [32]byte) {
	h := hmac.New(sha256.New, v.s.identity.caKey)
	h.Write([]byte(purpose))
	h.Sum(secret[:0])
	return secret
}

// ServerDUID returns the DUID-UUID (RFC 6355) that identifies the cluster to DHCPv6 clients, whichever node
// answers. If each node had its own DUID, the clients of a failed node would get no answer until they rebind.
// The DUID survives a restore from a backup. The caller must not modify it.
func (v View) ServerDUID() []byte { return v.s.known6.duid }

// Level returns the feature level.
func (v View) Level() uint32 { return v.s.level }

// Tokens returns the tokens that have not expired, spent ones included.
func (v View) Tokens() []Token { return slices.Clone(v.s.tokens) }

// History returns the stored revisions of the main text, oldest first.
func (v View) History() []Revision { return slices.Clone(v.s.main.history) }

// Buckets returns which node owns which bucket, and the epoch of the table.
func (v View) Buckets() (owners [lease.Buckets]NodeID, epoch uint64) { return v.s.buckets, v.s.epoch }

// Anomalies returns how many commands were refused as Internal.
func (v View) Anomalies() uint64 { return v.s.anomalies }

// Recovery returns when the recovery after a restore ends for the last address; Never if an operator has to
// end it, and 0 if it is over or never was. Pools may open earlier: see ClosedUntil.
func (v View) Recovery() lease.Instant {
	if !v.s.recovering() {
		return 0
	}
	return v.s.recovery.until
}

// SlowPools returns the pools in which the recovery lasts longer, because BOOTP clients get addresses there.
func (v View) SlowPools() (all []SlowPool) {
	for _, p := range v.s.recovery.slowPools {
		if v.s.clock < p.Until {
			all = append(all, p)
		}
	}
	return all
}

// IsSlow reports whether p is one of the SlowPools.
func (v View) IsSlow(p *config.CompiledPool) bool { return v.s.isSlow(p) }

// Doubt returns the time until which an unknown client may use an address after a restore from a backup.
// Until then, a node probes an address before offering it to a new client. It returns 0 if that time has
// passed or there was no restore.
func (v View) Doubt() lease.Instant {
	if v.s.clock >= v.s.recovery.doubt {
		return 0
	}
	return v.s.recovery.doubt
}

// Digest returns the digest of the state.
func (v View) Digest() [32]byte { return v.s.digest() }

// Checkpoint returns the command with which the leader has the other nodes compare its digest. wall is the
// leader's wall time in seconds since 1970.
func (v View) Checkpoint(wall int64) Checkpoint {
	if v.s.before(feature.Restore) {
		wall = 0
	}
	return Checkpoint{Index: v.s.index, Digest: v.Digest(), Wall: wall}
}

// DigestAt returns the digest after an entry, if this node applied the entry and still has its digest.
func (v View) DigestAt(index uint64) ([32]byte, bool) { return v.s.digestHistory.at(index) }

// Divergence returns the latest entry after which the leader's digest differed from this node's, if any.
func (v View) Divergence() (index uint64, theirs, ours [32]byte, parted bool) {
	w := &v.s.digestHistory
	return w.index, w.theirs, w.ours, w.parted
}

// Outlook returns the Result that c would have if it were the next entry at the view's clock. It runs the
// code of Apply on a copy that discards writes, so nothing changes, and the commands of a Batch do not affect
// each other. It accepts only commands that result from a client's message or a probe. Any state other than
// leases that these commands modify in place must be detached from the original here.
func (v View) Outlook(c Command) Result {
	switch c.(type) {
	case Offer, Bind, Extend, Release, Decline, Conflict, Batch:
	default:
		return refuse(Internal, "not a command that results from a client's message or a probe")
	}
	s := *v.s
	s.leases, s.declines = s.leases.Apart(), slices.Clip(s.declines)
	return s.apply(c)
}

// Traced returns a copy of the view that records every address search in t.
func (v View) Traced(t *Trace) View {
	s := *v.s
	s.trace = t
	return View{&s}
}

// Trace describes, for display, the address search of the last Suitable or SuitableBOOTP on a traced View.
type Trace struct {
	// Searches is the number of searches. The first one covers the node's own buckets.
	Searches int
	// Everywhere is set if the last search covered the free addresses of all nodes.
	Everywhere bool
	// Steps are the steps of the last search, in order.
	Steps []Step
}

// Step is one address or pool that a search examined.
type Step struct {
	Rung AllocationRule
	// Addr is the address that was examined or found. It is invalid if there was none.
	Addr netip.Addr
	// Pool is the pool in which no address was free.
	Pool *config.CompiledPool
	// Taken is set if the search ended at this step.
	Taken bool
	// Why is a readable reason why the search continued.
	Why string
}

// AllocationRule is one of the allocation rules of RFC 2131 §4.3.1, which are preceded by reservations.
type AllocationRule uint8

// The rules, in the order in which they are tried.
const (
	RungReserved AllocationRule = iota + 1 // reserved for the client
	RungOwn                                // the client's current or past address
	RungAsked                              // requested by the client, or offered to it
	RungFree                               // any free address of a pool
)

// begins records the start of a search in the buckets in owned, or in all buckets if owned is nil.
func (t *Trace) begins(owned *lease.BucketSet) {
	if t != nil {
		t.Searches, t.Everywhere, t.Steps = t.Searches+1, owned == nil, nil
	}
}

// forgetPools removes the steps for pools, before the search visits the pools again.
func (t *Trace) forgetPools() {
	if t != nil {
		t.Steps = slices.DeleteFunc(t.Steps, func(s Step) bool { return s.Pool != nil })
	}
}

// took records that the search ended with a, and returns a.
func (c *linkClient) took(r AllocationRule, a netip.Addr) netip.Addr {
	if t := c.s.trace; t != nil {
		t.Steps = append(t.Steps, Step{Rung: r, Addr: a, Taken: true})
	}
	return a
}

// passed records that a was skipped. sub is the subnet of a, or nil if a is not on the link.
func (c *linkClient) passed(r AllocationRule, sub *config.CompiledSubnet, a netip.Addr) {
	if t := c.s.trace; t != nil && a.IsValid() {
		t.Steps = append(t.Steps, Step{Rung: r, Addr: a, Why: c.obstacle(sub, a)})
	}
}

// obstacle returns the reason why the client cannot get a.
func (c *linkClient) obstacle(sub *config.CompiledSubnet, a netip.Addr) string {
	if sub == nil {
		return "not an address of link " + c.link.Name
	}
	e := c.entitlementTo(sub, a, 0)
	switch {
	case e.reservedToOther:
		return "reserved for another client"
	case !e.allowed && !sub.Open(c.classes):
		return "subnet " + sub.Prefix.String() + " is not open to the client's classes"
	case !e.allowed:
		return c.s.whyNotOpen(a)
	case c.awaited(a):
		return awaitedWords
	case c.free(sub, a, e.bits):
		return "offered to another client by this node"
	}
	l, _ := c.s.leases.At(a, e.bits, c.s.clock)
	if l.FreeFrom() <= c.s.clock || l.Restored != lease.NotRestored && c.holds(sub, &l) {
		return untold
	}
	if l.Status != lease.Declined {
		return "booked for, or offered to, " + l.Client.String()
	}
	return "declined, in quarantine"
}

// passedReserved records why the client's reservations were skipped.
func (c *linkClient) passedReserved() {
	if c.s.trace == nil || c.reservation == nil {
		return
	}
	for _, sub := range c.link.Subnets {
		r, ok := c.reservationIn(sub)
		switch {
		case !ok:
		case r.Address.IsValid():
			c.passed(RungReserved, sub, r.Address)
		default:
			c.s.trace.Steps = append(c.s.trace.Steps, Step{Rung: RungReserved, Why: "the reservation has no address"})
		}
	}
}

// passedWithheld records that the search for a free address has skipped a, for which isWithheld is true.
func (s *State) passedWithheld(a netip.Addr) {
	t := s.trace
	if t == nil || slices.ContainsFunc(t.Steps, func(step Step) bool { return step.Addr == a }) {
		return
	}
	why := "the configuration names it as the address of a server or gateway"
	if s.isOwn(a) {
		why = s.whyNotOpen(a)
	}
	t.Steps = append(t.Steps, Step{Rung: RungFree, Addr: a, Why: why})
}

// passedPool records that pool was skipped, because it is closed to the client or has no free address.
func (c *linkClient) passedPool(pool *config.CompiledPool, shut bool) {
	t := c.s.trace
	if t == nil {
		return
	}
	why := "no free address in this node's share of the pool"
	switch {
	case shut && pool.ClosedByDate(c.classes) != "":
		why = "it " + pool.ClosedByDate(c.classes)
	case shut && !pool.Subnet.Open(c.classes):
		why = "its subnet is not open to the client's classes"
	case shut && !pool.Open(c.classes):
		why = "not open to the client's classes"
	case shut && c.s.isSlow(pool):
		why = "the cluster was restored from a backup, and BOOTP clients may still use addresses of the pool"
	case shut && c.s.isClosed(pool):
		why = "no new addresses are assigned while the pool recovers after a restore"
	case shut && c.open(pool):
		why = "the client has declined too many addresses to get another one from this pool"
	case shut:
		why = "not for BOOTP"
	case t.Everywhere:
		why = "no free address"
	}
	t.Steps = append(t.Steps, Step{Rung: RungFree, Pool: pool, Why: why})
}
