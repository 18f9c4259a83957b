package coverage

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"port67/server/dhcp"
	"port67/server/diag/delivery"
	"port67/storage/config"
	"port67/storage/membership/condition"
	"port67/storage/membership/redundancy"
)

// findings returns what the nodes 1 to 3 conclude about themselves.
func (s *scene) findings() (all [3]condition.Findings) {
	site, segments := s.segments()
	site.Answering = 7
	for i := range all {
		c := compare(site, segments, i, s.now)
		all[i] = c.Holding.Findings() | c.Routing.Findings()
	}
	return all
}

// exchange lets a node answer one message of a client behind a relay agent.
func (s *scene) exchange(node int, client, relay string, kind delivery.Kind) {
	in, g := s.hosts[node].Attached[0], dhcp.PacketSummary{Client: []byte(client), Relay: addr(relay)}
	in.Dst = s.hosts[node].Addresses[0]
	s.tables[node].Asked(in, g, s.now)
	s.tables[node].Answered(delivery.Origin{Relay: g.Relay}, kind, s.now)
}

func TestCompare(t *testing.T) {
	type findings = [3]condition.Findings
	anycast := func(s *street) {
		s.address = "192.0.2.67"
		for _, h := range s.hosts {
			h.Addresses = append(h.Addresses, addr(s.address))
		}
	}
	for name, test := range map[string]struct {
		play func(*street)
		want findings
	}{
		"nobody is served": {func(s *street) { s.come(3, client{deaf: true}, 20) }, findings{condition.Doubted}},
		"another path is served": {func(s *street) {
			s.come(3, client{deaf: true}, 4)
			s.agent = "10.71.0.1"
			s.clients = append(s.clients, &client{name: "x", requesting: true})
			s.ask(s.clients[3])
			s.agent = agent
			s.come(0, client{}, 60)
		}, findings{}},
		"one known client on each of three links": {func(s *street) {
			agents := []string{agent, "10.70.0.2", "10.71.0.1"}
			for _, s.agent = range agents {
				s.come(1, client{agent: s.agent}, 12)
			}
			s.noReplies = []int{1}
			for _, c := range s.clients {
				c.done, c.requesting = false, false
			}
			s.come(0, client{}, 20)
		}, findings{condition.Doubted}},
		"all nodes have tried a dead router": {func(s *street) {
			for _, s.first = range []int{2, 3, 1} {
				s.come(1, client{}, 12)
				s.tables[s.first].Answered(delivery.Origin{Relay: addr(agent)}, delivery.Unroutable, s.now)
			}
			s.hosts[1].Obstacle = func(_, _ netip.Addr, _ int) (string, bool) { return "no next hop", true }
		}, findings{}},
		"a firewall stops a stranger": {func(s *street) {
			s.closed = []int{1}
			s.come(1, client{}, 12)
		}, findings{condition.Doubted}},
		"a firewall stops a relay agent": {func(s *street) {
			s.come(1, client{}, 12)
			s.closed = []int{1}
			s.come(1, client{}, 12)
		}, findings{condition.Blocked | condition.Unreached}},
		"deaf devices have visited all nodes, and then the holder fails": {func(s *street) {
			s.come(3, client{deaf: true}, 0)
			for _, s.first = range []int{1, 2, 3} {
				s.come(0, client{}, 20)
			}
			s.agent, s.clients, s.noReplies = "10.71.0.1", nil, []int{3}
			s.come(3, client{}, 20)
		}, findings{2: condition.Doubted}},
		"no node has a route to a stranger": {func(s *street) {
			for _, h := range s.hosts {
				h.Obstacle = noRouteTo(addr(agent))
			}
			s.come(1, client{deaf: true}, 4)
			s.collect()
		}, findings{}},
		"a router is dead": {func(s *street) {
			s.come(1, client{}, 12)
			s.hosts[1].Obstacle = func(_, _ netip.Addr, _ int) (string, bool) { return "no next hop", true }
		}, findings{condition.Doubted}},
		"a firewall stops a stranger next to served clients": {func(s *street) {
			s.come(1, client{}, 4)
			s.agent, s.closed = "10.71.0.1", []int{1}
			s.come(1, client{}, 8)
		}, findings{}},
		"anycast": {func(s *street) {
			anycast(s)
			s.come(3, client{deaf: true}, 20)
		}, findings{condition.Withdrawn}},
		"anycast, a minute later": {func(s *street) {
			anycast(s)
			s.come(3, client{deaf: true}, 20)
			s.now = s.now.Add(time.Minute)
		}, findings{}},
		"anycast, and the last node": {func(s *street) {
			anycast(s)
			s.come(3, client{deaf: true}, 0)
			for _, s.first = range []int{1, 2, 3} {
				s.come(0, client{}, 20)
			}
		}, findings{}},
	} {
		s := newStreet(t)
		s.shared = true
		test.play(s)
		if got := s.findings(); got != test.want {
			t.Errorf("%s: got %#x, want %#x", name, got, test.want)
		}
	}
}

func TestSegments_EstablishedByALease(t *testing.T) {
	s := newScene(t)
	check := func(when string, want bool) {
		t.Helper()
		s.collect()
		if _, segments := s.segments(); segments[0].Established != want {
			t.Errorf("%s: got %t, want %t", when, !want, want)
		}
	}
	s.exchange(1, "x", agent, delivery.Offer)
	s.exchange(2, "x", agent, delivery.Offer)
	check("after offers", false)
	s.exchange(1, "x", agent, delivery.Ack)
	check("after a lease", true)
	s.replace(1)
	s.restart(t, 2)
	check("without the node that has granted it", true)
}

