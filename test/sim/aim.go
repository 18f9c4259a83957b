package sim

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"port67/storage/lease"
)

// aim narrows a world to one subject. An ordinary world mixes everything, so it takes thousands of them until
// three rare things meet at one address. An aimed world is small, and plays little else.
type aim struct {
	faults  []string      // the names of the only kinds of faults; a repeated name occurs more often
	devices int           // by default, 4 to 8
	pool    int           // the addresses on each link; by default, there are fewer than clients
	nodes   []int         // the sizes of the cluster; by default, it has three nodes
	pace    time.Duration // the mean time between two faults; by default, 8 s
	lasts   time.Duration // by default, 5 minutes
	ipv6    bool          // most worlds have DHCPv6 machines; by default, few do
	lease   lease.Seconds // the minimum lease time
	// weights replaces what the devices do, and set changes what else was drawn. Both are optional.
	weights *actionWeights
	set     func(c *cluster)
}

var aims = map[string]aim{
	plainAim:    {}, // Its story decides everything.
	plainCutAim: {},
	"long-cuts": {
		faults:  []string{"long cut", "long cut", "false sign", "false sign", "false sign", "new configuration"},
		pool:    6,
		weights: &actionWeights{renews: 75, sleeps: 90, forgets: 100},
		set:     func(c *cluster) { c.paced, c.pace = true, 4 },
		pace:    20 * time.Second, lasts: 15 * time.Minute, ipv6: true, lease: 150,
	},
	"settings": {
		faults:  []string{"new configuration", "new configuration", "partition", "lease released by an operator"},
		weights: &actionWeights{hurries: 50, sleeps: 55, forgets: 60, leaves: 100},
		set:     func(c *cluster) { c.trusting, c.swaps = true, false },
	},
	"clones": {
		faults:  []string{"crash", "snapshot"},
		weights: &actionWeights{hurries: 50, sleeps: 75, forgets: 100},
		set:     func(c *cluster) { c.trusting, c.swaps, c.clones = false, false, true },
	},
	"copies": {
		faults:  []string{"lease copied", "lease copied", "lease copied", "reservation changed", "partition"},
		weights: &actionWeights{renews: 30, hurries: 80, forgets: 90, leaves: 100},
		devices: 3,
		set: func(c *cluster) {
			c.trusting, c.swaps, c.clones, c.copies, c.promises = false, false, true, true, c.w.oneIn(2)
		},
	},
	"cards": {
		faults:  []string{"partition", "reservation changed", "late applying", "restored from a backup"},
		weights: &actionWeights{renews: 10, hurries: 30, sleeps: 60, forgets: 100},
		set: func(c *cluster) {
			c.trusting, c.swaps, c.blanks, c.cards, c.regroups = false, false, false, true, true
		},
	},
	"matches": {
		faults:  []string{"partition", "late applying", "restored from a backup"},
		weights: &actionWeights{renews: 10, hurries: 30, sleeps: 60, forgets: 100},
		set:     func(c *cluster) { c.trusting, c.swaps, c.clones, c.regroups = false, false, true, true },
	},
	"partitions": {
		faults:  []string{"partition", "partition", "crash", "machine that sleeps", "wall clock steps"},
		weights: &actionWeights{renews: 20, hurries: 40, sleeps: 70, forgets: 95},
	},
	"strangers": {
		faults:  []string{"forged message", "odd messages", "late applying", "partition"},
		weights: &actionWeights{renews: 20, sleeps: 60, forgets: 70, leaves: 90},
		set:     func(c *cluster) { c.trusting, c.quirkSet = false, ^uint(0) },
	},
	"reservations": {
		faults:  []string{"new configuration", "reservation changed", "reservation changed"},
		weights: &actionWeights{renews: 20, hurries: 50, sleeps: 70, forgets: 100},
	},
	"declines": {
		faults:  []string{"snapshot", "crash", "quarantines ended"},
		pool:    24,
		weights: &actionWeights{forgets: 10, declines: 100},
	},
	"squatters": { // The log offers the address of a dozing squatter, and the client misses the OFFER.
		faults:  []string{"crash", "late applying"},
		weights: &actionWeights{renews: 50, forgets: 70, moves: 100},
		set:     func(c *cluster) { c.squatters, c.squattersDoze, c.net.lost = c.o.Pool*3/4, true, 200 },
		devices: 24, pool: 16, nodes: []int{3, 5}, lasts: 2 * time.Minute,
	},
	"deletions": {
		faults:  []string{"lease deleted by force"},
		weights: &actionWeights{renews: 30, hurries: 80, sleeps: 100},
	},
	"leaders": {
		faults:  []string{"leader commits nothing", "leader commits nothing", "partition", "crash", "clean stop"},
		nodes:   []int{3, 3, 5},
		pace:    20 * time.Second,
		set:     func(c *cluster) { c.pace = 1 },
		weights: &actionWeights{renews: 20, hurries: 40, sleeps: 70, forgets: 95},
	},
	"firmware": {
		faults:  []string{"partition", "partition", "late applying", "crash", "restored from a backup"},
		weights: &actionWeights{renews: 10, sleeps: 20, forgets: 60, leaves: 100},
		set:     func(c *cluster) { c.trusting, c.uefi = false, true },
	},
	"alone": {
		faults:  []string{"node is left alone", "node is left alone", "node is left alone", "snapshot"},
		pool:    1,
		weights: &actionWeights{renews: 10, hurries: 30, sleeps: 50, forgets: 100},
		set:     servesWithoutQuorum, devices: 3,
	},
	"alone-cards": {
		faults:  []string{"node is left alone", "node is left alone", "promise moved", "snapshot"},
		pool:    1,
		weights: &actionWeights{renews: 10, hurries: 30, sleeps: 50, forgets: 100},
		set:     func(c *cluster) { servesWithoutQuorum(c); c.separates, c.trusting = true, false }, devices: 3,
	},
	"alone-members": {
		faults: []string{
			"node is left alone", "promise moved", "promise moved", "node removed", "node joins", "disk set back",
			"lease deleted by force", "lease taken in", "power cut", "new configuration", "clock drifts otherwise",
		},
		pool:    2,
		weights: &actionWeights{renews: 10, hurries: 30, sleeps: 50, forgets: 90, leaves: 95, declines: 100},
		set:     servesWithoutQuorum, devices: 3,
	},
	"alone-restores": {
		faults:  []string{"restored from a backup", "node is left alone", "promise moved", "promise moved"},
		pool:    2,
		weights: &actionWeights{renews: 10, hurries: 30, sleeps: 50, forgets: 100},
		set:     servesWithoutQuorum, devices: 3,
	},
	"restores": {faults: []string{"restored from a backup", "reservation changed", "new configuration"}},
	"routers": {
		faults:  []string{"restored from a backup"},
		weights: &actionWeights{renews: 70, leaves: 75, moves: 85},
		devices: 2, nodes: []int{1, 3}, pace: 40 * time.Second, ipv6: true, lease: 60,
	},
	"evidence": {
		faults:  []string{"restored from a backup", "new configuration", "new configuration", "new configuration"},
		pool:    6,
		weights: &actionWeights{hurries: 40, moves: 100},
	},
}

