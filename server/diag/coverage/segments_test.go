package coverage

import (
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp"
	"port67/server/diag/delivery"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/membership"
	"port67/storage/membership/condition"
	"port67/storage/membership/redundancy"
)

const siteConfig = `subnets:
  - {prefix: 10.67.0.0/24, service-address: 10.67.0.67}
  - {prefix: 10.70.0.0/24, pools: [10.70.0.10-10.70.0.99]}
  - {prefix: 10.71.0.0/24, pools: [10.71.0.10-10.71.0.99]}
  - {prefix: 10.72.0.0/24, server-identifier: 192.0.2.72}
  - {prefix: 10.73.0.0/24, server-identifier: 10.67.0.2}
  - {prefix: 2001:db8:70::/64}
`

var addr = netip.MustParseAddr

// scene has the nodes 1 to 3, at 10.67.0.1 to 10.67.0.3.
type scene struct {
	config *config.Compiled
	now    time.Time
	tables [4]*Table
	hosts  [4]*Host
}

func newScene(t *testing.T) *scene {
	t.Helper()
	parsed, problems := configfile.Decode("dhcp.yaml", []byte(siteConfig))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	s := &scene{now: time.Unix(1_800_000_000, 0)}
	s.config, _ = config.Compile(parsed)
	for i := range s.tables {
		own := netip.AddrFrom4([4]byte{10, 67, 0, byte(i)})
		s.hosts[i] = &Host{
			Config: s.config, Addresses: []netip.Addr{own}, Obstacle: noRouteTo(),
			Attached: []dhcp.Ingress{{Interface: "eth0", Prefixes: []netip.Prefix{netip.PrefixFrom(own, 24)}}},
		}
		s.tables[i] = NewTable(func() *config.Compiled { return s.config }, s.now)
	}
	return s
}

// noteServed records a message, and lets its relay agent count without a lease.
func noteServed(t *Table, in dhcp.Ingress, g dhcp.PacketSummary, at time.Time) {
	t.Asked(in, g, at)
	t.mu.Lock()
	defer t.mu.Unlock()
	k, _ := delivery.OriginOf(&in, &g)
	if e := t.entryOf(k); e != nil {
		e.NoLease = false
	}
}

// send delivers one message of a client to some nodes, two seconds after the previous message. Without to, it
// goes to their own addresses.
func (s *scene) send(g dhcp.PacketSummary, to string, nodes ...int) {
	s.now = s.now.Add(2 * time.Second)
	for _, i := range nodes {
		in := s.hosts[i].Attached[len(s.hosts[i].Attached)-1]
		if in.Dst = s.hosts[i].Addresses[0]; to != "" {
			in.Dst = addr(to)
		}
		noteServed(s.tables[i], in, g, s.now)
	}
}

// arrive sends the two messages of a new client through a relay agent.
func (s *scene) arrive(client, relay, to string, nodes ...int) {
	for range 2 {
		s.send(dhcp.PacketSummary{Client: []byte(client), Relay: addr(relay)}, to, nodes...)
	}
}

func (s *scene) attach(i int, prefix string) {
	in := dhcp.Ingress{Interface: "eth1", Prefixes: []netip.Prefix{netip.MustParsePrefix(prefix)}}
	s.hosts[i].Attached = append(s.hosts[i].Attached, in)
}

// restart takes the table of a node through its file.
func (s *scene) restart(t *testing.T, i int) {
	t.Helper()
	k := &Collector{
		Table: s.tables[i], Path: filepath.Join(t.TempDir(), "file"), Log: slog.New(slog.DiscardHandler),
		DiskTight: func() bool { return false },
	}
	k.save(s.now, true)
	s.now = s.now.Add(2 * time.Second)
	k.Table = NewTable(s.tables[i].config, s.now)
	k.Load()
	s.tables[i] = k.Table
}

// collect lets each node compare the reports.
func (s *scene) collect() {
	for i := 1; i <= 3; i++ {
		_, segments := s.segments()
		s.tables[i].learn(segments, i-1)
	}
}

