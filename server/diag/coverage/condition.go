package coverage

import (
	"cmp"
	"slices"
	"time"

	"port67/storage/membership"
	"port67/storage/membership/condition"
	"port67/storage/membership/redundancy"
)

const (
	// doubtMillis is the time after the last message in vain for which other nodes should be tried.
	doubtMillis = 60_000
	// servedMillis is the time for which a served client speaks for a node. It allows for the time in which the
	// results of later clients are not known yet.
	servedMillis = 20_000
	graceMax     = 3 * time.Second
)

// contest compares the members. Each rule leaves its best member in service, and the next rule compares only
// with the members that are left. So neither a fault of all nodes nor clients that ignore all answers can
// make all nodes unready.
type contest struct {
	segments []*Segment // those with recent messages
	self     int
	others   redundancy.Set // the members that are left, and so could serve in the place of another
	now      int64
}

// Comparison is the result of comparing a node with the other members.
type Comparison struct {
	// Holding has the findings about service addresses, and Routing those for routers and load balancers.
	Holding, Routing condition.Member
}

// grace delays the findings of a node while no client is affected. An administrator changes the routes of one
// node after the other, so each node is the only one with a fault for a moment.
type grace struct {
	since time.Time // of the first comparison in a row with findings
	over  bool
}

// apply returns the findings that take effect.
func (w *grace) apply(found Comparison, segments []*Segment, self int, now time.Time) Comparison {
	if found == (Comparison{}) {
		*w = grace{}
		return found
	}
	w.since = cmp.Or(w.since, now)
	affected := slices.ContainsFunc(segments, func(g *Segment) bool {
		return g.Faults[self] != "" && g.Shared.IsValid() && now.Sub(time.UnixMilli(g.Last)) < graceMax
	})
	guessed := found.Holding.Has(condition.Doubted) || found.Routing.Has(condition.Withdrawn)
	w.over = w.over || affected || guessed || now.Sub(w.since) >= graceMax
	if !w.over {
		return Comparison{}
	}
	return found
}

// compare returns the findings about the way from the member self to the clients.
func compare(site *redundancy.Site, segments []*Segment, self int, now time.Time) (found Comparison) {
	c := contest{segments: segments, self: self, now: now.UnixMilli()}
	c.others = site.Answering &^ site.Where(func(m *membership.Member) bool { return m.Node.Drained })
	c.segments = c.where(func(g *Segment) bool { return now.Sub(time.UnixMilli(g.Last)) <= recently })
	const anybody = ^redundancy.Set(0)
	if g := c.dismiss(anybody, c.where(func(g *Segment) bool { return g.Service.IsValid() })); g != nil {
		why := condition.CannotHold + g.Service.String() + ": " + g.Faults[self]
		found.Holding = found.Holding.With(condition.Blocked, why)
	}
	useless := anybody
	for _, g := range c.segments {
		useless &^= g.Hear
	}
	g := c.dismiss(anybody, c.where(func(g *Segment) bool { return g.Shared.IsValid() }))
	g = cmp.Or(g, c.dismiss(useless, c.segments))
	if g != nil {
		why := "other nodes serve the clients of " + g.Link.Name + ", but this node cannot: " + g.Faults[self]
		found.Routing = found.Routing.With(condition.Unreached, why)
	}
	c.addGuesses(&found)
	return found
}

func (c *contest) where(is func(*Segment) bool) []*Segment {
	return slices.DeleteFunc(slices.Clone(c.segments), func(g *Segment) bool { return !is(g) })
}

// isFact reports whether a fault of a member on g would be a fact about that member. Otherwise the sender may
// be a scanner, or the member may only be the first to notice a dead router.
func (g *Segment) isFact(member int) bool {
	if len(g.Relays) == 0 {
		return g.Confirmed != 0
	}
	return g.Established && !(g.Shared.IsValid() && g.DeadGateway.Has(member))
}

// dismiss removes those of the suspects from others that have a fault on one of the segments, if a member
// with fewer faults can serve that segment. It returns such a segment of self, or nil.
func (c *contest) dismiss(suspects redundancy.Set, segments []*Segment) (own *Segment) {
	faults := map[int]int{}
	for _, g := range segments {
		for member := range g.Faults {
			if g.isFact(member) {
				faults[member]++
			}
		}
	}
	var dismissed redundancy.Set
	for _, g := range segments {
		better := g.reachable() & c.others
		for member := range g.Faults {
			for i := 0; suspects.Has(member) && g.isFact(member) && better>>i != 0; i++ {
				if better.Has(i) && faults[i] < faults[member] {
					dismissed |= redundancy.Only(member)
				}
			}
		}
		if own == nil && dismissed.Has(c.self) {
			own = g
		}
	}
	c.others &^= dismissed
	return own
}

// addGuesses adds the only consequence of a guess: a shared address at which clients ask in vain is tried on
// another member (safety.md L1). These clients must not have tried that member yet, so devices that ignore
// all answers visit each member only once. Nobody must be asking that member in vain, so one member remains.
func (c *contest) addGuesses(found *Comparison) {
	var doubts []*Segment
	var doubted redundancy.Set
	served := c.lastServed()
	for _, g := range c.where(func(g *Segment) bool { return g.Shared.IsValid() && c.untried(g) != 0 }) {
		members := c.askedInVain(g, served)
		doubted |= members
		if members.Has(c.self) {
			doubts = append(doubts, g)
		}
	}
	for _, g := range doubts {
		switch {
		case c.untried(g)&^doubted == 0:
		case g.Shared == g.Service:
			found.Holding = found.Holding.With(condition.Doubted, "")
		default:
			why := "the clients of " + g.Link.Name + " get no address from this node, " +
				"so other nodes are tried for a minute"
			found.Routing = found.Routing.With(condition.Withdrawn, why)
		}
	}
}

// untried returns the members that could serve g, and whose replies have been neither ignored nor unsent.
func (c *contest) untried(g *Segment) redundancy.Set {
	members := g.reachable() & c.others &^ g.Unheeded
	for _, s := range g.sources {
		if s.Results.Unsent > max(s.Results.Confirmed, c.now-recently.Milliseconds()) {
			members &^= redundancy.Only(s.member)
		}
	}
	return members
}

// server is a member, for one version of IP.
type server struct {
	member int
	six    bool
}

// lastServed returns the last time at which each member is known to have served a client behind a relay
// agent. Clients on its own links say nothing about its way through the routers.
func (c *contest) lastServed() map[server]int64 {
	served := map[server]int64{}
	for _, g := range c.segments {
		for _, s := range g.sources {
			if by := (server{s.member, s.To.Is6()}); s.Relay.IsValid() {
				served[by] = max(served[by], s.Results.Confirmed)
			}
		}
	}
	return served
}

// askedInVain returns the members that the clients of g have just asked in vain. Stuck clients, and strangers
// at a firewall, count only if the member has served nobody meanwhile.
func (c *contest) askedInVain(g *Segment, served map[server]int64) (members redundancy.Set) {
	for _, s := range g.sources {
		var last int64
		_, faulty := g.Faults[s.member]
		lastServed := served[server{s.member, s.To.Is6()}]
		idle := c.now-lastServed > servedMillis
		switch stuck := s.Results.Stuck; {
		case faulty && !g.isFact(s.member) && (idle || !s.Measured):
			last = s.tried()
		case g.Unheeded.Has(s.member) && g.blames(s) && idle && lastServed < stuck.Since:
			last = stuck.Last
		}
		if c.now-last < doubtMillis {
			members |= redundancy.Only(s.member)
		}
	}
	return members
}
