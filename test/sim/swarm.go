package sim

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"port67/cluster/policy"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// build creates the world of a seed. Each world has its own random mix of features (swarm testing).
func build(o Options, words bool) *cluster {
	w := newWorld(o.Seed)
	w.trace.words, w.trace.tell = words, o.Verbose
	o.sizeForAim(w)
	o.size(w)
	c := &cluster{o: o, w: w, byHW: map[string]*device{}, pace: time.Duration(1 << w.chance.IntN(3))}
	c.quirkSet = uint(w.chance.Uint32() & w.chance.Uint32())
	c.smallTables = w.oneIn(16)
	c.strict = c.smallTables || w.oneIn(3)
	c.stillMax = w.between(time.Second, time.Minute)
	c.annexed = w.oneIn(4)
	if w.oneIn(16) {
		c.squatters = 1 + w.chance.IntN(8)
	}
	c.net = &net4{
		w: w, lost: []int{0, 5, 50, 200}[w.chance.IntN(4)], doubled: []int{0, 5, 100}[w.chance.IntN(3)],
		slow:    w.between(200*time.Microsecond, 5*time.Millisecond),
		slowest: w.between(time.Second, []time.Duration{3, 10, 30}[w.chance.IntN(3)]*time.Second),
		slowIn:  []int{0, 1000, 100}[w.chance.IntN(3)], cut: map[[2]int]bool{},
	}
	at, m := 0, &c.weights
	for _, m := range []*int{&m.renews, &m.hurries, &m.sleeps, &m.forgets, &m.leaves, &m.declines, &m.moves} {
		if w.oneIn(3) {
			at += w.chance.IntN(max(1, 100-at))
		}
		*m = at
	}
	w.withOwnChance(chanceOfTrust, func() { c.trusting = w.oneIn(4) })
	if o.level == 0 {
		w.withOwnChance(chanceOfTrust+1, c.drawSharing)
	}
	w.withOwnChance(chanceOfTrust+3, func() { c.promises = c.current && o.Aim == "" && w.oneIn(2) })
	w.withOwnChance(chanceOfTimes, func() { c.ownTimes = o.Aim == "" && w.oneIn(2) })
	w.withOwnChance(chanceOfProbes, c.drawPings)
	if c.takeAim(); c.trusting {
		c.net.slowest = min(c.net.slowest, time.Second) // Nodes cannot know how long a RELEASE was in transit.
	}
	c.judge = newJudge(c)
	c.uses = c.judge
	c.makeSites()
	c.w.withOwnChance(chanceOfIPv6, c.makeMachines)
	c.makeNodes()
	c.found(c.config())
	c.makeDevices()
	if c.paced {
		c.paceClients()
	}
	c.faults = newFaults(c)
	if c.oneLink {
		w.after(10*time.Second, c.hurry)
	}
	if c.regroups {
		w.withOwnChance(chanceOfTrust+2, func() { w.after(time.Minute, c.regroup) })
	}
	return c
}

// makeSites creates the LAN and two links behind relay agents.
func (c *cluster) makeSites() {
	for i := range 3 {
		s := &site{
			prefix: netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(67 + i), 0, 0}), 16), relays: i,
		}
		if i > 0 {
			s.giaddr = netip.AddrFrom4([4]byte{10, byte(67 + i), 0, 1})
			for n := range c.o.Nodes {
				if i == 1 || n == 0 || c.w.oneIn(2) {
					s.helpers = append(s.helpers, n)
				}
			}
		}
		c.sites = append(c.sites, s)
	}
}

// size draws the sizes that the options leave open. Most worlds are small, because a few clients that compete
// for even fewer addresses collide more often than a thousand clients, and are cheaper to simulate.
func (o *Options) size(w *world) {
	nodes, devices, minutes := []int{1, 2, 3, 3, 3, 3, 3, 5}, 8, 8
	switch n := w.chance.IntN(1000); {
	case n < 2:
		nodes, devices, minutes = []int{3, 5, 7}, 2000, 4
	case n < 20:
		nodes, devices, minutes = []int{3, 4, 5, 6, 7}, 200, 10
	case n < 200:
		nodes, devices, minutes = []int{1, 3, 3, 4, 5}, 30, 20
	}
	o.Nodes = cmp.Or(o.Nodes, nodes[w.chance.IntN(len(nodes))])
	o.Devices = cmp.Or(o.Devices, 2+w.chance.IntN(devices-1))
	pool := 1 + w.chance.IntN(max(2, o.Devices))
	if w.oneIn(6) {
		pool *= 5
	}
	o.Pool = cmp.Or(o.Pool, pool)
	o.TrailingLogs = cmp.Or(o.TrailingLogs, 2<<w.chance.IntN(8))
	o.Lasts = cmp.Or(o.Lasts, w.between(2*time.Minute, time.Duration(minutes)*time.Minute))
}

