package server

import (
	"context"
	"net/netip"

	"port67/internal/ratelog"
	"port67/server/dhcp"
	"port67/server/dhcp/exchange"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// aheadMax is the maximum number of probes per call of ProbeAhead, and thus per second. It bounds this
	// traffic regardless of the number of clients.
	aheadMax = 64
	// spareMax is the maximum number of addresses per pool that are probed in advance.
	spareMax = 32
	// probeTries is the maximum number of addresses that are probed for one DISCOVER, apart from brief pings.
	probeTries = 3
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
	// Unconfirmed is true if a wary probe was answered by ARP, but its ping was not. The responder may then be a
	// router with proxy ARP.
	Unconfirmed bool
}

// ProbeStats counts the results of probes since the node started.
type ProbeStats struct {
	Silent, InUse, Unasked uint64 // probed addresses, by result
	Disbelieved            uint64 // answers from devices that answer for too many addresses
	Skipped                uint64 // probes skipped because of the rate limit
	Conflicts              uint64 // addresses that were taken out of service
}

// ProbeStats returns the counters of this node's probes.
func (s *Server) ProbeStats() ProbeStats {
	s.probes.mu.Lock()
	defer s.probes.mu.Unlock()
	return s.probes.stats
}

// skipPing drops the brief ping of the decision if the rate limit would refuse it, so that the exchange needs
// no timer.
func (s *Server) skipPing(b *buffers4) {
	probe := &b.decision.Probe
	if probe.Brief && !probe.Instead && !b.turn.Waits() && s.probes.skips() {
		*probe = dhcp4.Probe{}
	}
}

// probe4 probes the address of the decision, and decides again if a device answers. It returns an outcome if
// the exchange ends here. A node that cannot probe still makes the offer, because the client checks the
// address too (RFC 2131 §4.4.1).
func (s *Server) probe4(ctx context.Context, b *buffers4) outcome.Outcome {
	d := &b.decision
	var pings, probes int
	for d.Probe.Addr.IsValid() {
		tries := &probes
		if d.Probe.Brief {
			tries = &pings
		}
		found, refusal := s.probeInPath(ctx, b, *tries)
		*tries++
		switch {
		case found == dhcp4.Silent:
			return 0
		case found == dhcp4.Unprobed && !d.Probe.Instead:
			return refusal
		}
		if found == dhcp4.Pinged { // The search begins again, so that it can return to its first address.
			s.offers.Drop(exchange.Client{Key: d.Holder, Link: d.Path.Link}, b.exchange)
		}
		b.stopsProbing = found == dhcp4.Unprobed
		s.decide4(b, true)
		if d.Silence != 0 {
			return d.Silence
		}
	}
	return 0
}

// probeInPath probes the address of the decision, after that number of such probes for the message. Other
// exchanges run meanwhile. The client's own answer counts as silence. If the address stays unprobed and must
// not be given, probeInPath also returns an outcome.
func (s *Server) probeInPath(ctx context.Context, b *buffers4, tries int) (dhcp4.Finding, outcome.Outcome) {
	target := b.decision.Probe
	switch {
	case !target.Brief && !target.Instead && tries >= probeTries:
		return dhcp4.Unprobed, outcome.AddressesInUse
	case tries >= dhcp4.AnswersMax:
		return dhcp4.Unprobed, 0
	case s.probes.mayAsk():
	case target.Must:
		return dhcp4.Unprobed, outcome.Overloaded // The client retransmits.
	default:
		return dhcp4.Unprobed, 0
	}
	d := &b.decision
	if target.Brief && tries == 0 && !d.Private && !d.Answer.Firm && d.Proposal.Command == nil {
		s.notifier.Handled(b.exchange, target.Addr) // Other nodes must not choose the address during the ping.
	}
	s.turns.Rest()
	defer s.turns.Resume()
	answer := s.ask(ctx, []dhcp4.Probe{target})[0]
	if s.tooOld(&b.in) {
		return dhcp4.Unprobed, outcome.TooOld
	}
	found := s.noteAnswer(target, &answer)
	return s.heedAnswer(ctx, target.Addr, found, &answer, string(b.query.Hardware())), 0
}

