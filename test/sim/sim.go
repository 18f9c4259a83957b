// Package sim runs the product with virtual time, network, disks and clocks, and with a model of the
// consensus library's contract. It checks the replies to clients against the guarantees. A seed replays its
// world exactly.
//
// The simulation runs the real product code: server.Serve4 and everything below it, the log codec, Apply,
// snapshots and cluster time. An exchange is a coroutine. It is suspended when it calls a port, and the world
// decides when it resumes or dies. Read world.go, node.go, raftlog.go and oracle.go in this order. swarm.go
// varies the worlds, and faults.go, outages.go and restore.go inject the faults. Plain worlds have their own
// judge and faults: read plain.go, story.go, steps.go and plaincut.go.
//
// This package is test machinery.
package sim

import (
	"fmt"
	"io"
	"maps"
	"net/netip"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"port67/server/dhcp/outcome"
	"port67/storage"
)

// Options set the size of a world. Fields that are 0 are drawn from the seed.
type Options struct {
	Seed    uint64
	Nodes   int
	Devices int
	Pool    int           // addresses per link
	Lasts   time.Duration // true time
	// TrailingLogs is the number of applied entries that a leader keeps for lagging followers.
	TrailingLogs int
	// Absent lists devices that stay away, and Spared lists faults that are skipped, counted from 1. The
	// random behaviour of the remaining devices and faults stays the same.
	Absent, Spared []int
	IPv4Only       bool // disables DHCPv6
	Restores       bool // makes every third fault a restore
	// Aim is one of Aims, or empty for a world that mixes everything.
	Aim string
	// level is the highest feature level that is drawn. If it is set, clients share no ports or cards.
	level uint32
	// Verbose is called with each line of the trace.
	Verbose func(string)

	faultPace time.Duration // the mean time between two faults
	// committed is called with each committed command and its result.
	committed func(storage.Command, *storage.Result)
}

// Verdict is the result of a world.
type Verdict struct {
	Seed     uint64
	World    Options // including the values drawn from the seed
	Failures []string
	Schedule []string // the faults, with their times
	Trace    uint64   // a hash that is the same for the same seed and code
	Tail     string   // the last events
	ACKs     int
	Reuses   int // addresses that went from one client to another
	Entries  int
	Leases   int // the number of leases checked after entries
	Simmed   time.Duration
	NodeTime time.Duration // the total uptime of the nodes
	// The number of occurrences of each kind.
	Faults, Outcomes, Refusals map[string]int
	// Excused counts the grants of an address that another client used, by the exception of safety.md.
	Excused map[string]int
	// StoodBy counts the messages that a node has left to another one without a full decision. DuringHandover
	// counts the exchanges of followers while the leader handed clients over.
	StoodBy, DuringHandover int

	injected int    // the number of faults, including skipped faults
	story    *story // of a plain world; otherwise nil
}

// Replay returns the command that runs the world again.
func (v *Verdict) Replay() string {
	command := fmt.Sprintf("go test ./test/sim -run TestSeeds -seed %d", v.Seed)
	if v.World.Aim != "" {
		command += " -aim " + v.World.Aim
	}
	return command
}

// cluster holds the nodes, the devices and the network of a world.
type cluster struct {
	sharing
	pings
	o          Options
	w          *world
	net        *net4
	judge      *judge
	plain      *plainWorld // nil in other worlds
	uses       addressUses // plain if there is one, otherwise judge
	nodes      []*node
	sites      []*site
	devices    []*device
	byHW       map[string]*device
	machines   []*machine
	weights    actionWeights
	faults     *faults
	operations []operation
	quirkSet   uint   // the set of quirks that occur
	edits6     uint64 // the number of configurations drawn for DHCPv6
	// ownTimes means that pools, classes and reservations may have lease times of their own. timeDraws counts
	// the configurations for which they were drawn.
	ownTimes  bool
	timeDraws uint64
	// strict means that the configuration may deny addresses to clients.
	strict bool
	// smallTables means that the tables of exchanges and offers are much too small.
	smallTables bool
	slowLog     bool // nodes apply entries late
	// trusting means that other clients get released addresses at once (early-reuse), and that no RELEASE is
	// forged.
	trusting bool
	// promises means that reservations are served without a quorum.
	promises bool
	oneLink  bool // all devices begin on the first link
	paced    bool // most clients have a clients.Pacing
	// stranded is a node that is left alone, and withIt the set of devices that reach only this node.
	stranded *node
	withIt   uint32
	// doubtful means that leaders often do not learn the result of a proposal.
	doubtful bool
	// configWithBinding means that the configuration changes just before or just after the next binding.
	configWithBinding bool
	// annexed means that one of the links sometimes has a second subnet.
	annexed bool
	// collects is the time for which clients collect OFFERs before they accept one (RFC 2131 §4.4.1).
	collects time.Duration
	// squatters is the number of addresses at the start of each link that are used by machines without DHCP.
	squatters, squatters6 int
	// allLost means that all nodes have lost their data. restores counts the restores from a backup.
	allLost  bool
	restores int
	started  wallReading // the clock of the first node when the last restored cluster started
	// pace is the factor by which the nodes' heartbeats and elections are slowed down.
	pace time.Duration
	// stillMax is the longest undetected pause of a machine and all its clocks (safety.md §2).
	stillMax time.Duration
}

