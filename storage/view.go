package storage

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"iter"
	"net/netip"
	"slices"

	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
)

// View is a read-only window on a State for those who decide and those who show. It is lent to a function
// and must not outlive it; what it returns may be kept.
type View struct{ s *State }

// ViewOf returns the window on s.
func ViewOf(s *State) View { return View{s} }

// Clock returns the cluster time of the last entry applied here.
func (v View) Clock() lease.Instant { return v.s.clock }

// Index returns the index of the last entry applied here.
func (v View) Index() uint64 { return v.s.index }

// Config returns the configuration in force, nil before the first one.
func (v View) Config() *config.Compiled { return v.s.config }

// Serial returns the serial number of the names in a subnet, by its number in the configuration: it rises
// whenever one comes, changes or goes. That of a zone is the highest of its subnets.
func (v View) Serial(subnet int) uint64 { return v.s.serials.Of(subnet) }

// LastSerial returns the number of the last change of any name, 0 if clients have none.
func (v View) LastSerial() uint64 { return v.s.serials.Last() }

// Revision returns the revision of the configuration in force, 0 before the first one.
func (v View) Revision() uint64 { return v.s.revision }

// Lease returns what is known of address a.
func (v View) Lease(a netip.Addr) (lease.Lease, bool) { return v.s.leases.Get(a) }

// Held returns the leases of a client, on all links, by ascending address.
func (v View) Held(k lease.Key) []lease.Lease { return v.s.leases.ByClient(k) }

// Suitable returns the address that client c on link should be offered at the view's clock, by the rungs of
// RFC 2131 §4.3.1: reserved, held, held before, asked for, free. Free addresses come only from the buckets
// that owned names; the other rungs do not look at buckets. An address in taken is passed over unless it is
// reserved for the client or still booked for it: then it is the client's whoever else was promised it.
//
// Its refusals are NoSuchLink, Exhausted and OverLimit. It is a wish: only the log gives an address away.
func (v View) Suitable(c Client, link string, asked netip.Addr, owned *lease.BucketSet,
	taken *lease.Space,
) (netip.Addr, Refusal) {
	return v.s.suitable(c, link, asked, owned, taken)
}

// SuitableIA is Suitable for an IA: bits is the length of the prefix that a router would like, or 0. It
// returns the length of the prefix, too; 0 for an address. given is what other IAs of the same machine get by
// the same message: one reservation is for one of them.
func (v View) SuitableIA(c Client, link string, wish netip.Addr, bits uint8, owned *lease.BucketSet,
	taken *lease.Space, given ...netip.Addr,
) (a netip.Addr, length uint8, r Refusal) {
	return v.s.suitableIA(c, link, wish, bits, owned, taken, given...)
}

// FreeIn returns an address of pool p that is free at the view's clock, in a bucket that owned names and
// not in taken: the one that a client would be offered whose search begins at from. It is false if there is
// none.
func (v View) FreeIn(p *config.CompiledPool, from netip.Addr, owned *lease.BucketSet, taken *lease.Space,
) (netip.Addr, bool) {
	if v.s.isClosed(p) {
		return netip.Addr{}, false
	}
	return v.s.leases.Free(lease.Wanted{
		Ranges: p.Ranges, Bits: p.Length, Start: from, Buckets: *owned, Early: p.Subnet.EarlyReuse, Beside: taken,
		Reserved: v.s.reservations.Taken(), Taken: v.s.isShut, Now: v.s.clock,
	})
}

// SuitableBOOTP is Suitable for a client that speaks BOOTP. booked says that the address is the client's
// for ever, by the log: it may be told so again without asking.
func (v View) SuitableBOOTP(c Client, link string, wish netip.Addr, owned *lease.BucketSet,
	taken *lease.Space,
) (a netip.Addr, booked bool, r Refusal) {
	return v.s.suitableBOOTP(c, link, wish, owned, taken)
}

// Renewal says what a node may tell c, the holder of address a or, if bits is not 0, of the prefix of that
// length that begins there, without asking the log, when upper is an upper bound of cluster time:
// min(L, B − upper), where L is the lease time the client would get for asking for asked. extend says that
// the booking should be raised soon. ok is false when the log must be asked: the client does not hold a,
// firmware had it last, the address is no longer the client's to have, or less than half of L is left.
// remaining is min(L, B − upper) even then, for nodes without a quorum; 0 if nothing may be told.
func (v View) Renewal(a netip.Addr, bits uint8, c *Client, asked lease.Seconds, upper lease.Instant,
) (told lease.Seconds, extend, ok bool, remaining lease.Seconds) {
	return v.s.renewal(renewalQuery{a, bits, c, asked, upper})
}

