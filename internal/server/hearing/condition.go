package hearing

import (
	"cmp"
	"slices"
	"time"

	"port67/internal/condition"
	"port67/internal/storage/survival"
	"port67/storage/membership"
)

const (
	// withdrawalMillis is the time after the last message in vain for which routers should try other nodes.
	withdrawalMillis = 60_000
	// servedMillis is the time for which a served client speaks for a node. It allows for the time in which the
	// results of later clients are not known yet.
	servedMillis = 20_000
)

// comparison compares the member self with the others. The best member never has a finding, so neither a
// fault of all nodes nor clients that ignore all answers can make all nodes unready.
type comparison struct {
	segments []*Segment // those with recent messages
	self     int
	others   survival.Set // the members that could serve in the place of self
	now      int64
}

// Comparison is the result of comparing a node with the other members.
type Comparison struct {
	// Holding has the findings about service addresses, and Routing those for routers and load balancers.
	Holding, Routing condition.Member
}

// compare returns the findings about the way from the member self to the clients.
func compare(site *survival.Site, segments []*Segment, self int, now time.Time) (found Comparison) {
	c := comparison{segments: segments, self: self, now: now.UnixMilli()}
	c.others = site.Answering &^ site.Where(func(m *membership.Member) bool { return m.Node.Drained })
	c.segments = c.where(func(g *Segment) bool { return now.Sub(time.UnixMilli(g.Last)) <= recently })
	if g := c.outdone(func(g *Segment) bool { return g.Service.IsValid() }); g != nil {
		why := condition.CannotHold + g.Service.String() + ": " + g.Faults[self]
		found.Holding = found.Holding.With(condition.Blocked, why)
	}
	g := c.outdone(func(g *Segment) bool { return g.Shared.IsValid() })
	if len(c.where(func(g *Segment) bool { return g.Hear.Has(self) })) == 0 {
		g = cmp.Or(g, c.outdone(func(*Segment) bool { return true }))
	}
	if g != nil {
		why := "other nodes serve the clients of " + g.Link.Name + ", but this node cannot: " + g.Faults[self]
		found.Routing = found.Routing.With(condition.Unreached, why)
	}
	c.addGuesses(&found)
	return found
}

func (c *comparison) where(is func(*Segment) bool) []*Segment {
	return slices.DeleteFunc(slices.Clone(c.segments), func(g *Segment) bool { return !is(g) })
}

// outdone returns a segment on which self has a fault, and which another member can serve. That member must
// have fewer faults on all segments that count. The result is nil if there is no such segment.
func (c *comparison) outdone(counts func(*Segment) bool) *Segment {
	segments := c.where(func(g *Segment) bool { return g.Established && counts(g) })
	faults := map[int]int{}
	for _, g := range segments {
		for member := range g.Faults {
			faults[member]++
		}
	}
	for _, g := range segments {
		_, faulty := g.Faults[c.self]
		better := g.Hear & c.others
		for i := 0; faulty && better>>i != 0; i++ {
			if better.Has(i) && faults[i] < faults[c.self] {
				return g
			}
		}
	}
	return nil
}

// addGuesses adds the only consequence of a guess: a shared address at which clients ask in vain is tried on
// a member that has given no reason for doubt (safety.md L1).
func (c *comparison) addGuesses(found *Comparison) {
	shared := c.where(func(g *Segment) bool { return g.Shared.IsValid() })
	blameless := c.others
	for _, g := range shared {
		blameless &^= g.Unheeded | g.Measured
	}
	served := c.lastServed()
	for _, g := range shared {
		last := c.askedInVain(g, served)
		switch {
		case last == 0:
		case g.Shared == g.Service: // The leader knows whether there is a better holder.
			found.Holding = found.Holding.With(condition.Doubted, "")
		case g.Hear&blameless&^survival.Only(c.self) != 0 && c.now-last < withdrawalMillis:
			why := "the clients of " + g.Link.Name + " ask this node in vain, so other nodes are tried for a minute"
			found.Routing = found.Routing.With(condition.Withdrawn, why)
		}
	}
}

// lastServed returns the last time at which self is known to have served a client on any path.
func (c *comparison) lastServed() (at int64) {
	for _, g := range c.segments {
		for _, s := range g.sources {
			if s.member == c.self {
				at = max(at, s.Results.Confirmed)
			}
		}
	}
	return at
}

// askedInVain returns the time at which the clients of g have last asked self in vain, or 0. Stuck clients
// count only if self has served nobody meanwhile. A fault towards a sender that has never completed a lease
// counts here and not as a fact, because the sender may be a scanner.
func (c *comparison) askedInVain(g *Segment, served int64) (last int64) {
	_, faulty := g.Faults[c.self]
	for _, s := range g.sources {
		stuck := s.Results.Stuck
		switch {
		case s.member != c.self:
		case faulty && !g.Established && (!s.Missed || g.Shared == g.Service):
			last = max(last, s.tried())
		case g.Unheeded.Has(c.self) && g.blames(s) && served < min(stuck.Since, c.now-servedMillis):
			last = max(last, stuck.Last)
		}
	}
	return last
}
