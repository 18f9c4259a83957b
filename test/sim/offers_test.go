package sim

import (
	"net/netip"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/test/bulk"
)

// Many new clients arrive at once, on a network that loses a fifth of their messages, at a pool that has
// barely enough addresses. The test counts the clients that get a NAK for an address that they were just
// offered. It compares nodes of release 0.1.0, which do not notify each other of their offers, with later
// nodes (design/answering.md#offers).
func TestOffers_ToldToTheOtherNodes(t *testing.T) {
	bulk.Postpone(t)
	const worlds, clients = 20, 200
	for _, test := range []struct {
		name  string
		spare int // the number of surplus addresses
		burst time.Duration
		moves func(c *cluster, round int) // called every second
	}{
		{"all within a second", 5, time.Second, func(*cluster, int) {}},
		{"nodes are drained in turn", 5, 10 * time.Second, (*cluster).drainInTurn},
		{"nodes die in turn", 5, 10 * time.Second, (*cluster).crashInTurn},
	} {
		t.Run(test.name, func(t *testing.T) {
			denied := func(level uint32) (count int) {
				for seed := range uint64(worlds) {
					c := rush(seed+1, clients, test.spare, test.burst, level)
					c.playRush(test.moves)
					if len(c.judge.failures) > 0 || c.judge.acks < clients {
						t.Errorf("seed %d: %d of %d clients served, %q", seed+1, c.judge.acks, clients, c.judge.failures)
					}
					count += c.judge.snubs
				}
				return count
			}
			before, after := denied(tellsOffers-1), denied(tellsOffers)
			t.Logf("of %d clients %d heard a NAK of what they were just offered; now %d do", worlds*clients, before, after)
			if after > before/5 {
				t.Errorf("%d of %d clients hear a NAK of what they were just offered, want at most a fifth of %d", after,
					worlds*clients, before)
			}
		})
	}
}

// rush returns a world of three nodes without faults between them, in which all clients start within burst.
func rush(seed uint64, clients, spare int, burst time.Duration, level uint32) *cluster {
	c := build(Options{
		Seed: seed, Nodes: 3, Devices: clients, Pool: clients + spare, Lasts: 160 * time.Second, IPv4Only: true,
		level: level,
	}, false)
	c.smallTables, c.strict, c.annexed, c.squatters, c.pace = false, false, false, 0, 1
	c.collects = 3 * time.Second
	c.weights, c.faults.kinds = actionWeights{renews: 100}, nil
	c.net.lost, c.net.doubled, c.net.slowIn, c.net.slow, c.net.steady = 200, 0, 0, time.Millisecond, true
	// While packets are lost, a client can miss all its answers. So the losses end, and then each client
	// retransmits once more, after 65 s at most.
	c.w.after(90*time.Second, func() { c.net.lost = 0 })
	site, told, free := c.sites[0], lease.Seconds(600), &config.Rate{}
	pool := config.Pool{Range: config.AddrRange{First: site.nth(0), Last: site.nth(c.o.Pool - 1)}}
	plain := config.Config{
		Booking: config.Booking{FactorPercent: 200, Grace: 60, GracePermille: 10, Pause: 60},
		Limits: config.Limits{
			PerClient: free, DiscoverPerCircuit: free, DiscoverPerRelay: free, DiscoverPerInterface: free, Strangers: free,
		},
		Subnets: []config.Subnet{{Prefix: site.prefix, Pools: []config.Pool{pool}}},
	}
	plain.Lease.Default = &told
	var configure func()
	configure = func() {
		c.operate(func(v storage.View) storage.Command {
			return storage.SetConfig{Expected: v.Revision(), Config: &plain, Author: "sim"}
		})
		if storage.ViewOf(c.judge.truth).Revision() < 2 {
			c.w.after(time.Second, configure)
		}
	}
	c.w.after(5*time.Second, configure)
	for _, n := range c.nodes {
		n.level = level
	}
	for _, d := range c.devices {
		d.quirks, d.site, d.cid, d.cloned = quirks{}, site, nil, false
		d.become(off)
		d.later(20*time.Second+c.w.between(0, burst), func() { d.restart(selecting) })
	}
	return c
}

