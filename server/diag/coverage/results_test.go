package coverage

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/dhcp4"
	"port67/server/diag/delivery"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/membership/redundancy"
	"port67/storage/storagetest"
)

const agent, service = "10.70.0.1", "10.67.0.67"

// street is a scene with clients behind one relay agent. A client retransmits every four seconds. Its first
// message is answered by one node, and its repeats by all that receive them.
type street struct {
	*scene
	first             int    // the node that answers first
	shared            bool   // the agent sends to the service address, which first has
	address           string // the shared address
	agent             string
	noReplies, noAcks []int
	closed            []int // the nodes whose firewall drops the messages
	answered          map[dhcp.Exchange][]int
	clients           []*client
	state             *storagetest.NoQuorum
	waiting           [4]*waiting.Table
}

type client struct {
	agent            string // empty: that of the street
	name             string
	deaf             bool // it accepts no offer
	restarts         bool // it begins anew instead of repeating its request
	noSecs           bool
	patient          bool // it doubles its interval, up to 64 s
	due              time.Time
	began            time.Time
	requesting, done bool
	tries            int
	xid              uint32
}

// streetNode implements waiting.Node for one node of a street.
type streetNode struct {
	*street
	node int
}

func (n streetNode) Now() time.Time               { return n.now }
func (n streetNode) Read(f func(storage.View))    { n.state.Read(f) }
func (n streetNode) Upper() (lease.Instant, bool) { return n.state.At, true }
func (streetNode) InTouch() bool                  { return true }

func (n streetNode) Elsewhere(x dhcp.Exchange) bool {
	return slices.ContainsFunc(n.answered[x], func(node int) bool { return node != n.node })
}

func (streetNode) LastElsewhere(dhcp.Exchange) time.Time { return time.Time{} }

func newStreet(t *testing.T) *street {
	s := &street{scene: newScene(t), first: 1, address: service, agent: agent, answered: map[dhcp.Exchange][]int{}}
	s.state = storagetest.New()
	err := errors.Join(s.state.Found("test", storagetest.Member("1", "10.67.0.1")),
		s.state.Must(storage.SetLevel{Level: storage.Level}, storage.SetConfig{Config: s.config.Config}))
	if err != nil {
		t.Fatal(err)
	}
	for i, table := range s.tables {
		s.waiting[i] = &waiting.Table{Node: streetNode{s, i}, Shown: table.Shown}
		table.SweepWith(s.waiting[i].Sweep)
	}
	return s
}

// answer lets a node answer the message x of a client.
func (s *street) answer(node int, c *client, in *dhcp.Ingress, x dhcp.Exchange) {
	r := waiting.Record{
		Ingress: in, Origin: delivery.Origin{Relay: addr(s.agent)}, Exchange: x, Turn: turn.Repeated, Outcome: outcome.Offered,
	}
	if node == s.first {
		r.Turn = turn.IsFirst
	}
	q := dhcp4.Query{Type: dhcp4.Discover, CIAddr: netip.IPv4Unspecified(), GIAddr: addr(s.agent)}
	subnet, _ := s.config.SubnetOf(q.GIAddr)
	var d dhcp4.Decision
	d.Key, d.Path.Link = lease.ClientIDKey([]byte(c.name)), subnet.Link.Name
	kind := delivery.Offer
	if c.requesting {
		q.Type, r.Outcome, kind = dhcp4.Request, outcome.Acknowledged, delivery.Ack
		a := q.GIAddr.As4()
		a[3] = byte(10 + slices.Index(s.clients, c))
		s.state.Apply(storage.Bind{
			Client: storage.Client{Key: d.Key}, Link: d.Path.Link, Addr: netip.AddrFrom4(a), Mode: storage.Selecting,
		})
	}
	s.tables[node].Answered(r.Origin, kind, s.now)
	s.waiting[node].Read4(&r, &q, &d)
	s.answered[x] = append(s.answered[x], node)
}

