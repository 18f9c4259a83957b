package stories

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"port67/cluster/policy/arbitration"
)

// The faults between one machine and the arbiter.
const (
	works = "works"

	// These faults last until the next one.
	down     = "down"
	hung     = "hung"  // the swaps happen when the fault ends
	empty    = "empty" // the machine sees a store of its own, like a share that is not mounted
	readOnly = "read-only"
	flaky    = "flaky" // half of the calls have one of the passing faults

	// careless answers that every swap has succeeded. It is not drawn, because it is safe only after a check.
	careless = "careless"
	// copied lets the machine see a copy of the store. It is not drawn, because it is safe only after a minute.
	copied = "copied"

	// These faults pass with the next swap that would change the value.
	lostRequest  = "lost-request"
	lostReply    = "lost-reply"
	lateSwap     = "late-swap" // it happens long after its call has failed
	lateReply    = "late-reply"
	repeatedSwap = "repeated-swap"
)

var (
	lastingFaults = []string{down, hung, empty, readOnly, flaky}
	passingFaults = []string{lostRequest, lostReply, lateSwap, lateReply, repeatedSwap}
)

// arbiter is the third party of a pair, in memory.
type arbiter struct {
	w *world

	mu      sync.Mutex
	chance  *rand.Rand
	shared  store
	paths   map[*machine]*path
	pending int // swaps that will happen later
}

// store holds the value of each cluster.
type store map[string]string

// path is the way from one machine to the arbiter.
type path struct {
	fault string
	own   store // while the fault is empty or copied
	won   bool  // a bid of the machine has been stored since the last step reunite
}

func newArbiter(w *world) *arbiter {
	a := &arbiter{w: w, chance: rand.New(rand.NewPCG(w.seed, 0)), shared: store{}, paths: map[*machine]*path{}}
	for _, m := range w.machines {
		a.paths[m] = &path{fault: works}
	}
	return a
}

// step plays the words after the verb arbiter.
func (a *arbiter) step(args []string) error {
	switch {
	case a == nil || len(args) == 0:
		return errors.New("this step needs use-arbiter, and a fault: see story_test.go")
	case args[0] == "erased":
		a.mu.Lock()
		defer a.mu.Unlock()
		a.shared = store{}
		return nil
	case args[0] == "returns":
		d, err := time.ParseDuration(strings.Join(args[1:], " "))
		time.AfterFunc(d, a.repair)
		return err
	case !slices.Contains(slices.Concat(lastingFaults, passingFaults, []string{works, careless, copied}), args[0]):
		return fmt.Errorf("%q is not a fault: see arbiter_test.go", args[0])
	}
	return a.w.each(args[1:], func(m *machine) error {
		a.setFault(m, args[0])
		return nil
	})
}

func (a *arbiter) setFault(m *machine, fault string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.paths[m].fault = fault
	a.paths[m].own = store{}
	if fault == copied {
		maps.Copy(a.paths[m].own, a.shared)
	}
}

func (a *arbiter) repair() {
	for _, m := range a.w.machines {
		a.setFault(m, works)
	}
}

// read returns a copy of the path of m.
func (a *arbiter) read(m *machine) path {
	a.mu.Lock()
	defer a.mu.Unlock()
	return *a.paths[m]
}

func (a *arbiter) forgetWins() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.paths {
		p.won = false
	}
}

// holds reports whether the arbiter holds a ticket, and no late swap can change that.
func (a *arbiter) holds(cluster, ticket string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.shared[cluster] == ticket && a.pending == 0
}

// caller is the arbiter as one process sees it.
type caller struct {
	*arbiter
	m    *machine
	dead <-chan struct{} // closed when the process has crashed or exited
}

var errArbiter = errors.New("input/output error")

// Swap implements the interface of package cluster/arbiter. It ignores the context, as a mount does.
func (c caller) Swap(_ context.Context, cluster, from, to string) (string, error) {
	select {
	case <-c.dead:
		return "", errArbiter
	default:
	}
	pass(c.w.net.delay)
	for c.read(c.m).fault == hung || c.m.frozen.Load() {
		pass(250 * time.Millisecond)
	}
	stored, delay, err := c.answer(cluster, from, to)
	pass(c.w.net.delay + delay)
	for c.m.frozen.Load() {
		pass(250 * time.Millisecond)
	}
	if err == nil && stored == to && from != to && arbitration.Bidder(to) != "" {
		c.m.armStall()
	}
	return stored, err
}

// answer plays one call with the fault of the path. delay is the time by which the reply is late.
func (c caller) answer(cluster, from, to string) (stored string, delay time.Duration, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, values := c.paths[c.m], c.shared
	if p.fault == empty || p.fault == copied {
		values = p.own
	}
	swap := func() {
		if values[cluster] == from && from != to {
			values[cluster] = to
			p.won = p.won || arbitration.Bidder(to) != ""
			c.w.log.Info("SWAPS", "machine", c.m.name, "from", from, "to", to)
		}
	}
	switch fault := c.nextFault(p, values[cluster] == from && from != to); {
	case fault == down, fault == lostRequest, fault == readOnly && values[cluster] == from:
		return "", 0, errArbiter
	case fault == careless:
		return to, 0, nil
	case fault == lostReply:
		swap()
		return "", 0, errArbiter
	case fault == lateSwap:
		c.later(swap)
		return "", 0, errArbiter
	case fault == lateReply:
		delay = time.Duration(c.chance.Int64N(int64(6 * time.Second)))
	case fault == repeatedSwap:
		c.later(swap)
	}
	swap()
	return values[cluster], delay, nil
}

// nextFault returns the fault of one call. The caller holds mu.
func (a *arbiter) nextFault(p *path, changes bool) string {
	fault := p.fault
	switch {
	case fault == flaky && a.chance.IntN(2) == 0:
		return passingFaults[a.chance.IntN(len(passingFaults))]
	case !slices.Contains(passingFaults, fault):
		return fault
	case !changes:
		return works
	}
	p.fault = works
	return fault
}

// later calls swap within 20 s. The caller holds mu.
func (a *arbiter) later(swap func()) {
	a.pending++
	time.AfterFunc(time.Duration(a.chance.Int64N(int64(20*time.Second))), func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.pending--
		swap()
	})
}