// BucketOwner returns the node that owns bucket b, and the epoch of the table.
func (v View) BucketOwner(b uint8) (NodeID, uint64) { return v.s.buckets[b], v.s.epoch }

// BucketsOf returns the buckets that id owns.
func (v View) BucketsOf(id NodeID) lease.BucketSet { return v.s.ownership.owned[id] }

// Serving returns the members that own buckets, and those that own none, by ID. The caller does not change
// them.
func (v View) Serving() (serving, idle []NodeID) { return v.s.ownership.serving, v.s.ownership.idle }

// Nodes returns the members, removed ones included, by ID.
func (v View) Nodes() []Node { return v.s.nodeList() }

// Node returns one member.
func (v View) Node(id NodeID) (Node, bool) { return v.s.node(id) }

// ZoneRecords returns what stands in the zones of DNS servers for the addresses behind after, by address; for
// all if after is the zero Addr. Those of one address come together, even if that makes more than limit.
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

// ZoneRecordsOf returns what stands there for address a.
func (v View) ZoneRecordsOf(a netip.Addr) (out []zone.Record) {
	for r := range v.s.zones.From(a) {
		if r.Addr != a {
			break
		}
		out = append(out, r)
	}
	return out
}

// ZoneRecordsNamed returns what stands there under a name, by address.
func (v View) ZoneRecordsNamed(name string) []zone.Record { return v.s.zones.Named(name) }

// ZoneKey returns the key of a name, with its secret.
func (v View) ZoneKey(name string) (zone.Key, bool) { return v.s.zones.Key(name) }

// ZoneKeys returns all keys for DNS servers by name. The caller does not change their secrets.
func (v View) ZoneKeys() []zone.Key { return slices.Clone(v.s.zones.Keys) }

// ZoneTroubles returns why nothing can be written into zones, by zone.
func (v View) ZoneTroubles() []zone.Trouble { return slices.Clone(v.s.zones.Troubles) }

// OwnerOfAddress returns the member that has, or had, a as its own address.
func (v View) OwnerOfAddress(a netip.Addr) (NodeID, bool) { return v.s.ownerOfAddress(a) }

// FormerIdentifier says whether a was not long ago what a member or a subnet had as its server identifier.
func (v View) FormerIdentifier(a netip.Addr) bool { return v.s.isFormer(a) }

// Leases returns the leases from address a on, ascending; all of them if a is the zero Addr.
func (v View) Leases(from netip.Addr) iter.Seq[lease.Lease] { return v.s.leases.All(from) }

// LeasesHaving returns the leases with that value of f, from address from on by ascending address, at most
// limit of them. It is false unless the configuration allows somebody to ask, and for a while after it
// does.
func (v View) LeasesHaving(f lease.Facet, value string, from netip.Addr, limit int) ([]lease.Lease, bool) {
	return v.s.leases.Having(f, value, from, limit)
}

// LeaseCount returns how many leases there are, living and past.
func (v View) LeaseCount() int { return v.s.leases.Len() }

// Accounts returns who may call the admin API, and with which tokens. The caller only reads it.
func (v View) Accounts() access.Book { return v.s.access }

// Trail returns what was changed through the admin API lately.
func (v View) Trail() access.Trail { return v.s.trail }

// Usage counts the addresses of r by their use, in O(log n).
func (v View) Usage(r lease.Range) lease.Usage { return v.s.leases.Usage(r, 0, nil) }

// PoolUsage counts the addresses of pool p by their use. With early-reuse nobody holds what was given back.
func (v View) PoolUsage(p *config.CompiledPool) (u lease.Usage) {
	for _, r := range p.Ranges {
		u = u.Add(v.s.leases.Usage(r, p.Length, v.s.reservations.Taken()))
	}
	u.Size = v.s.sizeOf(p)
	if p.Subnet.EarlyReuse {
		u.Held, u.Released = u.Held-u.Released, 0
	}
	return u
}

// Declined returns the declined leases from address a on, ascending, also those whose quarantine is over.
func (v View) Declined(a netip.Addr) iter.Seq[lease.Lease] {
	return func(yield func(lease.Lease) bool) {
		for a := range v.s.leases.DeclinedFrom(a) {
			if l, ok := v.s.leases.Get(a); ok && !yield(l) {
				return
			}
		}
	}
}