// booking draws the length of bookings and grace periods. The grace period covers the late start of clients
// that count from the ACK: the round trip, plus the maximum time for which a node may hold a message
// (safety.md P11). A factor of 0 is unset, so that bookings depend on the tenure.
func (c *cluster) booking() config.Booking {
	late := lease.Seconds((2*c.net.slowest + 14*time.Second) / time.Second)
	return config.Booking{
		FactorPercent: uint32(100 * c.w.chance.IntN(4)), Grace: late, GracePermille: 10,
		Pause: lease.Seconds(c.stillMax/time.Second) + 1,
	}
}

const quarantineMax = 660 // seconds

// config draws a configuration.
func (c *cluster) config() *config.Config {
	told := lease.Seconds(10 + c.w.chance.IntN(20<<c.w.chance.IntN(4)))
	told = max(told, aims[c.o.Aim].lease)
	quarantine := lease.Seconds(60 + c.w.chance.IntN(quarantineMax-59))
	out := &config.Config{
		Booking: c.booking(), Decline: config.Decline{Quarantine: quarantine},
	}
	off := &config.Rate{}
	out.Limits = config.Limits{
		PerClient: off, DiscoverPerCircuit: off, DiscoverPerRelay: off, DiscoverPerInterface: off, Strangers: off,
	}
	out.Lease = config.LeaseTimes{Default: new(told), Min: new(min(told, 20)), Max: new(told)}
	if c.w.oneIn(4) {
		out.Renewals = config.RenewalsCommitted
	}
	c.habits(out)
	if c.strict {
		c.denials(out)
	}
	for i := range c.sites {
		first, last := c.sites[i].nth(0), c.sites[i].nth(c.o.Pool-1)
		pool := config.Pool{Range: config.AddrRange{First: first, Last: last}}
		s := config.Subnet{Prefix: c.sites[i].prefix, Pools: []config.Pool{pool}, EarlyReuse: c.reusesEarly()}
		if c.w.oneIn(4) {
			s.Allocation = config.AllocationLowest
		}
		if (int(told)+i)%4 == 0 { // After a restore its pool waits longer than the others.
			s.Lease = config.LeaseTimes{Default: new(3 * told), Max: new(3 * told)}
		}
		if c.w.oneIn(3) || c.swaps && c.w.oneIn(2) || c.cards || c.copies {
			s.Reservations = c.reservations(first, i > 0)
		}
		if c.strict && c.w.oneIn(16) {
			s.Relays = []netip.Addr{s.Prefix.Addr().Next().Next()}
		}
		if c.strict && c.w.oneIn(8) && i > 0 {
			continue // The subnet is not in this configuration.
		}
		out.Subnets = append(out.Subnets, s)
		if i == len(c.sites)-1 && c.annexed && c.w.oneIn(2) {
			c.annex(out)
		}
	}
	if len(c.machines) > 0 && max(c.nodes[0].level, storage.ViewOf(c.judge.truth).Level()) >= ipv6Level {
		c.edits6++
		c.w.withOwnChance(chanceOfIPv6+c.edits6, func() { c.config6(out) })
	}
	c.furtherSettings(out)
	c.pinAddresses(out)
	c.giveOwnTimes(out, false)
	if c.current && c.strict && !c.annexed && told%3 == 0 { // Records must follow another mask.
		s := &out.Subnets[int(told)/3%len(out.Subnets)]
		s.Prefix = netip.PrefixFrom(s.Prefix.Addr(), max(s.Prefix.Bits(), 17))
	}
	return out
}

// reusesEarly reports whether released addresses go to other clients at once. Below level 3, a late RELEASE
// cannot be distinguished from a new one.
func (c *cluster) reusesEarly() bool {
	level := cmp.Or(storage.ViewOf(c.judge.truth).Level(), c.nodes[0].level)
	return c.trusting && level >= 3 && !(c.current && c.w.oneIn(3))
}

// annex adds a second subnet to the link of the last subnet.
func (c *cluster) annex(out *config.Config) {
	first := out.Subnets[len(out.Subnets)-1]
	second := config.Subnet{Prefix: c.sites[len(c.sites)-1].annex(), EarlyReuse: c.reusesEarly()}
	at := second.Prefix.Addr().Next()
	second.Pools = []config.Pool{{Range: config.AddrRange{First: at, Last: at.Next()}}}
	out.Subnets = append(out.Subnets, second)
	out.SharedNetworks = []config.SharedNetwork{
		{Name: "hall", Subnets: []netip.Prefix{first.Prefix, second.Prefix}},
	}
}

