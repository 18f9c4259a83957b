package server

import (
	"context"
	"net/netip"

	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// aheadMax is the maximum number of addresses per call of ProbeAhead, and thus per second. It bounds this
	// traffic regardless of the number of clients.
	aheadMax = 64
	// spareMax is the maximum number of addresses per pool that are probed in advance.
	spareMax = 32
)

// ProbeAhead probes some of the addresses that this node would offer next, so that their clients need not
// wait. It returns when the answers have arrived. Call it once per second; it costs nothing if probing is not
// configured.
func (s *Server) ProbeAhead(ctx context.Context) {
	targets := s.targets()
	if len(targets) == 0 {
		return
	}
	judged := s.examine(ctx, targets, new(dhcp4.Inquiries))
	for i := range judged {
		s.heed(ctx, &judged[i])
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
		if !doubt && p.Size() == 1 { // Its client has a claim, and would answer for itself.
			continue
		}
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
		if found, _ := s.probes.Of(a); found != dhcp4.InUse {
			free = append(free, a)
		}
	}
	return free
}
