//go:build lab

package lab

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"port67/ops/load"
)

// TestRooms measures the figures in docs/datacentre.md for a cluster of five nodes in three rooms. The first
// room has n1 and n4, the second has n2 and n5, and the third has n3.
func TestRooms(t *testing.T) {
	ctx := t.Context()
	r := newBareRig(t, Options{Racks: 3, Nodes: 5, Config: racksConfig("lease: {default: 1h}\n")})
	relay := load.Relay{GIAddr: netip.MustParseAddr("10.72.0.9")}
	for _, n := range r.Nodes() {
		relay.Servers = append(relay.Servers, netip.MustParseAddr(n.Addr))
	}
	r.load = r.addRackLoad(2, load.Options{Relays: []load.Relay{relay}})
	for _, oneWay := range []time.Duration{0, 5 * time.Millisecond, 10 * time.Millisecond} {
		r.must(r.Distance(ctx, oneWay))
		if r.leader() != 1 { // The leader must be in a different room than the clients.
			_, err := r.Ctl(ctx, 1, "cluster", "transfer", "n1")
			r.must(err)
		}
		apart := r.roundTrip(r.Node(2), r.Node(1))
		crowd := r.load.Add(load.Group{Clients: 500, Rate: 100})
		r.holding(crowd, 500)
		rep := crowd.Report()
		t.Logf("FIGURE rooms %v apart, there and back: a new lease takes %v (median), %v (99 %%)", apart,
			rep.Quantile(500).Round(100*time.Microsecond), rep.Quantile(990).Round(100*time.Microsecond))

		crowd = r.load.Add(load.Group{Clients: 1000, Rate: 200})
		r.bound(crowd, 100)
		begin := r.load.Now()
		r.must(r.Node(1).Kill())
		r.must(r.Node(4).Kill())
		r.bound(crowd, 800) // More clients are still arriving.
		r.pause(fmt.Sprintf("rooms %v apart, the leader and another node lost at once", apart), begin, r.load.Now(), crowd)
		r.holding(crowd, 1000)
		r.restart(1)
		r.restart(4)
		r.must(r.WaitVoters(ctx, 1, 5))
	}
	r.steady(1)
}

// roundTrip returns the round-trip time between two nodes, as the median setup time of several TCP
// connections.
func (r *rig) roundTrip(from, to *Node) time.Duration {
	r.t.Helper()
	var took []time.Duration
	r.must(from.In(func() error {
		for range 21 {
			begin := time.Now()
			conn, err := net.Dial("tcp", to.Addr+":6701")
			if err != nil {
				return err
			}
			took = append(took, time.Since(begin))
			_ = conn.Close()
		}
		return nil
	}))
	slices.Sort(took)
	return took[len(took)/2].Round(100 * time.Microsecond)
}