// habits draws settings that change which client gets which address, but must not cause duplicate addresses.
func (c *cluster) habits(out *config.Config) {
	if c.w.oneIn(2) {
		matches := config.Matches()
		out.Identity.Match = config.Match(matches[c.w.chance.IntN(len(matches))])
	}
	if c.w.oneIn(4) && !c.trusting { // A returning client would use an address that another client has by then.
		out.Identity.OneLease = new(true)
	}
	if c.current && !c.guests && c.w.oneIn(2) {
		out.Identity.CardHandover = new(true)
	}
	if c.w.oneIn(8) {
		out.Identity.FirmwareHandover = new(false)
	}
	if c.w.oneIn(3) {
		out.RapidCommit = new(true)
	}
	if c.w.oneIn(4) {
		out.Lease.Pressure = config.Pressure{Above: new(config.Permille(500)), Max: new(lease.Seconds(20))}
	}
	if c.w.oneIn(4) {
		out.KeepExpiry = new(true)
	}
	if c.w.oneIn(2) {
		out.LeaseQuery.Requesters = []netip.Prefix{netip.PrefixFrom(c.sites[1].giaddr, 32)}
	}
	if c.w.oneIn(4) {
		out.Probe = config.Probe{ICMP: new(true), TimeoutMillis: 100}
	}
	out.BOOTP.Dynamic = new(!c.strict || c.w.oneIn(2))
	if c.w.oneIn(4) {
		out.AdoptUnknown = new(true)
	}
}

// denials draws settings that deny an address to some clients, or to all for a while.
func (c *cluster) denials(out *config.Config) {
	if c.w.oneIn(4) {
		out.Limits.BindingsPerCircuit = uint32(1 + c.w.chance.IntN(4))
	}
	if c.w.oneIn(8) {
		out.Deny = []string{config.PXE}
		out.NakDenied = c.w.oneIn(2)
	}
	if c.w.oneIn(8) {
		out.MinSecs = new(lease.Seconds(1 + c.w.chance.IntN(5)))
	}
	if c.w.oneIn(4) {
		out.Authoritative = new(false)
	}
	if c.w.oneIn(8) {
		out.IPv6Only = new(true)
		out.Options = []config.Option{{Code: 108, Data: []byte{0, 0, 7, 8}}}
	} else if c.w.oneIn(4) {
		out.Options = []config.Option{{Code: 116, Data: []byte{1}}}
	}
	if c.w.oneIn(4) && c.o.Devices <= 30 { // In a large world, the table of rates would keep a random subset.
		out.Limits.PerClient = &config.Rate{PerSecond: 1, Burst: 2}
		out.Limits.Strangers = &config.Rate{PerSecond: 1, Burst: 2}
	}
	out.NAKUnknownLinks = c.w.oneIn(2)
	if c.w.oneIn(8) {
		agents := []netip.Prefix{netip.PrefixFrom(c.sites[2].giaddr, 32)}
		out.RelayTrust = config.RelayTrust{
			Agents: agents, Others: config.RelayDrop, Direct: config.RelayDrop,
		}
	}
	out.BOOTP.StrictFiles, out.BOOTP.ShortRequests = new(c.w.oneIn(2)), new(c.w.oneIn(2))
}

// reservations draws reservations of the addresses from first on, for some devices and, behind a relay agent,
// for some circuits.
func (c *cluster) reservations(first netip.Addr, relayed bool) (out []config.Reservation) {
	a := first
	if c.cards {
		out = c.groups(first)
	}
	for i := range c.o.Devices {
		if a = a.Next(); !c.w.oneIn(3) && !c.swaps || c.grouped(i) {
			continue
		}
		r := config.Reservation{Address: a}
		switch {
		case c.swaps && (i%2 == 1 || !relayed):
			continue
		case c.swaps:
			r.CircuitID, r.OneDevice = [][]byte{circuit(i)}, !c.w.oneIn(3)
		case relayed && i%2 == 0 && c.w.oneIn(2): // Two devices share a circuit.
			r.CircuitID = [][]byte{circuit(i)}
		default:
			r.Hardware = [][]byte{hardware(i)}
		}
		out = append(out, r)
	}
	return out
}

// sparesMax is the maximum number of hosts that may join during a world.
const sparesMax = 3

