package server

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/internal/ratelog"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// probeMemory is the time for which the result of a probe stays valid.
	probeMemory = time.Minute
	// probesMax is the maximum number of results to remember.
	probesMax = 16_384
	// aheadMax is the maximum number of probes per call of ProbeAhead, and thus per second. It bounds this
	// traffic regardless of the number of clients.
	aheadMax = 64
	// spareMax is the maximum number of addresses per pool that are probed in advance.
	spareMax = 32
	// probeTries is the maximum number of addresses that are probed for one DISCOVER.
	probeTries = 3
	// believedMax is the maximum number of addresses for which one device, or all devices of a pool behind a
	// router, may answer. A device that answers for more is assumed not to use them.
	believedMax = 32
	// The rate and burst of probes for which clients wait. Beyond them, addresses are offered without a probe
	// (fail open).
	inPathPerSecond = 64
	inPathBurst     = 128
)

// Prober checks on the network whether addresses are in use.
type Prober interface {
	// Probe probes all targets at once, and waits at most for the longest of their timeouts. It returns one
	// answer per target. The error explains why some targets could not be probed; Asked is false for those.
	Probe(ctx context.Context, targets []dhcp4.Probe) ([]ProbeAnswer, error)
}

// ProbeAnswer is the result of probing one address.
type ProbeAnswer struct {
	Asked bool // false if the probe could not be sent
	InUse bool
	// Hardware is the responder's hardware address in raw octets. It is empty for a device behind a router.
	Hardware string
	By       string // arp or icmp
}

// ProbeStats counts the results of probes since the node started.
type ProbeStats struct {
	Silent, InUse, Unasked uint64 // probed addresses, by result
	Disbelieved            uint64 // answers from devices that answer for too many addresses
	Skipped                uint64 // probes skipped because of the rate limit
	Conflicts              uint64 // addresses that were taken out of service
}

// probeCache caches the results of this node's probes. Losing a result is harmless, because the address is
// then probed again. All tables are bounded.
type probeCache struct {
	clock Clock
	port  Prober // nil: nothing is probed

	mu      sync.Mutex
	known   map[netip.Addr]*probeResult
	queue   []*probeResult // in order of expiry
	answers map[probeSource]int
	spares  map[netip.Addr][]netip.Addr // by the first address of the pool
	full    time.Time                   // when the token bucket of mayAsk is full again
	next    int                         // round-robin position of ProbeAhead among the pools
	stats   ProbeStats
}

type probeResult struct {
	addr   netip.Addr
	inUse  bool
	by     probeSource
	until  time.Time
	doubts bool // the answer was not trusted
}

// probeSource identifies the source of an answer: one device, or all devices of a pool behind a router.
type probeSource struct {
	hardware string
	pool     netip.Addr
}

func newProbes(clock Clock, port Prober) *probeCache {
	return &probeCache{
		clock: clock, port: port, known: make(map[netip.Addr]*probeResult), answers: make(map[probeSource]int),
		spares: make(map[netip.Addr][]netip.Addr),
	}
}

// copied returns an independent copy of the results. The copy uses port, unless this node does not probe.
func (p *probeCache) copied(clock Clock, port Prober) *probeCache {
	if p.port == nil {
		port = nil
	}
	out := newProbes(clock, port)
	p.mu.Lock()
	defer p.mu.Unlock()
	for a, k := range p.known {
		same := *k
		out.known[a] = &same
	}
	out.spares = maps.Clone(p.spares)
	return out
}

// Of implements dhcp4.Probes.
func (p *probeCache) Of(a netip.Addr) (silent, inUse bool, hardware string) {
	now := p.clock.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.known[a]
	if k == nil || !k.until.After(now) {
		return false, false, ""
	}
	return !k.inUse, k.inUse, k.by.hardware
}

// Spare implements dhcp4.Probes.
func (p *probeCache) Spare(pool *config.CompiledPool) []netip.Addr {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.spares[pool.Range.First]
}

// note records the result of probing a. pool is the first address of its pool. note returns false if a device
// answered but is not trusted.
func (p *probeCache) note(a, pool netip.Addr, answer *ProbeAnswer) (believed bool) {
	now := p.clock.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !answer.Asked {
		p.stats.Unasked++
		return true
	}
	for len(p.queue) > 0 && (len(p.queue) >= probesMax || !p.queue[0].until.After(now)) {
		p.forget(p.queue[0])
		p.queue = p.queue[1:]
	}
	if old := p.known[a]; old != nil {
		p.forget(old)
	}
	k := &probeResult{addr: a, inUse: answer.InUse, until: now.Add(probeMemory)}
	p.known[a] = k
	p.queue = append(p.queue, k)
	if !answer.InUse {
		p.stats.Silent++
		return true
	}
	k.by = probeSource{hardware: answer.Hardware}
	if answer.Hardware == "" {
		k.by.pool = pool
	}
	if p.answers[k.by]++; p.answers[k.by] > believedMax {
		k.inUse, k.doubts = false, true
		p.stats.Disbelieved++
		return false
	}
	p.stats.InUse++
	return true
}