// drainInTurn alternately drains the first and the second node, and returns them to service.
func (c *cluster) drainInTurn(round int) {
	c.operate(func(storage.View) storage.Command {
		return storage.DrainNode{ID: c.nodes[round%2].id, Drained: round/2%2 == 0}
	})
}

// crashInTurn crashes one node after the other for some seconds.
func (c *cluster) crashInTurn(round int) {
	if round%10 == 0 {
		c.nodes[round/10%3].crashFor(4 * time.Second)
	}
}

// The same rush with DHCPv6 hosts. Nodes need not notify each other of these offers: if a host's address has
// gone to another host, the REPLY contains a new address. A DHCPv4 client would get a NAK and start again.
func TestOffers_OfDHCPv6(t *testing.T) {
	bulk.Postpone(t)
	const worlds, clients, spare = 2, 200, 5
	for _, test := range []struct {
		name  string
		burst time.Duration
		moves func(c *cluster, round int) // called every second
	}{
		{"all within a second", time.Second, func(*cluster, int) {}},
		{"nodes are drained in turn", 10 * time.Second, (*cluster).drainInTurn},
		{"nodes die in turn", 10 * time.Second, (*cluster).crashInTurn},
	} {
		t.Run(test.name, func(t *testing.T) {
			others, nothing := 0, 0
			for seed := range uint64(worlds) {
				c := rush6(seed+1, clients, spare, test.burst)
				c.playRush(test.moves)
				if len(c.judge.failures) > 0 || c.judge.acks < clients {
					t.Errorf("seed %d: %d of %d clients served, %q", seed+1, c.judge.acks, clients, c.judge.failures)
				}
				others, nothing = others+c.judge.snubs, nothing+c.judge.rebuffs
			}
			t.Logf("of %d clients %d got another address than they were offered", worlds*clients, others-nothing)
			if nothing > 0 {
				t.Errorf("%d of %d clients were offered an address and got none", nothing, worlds*clients)
			}
		})
	}
}

// playRush runs the world of a rush to its end, and calls moves every second.
func (c *cluster) playRush(moves func(c *cluster, round int)) {
	var move func(round int)
	move = func(round int) {
		moves(c, round)
		c.w.after(time.Second, func() { move(round + 1) })
	}
	c.w.after(20*time.Second, func() { move(0) })
	c.w.run(c.o.Lasts, func() bool { return len(c.judge.failures) > 0 })
	for _, n := range c.nodes {
		for _, task := range n.tasks {
			c.w.kill(task)
		}
	}
	c.w.end()
}

// rush6 is like rush, but with DHCPv6 hosts.
func rush6(seed uint64, clients, spare int, burst time.Duration) *cluster {
	c := rush(seed, 2, 5, burst, ipv6Level)
	for _, d := range c.devices {
		d.absent = true
		d.become(off)
	}
	site := c.sites[0]
	site.giaddr = netip.Addr{}
	for i := range clients {
		m := c.makeMachine(i)
		m.site = site
		m.later(20*time.Second+c.w.between(0, burst), func() { m.restart(selecting) })
	}
	addresses := config.Pool{Range: config.AddrRange{First: site.nth6(0), Last: site.nth6(clients + spare - 1)}}
	var configure func()
	configure = func() {
		c.operate(func(v storage.View) storage.Command {
			if v.Level() < ipv6Level {
				return storage.SetLevel{Level: v.Level() + 1}
			}
			next := *v.Config().Config
			next.Subnets = []config.Subnet{{Prefix: site.prefix6(), Pools: []config.Pool{addresses}}}
			return storage.SetConfig{Expected: v.Revision(), Config: &next, Author: "sim"}
		})
		if _, ok := storage.ViewOf(c.judge.truth).Config().SubnetOf(site.nth6(0)); !ok {
			c.w.after(time.Second, configure)
		}
	}
	c.w.after(10*time.Second, configure)
	return c
}
