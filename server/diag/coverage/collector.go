package coverage

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/chanlock"
	"port67/internal/outputhealth"
	"port67/internal/wallclock"
	"port67/server/fanout"
	"port67/storage"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

const (
	// askEvery is the interval at which a node fetches the reports although nobody asks, so that it knows the
	// sources of a member that fails. When another node asks, it fetches them if they are older than askSoon.
	askEvery, askSoon = 30 * time.Second, 2 * time.Second
	// newsPause is the minimum time between two fetches for evidence of a fault. A Record needs as long to sum
	// up.
	newsPause = 500 * time.Millisecond
	askMax    = time.Second
	// watchEvery is less than slackMillis, so a message is discounted before any node compares it.
	watchEvery = 200 * time.Millisecond
)

// Collector keeps a Table in a file, and collects the reports of all members. The fields are set before the
// first use.
type Collector struct {
	Table  *Table
	Path   string
	Log    *slog.Logger
	Host   func() *Host
	Status func() membership.Status
	// Ask returns the result of Encode on another member.
	Ask func(ctx context.Context, id storage.NodeID, forget netip.Addr) ([]byte, error)
	// DiskTight reports whether optional files must not grow.
	DiskTight func() bool
	// HasLeader reports whether this node knows a leader.
	HasLeader func() bool

	wake   chan struct{} // capacity 1; signals that another node has fetched the reports
	file   lastWrite
	health outputhealth.Health // of the file

	comparison atomic.Pointer[Comparison]
	alert      atomic.Bool // this node has findings, or clients of a shared address ask it again

	mu      chanlock.Mutex
	reports map[storage.NodeID]*Report // replaced, never modified
	asked   time.Time
	grace   grace
}

// Encode returns this node's Report for another node. It first forgets a relay agent, if that address is
// valid.
func (c *Collector) Encode(forget netip.Addr) []byte {
	if c.Table.forget(forget, time.Now().UnixMilli()); !forget.IsValid() {
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
	b, _ := json.Marshal(c.Table.Report(c.Host(), time.Now())) // All its fields can be encoded.
	return b
}

// Reports returns the latest report of each member that has ever answered. It first asks the running members
// if it has not done so within maxAge.
func (c *Collector) Reports(st *membership.Status, maxAge time.Duration) map[storage.NodeID]*Report {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.asked) >= maxAge {
		c.collect(st, netip.Addr{})
	}
	return c.reports
}

// Forget makes this node and the running members forget a relay agent.
func (c *Collector) Forget(st *membership.Status, relay netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Table.forget(relay, time.Now().UnixMilli())
	c.collect(st, relay)
}

// collect asks the running members for their reports. c.mu is held.
func (c *Collector) collect(st *membership.Status, forget netip.Addr) {
	own := c.Table.Report(c.Host(), time.Now())
	got := fanout.Ask(context.Background(), st.Members, askMax,
		func(ctx context.Context, m membership.Member) *Report {
			switch {
			case m.Node.ID == st.Self:
				return own
			case !m.Alive || m.Node.Removed || m.Node.Witness:
				return nil
			}
			return c.ask(ctx, m.Node.ID, forget)
		})
	next := map[storage.NodeID]*Report{}
	maps.Copy(next, c.reports)
	for i, r := range got {
		if m := &st.Members[i].Node; m.Removed || m.Witness {
			delete(next, m.ID)
		} else if r != nil {
			next[m.ID] = r
			for relay, at := range r.Forgotten {
				c.Table.forget(relay, at)
			}
		}
	}
	forgotten := c.Table.forgottenAgents(time.Now())
	for id, r := range next {
		next[id] = r.without(forgotten)
	}
	c.reports, c.asked = next, time.Now()
	if site, now := redundancy.SiteOf(st.Members), c.Table.config(); now != nil && site.Index(st.Self) >= 0 {
		segments, self := Segments(site, now, next), site.Index(st.Self)
		c.Table.learn(segments, self)
		found := compare(site, segments, self, c.asked)
		c.comparison.Store(new(c.grace.apply(found, segments, self, c.asked)))
		c.alert.Store(found != Comparison{} || slices.ContainsFunc(segments, func(g *Segment) bool {
			return g.Shared.IsValid() && g.Unheeded.Has(self)
		}))
	}
}

// Comparison returns the result of the last comparison with the other members. It never blocks.
func (c *Collector) Comparison() Comparison {
	if f := c.comparison.Load(); f != nil {
		return *f
	}
	return Comparison{}
}

func (c *Collector) ask(ctx context.Context, id storage.NodeID, forget netip.Addr) *Report {
	asked := time.Now()
	b, err := c.Ask(ctx, id, forget)
	r, arrived := new(Report), time.Now()
	if err != nil || json.Unmarshal(b, r) != nil {
		return nil
	}
	r.shift(asked, arrived)
	return r
}

// watchLeader tells the table about the times without a leader, until ctx is done.
func (c *Collector) watchLeader(ctx context.Context) {
	for ctx.Err() == nil {
		if !c.HasLeader() {
			c.Table.noteNoLeader(time.Now())
		}
		wallclock.Sleep(ctx, watchEvery)
	}
}

// Run fetches the reports and writes the file until ctx is done, and then does both once more.
func (c *Collector) Run(ctx context.Context) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	watcher.Go(func() { c.watchLeader(ctx) })
	for last := false; !last; {
		maxAge, every := askSoon, askEvery
		if c.alert.Load() {
			every = askSoon // The node should return soon after a repair, or when the others fail too.
		}
		select {
		case <-ctx.Done():
			last = true
		case <-c.wake:
		case <-c.Table.news:
			maxAge = 0
			wallclock.Sleep(ctx, newsPause)
		case <-time.After(every):
		}
		st := c.Status()
		c.Reports(&st, maxAge)
		c.save(time.Now(), last)
	}
	return nil
}
