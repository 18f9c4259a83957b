// Package sim runs the product over virtual time, network, disks and clocks, with a model of what the
// consensus library promises, and judges what clients were told. One seed replays one world exactly.
//
// What runs is the product: server.Serve4 and everything below it, the codec of the log, Apply, snapshots,
// cluster time. An exchange is a coroutine: it is held where it calls a port, and goes on, or dies, when the
// world says so. Read world.go, node.go, raftlog.go and oracle.go in this order; swarm.go is how worlds
// differ, faults.go and restore.go what goes wrong in them.
//
// This package is test machinery.
package sim

import (
	"fmt"
	"io"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"port67/server/outcome"
	"port67/storage"
)

// Options say how large a world is. What is 0 is drawn by the seed.
type Options struct {
	Seed    uint64
	Nodes   int
	Devices int
	Pool    int           // addresses of each link
	Lasts   time.Duration // true time
	// TrailingLogs is how many applied entries a leader keeps for those behind.
	TrailingLogs int
	// Absent are devices that stay away, Spared the faults that do not happen, counted from 1. What the others
	// do by chance stays the same.
	Absent, Spared []int
	IPv4Only       bool // there is no DHCPv6
	// Verbose is told each line of the trace.
	Verbose func(string)
}

// Verdict is what came of a world.
type Verdict struct {
	Seed     uint64
	World    Options // with what the seed has drawn
	Failures []string
	Schedule []string // what went wrong, and when
	Trace    uint64   // the same for the same seed and code
	Tail     string   // the last that happened
	ACKs     int
	Reuses   int // addresses that went from one client to another
	Entries  int
	Leases   int // judged after an entry
	Simmed   time.Duration
	NodeTime time.Duration // that nodes were up
	// How often each occurred.
	Faults, Outcomes, Refusals map[string]int
	// StoodBy counts the messages that a node has left to another one without a full decision. DuringHandover
	// counts the exchanges of followers while the leader handed clients over.
	StoodBy, DuringHandover int

	injected int // how often something went wrong, or was spared
}

// Replay returns the command that plays the world again.
func (v *Verdict) Replay() string {
	return fmt.Sprintf("go test ./internal/sim -run TestSeeds -seed %d", v.Seed)
}

// cluster is nodes, devices and what lies between.
type cluster struct {
	o          Options
	w          *world
	net        *net4
	judge      *judge
	nodes      []*node
	sites      []*site
	devices    []*device
	byHW       map[string]*device
	machines   []*machine
	weights    actionWeights
	faults     *faults
	operations []operation
	quirkSet   uint   // that occur, a set of traits
	edits6     uint64 // how often a configuration was drawn for DHCPv6
	// strict says that the configuration may deny addresses to clients.
	strict bool
	// smallTables says that tables of exchanges and offers are much too small.
	smallTables bool
	slowLog     bool // nodes apply late
	// trusting says that others get released addresses at once (early-reuse), and that no RELEASE is forged.
	trusting bool
	// doubtful says that leaders often do not know what has become of what they proposed.
	doubtful bool
	// configWithBinding says that the configuration changes just before the next binding, or behind it.
	configWithBinding bool
	// annexed says that one of the links has a second subnet now and then.
	annexed bool
	// collects is for how long clients wait for more OFFERs before they take one (RFC 2131 §4.4.1).
	collects time.Duration
	// squatters is how many addresses of each link, from the first on, are used by machines that never ask.
	squatters, squatters6 int
	// allLost says that all nodes have lost everything; restores counts the restores from a backup.
	allLost  bool
	restores int
	// pace is how much slower than usual the nodes' heartbeats and elections are.
	pace time.Duration
	// stillMax is how long a machine may stand still with all its clocks, unseen (safety.md §2).
	stillMax time.Duration
}

// actionWeights is what devices like to do, in upper bounds of a hundred.
type actionWeights struct{ renews, hurries, sleeps, forgets, leaves, declines, moves int }

// Run plays the world of a seed to its end, or to its first failure. If there is one, the world is played
// once more to put into words what happened.
func Run(o Options) Verdict {
	v := play(o, o.Verbose != nil)
	if len(v.Failures) > 0 && o.Verbose == nil {
		v = play(o, true)
	}
	return v
}

// play plays a world. That the product panics is a failure as any other.
func play(o Options, words bool) (v Verdict) {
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
	if c.allLost { // What the lost cluster had available says nothing about the restored one.
		waiting, waiting6 = nil, nil
	}
	c.w.run(c.o.Lasts+settleFor, failed)
	if !failed() {
		c.judge.atRest(waiting, waiting6)
	}
	v = Verdict{
		Seed: o.Seed, World: c.o, Schedule: c.faults.schedule, injected: c.faults.injected,
		Failures: c.judge.failures, Trace: c.w.trace.sum, Tail: c.w.trace.tail(), ACKs: c.judge.acks,
		StoodBy: c.judge.stoodBy, DuringHandover: c.judge.duringHandover,
		Reuses: c.judge.reuses, Entries: len(c.judge.log), Faults: c.faults.counts, Outcomes: map[string]int{},
		Refusals: map[string]int{}, Simmed: c.w.now, Leases: c.judge.checked,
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

// settleFor is how long a world without faults gets to come to rest.
const settleFor = 3 * time.Minute

// lag is how long a node takes until it applies what is committed.
func (c *cluster) lag() time.Duration {
	if c.slowLog && c.w.oneIn(4) {
		return c.w.between(0, 3*time.Second)
	}
	return c.w.between(0, 500*time.Microsecond)
}

// Tally counts what has occurred in many worlds.
type Tally struct {
	Worlds, ACKs, Leases, Reuses, Entries int
	StoodBy, DuringHandover               int
	Simmed, NodeTime                      time.Duration
	Faults, Outcomes, Refusals            map[string]int
}

// Add adds the counts of a world.
func (t *Tally) Add(v *Verdict) {
	t.Worlds++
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
}

// Print writes the counts as a table.
func (t *Tally) Print(w io.Writer) {
	row := func(name string, value any) { fmt.Fprintf(w, "  %-34s %12v\n", name, value) }
	row("worlds", t.Worlds)
	row("simulated hours", int(t.Simmed.Hours()))
	row("simulated node-hours", int(t.NodeTime.Hours()))
	row("log entries", t.Entries)
	row("ACKs, each held against all others", t.ACKs)
	row("leases judged after an entry", t.Leases)
	row("addresses used again by another", t.Reuses)
	row("messages left to another node", t.StoodBy)
	row("followers' exchanges in a handover", t.DuringHandover)
	for _, part := range []struct {
		head  string
		count map[string]int
	}{{"faults", t.Faults}, {"outcomes", t.Outcomes}, {"refusals", t.Refusals}} {
		fmt.Fprintf(w, "%s\n", part.head)
		for _, name := range slices.Sorted(maps.Keys(part.count)) {
			row(name, part.count[name])
		}
	}
	if missing := t.Missing(); len(missing) > 0 {
		fmt.Fprintln(w, "never seen")
		for _, m := range missing {
			fmt.Fprintf(w, "  %s\n", m)
		}
	}
}

// Enough is how many worlds show all that can occur.
const Enough = 20_000

// elsewhere are the outcomes and refusals that cannot occur here, and why.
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

// Missing returns the faults, outcomes and refusals that did not occur and can.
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