func TestSegments_ANewRouterJoinsItsPartner(t *testing.T) {
	s := newScene(t)
	for i := range 5000 {
		s.exchange(2, fmt.Sprint("gone ", i), "10.70.0.2", delivery.Ack)
	}
	for _, step := range []struct {
		apart time.Duration
		want  int
	}{{time.Minute, 2}, {0, 1}} { // A laptop that moves to another switch joins nothing.
		s.now = s.now.Add(time.Hour)
		s.exchange(1, "laptop", "10.70.0.3", delivery.Ack)
		s.now = s.now.Add(step.apart)
		s.exchange(2, "laptop", "10.70.0.2", delivery.Ack)
		if _, segments := s.segments(); len(segments) != step.want {
			t.Errorf("%v apart: got %d segments, want %d", step.apart, len(segments), step.want)
		}
	}
}

func TestSegments_ServerIdentifierIsBelieved(t *testing.T) {
	s := newScene(t)
	s.arrive("x", "10.72.0.1", "", 2)
	s.arrive("y", "10.73.0.1", "", 2)
	s.hosts[3].Obstacle = noRouteTo(addr("10.72.0.1"))
	s.collect()
	if want := "[10.72.0.1] [2] [1]; [10.73.0.1] [2] []"; s.String() != want {
		t.Errorf("got %q, want %q", s.String(), want)
	}
}

func TestSegment_Plausible(t *testing.T) {
	s := newScene(t)
	for i, client := range []string{"check", "check", "check", "second", "third"} {
		s.exchange(1, client, agent, delivery.Offer)
		_, segments := s.segments()
		now, later := segments[0].Plausible(s.now), segments[0].Plausible(s.now.Add(time.Hour))
		if now != (client == "third") || later {
			t.Errorf("message %d: got %t, and %t an hour later; want true only just after the third client", i, now, later)
		}
	}
}

// The nodes' own network often has no clients, and a firewall that drops broadcasts there.
func TestCompare_AStrayBroadcastIsNoFact(t *testing.T) {
	s := newScene(t)
	g := dhcp.PacketSummary{Client: []byte("stray")}
	in := s.hosts[1].Attached[0]
	in.Dst = addr("255.255.255.255")
	for range 2 {
		s.send(g, in.Dst.String(), 2, 3)
		s.tables[1].Arrived(in, g, true, s.now)
	}
	if _, segments := s.segments(); !segments[0].Measured.Has(0) || s.findings()[0] != 0 {
		t.Errorf("got the faults %v and the findings %#x, want a fault without a finding", segments[0].Faults, s.findings())
	}
}

// randomSegment returns a segment on which each of three members is sound, has no route, or has a dead
// gateway.
func randomSegment(r *rand.Rand, now time.Time) *Segment {
	g := &Segment{
		Link: &config.Link{}, Relays: []netip.Addr{addr(agent)}, Last: now.UnixMilli(), Established: true,
		Faults: map[int]string{},
	}
	switch r.IntN(3) {
	case 0:
		g.Shared = addr("192.0.2.67")
	case 1:
		g.Shared, g.Service = addr(service), addr(service)
	}
	for i := range 3 {
		g.sources = append(g.sources, witnessed{Source: &Source{Evidence: Evidence{Last: g.Last}}, member: i})
		switch r.IntN(3) {
		case 0:
			g.Hear |= redundancy.Only(i)
		case 1:
			g.Faults[i] = "no route"
		default:
			g.Faults[i] = "no next hop"
			g.DeadGateway |= redundancy.Only(i)
		}
	}
	return g
}

func TestCompare_OneMemberRemains(t *testing.T) {
	s := newScene(t)
	site, _ := s.segments()
	site.Answering = 7
	for seed := range uint64(20_000) {
		r := rand.New(rand.NewPCG(seed, 0))
		var segments []*Segment
		for range 1 + r.IntN(4) {
			segments = append(segments, randomSegment(r, s.now))
		}
		ready, holds := false, false
		for i := range 3 {
			c := compare(site, segments, i, s.now)
			ready = ready || c.Routing.Ready() && c.Holding.Ready()
			holds = holds || c.Holding.MayHold()
		}
		if !ready || !holds {
			t.Fatalf("seed %d: a member is ready: %t; a member may hold addresses: %t; want both", seed, ready, holds)
		}
	}
}

// Without a shared address, all nodes send through the router, so a node that fails alone is to blame.
func TestCompare_DeadGateway(t *testing.T) {
	for dead, want := range map[int][3]condition.Findings{1: {condition.Unreached}, 3: {}} {
		s := newStreet(t)
		s.come(1, client{}, 12)
		for _, h := range s.hosts[1 : 1+dead] {
			h.Obstacle = func(_, _ netip.Addr, _ int) (string, bool) { return "no next hop", true }
		}
		if got := s.findings(); got != want {
			t.Errorf("dead for %d nodes: got the findings %#x, want %#x", dead, got, want)
		}
	}
}

func TestGrace(t *testing.T) {
	var w grace
	now := time.Unix(1_800_000_000, 0)
	blocked := Comparison{Holding: condition.Member{}.With(condition.Blocked, "no route")}
	g := &Segment{Shared: addr(service), Faults: map[int]string{0: "no route"}}
	for i, step := range []struct {
		found, want Comparison
		asked       bool
	}{
		{found: blocked}, {}, {found: blocked}, {found: blocked}, {found: blocked, want: blocked},
		{}, {found: blocked, want: blocked, asked: true},
	} {
		now = now.Add(2 * time.Second)
		if step.asked {
			g.Last = now.UnixMilli()
		}
		if got := w.apply(step.found, []*Segment{g}, 0, now); got != step.want {
			t.Errorf("step %d: got %+v, want %+v", i, got, step.want)
		}
	}
}