// replace gives a node a new identity, and an empty data folder.
func (s *scene) replace(i int) {
	s.now = s.now.Add(2 * time.Second)
	s.tables[i] = NewTable(s.tables[i].config, s.now)
}

func (s *scene) segments() (*redundancy.Site, []*Segment) {
	var members []membership.Member
	reports := map[storage.NodeID]*Report{}
	for i := 1; i <= 3; i++ {
		n := storage.Node{ID: storage.NodeID(fmt.Sprint(i)), Name: fmt.Sprint(i), Addresses: s.hosts[i].Addresses[:1]}
		members = append(members, membership.Member{Node: n})
		reports[n.ID] = s.tables[i].Report(s.hosts[i], s.now.Add(2*time.Second))
	}
	site := redundancy.SiteOf(members)
	return site, Segments(site, s.config, reports)
}

// String lists the segments, each as its relay agents, its nodes, and the nodes without evidence.
func (s *scene) String() string {
	site, segments := s.segments()
	var rows []string
	for _, g := range segments {
		rows = append(rows, fmt.Sprint(g.Relays, site.Names(g.Hear), site.Names(g.Unproven)))
	}
	return strings.Join(rows, "; ")
}

func TestSegments(t *testing.T) {
	const a, b, anycast, all = "10.70.0.1", "10.70.0.2", "192.0.2.67", "255.255.255.255"
	for name, tt := range map[string]struct {
		play func(*scene)
		want string
	}{
		"to all nodes": {func(s *scene) { s.arrive("x", a, "", 1, 2, 3) }, "[10.70.0.1] [1 2 3] []"},
		"to one node":  {func(s *scene) { s.arrive("x", a, "", 2) }, "[10.70.0.1] [2] []"},
		"one packet is lost": {func(s *scene) {
			s.arrive("x", a, "", 1, 2, 3)
			s.send(dhcp.PacketSummary{Relay: addr(a)}, "", 1, 2)
		}, "[10.70.0.1] [1 2 3] []"},
		"a helper address is removed": {
			func(s *scene) { s.arrive("x", a, "", 1, 2, 3); s.arrive("y", a, "", 1, 2) }, "[10.70.0.1] [1 2] []",
		},
		"a helper address is added": {
			func(s *scene) { s.arrive("x", a, "", 1); s.arrive("y", a, "", 1, 2) }, "[10.70.0.1] [1 2] []",
		},
		"a restart on a quiet site": {
			func(s *scene) { s.arrive("x", a, "", 1, 2, 3); s.restart(t, 3) }, "[10.70.0.1] [1 2 3] []",
		},
		"a node was down": {func(s *scene) {
			s.arrive("x", a, "", 1, 2, 3)
			s.arrive("y", a, "", 1, 2)
			s.restart(t, 3)
		}, "[10.70.0.1] [1 2] [3]"},
		"a room was cut off": {func(s *scene) {
			s.arrive("x", a, "", 1, 2, 3)
			s.arrive("x", a, "", 3)
			s.tables[3].noteNoLeader(s.now)
			s.collect()
			s.restart(t, 3)
		}, "[10.70.0.1] [1 2 3] []"},
		"a node was cut off from the agent": {func(s *scene) {
			s.arrive("x", a, "", 1, 2)
			s.tables[3].noteNoLeader(s.now)
		}, "[10.70.0.1] [1 2] [3]"},
		"a partition repairs nothing": {func(s *scene) {
			s.arrive("x", a, "", 2)
			s.collect()
			s.tables[1].noteNoLeader(s.now)
			s.tables[2].noteNoLeader(s.now)
		}, "[10.70.0.1] [2] []"},
		"a restart repairs nothing": {
			func(s *scene) { s.arrive("x", a, "", 2); s.collect(); s.restart(t, 1) }, "[10.70.0.1] [2] []",
		},
		"a message does": {func(s *scene) {
			s.arrive("x", a, "", 2)
			s.collect()
			s.arrive("y", a, "", 1, 2)
		}, "[10.70.0.1] [1 2] []"},
		"the only node in the VLAN is replaced": {func(s *scene) {
			s.attach(1, "10.71.0.2/24")
			s.attach(2, "10.71.0.3/24")
			s.arrive("x", "0.0.0.0", all, 2)
			s.collect()
			s.replace(2)
		}, "[] [] [2]"},
		"two agents for other clients": {
			func(s *scene) { s.arrive("x", a, "", 1); s.arrive("y", b, "", 2) }, "[10.70.0.1] [1] []; [10.70.0.2] [2] []",
		},
		"one agent selects two links": {func(s *scene) {
			for range 2 {
				s.send(dhcp.PacketSummary{Relay: addr("192.0.2.1"), Selection: addr(a)}, "", 1, 2)
				s.send(dhcp.PacketSummary{Relay: addr("192.0.2.1"), Selection: addr("10.71.0.1")}, "", 3)
			}
		}, "[192.0.2.1] [1 2] []; [192.0.2.1] [3] []"},
		"anycast": {func(s *scene) {
			for _, h := range s.hosts[:3] {
				h.Addresses = append(h.Addresses, addr(anycast))
			}
			s.arrive("x", a, anycast, 1)
		}, "[10.70.0.1] [1 2] []"},
		"a service address": {func(s *scene) { s.arrive("x", a, "10.67.0.67", 1) }, "[10.70.0.1] [1 2 3] []"},
		"no route": {func(s *scene) {
			s.arrive("x", a, "", 1, 2, 3)
			s.hosts[2].Obstacle = func(_, to netip.Addr, _ int) (string, bool) { return noRouteTo(to)(to, to, 0) }
		}, "[10.70.0.1] [1 3] []"},
		"another address": {
			func(s *scene) { s.arrive("x", a, "", 1, 2, 3); s.hosts[2].Addresses[0] = addr("10.67.0.9") },
			"[10.70.0.1] [1 3] []",
		},
		"no carrier":                {func(s *scene) { s.arrive("x", a, "", 1, 2, 3); s.hosts[1].Attached = nil }, "[10.70.0.1] [2 3] []"},
		"an agent without a subnet": {func(s *scene) { s.arrive("x", "192.0.2.1", "", 1) }, ""},
		"attached, without clients": {func(s *scene) { s.attach(1, "10.71.0.2/24") }, "[] [1] [2 3]"},
		"attached, with clients": {
			func(s *scene) { s.attach(1, "10.71.0.2/24"); s.arrive("x", "0.0.0.0", all, 1) }, "[] [1] []",
		},
		"attached to the wrong VLAN": {func(s *scene) {
			s.attach(1, "10.71.0.2/24")
			s.attach(2, "10.71.0.3/24")
			s.arrive("x", "0.0.0.0", all, 1)
		}, "[] [1] []"},
		"unicasts prove nothing": {func(s *scene) {
			s.attach(1, "10.71.0.2/24")
			s.attach(2, "10.71.0.3/24")
			s.arrive("x", "0.0.0.0", "10.71.0.2", 1)
		}, "[] [1 2] [3]"},
		"after a week": {func(s *scene) { s.arrive("x", a, "", 2); s.now = s.now.Add(keepFor) }, ""},
	} {
		s := newScene(t)
		if tt.play(s); s.String() != tt.want {
			t.Errorf("%s: got %q, want %q", name, s.String(), tt.want)
		}
	}
}

