package sim

import (
	"slices"
	"testing"
	"time"

	"port67/cluster/logcodec"
	"port67/storage"
	"port67/test/bulk"
)

// contract lists the behaviours that the model of the consensus library must show. TestContract in package
// cluster shows the same behaviours, under the same names, for the library itself.
func contract() []string {
	return []string{
		"not leader", "leader unknown", "enqueue timed out", "leadership lost while the entry later commits",
		"leadership lost and the entry never commits", "committed but the answer lost", "the same command committed twice",
		"two nodes that believe they lead", "follower arbitrarily behind",
		"fresh leader whose replica is behind until a barrier", "snapshot at any index",
		"restore from an old snapshot plus replay", "membership change between any two entries",
	}
}

// contractWatcher inspects a world between any two events, and counts the behaviours of the contract.
type contractWatcher struct {
	c      *cluster
	seen   map[string]int
	before []nodeState
	lost   []nodeState // leaders that were deposed with an entry in flight
	read   int         // the number of committed entries that were inspected
	binds  map[string]time.Duration
}

// nodeState is the state of a node at the last inspection.
type nodeState struct {
	leading bool
	queue   int
	flight  int // the index of the entry in flight, or 0
	term    uint64
	life    int
	saved   int
}

// TestContract runs worlds until every behaviour has occurred.
func TestContract(t *testing.T) {
	bulk.Postpone(t)
	seen := map[string]int{}
	missing := func() []string {
		return slices.DeleteFunc(contract(), func(item string) bool { return seen[item] > 0 })
	}
	const worlds = 1000
	for seed := uint64(1); seed <= worlds && len(missing()) > 0; seed++ {
		c := build(Options{Seed: seed, Nodes: 3 + 2*int(seed%2)}, false)
		w := contractWatcher{c: c, seen: seen, before: make([]nodeState, len(c.nodes)), binds: map[string]time.Duration{}}
		c.w.run(c.o.Lasts, func() bool {
			w.look()
			return len(c.judge.failures) > 0
		})
		for _, n := range c.nodes {
			for _, task := range n.tasks {
				c.w.kill(task)
			}
		}
		c.w.end()
	}
	t.Log(seen)
	if m := missing(); len(m) > 0 {
		t.Errorf("not seen in %d worlds: %q; seen: %v", worlds, m, seen)
	}
}

func (w *contractWatcher) look() {
	leaders := 0
	for i, n := range w.c.nodes {
		was, now := w.before[i], nodeState{n.leading, len(n.queue), 0, n.term, n.life, n.saved.index}
		if n.flight != nil {
			now.flight = n.flight.index
		}
		w.before[i] = now
		if n.up && n.leading {
			leaders++
		}
		committed := len(w.c.judge.log)
		w.see("not leader", n.up && !n.leading && n.leader != nobody)
		w.see("leader unknown", n.up && !n.leading && n.leader == nobody)
		w.see("enqueue timed out", was.leading && !n.leading && was.queue > 0)
		w.see("follower arbitrarily behind", n.up && !n.leading && committed-n.applied > 100)
		w.see("fresh leader whose replica is behind until a barrier",
			n.leading && !n.ready && n.applied < min(committed, n.opening-1))
		w.see("snapshot at any index", now.saved != was.saved)
		w.see("restore from an old snapshot plus replay",
			n.life != was.life && n.applied > 0 && n.applied == now.saved && committed > n.applied)
		if was.leading && !n.leading && was.flight > 0 {
			w.lose(was)
		}
	}
	w.see("two nodes that believe they lead", leaders > 1)
	w.follow()
}

func (w *contractWatcher) see(item string, yes bool) {
	if yes {
		w.seen[item]++
	}
}

// lose records that a leader was deposed with an entry in flight, so the proposer does not know the result.
func (w *contractWatcher) lose(was nodeState) {
	if log := w.c.judge.log; was.flight <= len(log) && log[was.flight-1].term == was.term {
		w.seen["committed but the answer lost"]++
		return
	}
	w.lost = append(w.lost, was)
}

// follow inspects the newly committed entries.
func (w *contractWatcher) follow() {
	log := w.c.judge.log
	for ; w.read < len(log); w.read++ {
		r := log[w.read]
		for _, was := range w.lost {
			switch {
			case was.flight != w.read+1:
			case r.term == was.term:
				w.seen["leadership lost while the entry later commits"]++
			default:
				w.seen["leadership lost and the entry never commits"]++
			}
		}
		if w.read > 0 && r.conf != log[w.read-1].conf && r.data == nil {
			w.seen["membership change between any two entries"]++
		}
		if r.data != nil {
			w.twice(r)
		}
	}
}

// twice looks for a REQUEST that is in the log twice within seconds.
func (w *contractWatcher) twice(r record) {
	e, err := logcodec.Decode(r.data)
	if err != nil {
		return
	}
	for _, c := range e.Commands {
		if b, ok := c.(storage.Bind); !ok || b.Mode != storage.Selecting {
			continue
		}
		octets, _ := logcodec.EncodeCommand(c)
		if before, ok := w.binds[string(octets)]; ok && r.stamped-before < 3*time.Second {
			w.seen["the same command committed twice"]++
		}
		w.binds[string(octets)] = r.stamped
	}
}
