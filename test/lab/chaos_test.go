//go:build lab

package lab

import (
	"context"
	"testing"
	"time"

	"port67/ops/load"
)

// TestChaos_P1_DeathsUnderLoad tests the central guarantee: the cluster serves 500 new clients per second
// while any one node fails.
//
//lab:alone
func TestChaos_P1_DeathsUnderLoad(t *testing.T) {
	r := newRig(t, Options{}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	const total = 20_000
	crowd := r.load.Add(load.Group{Clients: total, Rate: 500, Plan: load.Plan{RenewAfter: 20 * time.Second}})
	// In addition, some clients release their address after a short time, and some clients reboot.
	leaving := r.load.Add(load.Group{Clients: 1500, Rate: 40, Plan: load.Plan{ReleaseAfter: 5 * time.Second}})
	reboot := r.load.Add(load.Group{Clients: 1500, Rate: 40, Plan: load.Plan{RebootAfter: 5 * time.Second}})

	r.bound(crowd, 2000)
	leader := r.leader()
	at := r.load.Now()
	r.must(r.Node(leader).Kill())
	r.bound(crowd, 5000)
	r.pause("kill -9 of the leader", at, pauseMax, crowd)
	r.restart(leader)

	r.bound(crowd, 8000)
	follower := r.follower()
	at = r.load.Now()
	r.must(r.Node(follower).Kill())
	r.bound(crowd, 11_000)
	r.pause("kill -9 of a follower", at, pauseMax, crowd)
	r.restart(follower)

	r.bound(crowd, 14_000)
	leader = r.leader()
	at = r.load.Now()
	r.must(r.Node(leader).Stop())
	r.pass(5 * time.Second)
	r.must(r.Node(leader).Cont())
	r.bound(crowd, 18_500)
	r.pause("SIGSTOP of the leader for 5 s", at, pauseMax, crowd)

	r.holding(crowd, total)
	r.holding(reboot, 1500)
	r.released(leaving, 1500)
	for i := 1; i <= 3; i++ {
		r.must(r.WaitVoters(t.Context(), i, 3))
	}
	r.steady(1)
	if rep := crowd.Report(); rep.Expired > 0 || rep.Unsent > 0 {
		t.Errorf("%d leases expired, %d messages could not be sent", rep.Expired, rep.Unsent)
	}
	r.allThere(r.leader(), r.load.Checker().Held(r.load.Now()))
}

// TestChaos_ClientsOnBadDays uses healthy nodes and misbehaving clients: all start at once, some lose power
// in the middle of an exchange, and some send their identifier only at first. Every client gets an address,
// and a client is refused only if two nodes have offered the same address.
//
//lab:quick
func TestChaos_ClientsOnBadDays(t *testing.T) {
	const config = `lease: {default: 1m, min: 10s, max: 1m}
decline: {quarantine: 10m}
subnets:
  - prefix: 10.67.0.0/16
  - prefix: 10.70.0.0/16
    pools:
      - range: 10.70.1.1-10.70.1.180
`
	r := newRig(t, Options{Config: config}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	crowd := r.load.Add(load.Group{Clients: 120, Plan: load.Plan{RenewAfter: 3 * time.Second}, Habits: []load.Habits{
		{}, {Identity: load.AtFirst}, {Flickers: true}, {Identity: load.ByIdentifier, CutAfter: time.Second},
		{CutAfter: 5 * time.Second, Remembers: true}, {Identity: load.AtFirst, Renumbers: true, Flickers: true},
	}})
	clones := r.load.Add(load.Group{Clients: 5, Plan: load.Plan{
		RenewAfter: 3 * time.Second, Habits: load.Habits{Identity: load.Cloned},
	}})
	r.bound(crowd, 120)
	r.bound(clones, 5)
	r.renewed(crowd, 600)
	r.holding(crowd, 120)
	declining := r.load.Add(load.Group{Clients: 1, Plan: load.Plan{Habits: load.Habits{Declines: 2}}})
	r.holding(declining, 1)
	// Count refusals instead of NAKs, because a busy node may repeat another node's NAK.
	if n, raced := r.load.Report().Refused, r.load.Checker().Raced(); n > raced {
		t.Errorf("%d clients were refused, want none but the %d that two nodes' offers explain", n, raced)
	}
}

// TestChaos_P6_ReuseUnderDeaths has fewer addresses than clients, so each address is leased to several
// clients in succession while nodes fail. The lease time and the grace period are set to their minimums.
//
//lab:quick
func TestChaos_P6_ReuseUnderDeaths(t *testing.T) {
	const config = `lease: {default: 10s, min: 10s, max: 10s}
booking: {factor: 1, grace: 10s + 1%, pause: 1s}
subnets:
  - prefix: 10.70.0.0/16
    pools:
      - range: 10.70.1.1-10.70.1.200
`
	r := newRig(t, Options{Config: config}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	// A client holds its address for 10 s and then powers off. Some clients release the address earlier.
	silent := r.load.Add(load.Group{Clients: 400, Rate: 7, Plan: load.Plan{Silent: true}})
	leaving := r.load.Add(load.Group{Clients: 100, Rate: 2, Plan: load.Plan{ReleaseAfter: 3 * time.Second}})
	for range 2 {
		r.bound(silent, silent.Bound()+80)
		leader := r.leader()
		r.must(r.Node(leader).Kill())
		r.bound(silent, silent.Bound()+20)
		r.restart(leader)
	}
	r.bound(silent, 400)
	r.bound(leaving, 100)
	if n := r.load.Report().Bound; n < 500 {
		t.Errorf("%d clients had one of 200 addresses, want 500", n)
	}
}

// TestChaos_P10_CutOff partitions a follower and the leader, first from their peers and then from their
// clients.
//
//lab:quick
func TestChaos_P10_CutOff(t *testing.T) {
	r := newRig(t, Options{}, load.Options{Relays: []load.Relay{
		via("10.70.0.1", 1, 2, 3), via("10.70.0.2", 1), via("10.70.0.3", 2), via("10.70.0.4", 3),
	}})
	// Each node has a hundred clients that reach only this node.
	old := r.load.Add(load.Group{
		Clients: 300, Rate: 300, Plan: load.Plan{RenewAfter: time.Second}, Via: []int{1, 2, 3},
	})
	r.holding(old, 300)

	for _, c := range []struct {
		name string
		node func() int
	}{{"follower from its peers", r.follower}, {"leader from its peers", r.leader}} {
		i := c.node()
		r.must(r.Partition(t.Context(), i, Peers))
		// The partitioned node must not give an address to any new client.
		fresh := r.load.Add(load.Group{Clients: 1000, Rate: 200, Via: []int{0}})
		before := old.Report()
		r.holding(fresh, 1000)
		after := old.Report()
		if n := fresh.Report().BoundBy[addrOf(i)]; n != 0 {
			t.Errorf("%s: it bound %d new clients", c.name, n)
		}
		// HA-012: the node's own clients keep renewing with it, within their bookings.
		if n := after.Sources[addrOf(i)] - before.Sources[addrOf(i)]; n < 50 {
			t.Errorf("%s: it answered %d renewals", c.name, n)
		}
		// A new client may be refused if two nodes offered the same address, but a renewal is never refused.
		if after.NAKs != 0 {
			t.Errorf("%s: %d NAKs to renewals", c.name, after.NAKs)
		}
		r.must(r.Heal(t.Context(), i))
		r.must(r.WaitVoters(t.Context(), i, 3))
	}

	for _, c := range []struct {
		name string
		node func() int
	}{{"follower from its clients", r.follower}, {"leader from its clients", r.leader}} {
		i := c.node()
		r.must(r.Partition(t.Context(), i, Clients))
		fresh := r.load.Add(load.Group{Clients: 1000, Rate: 200, Via: []int{0}})
		r.holding(fresh, 1000)
		if n := fresh.Report().BoundBy[addrOf(i)]; n != 0 {
			t.Errorf("%s: %d heard of it nevertheless", c.name, n)
		}
		r.must(r.Heal(t.Context(), i))
	}
	// The first clients came just before a partition, so they may not show which nodes their agents reach
	// (see package server/diag/coverage). Their renewals pass no agent.
	r.load.Add(load.Group{Clients: 600, Rate: 10, Via: []int{1, 2, 3}})
	r.steadyButDependent(1)
}

// TestChaos_HA012_NoQuorum kills two of three nodes. Clients still renew, and a device that reboots keeps its
// address.
//
//lab:alone
func TestChaos_HA012_NoQuorum(t *testing.T) {
	r := newRig(t, Options{}, load.Options{
		// Renewals go to all nodes, so the surviving node also answers the clients of the dead nodes.
		NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)},
	})
	old := r.load.Add(load.Group{Clients: 100, Rate: 100, Plan: load.Plan{RenewAfter: 2 * time.Second}})
	r.holding(old, 100)
	host, err := r.AddHost(t.Context(), "", LAN, "")
	r.must(err)
	boot := func() Event { // udhcpc stores no lease, so it starts with a DISCOVER.
		udhcpc, err := r.StartClient(host, Udhcpc, 0)
		r.must(err)
		defer udhcpc.End()
		udhcpc.passed = len(udhcpc.Events())
		bound, err := udhcpc.Await(t.Context(), "bound", 40*time.Second)
		r.must(err)
		return bound
	}
	before := boot()
	leader, follower := r.leader(), r.follower()
	r.must(r.Node(leader).Kill())
	r.must(r.Node(follower).Kill())

	fresh := r.load.Add(load.Group{Clients: 50, Rate: 50})
	r.renewed(old, 400)
	if after := boot(); after.Address != before.Address {
		t.Errorf("without a quorum udhcpc boots with %s, want its address %s", after.Address, before.Address)
	}
	if rep := fresh.Report(); rep.Bound != 0 || rep.NAKs != 0 {
		t.Errorf("without a quorum %d new clients were bound, %d refused", rep.Bound, rep.NAKs)
	}
	if rep := old.Report(); rep.NAKs != 0 || rep.Holding != 100 {
		t.Errorf("without a quorum: %d NAKs to renewals, %d of 100 leases held", rep.NAKs, rep.Holding)
	}

	r.must(r.Node(follower).Start())
	// The majority is back when the node answers. Before that, the node measures its disk for up to 2 s.
	r.must(Poll(t.Context(), "the node answers", 10*time.Second, func(ctx context.Context) error {
		_, err := r.Node(follower).Metrics(ctx)
		return err
	}))
	at := r.load.Now()
	later := r.load.Add(load.Group{Clients: 600, Rate: 20})
	r.bound(later, 1)
	first := later.Report().Bindings[0] - at
	t.Logf("FIGURE two of three dead, one started again: first new binding after %v", first.Round(time.Millisecond))
	if first > quorumBack {
		t.Errorf("service came back after %v, want at most %v", first, quorumBack)
	}
	r.holding(fresh, 50)
}

// TestChaos_P2_AllKilled kills every node at once under load and starts them again.
//
//lab:heavy
//lab:quick
func TestChaos_P2_AllKilled(t *testing.T) {
	r := newRig(t, Options{}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	crowd := r.load.Add(load.Group{Clients: 5000, Rate: 500})
	r.bound(crowd, 2500)
	for i := 1; i <= 3; i++ {
		r.must(r.Node(i).Kill())
	}
	held := r.load.Checker().Held(r.load.Now())
	if len(held) < 2500 {
		t.Fatalf("only %d leases held", len(held))
	}
	for i := 1; i <= 3; i++ {
		r.must(r.Node(i).Start())
	}
	for i := 1; i <= 3; i++ {
		r.must(r.WaitServing(t.Context(), i))
		r.allThere(i, held)
	}
	r.holding(crowd, 5000)
	r.allThere(1, r.load.Checker().Held(r.load.Now()))
}

// TestChaos_GrowAndShrink grows a cluster from one node to three and shrinks it back to one while clients
// arrive. The nodes are linked as a release is, so a new member waits 10 s for its vote (G10).
//
//lab:quick
func TestChaos_GrowAndShrink(t *testing.T) {
	r := newRig(t, Options{Nodes: 3, Members: 1, Build: []string{"-ldflags=-w"}}, load.Options{
		Relays: []load.Relay{via("10.70.0.1", 1, 2, 3), via("10.70.0.2", 2), via("10.70.0.3", 3)},
	})
	crowd := r.load.Add(load.Group{
		Clients: 40_000, Rate: 100, Via: []int{0}, Plan: load.Plan{RenewAfter: 30 * time.Second},
	})
	r.bound(crowd, 100)
	for i := 2; i <= 3; i++ {
		r.must(r.Grow(t.Context(), i))
		r.must(r.WaitVoters(t.Context(), i, i))
		if took := time.Since(r.Node(i).Began()); took < 10*time.Second {
			t.Errorf("G10: n%d votes %v after its start, want at least 10 s", i, took)
		}
	}
	// The leader answers most clients that reach all nodes. Clients that reach only a new node prove that the
	// new node serves.
	for i := 2; i <= 3; i++ {
		r.holding(r.load.Add(load.Group{Clients: 20, Rate: 20, Via: []int{i - 1}}), 20)
	}
	r.bound(crowd, crowd.Bound()+300)
	for i := 3; i >= 2; i-- {
		_, err := r.Ctl(t.Context(), 1, "cluster", "remove", r.Node(i).Name, "--yes")
		r.must(err)
		r.must(r.WaitVoters(t.Context(), 1, i-1))
		r.removed(i)
	}
	r.bound(crowd, crowd.Bound()+300)
	rep := crowd.Report()
	if rep.GaveUp > 0 || rep.NAKs > 0 || rep.Expired > 0 || len(rep.Answered) > 2 {
		t.Errorf("exchanges failed beyond a retransmission:\n%v", rep)
	}
}

// TestChaos_FullDisk fills the data folders of all nodes.
func TestChaos_FullDisk(t *testing.T) {
	r := newRig(t, Options{DataSize: "256m"}, load.Options{
		NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)},
	})
	old := r.load.Add(load.Group{Clients: 100, Rate: 100, Plan: load.Plan{RenewAfter: 2 * time.Second}})
	r.holding(old, 100)
	for _, n := range r.Nodes() {
		// Leave only 2 MiB free.
		_, err := n.Exec(t.Context(), "sh", "-c",
			`cd "$0" && free=$(df --output=avail -k . | tail -1) && fallocate -l $((free - 2048))k filler`, n.Data())
		r.must(err)
	}
	// The nodes check their free space periodically, and keep binding new clients until the next check.
	r.pass(5 * time.Second)
	fresh := r.load.Add(load.Group{Clients: 100, Rate: 100})
	r.renewed(old, 400)
	if rep := fresh.Report(); rep.Bound != 0 || rep.NAKs != 0 {
		t.Errorf("on a full disk %d new clients were bound, %d refused", rep.Bound, rep.NAKs)
	}
	if rep := old.Report(); rep.NAKs != 0 || rep.Holding != 100 {
		t.Errorf("on a full disk: %d NAKs to renewals, %d of 100 leases held", rep.NAKs, rep.Holding)
	}
	for _, n := range r.Nodes() {
		if !n.Running() {
			t.Errorf("%s has ended", n.Name)
		}
		_, err := n.Exec(t.Context(), "rm", n.Data()+"/filler")
		r.must(err)
	}
	r.holding(fresh, 100)
	r.allThere(r.leader(), r.load.Checker().Held(r.load.Now()))
}

