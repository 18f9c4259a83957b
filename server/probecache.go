package server

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/internal/fifomap"
	"port67/internal/tokenbucket"
	"port67/server/dhcp4"
	"port67/storage/config"
)

const (
	// probeMemory is the time for which the result of a probe stays valid.
	probeMemory = time.Minute
	// probesMax is the maximum number of results to remember.
	probesMax = 16_384
	// believedMax is the maximum number of addresses for which one device, or all devices of a pool behind a
	// router, may answer. A device that answers for more is assumed not to use them.
	believedMax = 32
	// unconfirmedMax is the maximum number of addresses for which one card may answer ARP but no ping. A card
	// that answers for more is assumed to be a router with proxy ARP.
	unconfirmedMax = 3
	// proxiesMax is the maximum number of such cards to remember.
	proxiesMax = 4096
	// The rate and burst of probes for which clients wait. Beyond them, addresses are offered without a probe
	// (fail open).
	inPathPerSecond = 64
	inPathBurst     = 128
)

// probeCache caches the results of this node's probes. Losing a result is harmless, because the address is
// then probed again. All tables are bounded.
type probeCache struct {
	clock Clock
	port  Prober // nil: nothing is probed

	mu      sync.Mutex
	known   map[netip.Addr]*probeResult
	queue   []*probeResult // in order of expiry
	answers map[probeSource]int
	proxies *fifomap.Map[string, struct{}] // by hardware address
	spares  map[netip.Addr][]netip.Addr    // by the first address of the pool
	inPath  tokenbucket.Bucket
	next    int // round-robin position of ProbeAhead among the pools
	stats   ProbeStats
}

type probeResult struct {
	addr  netip.Addr
	found dhcp4.Finding
	by    probeSource
	until time.Time
}

// probeSource identifies the source of an answer: one device, or all devices of a pool behind a router.
type probeSource struct {
	hardware    string
	pool        netip.Addr
	unconfirmed bool // as in ProbeAnswer
}

func newProbes(clock Clock, port Prober) *probeCache {
	return &probeCache{
		clock:   clock,
		port:    port,
		known:   make(map[netip.Addr]*probeResult),
		answers: make(map[probeSource]int),
		proxies: fifomap.NewMap[string, struct{}](proxiesMax),
		spares:  make(map[netip.Addr][]netip.Addr),
		inPath:  tokenbucket.Bucket{PerSecond: inPathPerSecond, Burst: inPathBurst},
	}
}

// copied returns an independent copy of the results. The copy uses port, unless this node does not probe.
func (p *probeCache) copied(clock Clock, port Prober) *probeCache {
	if p.port == nil {
		port = nil
	}
	out := newProbes(clock, port)
	now := p.clock.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	for a, k := range p.known {
		same := *k
		same.found = p.finding(k, now)
		out.known[a] = &same
	}
	out.spares = maps.Clone(p.spares)
	return out
}

// Of implements dhcp4.Probes.
func (p *probeCache) Of(a netip.Addr) (found dhcp4.Finding, hardware string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.known[a]
	if k == nil {
		return dhcp4.Unprobed, ""
	}
	return p.finding(k, p.clock.Now()), k.by.hardware
}

// finding returns what k, which may be nil, means at now. The caller holds p.mu.
func (p *probeCache) finding(k *probeResult, now time.Time) dhcp4.Finding {
	if k == nil || !k.until.After(now) {
		return dhcp4.Unprobed
	}
	if _, proxy := p.proxies.Get(k.by.hardware); proxy && k.by.unconfirmed {
		return dhcp4.Doubtful
	}
	return k.found
}

// Spare implements dhcp4.Probes.
func (p *probeCache) Spare(pool *config.CompiledPool) []netip.Addr {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.spares[pool.Range.First]
}

// note records the answer to target, and returns its meaning. pool is the first address of the target's pool.
// The silence after a brief ping is not remembered, because a client is about to get the address.
func (p *probeCache) note(target dhcp4.Probe, pool netip.Addr, answer *ProbeAnswer) dhcp4.Finding {
	now := p.clock.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !answer.Asked {
		p.stats.Unasked++
		return dhcp4.Unprobed
	}
	for len(p.queue) > 0 && (len(p.queue) >= probesMax || !p.queue[0].until.After(now)) {
		p.forget(p.queue[0])
		p.queue = p.queue[1:]
	}
	if old := p.known[target.Addr]; old != nil {
		p.forget(old)
	}
	k := &probeResult{addr: target.Addr, found: dhcp4.Silent, until: now.Add(probeMemory)}
	switch {
	case !answer.InUse:
		p.stats.Silent++
	case target.Brief:
		k.found = dhcp4.Pinged
		k.by.hardware = answer.Hardware
		p.stats.InUse++
	default:
		p.judge(k, pool, answer, now)
	}
	if answer.InUse || !target.Brief {
		p.known[k.addr] = k
		p.queue = append(p.queue, k)
	}
	return k.found
}

// judge counts an answer for its source, and stores in k whether the source is believed. The caller holds
// p.mu.
func (p *probeCache) judge(k *probeResult, pool netip.Addr, answer *ProbeAnswer, now time.Time) {
	k.by = probeSource{hardware: answer.Hardware, unconfirmed: answer.Unconfirmed}
	if answer.Hardware == "" {
		k.by.pool = pool
	}
	p.answers[k.by]++
	if answer.Unconfirmed && p.answers[k.by] > unconfirmedMax {
		p.proxies.Put(answer.Hardware, struct{}{})
	}
	k.found = dhcp4.InUse
	if p.answers[k.by] > believedMax || p.finding(k, now) == dhcp4.Doubtful {
		k.found = dhcp4.Doubtful
		p.stats.Disbelieved++
		return
	}
	p.stats.InUse++
}

// forget removes k from all tables except the queue.
func (p *probeCache) forget(k *probeResult) {
	if p.known[k.addr] != k {
		return
	}
	delete(p.known, k.addr)
	if k.found != dhcp4.InUse && k.found != dhcp4.Doubtful {
		return
	}
	p.answers[k.by]--
	if p.answers[k.by] <= 0 {
		delete(p.answers, k.by)
	}
}

// mayAsk reports whether one more address may be probed while a client waits.
func (p *probeCache) mayAsk() bool {
	now := p.clock.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.inPath.Take(now) {
		p.stats.Skipped++
		return false
	}
	return true
}

// skips reports whether mayAsk would refuse a probe now, and if so counts the probe as skipped.
func (p *probeCache) skips() bool {
	now := p.clock.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	trial := p.inPath
	if trial.Take(now) {
		return false
	}
	p.stats.Skipped++
	return true
}

func (p *probeCache) countConflict() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stats.Conflicts++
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

// sort stores as spares those free addresses of a pool that may be offered, the silent ones first. It returns
// up to room addresses that need a probe, including those whose result expires soon.
func (p *probeCache) sort(pool *config.CompiledPool, free []netip.Addr, room int) (ask []netip.Addr) {
	now := p.clock.Now()
	var silent, doubtful []netip.Addr
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range free {
		k := p.known[a]
		found := p.finding(k, now)
		if found == dhcp4.Silent {
			silent = append(silent, a)
		}
		if found == dhcp4.Doubtful {
			doubtful = append(doubtful, a)
		}
		if (k == nil || k.until.Before(now.Add(probeMemory/5))) && len(ask) < room {
			ask = append(ask, a)
		}
	}
	p.spares[pool.Range.First] = slices.Concat(silent, doubtful)
	return ask
}
