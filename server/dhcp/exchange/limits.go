package exchange

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage/config"
)

// The limits of a circuit, a relay agent and an interface count only messages that start an exchange, such as
// DISCOVER and INFORM.
//
// A client's token bucket is specific to its circuit, so an attacker elsewhere cannot empty it.
//
// The limit of an interface counts only direct clients, because a flood through one relay agent would
// otherwise block the other agents on that interface.
//
// Renewals above the client's rate are dropped. The node never repeats a stored ACK instead, because the same
// lease time from a later moment could exceed the booking.
//
// The fullest bucket is evicted first, so an attacker's empty bucket stays. The limits come from the
// configuration of the latest exchange, so the check needs no lock on the state.
//
// The default burst admits the 50,000 clients of a site that is powered on. A configured rate counts every
// DISCOVER, because the operator may have set it to protect something behind the node.
//
// These alternatives are worse:
//   - A default rate that counts every DISCOVER: a low rate delays a site while the processors are idle, and
//     a high rate does not protect a small machine.
//   - A rate that applies only while the queue is long: a flood that the node can just bear is served in
//     full, and a site that is powered on is not.
//   - Only the queue, without a rate: every message of a flood has to be parsed.

// Limits enforces the configured rate limits (safety.md §8). It uses the configuration of the latest
// decision, and the defaults before the first decision.
type Limits struct {
	config atomic.Pointer[limitsConfig]
	none   config.Limits // the defaults
	seed   maphash.Seed  // prevents a search for names that share a bucket
	meters [outcome.LimitsEnd]meter
}

// limitsConfig is a configuration with the values that Limits derives from it. alike is true if all links
// identify clients by the same rule, which is match.
type limitsConfig struct {
	*config.Compiled
	match config.Match
	alike bool
}

// NewLimits returns Limits that track about the given number of clients, and fewer circuits and relay agents.
func NewLimits(clients int) *Limits {
	r := &Limits{none: config.DefaultLimits(), seed: maphash.MakeSeed()}
	for l, share := range [outcome.LimitsEnd]int{
		outcome.LimitClient: 1, outcome.LimitCircuit: 4, outcome.LimitRelay: 16, outcome.LimitInterface: 256,
		outcome.LimitStranger: 16,
	} {
		if share > 0 {
			r.meters[l].sets = make([]set, setsFor(clients/share))
		}
	}
	return r
}

// setsFor returns the number of four-entry sets needed for n entries, rounded up to a power of two.
func setsFor(n int) int {
	sets := 1
	for 4*sets < n {
		sets *= 2
	}
	return sets
}

// Follow switches to the limits of c. c is nil if a node that has just started receives messages before it
// has a configuration.
func (r *Limits) Follow(c *config.Compiled) {
	if f := r.config.Load(); c == nil || f != nil && f.Compiled == c {
		return
	}
	f := &limitsConfig{Compiled: c, match: c.Global.Identity.Match, alike: true}
	for i, s := range c.Subnets() {
		if i == 0 {
			f.match = s.Link.Identity.Match
		}
		f.alike = f.alike && s.Link.Identity.Match == f.match
	}
	r.config.Store(f)
}

func (r *Limits) limits() *config.Limits {
	if f := r.config.Load(); f != nil {
		return &f.Limits
	}
	return &r.none
}

// Rate returns the rate that l allows.
func (r *Limits) Rate(l outcome.Limit) config.Rate {
	c := r.limits()
	return *[...]*config.Rate{
		{}, c.PerClient, c.DiscoverPerCircuit, c.DiscoverPerRelay, c.DiscoverPerInterface, c.Strangers,
	}[l]
}

// SubnetOf returns the configured subnet that contains a, or "none".
func (r *Limits) SubnetOf(a netip.Addr) string {
	if f := r.config.Load(); f != nil {
		if s, ok := f.SubnetOf(a); ok {
			return s.Prefix.String()
		}
	}
	return "none"
}

// match returns how clients are identified on a datagram's link, as far as g reveals the link.
func (r *Limits) match(in *dhcp.Ingress, g *dhcp.PacketSummary) config.Match {
	f := r.config.Load()
	if f == nil {
		return config.MatchStrict
	}
	if f.alike {
		return f.match
	}
	if s, ok := f.SubnetOf(placeOf(in, g)); ok {
		return s.Link.Identity.Match
	}
	return f.Global.Identity.Match
}