// TestChaos_RelayToOneNode uses a relay agent that forwards to only one node, a follower. The follower also
// answers the clients that other nodes would normally answer. Once it has detected the situation, it stops
// waiting for the other nodes.
func TestChaos_RelayToOneNode(t *testing.T) {
	r := newRig(t, Options{}, load.Options{Relays: []load.Relay{
		via("10.70.0.1", 1), via("10.70.0.2", 2), via("10.70.0.3", 3), via("10.70.0.4", 1, 2, 3),
	}})
	only := r.follower() - 1
	// Another relay agent forwards to all nodes, as usual.
	usual := r.load.Add(load.Group{Clients: 300, Rate: 50, Via: []int{3}})
	first := r.load.Add(load.Group{Clients: 20, Rate: 20, Via: []int{only}})
	r.holding(first, 20)
	later := r.load.Add(load.Group{Clients: 200, Rate: 50, Via: []int{only}})
	r.holding(later, 200)
	r.holding(usual, 300)
	rep := later.Report()
	t.Logf("FIGURE relay agent of one node: bound within %v (median), %v (99 %%); the first 20 %v",
		rep.Quantile(500), rep.Quantile(990), first.Report().Quantile(500))
	// A node that waits for the other nodes delays two out of three clients by 250 ms or 500 ms.
	if rep.Quantile(500) >= 250*time.Millisecond {
		t.Errorf("half of the clients waited %v", rep.Quantile(500))
	}
	if rep.BoundBy[addrOf(only+1)] != 200 {
		t.Errorf("others answered: %v", rep.BoundBy)
	}
}

// TestChaos_G3_StoppedWhileItWrites pauses all nodes in the middle of disk writes, for longer than a write is
// allowed to take. No node may mistake the pause for a disk failure and exit.
func TestChaos_G3_StoppedWhileItWrites(t *testing.T) {
	r := newRig(t, Options{Build: []string{"-tags", "faults,grpcnotrace"}}, load.Options{
		Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)},
	})
	crowd := r.load.Add(load.Group{Clients: 600, Rate: 30})
	for _, n := range r.Nodes() {
		r.must(n.Break(`{"SyncDelay": 50000000}`))
	}
	r.bound(crowd, 30)
	for _, n := range r.Nodes() {
		r.must(n.Stop())
	}
	r.pass(11 * time.Second)
	for _, n := range r.Nodes() {
		r.must(n.Cont())
	}
	r.holding(crowd, 600)
	for _, n := range r.Nodes() {
		if !n.Running() {
			t.Errorf("%s has ended", n.Name)
		}
	}
}