// An election discards the messages that the nodes have not compared yet. The next client shows the dependency.
func TestSegments_ElectionBeforeTheComparison(t *testing.T) {
	s := newScene(t)
	s.arrive("x", "10.70.0.1", "", 2)
	for _, table := range s.tables {
		table.noteNoLeader(s.now)
	}
	s.collect()
	if got, want := s.String(), "[10.70.0.1] [2] [1 3]"; got != want {
		t.Errorf("after the election: got %q, want %q", got, want)
	}
	s.arrive("y", "10.70.0.1", "", 2)
	if got, want := s.String(), "[10.70.0.1] [2] []"; got != want {
		t.Errorf("after the next client: got %q, want %q", got, want)
	}
}

// Under a steady load, the newest messages are too recent to judge, so older ones must count.
func TestSegments_SteadyLoad(t *testing.T) {
	s := newScene(t)
	for i := range 1000 {
		s.now = s.now.Add(10*time.Millisecond - 2*time.Second)
		s.send(dhcp.PacketSummary{Client: fmt.Append(nil, i), Relay: addr("10.70.0.1")}, "", 1, 2)
	}
	if s.now = s.now.Add(-2 * time.Second); s.String() != "[10.70.0.1] [1 2] []" {
		t.Errorf("got %q, want the nodes 1 and 2", s.String())
	}
}

