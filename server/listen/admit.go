package listen

import (
	"context"
	"encoding/hex"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"port67/internal/warnings"
	"port67/server/answering"
	"port67/server/outcome"
)

// What waits for its turn.
const (
	// queueMax is how many datagrams wait: about what a fast node answers before clients send again. When a hall
	// is switched on they all come at once, and those that are shed wait for four seconds, the node idle.
	queueMax = 32768
	// compactFrom is from how many on they are kept without the room for a larger datagram.
	compactFrom = 1024
	frameMost   = 1500
	// discoverMax is how long a DISCOVER waits: then its client sends the next (RFC 2131 §4.1).
	discoverMax = 3 * time.Second
)

// urgency is how much it matters that a datagram is served: the lowest is shed first.
type urgency int

// A client that renews stands to lose an address that it uses; one that requests has come half of its way;
// one that discovers will discover again.
const (
	discovers urgency = iota
	requests
	renews
	urgencies
)

// urgencyOf returns how urgent a message is.
func urgencyOf(p answering.Purpose) urgency {
	switch p {
	case answering.Renew:
		return renews
	case answering.Request, answering.GiveBack:
		return requests
	}
	return discovers
}

// gate bounds how many exchanges go on at once, and how many of these compute: the others have been let rest
// and wait for the log or for other nodes. Datagrams for which there is no place wait in order of urgency.
//
// That few compute keeps the time short until whatever else this process does gets the processor; above all
// the agreement with the other nodes, which a flood must not make miss its heartbeats.
type gate struct {
	mu          sync.Mutex
	active      int // exchanges that compute
	activeMax   int
	running     int // exchanges that go on, the resting ones included
	runningMax  int
	committed   []chan struct{} // exchanges that wait for a place after a commit, the oldest first
	resuming    []chan struct{} // other exchanges that wait for a place
	lastResumed bool            // one of these was let go on last
	queued      int
	queue       [urgencies]fairQueue
}

// waiting returns how many datagrams wait for their turn.
func (g *gate) waiting() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.queued
}

// enter says whether p may be served at once. Otherwise p waits, and shed is what had to go for it: of the
// least urgent, the oldest of the path that has most waiting, whose client has waited longest and will soon
// send again. That may be p itself.
func (g *gate) enter(p *packet) (now bool, shed *packet) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.active < g.activeMax && g.running < g.runningMax {
		g.active++
		g.running++
		return true, nil
	}
	u := p.urgency
	if g.queued == queueMax {
		least := urgency(0)
		for g.queue[least].waiting() == 0 {
			least++
		}
		if u < least {
			return false, p
		}
		shed = g.queue[least].shed()
		g.queued--
	}
	g.queue[u].add(p)
	g.queued++
	return false, shed
}

// next returns what should be served by a worker that has done its work, or nil: then the worker's place is
// free again, or that of one who comes back from resting.
func (g *gate) next() *packet {
	g.mu.Lock()
	defer g.mu.Unlock()
	p, handed := g.successor(true)
	switch {
	case p != nil:
		return p
	case !handed:
		g.active--
	}
	g.running--
	return nil
}

// rest gives the place of an exchange that is going to wait to another, and returns what should be served by
// a new worker, or nil.
func (g *gate) rest() *packet {
	g.mu.Lock()
	defer g.mu.Unlock()
	p, handed := g.successor(g.running < g.runningMax)
	switch {
	case p != nil:
		g.running++
	case !handed:
		g.active--
	}
	return p
}

// successor finds who computes next in the caller's place: one that has rested, which is told, or a datagram,
// if a new exchange may begin. What the cluster has committed comes first: it is nearly done. Others that
// come back and those that begin take turns: neither crowd is to keep the other waiting.
func (g *gate) successor(begin bool) (p *packet, handed bool) {
	if handOver(&g.committed) {
		return nil, true
	}
	begin = begin && g.queued > 0
	if !(g.lastResumed && begin) && handOver(&g.resuming) {
		g.lastResumed = true
		return nil, true
	}
	g.lastResumed = false
	if !begin {
		return nil, false
	}
	return g.pop(), false
}

// handOver lets the first of those who wait go on, if there is any.
func handOver(waiting *[]chan struct{}) bool {
	if len(*waiting) == 0 {
		return false
	}
	close((*waiting)[0])
	*waiting = (*waiting)[1:]
	return true
}