// makeNodes creates the hosts. The initial members start with a log that lists them.
func (c *cluster) makeNodes() {
	first := record{term: 1, conf: conf{voters: 1<<c.o.Nodes - 1, since: 1}}
	level := 1 + uint32(c.w.chance.IntN(int(storage.Level)))
	if len(c.machines) > 0 && c.w.oneIn(2) {
		level = max(level, ipv6Level)
	}
	if c.current {
		level = storage.Level
	}
	level = min(level, cmp.Or(c.o.level, level))
	if c.o.Restores && !c.w.oneIn(4) { // Older levels have no certain leases.
		level = max(level, storage.Level-uint32(c.w.chance.IntN(2)))
	}
	for i := range c.o.Nodes + sparesMax {
		n := &node{
			c: c, index: i, id: storage.NodeID(fmt.Sprintf("n%d", i+1)), clocks: newClocks(c.w), level: level,
		}
		n.stored = n.blank()
		n.rename()
		if i < c.o.Nodes {
			n.makeFounder(first)
		}
		c.nodes = append(c.nodes, n)
	}
	c.judge.committed([]record{first}, 0)
	for i, n := range c.nodes[:c.o.Nodes] {
		c.w.withOwnChance(chanceOfNodes+uint64(i), n.start)
	}
}

// rename resets a host's name and address, because it may have taken over those of another host.
func (n *node) rename() {
	n.name, n.addr = string(n.id), netip.AddrFrom4([4]byte{10, 67, 0, byte(n.index + 2)})
}

// blank returns the disk of a host that was never a member.
func (n *node) blank() stored {
	hosts, none := n.c.o.Nodes+sparesMax, hardState{voted: nobody}
	return stored{
		hardState: none, durableState: none, positions: make([]policy.LogPosition, hosts),
		savedPositions: make([]policy.LogPosition, hosts),
	}
}

// makeFounder makes the node an initial member, with the first record of the log.
func (n *node) makeFounder(first record) {
	n.member, n.log, n.durableIndex = true, []record{first}, 1
	n.hardState = hardState{term: 1, voted: nobody}
	n.durableState = n.hardState
}

// found commits the cluster's first entries, as the first node of a real cluster does.
func (c *cluster) found(first *config.Config) {
	var members []storage.Command
	for i, n := range c.nodes[:c.o.Nodes] {
		if i == 0 {
			members = append(members, storage.Found{
				ClusterID: "sim", CACert: []byte{1}, CAKey: []byte{2}, Node: n.describe(),
			})
		} else {
			members = append(members, storage.PutNode{Node: n.describe()})
		}
	}
	members = append(members, storage.SetConfig{Config: first, Author: "sim"})
	configured := func(n *node) bool { return n.up && storage.ViewOf(n.state).Revision() > 0 }
	var begin func()
	begin = func() {
		if c.judge.view().Revision() > 0 || slices.ContainsFunc(c.nodes, configured) {
			return
		}
		for _, n := range c.nodes {
			if n.isActiveLeader() {
				for _, m := range members {
					n.command(m)
				}
				if c.w.oneIn(16) {
					n.command(members[0])
				}
				break
			}
		}
		c.w.after(3*time.Second, begin)
	}
	c.w.after(time.Second, begin)
}

// makeDevices creates the clients. Some share an identifier, as cloned machines do.
func (c *cluster) makeDevices() {
	clones := c.w.oneIn(4) && !c.swaps && !c.cards && !c.oneLink || c.clones
	for i := range c.o.Devices {
		c.w.withOwnChance(chanceOfDevices+uint64(i), func() { c.makeDevice(i, clones && i%8 == 1 && !c.trusting) })
	}
}

// makeDevice creates device i. A clone has the identifier of the previous device.
func (c *cluster) makeDevice(i int, clone bool) {
	d := &device{
		actor: actor{
			c: c, absent: slices.Contains(c.o.Absent, i), site: c.sites[c.w.chance.IntN(len(c.sites))], ppm: c.w.ppm(),
		},
		id: i, hw: hardware(i), quirks: c.drawQuirks(),
	}
	switch {
	case clone:
		d.cid = c.devices[i-1].cid
		d.cloned, c.devices[i-1].cloned = true, true
	case c.w.oneIn(2) || c.copies:
		d.cid = clientID(i)
	}
	if d.blank = c.blanks && i%8 > 1 && d.cid != nil; d.blank {
		d.firmware, d.bootp, d.flickers = true, false, false
	}
	if c.oneLink {
		d.site = c.sites[0]
	}
	if c.separates {
		d.shareCard()
	}
	if c.swaps {
		d.site, d.spare = c.sites[1], i%2 == 1
	}
	if i > 0 && (c.grouped(i) || clone && (c.regroups || c.copies)) {
		d.site = c.devices[i-1].site
	}
	c.devices = append(c.devices, d)
	c.byHW[string(d.hw)] = d
	d.later(c.w.between(5*time.Second, 60*time.Second), func() { d.restart(selecting) })
}