// forget removes k from all tables except the queue.
func (p *probeCache) forget(k *probeResult) {
	if p.known[k.addr] != k {
		return
	}
	delete(p.known, k.addr)
	if k.inUse || k.doubts {
		if p.answers[k.by]--; p.answers[k.by] <= 0 {
			delete(p.answers, k.by)
		}
	}
}

// mayAsk reports whether one more address may be probed while a client waits.
func (p *probeCache) mayAsk() bool {
	if p.port == nil {
		return false
	}
	now := p.clock.Now()
	const step = time.Second / inPathPerSecond
	const depth = step * inPathBurst
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.full.Before(now) || p.full.After(now.Add(depth)) {
		p.full = now
	}
	if p.full.Add(step).After(now.Add(depth)) {
		p.stats.Skipped++
		return false
	}
	p.full = p.full.Add(step)
	return true
}

func (p *probeCache) countConflict() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stats.Conflicts++
}

// ProbeStats returns the counters of this node's probes.
func (s *Server) ProbeStats() ProbeStats {
	s.probes.mu.Lock()
	defer s.probes.mu.Unlock()
	return s.probes.stats
}

// probe4 probes the address that the decision offers, and decides again if the address is in use. It returns
// an outcome if the exchange ends here. A node that cannot probe still makes the offer, because the client
// checks the address too (RFC 2131 §4.4.1).
func (s *Server) probe4(ctx context.Context, b *buffers4) outcome.Outcome {
	d := &b.decision
	for range probeTries {
		if !d.Probe.Addr.IsValid() {
			return 0
		}
		if !s.probes.mayAsk() {
			if d.Probe.Must && s.probes.port != nil {
				return outcome.Overloaded // The client retransmits.
			}
			return 0
		}
		if own := string(b.query.Hardware()); !s.inUse(ctx, &b.in, d.Probe, own) {
			return 0
		}
		s.decide4(b, true)
		if d.Silence != 0 {
			return d.Silence
		}
	}
	if d.Probe.Addr.IsValid() {
		return outcome.AddressesInUse
	}
	return 0
}

// inUse probes one address and reports whether it is in use. Other exchanges run meanwhile. The result is
// discarded if the client's message has become too old by then.
func (s *Server) inUse(ctx context.Context, in *Datagram, target dhcp4.Probe, own string) bool {
	s.turns.Rest()
	defer s.turns.Resume(false)
	answer := s.ask(ctx, []dhcp4.Probe{target})[0]
	return !s.tooOld(in) && s.found(ctx, target.Addr, &answer, own)
}

// ask probes targets. It returns one answer for each.
func (s *Server) ask(ctx context.Context, targets []dhcp4.Probe) []ProbeAnswer {
	answers, err := s.probes.port.Probe(ctx, targets)
	if err != nil {
		if leftOut, due := s.warnings.Due(ratelog.Cause{Trouble: "unprobed"}, s.clock.Now()); due {
			s.log.Warn("addresses are offered without a probe: give port67d CAP_NET_RAW, or turn probe off",
				"error", err,
				"left_out", leftOut)
		}
	}
	for len(answers) < len(targets) {
		answers = append(answers, ProbeAnswer{})
	}
	return answers
}

// found records the result of probing a, and reports whether a device other than own uses the address. own is
// a hardware address; if it is empty, any device counts. If no client should have the address, found
// quarantines it, unless own answered.
func (s *Server) found(ctx context.Context, a netip.Addr, answer *ProbeAnswer, own string) (inUse bool) {
	var pool netip.Addr
	conflicts, subnet := false, ""
	s.reader.Read(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		if sub, ok := v.Config().SubnetOf(a); ok {
			subnet = sub.Prefix.String()
			if p, ok := sub.PoolOf(a); ok {
				pool = p.Range.First
			}
		}
		conflicts = dhcp4.Conflicts(v, a, answer.Hardware)
	})
	believed := s.probes.note(a, pool, answer)
	who := config.FormatHardware([]byte(answer.Hardware))
	switch {
	case !believed:
		if leftOut, due := s.warnings.Due(ratelog.Cause{Trouble: "not believed", Place: who}, s.clock.Now()); due {
			s.log.Warn("a device answers probes for too many addresses, so its answers are ignored",
				"address", a.String(),
				"subnet", subnet, "hardware", who, "by", answer.By,
				"remedy", "find the device by its hardware address: it may be a router with proxy ARP",
				"left_out", leftOut)
		}
		return false
	case !answer.InUse || own != "" && answer.Hardware == own: // W-013, W-014
		return false
	case !conflicts:
		s.log.Debug("address still used by its last holder", "address", a.String(), "hardware", who)
		return true
	}
	result, err := s.proposer.Propose(ctx, storage.Conflict{Addr: a, CHAddr: answer.Hardware})
	switch {
	case err != nil:
		s.log.Warn("address in use", "address", a.String(), "hardware", who, "by", answer.By, "error", err)
	case result.Refusal != storage.Granted:
		s.log.Info("address in use", "address", a.String(), "hardware", who, "by", answer.By, "refused",
			result.Detail)
	case !result.Known:
		s.probes.countConflict()
		s.warnInUse(a, subnet, who, answer.By)
	}
	return true
}

