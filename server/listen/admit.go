package listen

import (
	"context"
	"encoding/hex"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"port67/internal/ratelog"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
)

// Limits of the queue.
const (
	// queueMax is the maximum number of queued datagrams: about as many as a fast node answers before clients
	// retransmit. When a whole site is powered on, all clients send at once. A client whose datagram is shed
	// waits four seconds, even if the node is idle by then.
	queueMax = 32768
	// compactFrom is the queue length from which datagrams are copied into buffers of their exact size.
	compactFrom = 1024
	frameMax    = 1500
	// After discoverMax, the client of a queued DISCOVER may soon retransmit (RFC 2131 §4.1), so it yields to
	// freshLeast newer ones. Otherwise it is served until staleMax, because the client may wait for a minute.
	discoverMax, staleMax = 3 * time.Second, 9 * time.Second
	freshLeast            = 256
	doorEvery             = 25 * time.Millisecond
)

// urgency is the priority of a datagram. Datagrams with the lowest priority are shed first.
type urgency int

// A renewing client risks losing an address that it uses, a requesting client is halfway through its
// exchange, and a discovering client will simply try again.
const (
	discovers urgency = iota
	requests
	renews
	urgencies
)

// urgencyOf returns the priority of a message with the given purpose.
func urgencyOf(p dhcp.Purpose) urgency {
	switch p {
	case dhcp.Renew:
		return renews
	case dhcp.Request, dhcp.GiveBack:
		return requests
	}
	return discovers
}

// gate limits the number of exchanges in progress, and the number of active ones among them. The other
// exchanges are suspended while they wait for the log or for other nodes. Datagrams that get no slot are
// queued by urgency.
//
// Go has no priorities, and reads its connections promptly only while a processor is idle. So an exchange
// other than a renewal begins only if that leaves a processor for the consensus protocol, for operators and
// for exchanges that have begun.
type gate struct {
	mu          sync.Mutex
	active      int // exchanges that are not suspended
	activeMax   int
	reserved    int // the slots of activeMax in which only renewals begin
	running     int // exchanges in progress, including suspended ones
	runningMax  int
	committed   []chan struct{} // exchanges that wait for a slot after a commit, oldest first
	resuming    []chan struct{} // other exchanges that wait for a slot
	lastResumed bool            // the last slot went to an exchange in resuming
	congested   func() bool     // Options.Congested; may be nil
	queued      int
	queue       [urgencies]fairQueue
}

// waiting returns the number of queued datagrams.
func (g *gate) waiting() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.queued
}

// waitingNew returns the number of queued datagrams that would begin an exchange.
func (g *gate) waitingNew() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.queue[discovers].waiting()
}

// admits reports whether an exchange may begin beside the given number of active ones. While the log is
// congested, only renewals begin. The end of a proposal then frees a slot, and that starts the queue again.
func (g *gate) admits(u urgency, active int) bool {
	if u == renews {
		return active < g.activeMax
	}
	return active < g.activeMax-g.reserved && (g.congested == nil || !g.congested())
}