// addressUses is told when a client begins and stops to use an address, and when it sends to a node.
type addressUses interface {
	asks(*actor, *node)
	held(*device)
	gaveUp(*device)
	held6(*ia, heldLease)
	gaveUp6(*ia, netip.Prefix)
}

// actionWeights are the probabilities of a device's actions, as cumulative percentages.
type actionWeights struct{ renews, hurries, sleeps, forgets, leaves, declines, moves int }

// Run runs the world of a seed to its end, or to its first failure. After a failure, the world runs once more
// to produce a readable trace.
func Run(o Options) Verdict {
	v := play(o, o.Verbose != nil)
	if len(v.Failures) > 0 && o.Verbose == nil {
		v = play(o, true)
	}
	return v
}

// play runs a world. A panic of the product is reported like any other failure.
func play(o Options, words bool) (v Verdict) {
	switch o.Aim {
	case plainAim:
		return drawStory(o.Seed).play(o, words)
	case plainCutAim:
		return drawCutStory(o.Seed).play(o, words)
	}
	c := build(o, words)
	defer func() {
		if cause := recover(); cause != nil {
			v = Verdict{
				Seed: o.Seed, World: c.o, Schedule: c.faults.schedule, injected: c.faults.injected,
				Failures: []string{fmt.Sprintf("panic: %v\n%s", cause, debug.Stack())}, Tail: c.w.trace.tail(),
			}
		}
	}()
	failed := func() bool { return len(c.judge.failures) > 0 }
	c.w.run(c.o.Lasts, failed)
	c.faults.stop()
	c.w.run(c.o.Lasts+settleFor/6, failed)
	waiting, waiting6 := c.judge.waiting(), c.judge.waiting6()
	if c.allLost { // The addresses available in the lost cluster do not apply to the restored cluster.
		waiting, waiting6 = nil, nil
	}
	for at := 2 * settleFor / 6; at < settleFor && len(waiting)+len(waiting6) > 0; at += settleFor / 6 {
		c.w.run(c.o.Lasts+at, failed)
		keepSame(waiting, c.judge.waiting())
		keepSame(waiting6, c.judge.waiting6())
	}
	c.w.run(c.o.Lasts+settleFor, failed)
	if !failed() {
		c.judge.atRest(waiting, waiting6)
	}
	return c.finish()
}

// finish ends the world, and returns its verdict.
func (c *cluster) finish() Verdict {
	v := Verdict{
		Seed: c.o.Seed, World: c.o, Schedule: c.faults.schedule, injected: c.faults.injected,
		Failures: c.judge.failures, Trace: c.w.trace.sum, Tail: c.w.trace.tail(), ACKs: c.judge.acks,
		StoodBy: c.judge.stoodBy, DuringHandover: c.judge.duringHandover,
		Reuses: c.judge.reuses, Entries: len(c.judge.log), Faults: c.faults.counts, Outcomes: map[string]int{},
		Refusals: map[string]int{}, Simmed: c.w.now, Leases: c.judge.checked, Excused: c.judge.overlaps,
	}
	for outcome, n := range c.judge.seen {
		v.Outcomes[outcome.String()] = n
	}
	for refusal, n := range c.judge.refused {
		v.Refusals[refusal.String()] = n
	}
	for _, n := range c.nodes {
		v.NodeTime += n.served
		if n.up {
			v.NodeTime += c.w.now - n.born
		}
		for _, t := range n.tasks {
			c.w.kill(t)
		}
	}
	c.w.end()
	return v
}

// settleFor is the time that a world gets to settle after the last fault.
const settleFor = 3 * time.Minute

// lag returns the delay with which a node applies committed entries.
func (c *cluster) lag() time.Duration {
	if c.slowLog && c.w.oneIn(4) {
		return c.w.between(0, 3*time.Second)
	}
	return c.w.between(0, 500*time.Microsecond)
}