// come adds n clients like c, and lets all clients ask for some seconds.
func (s *street) come(n int, c client, seconds int) {
	for range n {
		c.name, c.began = fmt.Sprint("client ", len(s.clients)*2), s.now
		s.clients = append(s.clients, new(c))
	}
	for ; seconds > 0; seconds -= 4 {
		for _, c := range s.clients {
			for !c.done && !c.due.After(s.now) && s.ask(c) {
			}
		}
		s.now = s.now.Add(4 * time.Second)
		s.state.Pass(4 * time.Second)
		s.segments() // Nodes look at their records every second.
	}
}

// ask sends one message, and reports whether the client got further.
func (s *street) ask(c *client) bool {
	s.agent = cmp.Or(c.agent, s.agent)
	if c.restarts && c.requesting && c.tries > 0 {
		c.requesting, c.xid = false, c.xid+1
	}
	s.now = s.now.Add(time.Millisecond)
	g, hash := &dhcp.PacketSummary{Client: []byte(c.name), Relay: addr(s.agent)}, fnv.New64()
	hash.Write(fmt.Append(nil, c.name, c.requesting))
	x := dhcp.Exchange{Client: hash.Sum64(), XID: c.xid}
	retransmits := !c.noSecs && s.now.Sub(c.began) >= 3*time.Second
	got := false
	s.answered[x] = nil
	for i := 1; i <= 3; i++ {
		in := s.hosts[i].Attached[0]
		if in.Dst, in.Src = s.hosts[i].Addresses[0], netip.AddrPortFrom(addr(s.agent), 67); s.shared {
			in.Dst = addr(s.address)
		}
		if s.shared && i != s.first {
			continue
		}
		if !slices.Contains(s.closed, i) {
			s.tables[i].Asked(in, *g, s.now)
			if i == s.first || c.tries > 0 || retransmits {
				s.answer(i, c, &in, x)
				got = got || !slices.Contains(s.noReplies, i) && (!c.requesting || !slices.Contains(s.noAcks, i))
			}
		}
		s.tables[i].Arrived(in, *g, retransmits, s.now)
	}
	if c.tries++; !got || c.deaf {
		if c.patient {
			c.due = s.now.Add(2 * time.Second << min(c.tries, 5)).Add(-time.Second)
		}
		return false
	}
	c.done, c.requesting, c.tries = c.requesting, true, 0
	return true
}

// String describes the only segment: its proven and faulty nodes, its stuck clients, and the nodes that should
// not have the service address.
func (s *street) String() string {
	site, segments := s.segments()
	site.Answering = 7
	g := segments[0]
	var faulty, unfit redundancy.Set
	var stuck []waiting.Device
	for i := range 3 {
		stuck = append(stuck, s.waiting[i+1].Devices()...)
		if g.Faults[i] != "" || g.Unheeded.Has(i) {
			faulty |= redundancy.Only(i)
		}
		if !compare(site, segments, i, s.now).Holding.MayHold() {
			unfit |= redundancy.Only(i)
		}
	}
	return fmt.Sprintf("proven %v, faulty %v, stuck %d, unfit %v", site.Names(g.Hear&g.Proven), site.Names(faulty),
		len(waiting.Distinct(stuck)), site.Names(unfit))
}