// Check returns the limit that a datagram exceeds, or 0, and a hash of the sender that used the limit up. The
// narrowest limit is checked first, so that dropped messages of one client or circuit cost its neighbours
// nothing. The link's identity setting defines what counts as one client. Renewals and all messages that
// follow an OFFER are subject only to their client's limit, so forged clients behind the same relay agent
// cannot block them.
//
// When a whole site is powered on, its clients exceed any default limit for a relay agent or interface. Under
// those defaults a DISCOVER therefore counts only until its client requests the offer, which a flood never
// does.
func (r *Limits) Check(in *dhcp.Ingress, at time.Time, g *dhcp.PacketSummary,
) (l outcome.Limit, name uint64) {
	limits := r.limits()
	if g.Purpose == dhcp.Ask { // A leasequery only names a client, and requesters are configured.
		return 0, 0
	}
	var h maphash.Hash
	h.SetSeed(r.seed)
	relay, relayed := g.Relay.As16(), !g.Relay.IsUnspecified()
	h.Write(relay[:])
	if !relayed {
		i := uint64(in.IfIndex)
		h.Write([]byte{byte(i), byte(i >> 8), byte(i >> 16), byte(i >> 24)})
	}
	path := h.Sum64()
	h.Write(g.Circuit)
	circuit := h.Sum64()
	if !relayed { // The source address separates a renewing client from an impostor.
		src := in.Src.Addr().As16()
		h.Write(src[:])
	}
	h.WriteByte(0)
	switch r.match(in, g) {
	case config.MatchHardware:
		h.Write(g.Hardware)
	case config.MatchBoth:
		h.Write(g.Hardware)
		h.WriteByte(0)
		fallthrough
	default:
		h.Write(g.Client)
	}
	client := h.Sum64()
	wide, rate := outcome.LimitInterface, *limits.DiscoverPerInterface
	if relayed {
		wide, rate = outcome.LimitRelay, *limits.DiscoverPerRelay
	}
	if len(g.Client) > 0 {
		ok, follows := r.meters[outcome.LimitClient].takeFor(g.Purpose, client, *limits.PerClient, at)
		if !ok {
			return outcome.LimitClient, client
		}
		if follows && r.isDefault(wide) {
			r.meters[wide].giveBack(path, rate)
		}
	}
	switch {
	case g.Purpose == dhcp.Request || g.Purpose == dhcp.Renew || g.Purpose == dhcp.GiveBack:
	case len(g.Circuit) > 0 && !r.meters[outcome.LimitCircuit].take(circuit, *limits.DiscoverPerCircuit, at):
		return outcome.LimitCircuit, circuit
	case !r.meters[wide].take(path, rate, at):
		return wide, path
	}
	return 0, 0
}

// isDefault reports whether l, the DISCOVER limit for relay agents or for interfaces, is not configured.
func (r *Limits) isDefault(l outcome.Limit) bool {
	f := r.config.Load()
	if f == nil {
		return true
	}
	said := f.Config.Limits.DiscoverPerRelay
	if l == outcome.LimitInterface {
		said = f.Config.Limits.DiscoverPerInterface
	}
	return said == nil
}

// Stranger reports whether a proposal for a possibly forged client is within limits.strangers, and returns a
// hash of the message's path.
func (r *Limits) Stranger(in *dhcp.Ingress, at time.Time, relay netip.Addr) (ok bool, name uint64) {
	var h maphash.Hash
	h.SetSeed(r.seed)
	octets := relay.As16()
	h.Write(octets[:])
	if relay.IsUnspecified() {
		h.WriteString(in.Interface)
	}
	name = h.Sum64()
	return r.meters[outcome.LimitStranger].take(name, *r.limits().Strangers, at), name
}

// meter is a fixed-size table of token buckets. When a set is full, the bucket that will be full soonest is
// evicted, and its owner gets a full bucket with its next message.
type meter struct {
	mu   sync.Mutex
	sets []set // a power of two
}

type set [4]bucket

// bucket is a token bucket, stored as the time at which it is full again. Each token taken advances that
// time.
type bucket struct {
	name uint64
	// full is Unix time in nanoseconds. Its lowest bits count the DISCOVERs that took a token and have no
	// REQUEST yet. With this packing, a set fits in one cache line.
	full int64
}

// openMax is the maximum count in the lowest bits of bucket.full, and the mask of those bits.
const openMax = 7

// takeFor takes a token for a message. The token of a DISCOVER also covers the following REQUEST, so that a
// client can always accept its offer. follows reports whether the message is such a REQUEST.
func (m *meter) takeFor(p dhcp.Purpose, name uint64, rate config.Rate, at time.Time) (ok, follows bool) {
	if rate.PerSecond == 0 { // Without a limit, clients are not tracked.
		return true, p == dhcp.Request
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.find(name)
	open := b.full & openMax
	if b.name != name {
		open = 0
	}
	if (p == dhcp.Request || p == dhcp.Renew) && open > 0 {
		b.full--
		return true, true
	}
	if !b.take(name, rate, at) {
		return false, false
	}
	if p == dhcp.Discover {
		open = min(open+1, openMax)
	}
	b.full = b.full&^openMax | open
	return true, false
}

// giveBack puts a token back into the bucket of that name.
func (m *meter) giveBack(name uint64, rate config.Rate) {
	if rate.PerSecond == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if b := m.find(name); b.name == name {
		b.full -= int64(time.Second) / int64(rate.PerSecond)
	}
}

// take takes a token out of the bucket of that name, and returns false if it has none.
func (m *meter) take(name uint64, rate config.Rate, at time.Time) bool {
	if rate.PerSecond == 0 {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.find(name).take(name, rate, at)
}

// find returns the bucket of that name or, if there is none, the bucket to evict.
func (m *meter) find(name uint64) *bucket {
	s := &m.sets[name&uint64(len(m.sets)-1)]
	b := &s[0]
	for i := range s {
		if s[i].name == name {
			return &s[i]
		}
		if s[i].full < b.full {
			b = &s[i]
		}
	}
	return b
}

// lateMost is the maximum by which a message may be older than the one counted before it. Messages are
// handled in batches, and some have waited for other nodes.
const lateMost = 3 * time.Second

// take takes a token out of b and assigns b to name. It returns false if b has no token.
func (b *bucket) take(name uint64, rate config.Rate, at time.Time) bool {
	now, step := at.UnixNano(), int64(time.Second)/int64(rate.PerSecond)
	depth := step * int64(rate.Burst)
	full := b.full &^ openMax
	// A time beyond the bucket's depth means that the clock was set back.
	if b.name != name || full < now || full > now+depth+int64(lateMost) {
		full = now
	}
	if full+step > now+depth {
		return false
	}
	b.name, b.full = name, full+step
	return true
}