func servesWithoutQuorum(c *cluster) {
	c.promises, c.oneLink, c.swaps, c.cards, c.regroups, c.blanks = true, true, false, false, false, false
	c.squatters = 0
	c.pace, c.net.lost, c.net.steady = 4, min(c.net.lost, 50), true
	c.net.slowest, c.stillMax, c.quirkSet = time.Second, time.Second, c.quirkSet&uint(c.w.chance.Uint32())
}

// Aims returns the names of the subjects that a world can be aimed at.
func Aims() []string { return slices.Sorted(maps.Keys(aims)) }

// sizeForAim sets the sizes of an aimed world that the options leave open.
func (o *Options) sizeForAim(w *world) {
	if o.Aim == "" {
		return
	}
	if sizes := aims[o.Aim].nodes; sizes != nil {
		o.Nodes = cmp.Or(o.Nodes, sizes[w.chance.IntN(len(sizes))])
	}
	o.Nodes, o.Devices = cmp.Or(o.Nodes, 3), cmp.Or(o.Devices, aims[o.Aim].devices, 4+w.chance.IntN(5))
	o.Pool = cmp.Or(o.Pool, aims[o.Aim].pool, 1+w.chance.IntN(3))
	o.Lasts = cmp.Or(o.Lasts, aims[o.Aim].lasts, 5*time.Minute)
	o.faultPace = cmp.Or(aims[o.Aim].pace, 8*time.Second)
	o.IPv4Only = !w.oneIn(4) && !aims[o.Aim].ipv6 || o.IPv4Only
}

// takeAim overrides what was drawn for the world.
func (c *cluster) takeAim() {
	a, aimed := aims[c.o.Aim]
	if !aimed {
		return
	}
	c.current, c.strict, c.smallTables = true, false, false
	if a.weights != nil {
		c.weights = *a.weights
	}
	if a.set != nil {
		a.set(c)
	}
}

// aimedFaults returns the kinds of faults of an aimed world.
func (c *cluster) aimedFaults() (out []fault) {
	all := slices.Concat(kinds, outages)
	for _, name := range aims[c.o.Aim].faults {
		out = append(out, all[slices.IndexFunc(all, func(k fault) bool { return k.name == name })])
	}
	return out
}