// A report whose question or answer was delayed makes no node seem to miss what all nodes have received.
func TestSegments_SlowReport(t *testing.T) {
	for _, late := range [][2]time.Duration{{900 * time.Millisecond, 0}, {0, 900 * time.Millisecond}} {
		s := newScene(t)
		s.arrive("a", "10.70.0.1", "", 1, 2, 3)
		s.now = s.now.Add(-2 * time.Second) // The next message is in the same burst.
		s.send(dhcp.PacketSummary{Client: []byte("b"), Relay: addr("10.70.0.1")}, "", 1, 2, 3)
		site, _ := s.segments()
		reports, made := map[storage.NodeID]*Report{}, s.now.Add(time.Minute)
		for i, m := range site.Members {
			reports[m.Node.ID] = s.tables[i+1].Report(s.hosts[i+1], made)
		}
		reports["2"].shift(made.Add(-late[0]), made.Add(late[1]))
		if got := site.Names(Segments(site, s.config, reports)[0].Hear); len(got) != 3 {
			t.Errorf("delays of %v: only the nodes %v receive the messages", late, got)
		}
	}
}

// A node that can reply to none of its recent clients is not ready, if another node can.
func TestCompare_NoRouteAtAll(t *testing.T) {
	s := newScene(t)
	s.arrive("x", "10.70.0.1", "", 1, 2)
	s.arrive("y", "10.71.0.1", "", 1, 2)
	var lost []netip.Addr
	s.hosts[1].Obstacle = func(from, to netip.Addr, _ int) (string, bool) { return noRouteTo(lost...)(from, to, 0) }
	for _, step := range []struct {
		lose  string
		after time.Duration
		want  condition.Findings
	}{{"10.70.0.1", 0, 0}, {"10.71.0.1", 0, condition.Unreached}, {"10.71.0.1", time.Hour, 0}} {
		lost = append(lost, addr(step.lose))
		s.now = s.now.Add(step.after)
		if got := s.findings()[0]; got != step.want {
			t.Errorf("without %v, after %v: got %#x, want %#x", lost, step.after, got, step.want)
		}
	}
}

func noRouteTo(lost ...netip.Addr) func(_, to netip.Addr, _ int) (string, bool) {
	return func(_, to netip.Addr, _ int) (string, bool) {
		if slices.Contains(lost, to) {
			return "it has no route to " + to.String(), false
		}
		return "", false
	}
}

// A node that has restarted without a leader receives messages before it has a configuration.
func TestTable_StartsWithTheConfiguration(t *testing.T) {
	began := time.Unix(1_000_000, 0)
	table, heard := NewTable(func() *config.Compiled { return nil }, began), began.Add(5*time.Second)
	noteServed(table, dhcp.Ingress{}, dhcp.PacketSummary{Relay: netip.MustParseAddr("10.70.0.1")}, heard)
	if got := table.Report(&Host{}, heard).Started; got != heard.UnixMilli() {
		t.Errorf("started at %d, want %d", got, heard.UnixMilli())
	}
}