// Tally counts the events of many worlds.
type Tally struct {
	Worlds, ACKs, Leases, Reuses, Entries int
	StoodBy, DuringHandover               int
	Plain, WithReuse                      int // numbers of worlds
	Simmed, NodeTime                      time.Duration
	Faults, Outcomes, Refusals, Excused   map[string]int
}

// Add adds the counts of a world.
func (t *Tally) Add(v *Verdict) {
	t.Worlds++
	if v.story != nil {
		t.Plain++
	}
	if v.Reuses > 0 {
		t.WithReuse++
	}
	t.ACKs += v.ACKs
	t.Leases += v.Leases
	t.Reuses += v.Reuses
	t.Entries += v.Entries
	t.StoodBy += v.StoodBy
	t.DuringHandover += v.DuringHandover
	t.Simmed += v.Simmed
	t.NodeTime += v.NodeTime
	add := func(to *map[string]int, from map[string]int) {
		if *to == nil {
			*to = map[string]int{}
		}
		for name, n := range from {
			(*to)[name] += n
		}
	}
	add(&t.Faults, v.Faults)
	add(&t.Outcomes, v.Outcomes)
	add(&t.Refusals, v.Refusals)
	add(&t.Excused, v.Excused)
}

// Print writes the counts as a table.
func (t *Tally) Print(w io.Writer) {
	row := func(name string, value any) { fmt.Fprintf(w, "  %-34s %12v\n", name, value) }
	row("worlds", t.Worlds)
	row("simulated hours", int(t.Simmed.Hours()))
	row("simulated node-hours", int(t.NodeTime.Hours()))
	row("log entries", t.Entries)
	row("ACKs checked for duplicates", t.ACKs)
	row("leases checked after an entry", t.Leases)
	row("addresses reused by other clients", t.Reuses)
	row("worlds with such an address", t.WithReuse)
	row("messages left to another node", t.StoodBy)
	row("followers' exchanges in a handover", t.DuringHandover)
	fmt.Fprintln(w, "overlaps under an exception of safety.md")
	for _, name := range exceptions {
		row(name, t.Excused[name])
	}
	for _, part := range []struct {
		head  string
		count map[string]int
	}{{"faults", t.Faults}, {"outcomes", t.Outcomes}, {"refusals", t.Refusals}} {
		fmt.Fprintf(w, "%s\n", part.head)
		for _, name := range slices.Sorted(maps.Keys(part.count)) {
			row(name, part.count[name])
		}
	}
	if missing := t.Missing(); len(missing) > 0 && t.Plain < t.Worlds {
		fmt.Fprintln(w, "never seen")
		for _, m := range missing {
			fmt.Fprintf(w, "  %s\n", m)
		}
	}
}

// Enough is the number of worlds in which every possible fault, outcome and refusal occurs.
const Enough = 20_000

// elsewhere lists the outcomes and refusals that cannot occur in the simulator, with the reasons.
var elsewhere = []struct{ why, words string }{
	{
		"RARP commits nothing: it is tested in package server and in the lab",
		"outcome answered_by_rarp, outcome left_to_others, outcome not_reserved, outcome reserved_elsewhere, " +
			"outcome reserved_but_held, outcome too_many",
	},
	{
		"connections for leasequery carry no promise, and are tested in package server and in the lab",
		"outcome leasequery_aborted, outcome leasequery_behind, outcome leasequery_not_ready",
	},
	{
		"FORCERENEW only makes clients renew, which they do here at any time anyway",
		"outcome renewed_when_asked, outcome asked_in_vain, outcome cannot_be_asked",
	},
	{
		"the log gives an address of a subnet that the node heard of only while it asked: tested in package dhcp4",
		"outcome reconfigured",
	},
	{
		"the leader refuses a second replacement before it asks the log: tested in package storage",
		"refusal too_soon",
	},
	{"accounts have no say in addresses: they are tested in package storage/access", "refusal bad_account"},
	{"names in the DNS have none either: they are tested in package storage", "refusal bad_key"},
	{"a failure wherever it occurs", "outcome panicked, refusal internal, refusal invalid_config"},
}

// Missing returns the faults, outcomes and refusals that can occur, but did not.
func (t *Tally) Missing() (out []string) {
	excused := map[string]bool{}
	for _, e := range elsewhere {
		for _, word := range strings.Split(e.words, ", ") {
			excused[word] = true
		}
	}
	look := func(kind, name string, count map[string]int) {
		if word := kind + " " + name; count[name] == 0 && !excused[word] {
			out = append(out, word)
		}
	}
	for _, k := range kinds {
		look("fault", k.name, t.Faults)
	}
	for _, o := range outcome.All() {
		look("outcome", o.String(), t.Outcomes)
	}
	for _, r := range storage.Refusals() {
		look("refusal", r.String(), t.Refusals)
	}
	return out
}