// stale reports whether a DISCOVER has waited too long to be served.
func (g *gate) stale(p *packet, now time.Time) bool {
	if age := now.Sub(p.in.Heard); age <= discoverMax || age > staleMax {
		return age > staleMax
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	behind := g.queue[discovers].flows[p.flow]
	return len(behind) >= freshLeast && now.Sub(behind[len(behind)-freshLeast].in.Heard) <= discoverMax
}

// enter reports whether p may be served at once, and queues p otherwise. If the queue is full, shed is the
// datagram that was dropped: the oldest in the longest flow of the lowest urgency, because its client will
// soon retransmit. shed may be p itself.
func (g *gate) enter(p *packet) (now bool, shed *packet) {
	g.mu.Lock()
	defer g.mu.Unlock()
	u := p.urgency
	if g.running < g.runningMax && g.admits(u, g.active) {
		g.active++
		g.running++
		return true, nil
	}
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

// next returns the next datagram for a worker that has finished an exchange. If it returns nil, the worker's
// slot has been freed or passed to a resuming exchange.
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

// rest gives up the slot of an exchange that is about to wait. It returns a datagram for a new worker, or
// nil.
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

// successor passes the caller's slot on: it wakes a suspended exchange or, if begin is set, returns a queued
// datagram. Committed exchanges come first, because they are nearly finished. Other resuming exchanges
// alternate with new ones, so that neither group starves.
func (g *gate) successor(begin bool) (p *packet, handed bool) {
	if handOver(&g.committed) {
		return nil, true
	}
	begin = begin && g.queued > 0 && g.admits(g.mostUrgent(), g.active-1)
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

// handOver wakes the first waiter and reports whether there was one.
func handOver(waiting *[]chan struct{}) bool {
	if len(*waiting) == 0 {
		return false
	}
	close((*waiting)[0])
	*waiting = (*waiting)[1:]
	return true
}

// resume blocks until a suspended exchange gets a slot.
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

// pop removes and returns the next datagram to serve, or nil if the queue is empty. The highest urgency comes
// first. Within one urgency the flows take turns, and each flow is served oldest first.
func (g *gate) pop() *packet {
	if g.queued == 0 {
		return nil
	}
	u := g.mostUrgent()
	g.queued--
	return g.queue[u].next()
}

// mostUrgent returns the highest urgency in the queue, which must not be empty.
func (g *gate) mostUrgent() urgency {
	u := renews
	for g.queue[u].waiting() == 0 {
		u--
	}
	return u
}

// admit starts a worker for p if a slot is free. Otherwise p is queued or shed.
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

// refuseNew closes the door of a socket until the queued DISCOVERs are done. A reader that is behind would
// otherwise use up the processor for messages that expire in the queue, and the full socket would also lose
// requests and renewals.
func (l *Listener) refuseNew(ctx context.Context, s *socket) {
	if !s.refusing.CompareAndSwap(false, true) {
		return
	}
	raw, _ := s.conn.SyscallConn()
	// If this fails, the node only serves fewer clients.
	_ = quietControl(raw, func(fd int) error { return dropNewExchanges(fd, s.addr.Is6()) })
	l.workers.Go(func() {
		defer s.refusing.Store(false)
		defer func() { l.overflowed.Store(time.Now().UnixNano()) }()
		for end := time.Now().Add(discoverMax); ctx.Err() == nil && time.Now().Before(end); {
			if time.Sleep(doorEvery); l.gate.waitingNew() == 0 {
				break
			}
		}
		_ = quietControl(raw, acceptNewExchanges) // It fails only if the socket is closed, or has no filter.
	})
}

// shed drops p with the outcome Overloaded.
func (l *Listener) shed(p *packet) {
	l.opt.Observer.Ended(p.kind, outcome.Overloaded, 0)
	endExchange(p.shown, outcome.Overloaded)
}

// reuse returns p to the buffer pool. The caller must not use p afterwards.
func (l *Listener) reuse(p *packet) {
	if len(p.b) == payloadMax {
		l.buffers.Put(p)
	}
}

// begin passes p to an idle worker, or starts a new worker if none is idle.
func (l *Listener) begin(ctx context.Context, p *packet) {
	if !l.pool.call(p) {
		l.workers.Go(func() { l.work(ctx, p) })
	}
}

// Behind reports whether more datagrams wait for the processor than one read returns.
func (l *Listener) Behind() bool { return l.gate.waiting() > batchMax }

// Rest implements server.Turns.
func (l *Listener) Rest() {
	if p := l.gate.rest(); p != nil {
		l.begin(l.serve, p) // Only workers call Rest, so Run has set l.serve.
	}
}

// Resume implements server.Turns.
func (l *Listener) Resume(committed bool) { l.gate.resume(committed) }

// work serves p and then the queued datagrams. After that it waits in the worker pool, unless the pool is
// full.
func (l *Listener) work(ctx context.Context, p *packet) {
	for called := make(chan *packet, 1); p != nil; p = l.pool.wait(called) {
		for ; p != nil; p = l.gate.next() {
			if l.exchange(ctx, p) {
				l.reuse(p)
			}
		}
	}
}

// exchange serves p. A panic loses only p: it is counted, and logged with the octets that caused it, at a
// limited rate (safety.md §8). exchange returns false if p's buffer might still be in use.
func (l *Listener) exchange(ctx context.Context, p *packet) (done bool) {
	began := time.Now()
	defer func() {
		if cause := recover(); cause != nil {
			done = false
			l.panicked(cause, p, began)
		}
	}()
	if p.urgency == discovers && l.gate.stale(p, began) {
		l.shed(p)
		return true
	}
	serve := l.opt.Serve
	if p.kind.Family == dhcp.DHCPv6 {
		serve = l.opt.Serve6
	}
	endExchange(p.shown, serve(ctx, p.in))
	return true
}

// panicked counts and logs a panic that occurred while p was served.
func (l *Listener) panicked(cause any, p *packet, began time.Time) {
	now := time.Now()
	endExchange(p.shown, outcome.Panicked)
	// Count last, so that the reason is already in the log when the counter changes.
	defer l.opt.Observer.Ended(p.kind, outcome.Panicked, now.Sub(began))
	l.logPanic("a datagram", cause, p.in.Ingress.Interface, p.in.Payload)
}

// logPanic logs a panic caused by input from an interface, at most once per minute for each distinct panic
// text.
func (l *Listener) logPanic(over string, cause any, iface string, octets []byte) {
	said := fmt.Sprint(cause)
	if leftOut, due := l.panics.Due(ratelog.Cause{Trouble: over, Place: said}, time.Now()); due {
		l.opt.Log.Error("fault in port67d: panic while processing "+over+", which was dropped", "panic", said,
			"interface", iface, "octets", hex.EncodeToString(octets), "stack", string(debug.Stack()),
			"left_out", leftOut, "remedy", "report the fault and include this log line")
	}
}
