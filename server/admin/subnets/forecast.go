package subnets

import (
	"context"
	"iter"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
)

const (
	// sampleEvery is the interval at which the usage of all subnets is sampled.
	sampleEvery = time.Minute
	// samplesMax is the maximum number of samples per subnet. Above it, samples are thinned out until the
	// distance between them exceeds 1/sampleDense of their age. This leaves 216 samples for a week.
	samplesMax  = 512
	sampleDense = 32
	// sampleAge is the maximum age of a sample.
	sampleAge = 7 * 24 * time.Hour
	// A forecast needs at least forecastSamples samples over forecastSpan. It looks ahead at most forecastReach
	// times the sampled period.
	forecastSamples = 10
	forecastSpan    = 15 * time.Minute
	forecastReach   = 10
)

// UsageHistory holds the usage samples of every subnet since this node started. They are kept only in memory,
// so a restart leaves only the Peaks.
type UsageHistory struct {
	Peaks Peaks
	begin time.Time

	mu  sync.Mutex
	of  map[usageKey]*series
	now func() time.Time
}

// usageKey identifies a subnet, or one pool of a subnet that has several.
type usageKey struct {
	subnet netip.Prefix
	pool   config.AddrRange // zero: all pools
}

// series holds the samples of one subnet or pool, oldest first.
type series struct {
	size    uint64 // total size of the pools; a change of size starts a new series
	samples []usageSample
}

// usageSample is the number of addresses in use at one time.
type usageSample struct {
	at   time.Duration // since usageHistory.begin
	used uint64
}

// NewUsageHistory returns a history without samples.
func NewUsageHistory(now func() time.Time) *UsageHistory {
	return &UsageHistory{begin: now(), of: map[usageKey]*series{}, now: now}
}

// Run takes samples until ctx ends. It saves no peaks while optional files must not grow.
func (u *UsageHistory) Run(ctx context.Context, cluster api.Cluster, diskTight func() bool) error {
	ticker := time.NewTicker(sampleEvery)
	defer ticker.Stop()
	for {
		u.sample(cluster)
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
		if !diskTight() {
			u.Peaks.save(u.now(), ctx.Err() != nil)
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

// usages counts the addresses of every subnet, and the prefixes of every delegating pool. It locks the state
// for one batch of subnets at a time.
func usages(cluster api.Cluster) iter.Seq2[netip.Prefix, *adminv1.Usage] {
	return func(yield func(netip.Prefix, *adminv1.Usage) bool) {
		var subnets []*config.CompiledSubnet
		cluster.Read(func(v storage.View) {
			if v.Config() != nil {
				for _, sub := range v.Config().Subnets() {
					subnets = append(append(subnets, sub), sub.Delegating()...)
				}
			}
		})
		for chunk := range slices.Chunk(subnets, api.CountedAtOnce) {
			var counts []*adminv1.Usage
			cluster.Read(func(v storage.View) {
				for _, sub := range chunk {
					counts = append(counts, usageOfAll(v, sub))
				}
			})
			for i, sub := range chunk {
				if !yield(sub.Prefix, counts[i]) {
					return
				}
			}
		}
	}
}

// sample records the usage of every subnet and pool.
func (u *UsageHistory) sample(cluster api.Cluster) {
	present := map[usageKey]bool{}
	st := cluster.Status()
	isCurrent := st.Leader != "" && st.Unapplied == 0 // Otherwise the usage may be that of another time.
	for prefix, use := range usages(cluster) {
		if isCurrent {
			u.Peaks.record(prefix, use.GetUsed(), u.now())
		}
		present[usageKey{subnet: prefix}] = true
		u.record(usageKey{subnet: prefix}, use.GetSize(), use.GetUsed())
	}
	for at, use := range poolUsages(cluster) {
		present[at] = true
		u.record(at, use.GetSize(), use.GetUsed())
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for at := range u.of {
		if !present[at] {
			delete(u.of, at)
		}
	}
}

// record adds a sample.
func (u *UsageHistory) record(at usageKey, size, used uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	s := u.of[at]
	if s == nil || s.size != size {
		s = &series{size: size}
		u.of[at] = s
	}
	s.add(usageSample{at: u.now().Sub(u.begin), used: used})
}

// add adds a sample, and thins out the series if it is too long. Samples that are twice as old are kept at
// half the resolution.
func (s *series) add(n usageSample) {
	s.samples = append(s.samples, n)
	if len(s.samples) > samplesMax {
		kept := []usageSample{n}
		for i, old := range slices.Backward(s.samples) {
			if last := kept[len(kept)-1].at; i == 0 || last-old.at > (n.at-last)/sampleDense {
				kept = append(kept, old)
			}
		}
		slices.Reverse(kept)
		s.samples = kept
	}
	for len(s.samples) > 0 && n.at-s.samples[0].at > sampleAge {
		s.samples = s.samples[1:]
	}
}

// forecast predicts the usage of a subnet.
func (u *UsageHistory) forecast(prefix netip.Prefix, now *adminv1.Usage) *adminv1.Forecast {
	u.mu.Lock()
	defer u.mu.Unlock()
	s := u.of[usageKey{subnet: prefix}]
	if s == nil || s.size != now.GetSize() {
		s = &series{}
	}
	out := &adminv1.Forecast{Trend: adminv1.Trend_TREND_UNKNOWN, Observed: durationpb.New(s.span())}
	switch in, known := s.fullIn(now.GetFree()); {
	case now.GetSize() == 0: // No pools, nothing to fill.
	case now.GetFree() == 0:
		out.Trend = adminv1.Trend_TREND_FULL
	case !known:
	case in == 0:
		out.Trend = adminv1.Trend_TREND_STEADY
	default:
		out.Trend, out.FullIn = adminv1.Trend_TREND_FILLING, durationpb.New(in)
	}
	return out
}

func (s *series) span() time.Duration {
	if len(s.samples) == 0 {
		return 0
	}
	return (s.samples[len(s.samples)-1].at - s.samples[0].at).Truncate(time.Second)
}

// fullIn estimates the time until the free addresses are used up, by a least-squares fit to the samples. It
// returns 0 if usage does not grow, or grows too slowly to fill the pools within forecastReach. known is
// false if there are too few samples.
func (s *series) fullIn(free uint64) (in time.Duration, known bool) {
	n, span := float64(len(s.samples)), s.span()
	if len(s.samples) < forecastSamples || span < forecastSpan {
		return 0, false
	}
	var meanAt, meanUsed float64
	for _, x := range s.samples {
		meanAt += x.at.Seconds() / n
		meanUsed += float64(x.used) / n
	}
	var square, product float64
	for _, x := range s.samples {
		at := x.at.Seconds() - meanAt
		square += at * at
		product += at * (float64(x.used) - meanUsed)
	}
	slope := product / square // addresses per second
	var rest float64
	for _, x := range s.samples {
		off := float64(x.used) - meanUsed - slope*(x.at.Seconds()-meanAt)
		rest += off * off / n
	}
	// Ignore a rise that is within the noise around the fitted line.
	if rise := slope * span.Seconds(); rise < 1 || rise < 2*math.Sqrt(rest) {
		return 0, true
	}
	seconds := float64(free) / slope
	if seconds > forecastReach*span.Seconds() {
		return 0, true
	}
	return time.Duration(seconds) * time.Second, true
}