// resume waits until an exchange that has rested may go on.
func (g *gate) resume(committed bool) {
	g.mu.Lock()
	if g.active < g.activeMax {
		g.active++
		g.mu.Unlock()
		return
	}
	turn := make(chan struct{})
	if committed {
		g.committed = append(g.committed, turn)
	} else {
		g.resuming = append(g.resuming, turn)
	}
	g.mu.Unlock()
	<-turn
}

// pop takes what should be served next, the most urgent first, of equals one of each path in turn, and of a
// path the oldest; nil if nothing waits.
func (g *gate) pop() *packet {
	for u := urgencies - 1; u >= 0; u-- {
		if g.queue[u].waiting() > 0 {
			g.queued--
			return g.queue[u].next()
		}
	}
	return nil
}

// admit has p served by a goroutine of its own if there may be one more, else lets it wait or sheds.
func (l *Listener) admit(ctx context.Context, p *packet) {
	now, shed := l.gate.enter(p)
	if now {
		l.begin(ctx, p)
	}
	if shed != nil {
		l.shed(shed)
		l.reuse(shed)
	}
}

// shed ends p, for which there was no time.
func (l *Listener) shed(p *packet) {
	l.opt.Observer.Ended(p.kind, outcome.Overloaded, 0)
	endExchange(p.shown, outcome.Overloaded)
}

// reuse has another datagram read into p, which nobody needs any more.
func (l *Listener) reuse(p *packet) {
	if len(p.b) == payloadMax {
		l.buffers.Put(p)
	}
}

// begin has p served by a goroutine of its own, one that has served others if there is any.
func (l *Listener) begin(ctx context.Context, p *packet) {
	if !l.pool.call(p) {
		l.workers.Go(func() { l.work(ctx, p) })
	}
}

// Rest implements server.Turns.
func (l *Listener) Rest() {
	if p := l.gate.rest(); p != nil {
		l.begin(l.serve, p) // Only a worker rests: the listener runs.
	}
}

// Resume implements server.Turns.
func (l *Listener) Resume(committed bool) { l.gate.resume(committed) }

// work serves p, then whatever waits, and then what comes, unless there are enough who wait for it.
func (l *Listener) work(ctx context.Context, p *packet) {
	for called := make(chan *packet, 1); p != nil; p = l.pool.wait(called) {
		for ; p != nil; p = l.gate.next() {
			if l.exchange(ctx, p) {
				l.reuse(p)
			}
		}
	}
}

// exchange serves p. A panic costs p and nothing else: it is counted, and logged with the octets that caused
// it, at most once a second (safety.md §8). It returns false if p's buffer might still be in use.
func (l *Listener) exchange(ctx context.Context, p *packet) (done bool) {
	began := time.Now()
	defer func() {
		if cause := recover(); cause != nil {
			done = false
			l.panicked(cause, p, began)
		}
	}()
	if p.urgency == discovers && began.Sub(p.in.Heard) > discoverMax {
		l.shed(p)
		return true
	}
	serve := l.opt.Serve
	if p.kind.Family == answering.DHCPv6 {
		serve = l.opt.Serve6
	}
	endExchange(p.shown, serve(ctx, p.in))
	return true
}

// panicked counts a panic while p was served, and logs it.
func (l *Listener) panicked(cause any, p *packet, began time.Time) {
	now := time.Now()
	endExchange(p.shown, outcome.Panicked)
	// Told last: who sees the count finds the reason in the log.
	defer l.opt.Observer.Ended(p.kind, outcome.Panicked, now.Sub(began))
	l.tellPanic("a datagram", cause, p.in.Ingress.Interface, p.in.Payload)
}

// tellPanic logs a panic over what came in by an interface: once a minute for each that says something else.
func (l *Listener) tellPanic(over string, cause any, iface string, octets []byte) {
	said := fmt.Sprint(cause)
	if leftOut, due := l.panics.Due(warnings.Cause{Trouble: over, Place: said}, time.Now()); due {
		l.opt.Log.Error("fault in port67d: panic while processing "+over+", which was dropped", "panic", said,
			"interface", iface, "octets", hex.EncodeToString(octets), "stack", string(debug.Stack()),
			"left_out", leftOut, "remedy", "report the fault and include this log line")
	}
}