// ask probes targets. It returns one answer for each. A brief ping that cannot be sent is only counted,
// because nobody has asked for it.
func (s *Server) ask(ctx context.Context, targets []dhcp4.Probe) []ProbeAnswer {
	answers, err := s.probes.port.Probe(ctx, targets)
	if err != nil && !targets[0].Brief {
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

// noteAnswer records the answer to target, and returns its meaning.
func (s *Server) noteAnswer(target dhcp4.Probe, answer *ProbeAnswer) dhcp4.Finding {
	var pool netip.Addr
	s.reader.Read(func(v storage.View) {
		if sub, ok := subnetOf(v, target.Addr); ok {
			if p, ok := sub.PoolOf(target.Addr); ok {
				pool = p.Range.First
			}
		}
	})
	return s.probes.note(target, pool, answer)
}

// subnetOf returns the subnet of a, if there is a configuration.
func subnetOf(v storage.View, a netip.Addr) (*config.CompiledSubnet, bool) {
	if v.Config() == nil {
		return nil, false
	}
	return v.Config().SubnetOf(a)
}

// heedAnswer acts on the finding for a, and returns it. An answer from own, a hardware address, counts as
// silence. If no client should have the address, heedAnswer quarantines it.
func (s *Server) heedAnswer(ctx context.Context, a netip.Addr, found dhcp4.Finding, answer *ProbeAnswer,
	own string,
) dhcp4.Finding {
	if !answer.InUse {
		return found
	}
	var conflicts bool
	var subnet string
	s.reader.Read(func(v storage.View) {
		if sub, ok := subnetOf(v, a); ok {
			subnet = sub.Prefix.String()
			conflicts = dhcp4.Conflicts(v, a, answer.Hardware)
		}
	})
	who := config.FormatHardware([]byte(answer.Hardware))
	switch {
	case own != "" && answer.Hardware == own: // W-013, W-014
		return dhcp4.Silent
	case found == dhcp4.Doubtful:
		s.warnDoubtful(a, subnet, who, answer.By)
	case found == dhcp4.Pinged:
		s.tellAnswer(a, subnet, who, answer.By)
	case conflicts:
		s.quarantine(ctx, a, subnet, answer)
	default:
		s.log.Debug("address still used by its last holder", "address", a.String(), "hardware", who)
	}
	return found
}

// warnDoubtful logs that the answers of a device are ignored, at most once a minute per device.
func (s *Server) warnDoubtful(a netip.Addr, subnet, who, by string) {
	if leftOut, due := s.warnings.Due(ratelog.Cause{Trouble: "not believed", Place: who}, s.clock.Now()); due {
		s.log.Warn("a device answers probes for too many addresses, so its answers are ignored",
			"address", a.String(), "subnet", subnet, "hardware", who, "by", by,
			"remedy", "find the device by its hardware address: it may be a router with proxy ARP",
			"left_out", leftOut)
	}
}

// tellAnswer logs that a device has answered for a, which stays in service, at most once a minute per device.
func (s *Server) tellAnswer(a netip.Addr, subnet, who, by string) {
	c := ratelog.Cause{Trouble: "answered", Place: subnet + " " + who}
	if leftOut, due := s.warnings.Due(c, s.clock.Now()); due {
		s.log.Info("address in use: another address is offered if possible", "address", a.String(),
			"subnet", subnet, "hardware", who, "by", by, "left_out", leftOut)
	}
}

// quarantine takes a out of service, because of an answer.
func (s *Server) quarantine(ctx context.Context, a netip.Addr, subnet string, answer *ProbeAnswer) {
	who := config.FormatHardware([]byte(answer.Hardware))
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
	for i := range targets { // Only all answers together show a router with proxy ARP.
		s.noteAnswer(targets[i], &answers[i])
	}
	for i, target := range targets {
		found, _ := s.probes.Of(target.Addr)
		s.heedAnswer(ctx, target.Addr, found, &answers[i], "")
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
		for _, a := range s.probes.sort(p, free, aheadMax-len(targets)) {
			targets = append(targets, dhcp4.NewProbe(a, p.Effective.Probe, doubt))
		}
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
		if found, _ := s.probes.Of(a); found != dhcp4.InUse && found != dhcp4.Pinged {
			free = append(free, a)
		}
	}
	return free
}