// warnInUse logs that a was quarantined, at most once a minute per device.
func (s *Server) warnInUse(a netip.Addr, subnet, who, by string) {
	c := ratelog.Cause{Trouble: outcome.AddressesInUse.String(), Place: subnet + " " + who}
	if leftOut, due := s.warnings.Due(c, s.clock.Now()); due {
		s.log.Warn("address in use: out of service", "address", a.String(), "subnet", subnet, "hardware", who,
			"by", by, "remedy",
			"find the device, then run dhcpctl lease clear-declined "+a.String(), "left_out", leftOut)
	}
}

// ProbeAhead probes some of the addresses that this node would offer next, so that their clients need not
// wait. It returns when the answers have arrived. Call it once per second; it costs nothing if probing is not
// configured.
func (s *Server) ProbeAhead(ctx context.Context) {
	targets := s.targets()
	if len(targets) == 0 {
		return
	}
	answers := s.ask(ctx, targets)
	for i := range targets {
		s.found(ctx, targets[i].Addr, &answers[i], "")
	}
}

// targets returns the addresses to probe next, and updates the spare addresses of the pools that it visits.
// It holds the state's read lock for one pool at a time.
func (s *Server) targets() []dhcp4.Probe {
	var pools []*config.CompiledPool
	var own lease.BucketSet
	var doubt bool
	if s.probes.port == nil || !s.time.InTouch() {
		return nil
	}
	s.reader.Read(func(v storage.View) {
		c := v.Config()
		switch doubt = v.Doubt() != 0; {
		case c == nil:
		case doubt:
			pools, own = c.AllPools(), v.BucketsOf(s.self)
		case c.Probes():
			pools, own = c.ProbedPools(), v.BucketsOf(s.self)
		}
	})
	s.probes.keepSpares(pools)
	if len(pools) == 0 || own == (lease.BucketSet{}) {
		return nil
	}
	// Keep only as many spares as can be probed again before their results expire.
	want := min(max(aheadMax*48/len(pools), 4), spareMax)
	var targets []dhcp4.Probe
	for range min(len(pools), aheadMax) {
		p := pools[s.probes.turn(len(pools))]
		var free []netip.Addr
		offers := s.offers.At(s.clock.Now(), dhcp.Exchange{})
		s.reader.Read(func(v storage.View) { free = s.nextOf(v, p, &own, offers.Held(), want) })
		offers.Return()
		how := p.Effective.Probe.InDoubt(doubt)
		targets = append(targets, s.probes.sort(p, how, free, aheadMax-len(targets))...)
		if len(targets) >= aheadMax {
			break
		}
	}
	return targets
}

// nextOf returns up to want addresses of pool p that this node would offer next. It skips addresses that are
// known to be in use but are not quarantined.
func (s *Server) nextOf(v storage.View, p *config.CompiledPool, own *lease.BucketSet, taken *lease.Space,
	want int,
) []netip.Addr {
	from := netip.Addr{}
	if p.Subnet.Allocation != config.AllocationLowest {
		from = lease.SpreadStart(lease.Key(s.self), p.Ranges)
	}
	free := make([]netip.Addr, 0, want)
	for range 4 * want {
		a, ok := v.FreeIn(p, from, own, taken)
		if !ok || len(free) >= want {
			break
		}
		taken = taken.With(a)
		if _, inUse, _ := s.probes.Of(a); !inUse {
			free = append(free, a)
		}
	}
	return free
}

// turn advances the round-robin position among n pools and returns it.
func (p *probeCache) turn(n int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next = (p.next + 1) % n
	return p.next
}

// keepSpares forgets the spare addresses of pools that are not probed any more.
func (p *probeCache) keepSpares(pools []*config.CompiledPool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.spares) == 0 {
		return
	}
	for first := range p.spares {
		if !slices.ContainsFunc(pools, func(c *config.CompiledPool) bool { return c.Range.First == first }) {
			delete(p.spares, first)
		}
	}
}

// sort stores as spares those free addresses of a pool for which no device answered. It returns up to room
// addresses that need a probe, including those whose result expires soon.
func (p *probeCache) sort(pool *config.CompiledPool, how config.EffectiveProbe, free []netip.Addr, room int,
) []dhcp4.Probe {
	now := p.clock.Now()
	var spare []netip.Addr
	var ask []dhcp4.Probe
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range free {
		k := p.known[a]
		if k != nil && !k.inUse && k.until.After(now) {
			spare = append(spare, a)
		}
		if (k == nil || k.until.Before(now.Add(probeMemory/5))) && len(ask) < room {
			ask = append(ask, dhcp4.Probe{Addr: a, ICMP: how.ICMP, ARP: how.ARP, Millis: how.TimeoutMillis})
		}
	}
	p.spares[pool.Range.First] = spare
	return ask
}