// FoundInUse says whether an address was taken out of service because a node, and no client, found it in use.
func FoundInUse(l *lease.Lease) bool { return l.Client == foundInUse }

// BookingFactor returns the factor k that a Bind in pool p would get now, in percent.
func (v View) BookingFactor(p *config.CompiledPool) uint64 { return v.s.factor(p) }

// Use returns how much of pool p cannot be given to another client, in thousandths.
func (v View) Use(p *config.CompiledPool) config.Permille { return v.s.use(p) }

// ClusterID returns the name of the cluster, empty before it is founded.
func (v View) ClusterID() string { return v.s.identity.clusterID }

// CA returns the certificate (DER) and the key (PKCS #8 DER) of the authority that vouches for the nodes.
func (v View) CA() (cert, key []byte) {
	return bytes.Clone(v.s.identity.caCert), bytes.Clone(v.s.identity.caKey)
}

// Secret returns what only the nodes of the cluster know, for one purpose: nothing follows from it about
// the authority's key, from which it is made, or about the secret of another purpose.
func (v View) Secret(purpose string) (secret [32]byte) {
	h := hmac.New(sha256.New, v.s.identity.caKey)
	h.Write([]byte(purpose))
	h.Sum(secret[:0])
	return secret
}

// ServerDUID returns the DUID by which clients of IPv6 know the cluster, whatever node answers them: a
// DUID-UUID (RFC 6355). Were each node to have one, the clients of a node that has died would be without an
// answer until they rebind. It outlives a restore from a backup. The caller does not write to it.
func (v View) ServerDUID() []byte { return v.s.known6.duid }

// KeepsNames says whether a lease keeps its name when its client sends none. Below level 3 the node that
// answers has to put it into the command.
func (v View) KeepsNames() bool { return v.s.keepsNames() }

// Level returns the feature level.
func (v View) Level() uint32 { return v.s.level }

// Tokens returns the tokens that have not expired, spent ones included.
func (v View) Tokens() []Token { return slices.Clone(v.s.tokens) }

// History returns the latest configurations, oldest first, the one in force last.
func (v View) History() []Revision { return slices.Clone(v.s.history) }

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
	return v.s.recovery
}

// SlowPools returns the pools in which that lasts longer, because BOOTP clients get addresses there.
func (v View) SlowPools() (all []SlowPool) {
	for _, p := range v.s.slowPools {
		if v.s.clock < p.Until {
			all = append(all, p)
		}
	}
	return all
}

// IsSlow says whether p is such a pool.
func (v View) IsSlow(p *config.CompiledPool) bool { return v.s.isSlow(p) }

// Doubt returns until when a client that this cluster does not know of may use an address, after it was
// restored from a backup: whoever offers one to somebody new probes it first. 0 if that is over or never was.
func (v View) Doubt() lease.Instant {
	if v.s.clock >= v.s.doubt {
		return 0
	}
	return v.s.doubt
}

// NextDue returns the next moment at which the clock changes something: an address becomes reusable, a
// token expires. It is worth a Tick, and so is an index that is not whole. False means that nothing is due,
// ever.
func (v View) NextDue() (lease.Instant, bool) {
	if v.s.leases.Collecting() || v.s.leases.Uncounted() {
		return v.s.clock, true
	}
	at, ok := v.s.leases.NextDue()
	for i := range v.s.tokens {
		if t := v.s.tokens[i].Expires; !ok || t < at {
			at, ok = t, true
		}
	}
	return at, ok
}

// Digest returns the digest of the state.
func (v View) Digest() [32]byte { return v.s.digest() }

// Checkpoint returns the command by which a leader has its digest compared. wall is its wall time in seconds
// since 1970.
func (v View) Checkpoint(wall int64) Checkpoint {
	if v.s.level < restoreLevel {
		wall = 0
	}
	return Checkpoint{Index: v.s.index, Digest: v.Digest(), Wall: wall}
}

// DigestAt returns the digest after an entry, if this node applied it and remembers.
func (v View) DigestAt(index uint64) ([32]byte, bool) { return v.s.digestHistory.at(index) }

// Divergence returns the latest entry after which the leader's digest was not ours, if there was one.
func (v View) Divergence() (index uint64, theirs, ours [32]byte, parted bool) {
	w := &v.s.digestHistory
	return w.index, w.theirs, w.ours, w.parted
}

