package dhcp4

import (
	"maps"
	"slices"
	"testing"

	"port67/internal/feature"
	"port67/server/dhcp"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/option/opt4"
)

func TestResponder_HA_002_WhoAnswers(t *testing.T) {
	third := func(b int) storage.NodeID { return []storage.NodeID{n1, n2, n3}[b%3] }
	owned := func(by storage.NodeID) byte { // a client that the node owns
		for i := byte(0); ; i++ {
			if k, _ := query(Discover, i).ClientKey(); third(int(k.Bucket())) == by {
				return i
			}
		}
	}
	of1, of2, of3 := owned(n1), owned(n2), owned(n3)
	secs := func(q *Query, s uint16) *Query { q.Secs = s; return q }
	take := with(opt4.RequestedAddress, "10.67.0.120")
	bc := heard("", "")
	for _, c := range []struct {
		name  string
		scene func(*world)
		q     *Query
		in    *dhcp.Ingress
		want  []storage.NodeID
	}{
		{"own client", nil, query(Discover, of1), bc, nil},
		{"client of the node before", nil, query(Discover, of3), bc, []storage.NodeID{n3}},
		{"client of the node after", nil, query(Discover, of2), bc, []storage.NodeID{n2, n3}},
		{"chose this node", nil, query(Request, of2, with(opt4.ServerID, addrN1), take), bc, nil},
		{"chose another node", nil, query(Request, of1, with(opt4.ServerID, addrN2), take), bc,
			[]storage.NodeID{n2, n3}},
		{"chose the service address", func(w *world) {
			w.reconfigure(func(c *config.Config) { c.Subnets[0].ServiceAddress = ip("10.67.0.67") })
		}, query(Request, of3, with(opt4.ServerID, "10.67.0.67"), take), bc, []storage.NodeID{n3}},
		{"chose a node that is drained",
			func(w *world) { w.own(func(b int) storage.NodeID { return []storage.NodeID{n1, n3}[b%2] }) },
			query(Request, of1, with(opt4.ServerID, addrN2), take), bc, orderAfter(of1)},
		{"by unicast", nil, query(Discover, of2), heard("10.67.0.9", "10.67.0.2"), nil},
		{"by a relay to this node", nil, query(Discover, of3).from("10.68.0.1", ""), relayed("10.68.0.1"),
			[]storage.NodeID{n3}},
		{"by a relay that the owner does not hear", func(w *world) { w.deaf[n3] = true },
			query(Discover, of3).from("10.68.0.1", ""), relayed("10.68.0.1"), nil},
		{"by a relay that one of two does not hear", func(w *world) { w.deaf[n2] = true },
			query(Discover, of2).from("10.68.0.1", ""), relayed("10.68.0.1"), []storage.NodeID{n3}},
		{"retransmitted", func(w *world) { w.unanswered = true }, query(Discover, of2), bc, nil},
		{"all hear it: the leader answers", func(w *world) { w.self.Leader = n2 },
			query(Discover, of1), bc, []storage.NodeID{n2, n3}},
		{"all hear it, and this node leads", func(w *world) { w.self.Leader = n1 },
			query(Discover, of3), bc, nil},
		{"a leader that does not hear it", func(w *world) { w.self.Leader, w.deaf[n2] = n2, true },
			query(Discover, of1), bc, nil},
		{"a leader that does not hear a client of another node",
			func(w *world) { w.self.Leader, w.deaf[n2] = n2, true }, query(Discover, of3), bc,
			[]storage.NodeID{n3}},
		{"a leader that is drained", func(w *world) {
			w.self.Leader = n2
			w.own(func(b int) storage.NodeID { return []storage.NodeID{n1, n3}[b%2] })
		}, query(Discover, of1), bc, orderAfter(of1)},
		{"addresses are probed: each node probes its own", func(w *world) {
			w.self.Leader = n2
			w.reconfigure(func(c *config.Config) { c.Subnets[0].Probe.ICMP = ptr(true) })
		}, query(Discover, of1), bc, nil},
		{"chose another node than the leader", func(w *world) { w.self.Leader = n1 },
			query(Request, of1, with(opt4.ServerID, addrN2), take), bc, []storage.NodeID{n2, n3}},
		{"retransmitted, and chose another node", func(w *world) { w.unanswered = true },
			query(Request, of1, with(opt4.ServerID, addrN2), take), bc, nil},
		{"retransmitted, the other node is busy", func(w *world) { w.unanswered, w.busy = true, n3 },
			query(Discover, of3), bc, []storage.NodeID{n3}},
		{"a first message with secs", nil, secs(query(Discover, of3), 4), bc, []storage.NodeID{n3}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			w.own(third)
			if c.scene != nil {
				c.scene(w)
			}
			d := w.decide(c.q, c.in)
			if d.Silence != 0 || !slices.Equal(d.Ahead, c.want) {
				t.Errorf("waits for %v (why %d), want %v", d.Ahead, d.Silence, c.want)
			}
		})
	}
}

// orderAfter returns the nodes ahead of n1 for client i when n1 and n3 share the buckets evenly.
func orderAfter(i byte) []storage.NodeID {
	if k, _ := query(Discover, i).ClientKey(); k.Bucket()%2 == 0 {
		return nil
	}
	return []storage.NodeID{n3}
}

func TestResponder_OrderIsTheSameOnAllNodes(t *testing.T) {
	w := newWorld(t, testConfig())
	w.own(func(b int) storage.NodeID { return []storage.NodeID{n1, n3}[b%2] })
	for _, c := range []struct {
		name   string
		first  storage.NodeID
		bucket uint8
		want   []storage.NodeID
	}{
		{"round and round, those without buckets last", n3, 1, []storage.NodeID{n3, n1, n2}},
		{"a first that does not serve", n2, 1, []storage.NodeID{n3, n1, n2}},
		{"nobody known to be first", "", 2, []storage.NodeID{n1, n3, n2}},
	} {
		if got := dhcp.Order(w.view(), c.first, c.bucket); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestResponder_HA_002_BusyLeaderHandsOver(t *testing.T) {
	for name, c := range map[string]struct {
		level    uint32
		handover dhcp.Handover
		deaf     storage.NodeID
		want     map[storage.NodeID]int // buckets
	}{
		"the leader keeps up":             {storage.Level, 0, "", map[storage.NodeID]int{n2: 256}},
		"the leader is busy":              {storage.Level, 160, "", map[storage.NodeID]int{n1: 80, n2: 96, n3: 80}},
		"a follower receives no messages": {storage.Level, 160, n3, map[storage.NodeID]int{n1: 80, n2: 176}},
		"the lowest feature level":        {feature.First, 160, "", map[storage.NodeID]int{n1: 80, n2: 96, n3: 80}},
	} {
		w := newWorldAt(t, c.level, testConfig())
		w.own(func(b int) storage.NodeID { return []storage.NodeID{n1, n2, n3}[b%3] })
		w.self.Leader, w.self.Handover, w.deaf[c.deaf] = n2, c.handover, true
		got := map[storage.NodeID]int{}
		for i := range 256 { // The hash of RFC 3074 gives these clients one bucket each.
			first := storage.NodeID(n1)
			if d := w.decide(query(Discover, byte(i)), heard("", "")); len(d.Ahead) > 0 {
				first = d.Ahead[0]
			}
			got[first]++
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("%s: buckets %v, want %v", name, got, c.want)
		}
	}
}