func TestResults(t *testing.T) {
	all := []int{1, 2, 3}
	const quiet, onlyLeader = "proven [], faulty [], stuck 0, unfit []", "proven [1], faulty [], stuck 0, unfit []"
	const outage = "proven [], faulty [1 2 3], stuck 3, unfit []"
	for name, tt := range map[string]struct {
		play func(*street)
		want string
	}{
		"a client is served":         {func(s *street) { s.come(1, client{}, 12) }, onlyLeader},
		"a follower has its turn":    {func(s *street) { s.come(1, client{}, 12); s.first = 2; s.come(1, client{}, 12) }, "proven [1 2], faulty [], stuck 0, unfit []"},
		"all replies are lost":       {func(s *street) { s.noReplies = all; s.come(3, client{}, 20) }, outage},
		"all ACKs are lost":          {func(s *street) { s.noAcks = all; s.come(3, client{}, 20) }, outage},
		"and the clients begin anew": {func(s *street) { s.noAcks = all; s.come(3, client{restarts: true}, 20) }, outage},
		"and they count no seconds":  {func(s *street) { s.noAcks = all; s.come(3, client{noSecs: true}, 20) }, outage},
		"and they wait longer each time": {func(s *street) {
			s.noAcks = all
			s.come(3, client{patient: true}, 300)
		}, outage},
		"a glitch, after which all nodes answer": {
			func(s *street) { s.noReplies = all; s.come(3, client{}, 8); s.noReplies = nil; s.come(0, client{}, 16) }, quiet,
		},
		"the clock was set back": {func(s *street) {
			s.come(1, client{}, 12)
			s.now, s.noReplies = s.now.Add(-time.Hour), all
			s.come(3, client{}, 24)
		}, outage},
		"the other router of a pair is idle": {func(s *street) {
			s.shared = true
			s.arrive("client 0", "10.70.0.2", service, 1)
			s.come(1, client{}, 12)
			s.closed = []int{1}
			s.come(1, client{}, 4)
		}, "proven [], faulty [1], stuck 0, unfit [1]"},
		"a restart proves nothing": {func(s *street) {
			s.shared = true
			s.come(1, client{}, 12)
			s.noReplies = []int{1}
			s.come(3, client{}, 20)
			s.restart(t, 1)
			s.waiting[1] = &waiting.Table{Node: streetNode{s, 1}}
		}, quiet},
		"the replies are repaired": {
			func(s *street) {
				s.noReplies = all
				s.come(3, client{}, 20)
				s.noReplies = nil
				s.come(1, client{}, 12)
			}, onlyLeader,
		},
		"one packet is lost": {
			func(s *street) {
				s.noReplies = all
				s.come(1, client{}, 4)
				s.noReplies = nil
				s.come(0, client{}, 12)
				s.come(1, client{}, 12)
			},
			onlyLeader,
		},
		"the replies of the leader are lost": {
			func(s *street) { s.come(1, client{}, 12); s.noReplies = []int{1}; s.come(3, client{}, 16) }, "proven [], faulty [1], stuck 0, unfit []",
		},
		"so are its ACKs": {func(s *street) { s.noAcks = []int{1}; s.come(3, client{}, 40) }, "proven [], faulty [1], stuck 0, unfit []"},
		"a follower fails in its turn": {func(s *street) {
			s.first = 2
			s.come(1, client{}, 12)
			s.noReplies = []int{2}
			s.come(1, client{}, 16)
		}, quiet},
		"all firewalls are closed": {func(s *street) { s.closed = all; s.come(1, client{}, 12) }, "proven [], faulty [1 2 3], stuck 0, unfit []"},
		"one firewall is opened":   {func(s *street) { s.closed = all; s.come(1, client{}, 12); s.closed = all[1:]; s.come(0, client{}, 12) }, "proven [1], faulty [2 3], stuck 0, unfit []"},

		"two broken devices":            {func(s *street) { s.come(2, client{deaf: true}, 600) }, "proven [], faulty [], stuck 2, unfit []"},
		"small stacks count no seconds": {func(s *street) { s.come(3, client{deaf: true, noSecs: true}, 60) }, outage},
		"deaf devices beside a served one": {
			func(s *street) { s.come(50, client{deaf: true}, 4); s.come(1, client{}, 3600) }, "proven [1], faulty [], stuck 50, unfit []",
		},
		"an outage beside deaf devices": {func(s *street) {
			s.come(50, client{deaf: true}, 4)
			s.come(1, client{}, 60)
			s.noReplies = all
			s.come(3, client{}, 20)
		}, "proven [], faulty [1 2 3], stuck 53, unfit []"},

		"the holder has a firewall": {
			func(s *street) { s.shared, s.closed = true, []int{1}; s.come(1, client{}, 4) }, "proven [], faulty [1], stuck 0, unfit [1]",
		},
		"the holder's replies are lost": {func(s *street) {
			s.shared, s.noReplies = true, []int{1}
			s.come(3, client{}, 20)
			s.first = 2
			s.come(0, client{}, 12)
		}, "proven [2], faulty [1], stuck 0, unfit [1]"},
		"its fault ends by itself": {func(s *street) {
			s.shared, s.closed = true, []int{1}
			s.come(1, client{}, 4)
			s.first = 2
			s.come(0, client{}, 604)
		}, "proven [2], faulty [], stuck 0, unfit []"},
		"no holder is better": {func(s *street) {
			s.shared = true
			s.come(3, client{deaf: true}, 0)
			for _, s.first = range all {
				s.come(0, client{}, 20)
			}
		}, outage},
		"a firewall outweighs deaf devices": {func(s *street) {
			s.shared = true
			s.arrive("x", agent, service, 1)
			s.come(3, client{deaf: true}, 0)
			for _, s.first = range all {
				s.come(0, client{}, 20)
			}
			s.closed = []int{3}
			s.come(0, client{}, 4)
		}, "proven [], faulty [1 2 3], stuck 3, unfit [3]"},
		"a served client clears the earlier holder": {func(s *street) {
			s.shared = true
			s.come(3, client{deaf: true}, 20)
			s.first = 2
			s.come(0, client{}, 4)
			s.come(1, client{}, 16)
		}, "proven [2], faulty [], stuck 3, unfit []"},
		"a client repeats its request at the next holder": {func(s *street) {
			s.shared, s.noAcks = true, []int{1}
			s.come(1, client{}, 4)
			s.first = 2
			s.come(0, client{}, 24)
		}, "proven [2], faulty [], stuck 0, unfit []"},
		"a spare node has no route": {func(s *street) {
			s.shared, s.hosts[3].Obstacle = true, noRouteTo(addr(agent))
			s.come(1, client{}, 12)
			s.collect()
		}, "proven [1], faulty [3], stuck 0, unfit [3]"},
	} {
		s := newStreet(t)
		if tt.play(s); s.String() != tt.want {
			t.Errorf("%s: got %q, want %q", name, s.String(), tt.want)
		}
	}
}

