//go:build lab

package lab

import (
	"fmt"
	"testing"
	"time"

	"port67/ops/load"
)

// briefLeases makes each client renew during every fault: it renews after 2 s and rebinds after 5 s. The
// bookings are long enough for a partitioned node to answer renewals throughout the fault.
const briefLeases = "lease: {default: 10s, min: 10s, max: 24h}\nt1: 25%\nt2: 50%\nbooking: {factor: 10}\n"

// racksConfig returns a configuration for three racks. The pool is the upper half of each rack's network.
func racksConfig(leases string) string {
	leases += "subnets:\n"
	for rack := 1; rack <= 3; rack++ {
		leases += fmt.Sprintf("  - prefix: 10.7%[1]d.0.0/16\n    pools: [10.7%[1]d.128.0-10.7%[1]d.255.250]\n", rack)
	}
	return leases
}

// racks is a lab of three racks with a node, two relay agents and clients in each.
type racks struct {
	*rig
	loads  []*load.Load
	relays []*Background
}

// newRacks creates the lab. Each relay agent forwards to the addresses that servers returns for it.
func newRacks(t *testing.T, servers func(rack, agent int) []string) *racks {
	t.Helper()
	r := &racks{rig: newBareRig(t, Options{Racks: 3, Config: racksConfig(briefLeases)})}
	checker := load.NewChecker(time.Now())
	for rack := 1; rack <= 3; rack++ {
		for agent := range 2 {
			host, err := r.AddToRack(t.Context(), fmt.Sprintf("a%d%d", rack, agent), rack, 20+agent)
			r.must(err)
			relay, err := host.StartRelay(t.Context(), append([]string{"-i", "eth0"}, servers(rack, agent)...)...)
			r.must(err)
			r.relays = append(r.relays, relay)
		}
		r.loads = append(r.loads, r.addRackLoad(rack, load.Options{Interface: "eth0", Checker: checker}))
	}
	r.load = r.loads[0]
	return r
}

// addRackLoad adds a load generator to a rack. Its host treats the clients' addresses as local.
func (r *rig) addRackLoad(rack int, o load.Options) (l *load.Load) {
	r.t.Helper()
	ctx := r.t.Context()
	host, err := r.AddToRack(ctx, fmt.Sprint("load", rack), rack, 9)
	r.must(err)
	_, err = host.Exec(ctx, "ip", "route", "add", "local", fmt.Sprintf("10.7%d.128.0/17", rack), "dev", "lo")
	r.must(err)
	o.FirstClient, o.Seed = rack<<16, uint64(rack)
	r.must(host.In(func() (err error) {
		l, err = load.Open(o)
		return err
	}))
	r.run(l)
	return l
}

// arrive starts new clients in all racks, except the rack with the number but, and waits until they have
// addresses.
func (r *racks) arrive(what string, each, but int) (crowds []*load.Crowd) {
	r.t.Helper()
	for rack, l := range r.loads {
		if rack+1 != but {
			crowds = append(crowds, l.Add(load.Group{Clients: each, Rate: 20}))
		}
	}
	for _, c := range crowds {
		r.holding(c, each)
		rep := c.Report()
		r.t.Logf("FIGURE %s: %d new clients of a rack bound within %v (median), %v (all)", what, each,
			rep.Quantile(500).Round(time.Millisecond), rep.Quantile(1000).Round(time.Millisecond))
	}
	return crowds
}

// TestRacks_P1 causes the typical faults of a routed site. All clients get or keep an address, and no two
// clients have the same address.
func TestRacks_P1(t *testing.T) {
	ctx := t.Context()
	// The relay agents forward to all nodes in rack 1, to two nodes in rack 2, and to one node in rack 3.
	known := [][][]int{{{1, 2, 3}, {1, 2, 3}}, {{1, 2}, {2, 3}}, {{1}, {2}}}
	r := newRacks(t, func(rack, agent int) (servers []string) {
		for _, i := range known[rack-1][agent] {
			_, net := netOf(i)
			servers = append(servers, fmt.Sprintf("%s.%d", net, i+1))
		}
		return servers
	})
	const each = 40
	all := r.arrive("nothing wrong", each, 0)
	struck := 0
	for _, blow := range []struct {
		name string
		hit  func() error
		mend func() error
		lone int // the rack in which only clients with a lease are served during the fault
	}{
		{name: "the leader killed",
			hit:  func() error { struck = r.leader(); return r.Node(struck).Kill() },
			mend: func() error { return r.Node(struck).Start() }},
		{name: "a node cut off from the others",
			hit:  func() error { struck = r.leader(); return r.Partition(ctx, struck, Peers) },
			mend: func() error { return r.Heal(ctx, struck) }},
		{name: "a rack without its uplink", lone: 2,
			hit:  func() error { return r.Uplink(ctx, 2, false) },
			mend: func() error { return r.Uplink(ctx, 2, true) }},
		{name: "a relay agent dead",
			hit:  func() error { r.relays[5].Kill(); return nil },
			mend: func() error { return nil }},
		{name: "a node drained and stopped",
			hit:  func() error { struck = r.leader(); return r.Node(struck).Terminate(ctx) },
			mend: func() error { return r.Node(struck).Start() }},
	} {
		begin := r.load.Now()
		r.must(blow.hit())
		all = append(all, r.arrive(blow.name, each, blow.lone)...)
		// Wait for longer than the lease time, so that every client with a lease must have renewed it.
		r.pass(begin + 11*time.Second - r.load.Now())
		r.must(blow.mend())
		for _, c := range all {
			if rep := c.Report(); rep.Expired > 0 || rep.Holding < each {
				t.Errorf("%s: clients lost their leases:\n%v", blow.name, rep)
			}
		}
		for i := 1; i <= 3; i++ {
			r.must(r.WaitVoters(ctx, i, 3))
		}
	}
	// Every rack still reaches two nodes, but the dead agent may seem to have had clients of its own.
	r.steady(1, "--allow-subnet-outage")
}
