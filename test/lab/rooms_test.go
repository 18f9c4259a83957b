//go:build lab

package lab

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"port67/ops/load"
)

// roomPause is the longest pause between two new bindings when two of five nodes fail. The election needs all
// three other nodes, and distance lengthens their timeouts.
const roomPause = 2 * time.Second

// TestRooms measures the figures in docs/performance.md for a cluster of five nodes in three rooms. The first
// room has n1 and n4, the second has n2 and n5, and the third has n3.
//
//lab:alone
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
		r.pause(fmt.Sprintf("rooms %v apart, the leader and another node lost at once", apart), begin, roomPause, crowd)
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

// TestDistance measures the figures in performance.md for two rooms and a witness that are far apart, and
// lose 1 % of the packets in each direction. The sample is the longest distance.
func TestDistance(t *testing.T) {
	trips, clients := []time.Duration{30, 80, 150}, 1200
	if !full() {
		trips, clients = trips[2:], 200
	}
	for _, trip := range trips {
		t.Run(fmt.Sprint(trip*time.Millisecond), func(t *testing.T) {
			t.Parallel()
			distance(t, trip*time.Millisecond, clients)
		})
	}
}

func distance(t *testing.T, trip time.Duration, clients int) {
	ctx := t.Context()
	r := newBareRig(t, Options{
		Racks: 3, Config: racksConfig("lease: {default: 1h}\n"), NodeFiles: map[int]string{3: "witness: on\n"},
	})
	relay := load.Relay{GIAddr: netip.MustParseAddr("10.72.0.9")}
	for _, n := range r.Nodes()[:2] {
		relay.Servers = append(relay.Servers, netip.MustParseAddr(n.Addr))
	}
	r.load = r.addRackLoad(2, load.Options{Relays: []load.Relay{relay}})
	r.must(r.Distance(ctx, trip/2))
	if trip > 45*time.Millisecond {
		r.says(1, "doctor", `a round trip from n1 to n3 takes \d+ms(?s).*set peer.round-trip: \d+ms in the node file`)
	}
	for _, n := range r.Nodes() {
		r.must(r.Cut(ctx, n.Index, Cut{What: Peers, In: true, Percent: 1}))
		r.steady(n.Index)
		r.must(n.Terminate(ctx))
		r.must(n.start(r.opts.Daemon, "run", "--node", n.NodeFile(), "--peer-round-trip", trip.String()))
	}
	r.steady(1)
	r.says(1, "cluster transfer n1", `leader is n1`) // The leader is in another room than the clients.
	before := r.term(2)
	crowd := r.load.Add(load.Group{Clients: clients, Rate: 10})
	r.within(5*time.Minute, func(ctx context.Context) error { return crowd.WaitHolding(ctx, clients) })
	rep, elections := crowd.Report(), r.term(2)-before
	t.Logf("FIGURE %v apart, 1 %% loss: a new lease takes %v (median), %v (99 %%); %d elections in %d s",
		r.roundTrip(r.Node(2), r.Node(1)), rep.Quantile(500).Round(time.Millisecond),
		rep.Quantile(990).Round(time.Millisecond), elections, clients/10)
	if elections > 0 {
		t.Errorf("%d elections without a failure", elections)
	}
	crowd = r.load.Add(load.Group{Clients: 200, Rate: 10})
	r.bound(crowd, 20)
	begin := r.load.Now()
	r.must(r.Node(1).Kill())
	r.bound(crowd, 150)
	pause := pauseIn(crowd.Report().Bindings, begin, r.load.Now()).Round(100 * time.Millisecond)
	if t.Logf("FIGURE %v apart, the leader is lost: no new lease for %v", trip, pause); pause > servedWithin {
		t.Errorf("L1: no new lease for %v", pause)
	}
}