// A firewall that admits only the real relay agents drops the probes of scanners and monitoring checks.
func TestResults_FirewallDropsAScanner(t *testing.T) {
	s := newStreet(t)
	s.arrive("x", "10.71.0.1", service, 1)
	s.closed = []int{1, 2, 3}
	for _, s.shared = range []bool{true, false} {
		s.come(5, client{noSecs: true}, 60)
	}
	if _, segments := s.segments(); len(segments) != 1 || len(segments[0].Faults) > 0 {
		t.Errorf("got %d segments, the first with the faults %v; want only that of the real agent", len(segments), segments[0].Faults)
	}
}

// A client that is served counts even during a flood through its agent.
func TestResults_Flood(t *testing.T) {
	s := newStreet(t)
	for range 3 {
		s.clients = nil
		s.come(2000, client{deaf: true}, 4)
	}
	s.clients = make([]*client, 0)
	s.come(1, client{}, 0)
	s.clients[0].name = "real"
	if s.come(0, client{}, 12); !strings.HasPrefix(s.String(), "proven [1], faulty []") {
		t.Errorf("got %q, want the leader proven", s.String())
	}
}

// A node must not learn a forgotten agent again from a report that was made before, and a node that was down
// must forget it, too.
func TestForget_Lasts(t *testing.T) {
	s := newScene(t)
	s.arrive("x", agent, "", 1)
	s.collect()
	_, before := s.segments()
	s.now = s.now.Add(2 * time.Second)
	s.tables[2].forget(addr(agent), s.now.UnixMilli())
	s.tables[2].learn(before, 1)
	if got := s.tables[2].misses(s.now); len(got) > 0 {
		t.Errorf("the node has learned %v again", got)
	}
	s.restart(t, 2)
	forgotten := s.tables[2].Report(s.hosts[2], s.now).Forgotten
	site, _ := s.segments()
	listed := func() int {
		return len(Segments(site, s.config, map[storage.NodeID]*Report{"1": s.tables[1].Report(s.hosts[1], s.now).without(forgotten)}))
	}
	if listed() != 0 {
		t.Error("the report of a node that was down brings the agent back")
	}
	if s.arrive("y", agent, "", 1); listed() != 1 {
		t.Error("a new message does not bring the agent back")
	}
}