// Outlook returns the Result that c would have if it were the next entry at the view's clock. It is found
// by the code of Apply on a copy that forgets what is written into it, so that nothing is changed. Only
// commands that come of a client's message or of a probe have an outlook. Whatever these change in place
// beside leases has to be taken apart here. The commands of a Joint have no effect on each other then.
func (v View) Outlook(c Command) Result {
	switch c.(type) {
	case Offer, Bind, Extend, Release, Decline, Conflict, Joint:
	default:
		return refuse(Internal, "no command that comes of a client's message or of a probe")
	}
	s := *v.s
	s.leases, s.declines = s.leases.Apart(), slices.Clip(s.declines)
	return s.apply(c)
}

// Traced returns the same view, of which every search for an address is noted in t.
func (v View) Traced(t *Trace) View {
	s := *v.s
	s.trace = t
	return View{&s}
}

// Trace is how an address was looked for, by the last Suitable or SuitableBOOTP of a traced View, for
// people.
type Trace struct {
	// Searches is how many searches there were; the first is among what the node itself may give.
	Searches int
	// Everywhere says that the last search was among the free addresses of all nodes.
	Everywhere bool
	// Steps are those of the last search, in its order.
	Steps []Step
}

// Step is one place where an address was looked for.
type Step struct {
	Rung Rung
	// Addr is what was looked at, or was found; invalid where there was none.
	Addr netip.Addr
	// Pool is where nothing was free.
	Pool *config.CompiledPool
	// Taken says that the search ended here.
	Taken bool
	// Why is why it did not, for people.
	Why string
}

// Rung is a rung of RFC 2131 §4.3.1, with the administrator's promise in front.
type Rung uint8

// The rungs, in their order.
const (
	RungReserved Rung = iota + 1 // reserved for the client
	RungOwn                      // the client's, now or before
	RungAsked                    // what it asks for, or has on offer
	RungFree                     // any free one of a pool
)

// begins notes that a search begins, among the free addresses of the buckets owned, or of all.
func (t *Trace) begins(owned *lease.BucketSet) {
	if t != nil {
		t.Searches, t.Everywhere, t.Steps = t.Searches+1, owned == nil, nil
	}
}

// took notes that the search ended with a, and returns it.
func (c *linkClient) took(r Rung, a netip.Addr) netip.Addr {
	if t := c.s.trace; t != nil {
		t.Steps = append(t.Steps, Step{Rung: r, Addr: a, Taken: true})
	}
	return a
}

// passed notes that a, of sub or of no subnet of the link, was passed over.
func (c *linkClient) passed(r Rung, sub *config.CompiledSubnet, a netip.Addr) {
	if t := c.s.trace; t != nil && a.IsValid() {
		t.Steps = append(t.Steps, Step{Rung: r, Addr: a, Why: c.obstacle(sub, a)})
	}
}

// obstacle says why the client cannot have a.
func (c *linkClient) obstacle(sub *config.CompiledSubnet, a netip.Addr) string {
	if sub == nil {
		return "not an address of link " + c.link.Name
	}
	e := c.entitlementTo(sub, a, 0)
	switch {
	case e.reservedToOther:
		return "reserved to another client"
	case !e.allowed && !sub.Open(c.classes):
		return "subnet " + sub.Prefix.String() + " is not open to the client's classes"
	case !e.allowed:
		return c.s.whyNotOpen(a)
	case c.free(sub, a, e.bits):
		return "on offer to another client by this node"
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

// passedReserved notes why the client's reservations were passed over.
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
			c.s.trace.Steps = append(c.s.trace.Steps, Step{Rung: RungReserved, Why: "it promises no address"})
		}
	}
}

// passedPool notes that nothing was found in pool, because it is shut to the client or has nothing free.
func (c *linkClient) passedPool(pool *config.CompiledPool, shut bool) {
	t := c.s.trace
	if t == nil {
		return
	}
	why := "no free address in this node's part of it"
	switch {
	case shut && !pool.Subnet.Open(c.classes):
		why = "its subnet is not open to the client's classes"
	case shut && !pool.Open(c.classes):
		why = "not open to the client's classes"
	case shut && c.s.isSlow(pool):
		why = "restored from a backup, and BOOTP clients may use addresses of it"
	case shut && c.s.isClosed(pool):
		why = "none is given while the pool recovers after a restore"
	case shut:
		why = "not for BOOTP"
	case t.Everywhere:
		why = "no free address"
	}
	t.Steps = append(t.Steps, Step{Rung: RungFree, Pool: pool, Why: why})
}
