package listen

import (
	"context"
	"encoding/hex"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"port67/internal/ratelog"
	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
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
	committed   []*packet       // exchanges that wait for a worker after a commit, oldest first
	resuming    []chan struct{} // exchanges whose workers wait for a slot, oldest first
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

// next gives up the slot of an exchange that has ended. It returns the next datagram for that slot, or nil if
// the slot has been freed or passed to a resuming exchange.
func (g *gate) next() *packet {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running--
	return g.successor()
}

// rest is like next, for an exchange that is about to wait.
func (g *gate) rest() *packet {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.successor()
}

// successor passes the caller's slot on. Committed exchanges come first, because they are nearly finished.
// Resuming exchanges alternate with new ones, so that neither group starves.
func (g *gate) successor() *packet {
	if len(g.committed) > 0 {
		p := g.committed[0]
		g.committed[0] = nil
		g.committed = g.committed[1:]
		return p
	}
	begin := g.queued > 0 && g.running < g.runningMax && g.admits(g.mostUrgent(), g.active-1)
	g.lastResumed = len(g.resuming) > 0 && !(g.lastResumed && begin)
	switch {
	case g.lastResumed:
		close(g.resuming[0])
		g.resuming = g.resuming[1:]
		return nil
	case begin:
		g.running++
		return g.pop()
	}
	g.active--
	return nil
}

// resume blocks until a suspended exchange gets a slot.
func (g *gate) resume() {
	g.mu.Lock()
	if g.active < g.activeMax {
		g.active++
		g.mu.Unlock()
		return
	}
	turn := make(chan struct{})
	g.resuming = append(g.resuming, turn)
	g.mu.Unlock()
	<-turn
}

// commit reports whether p, whose proposal has ended, gets a slot at once, and queues p otherwise. It may use
// one slot more than new exchanges, so that it does not wait for them. The workers of these few slots then
// finish the other exchanges of the log entry in a row.
func (g *gate) commit(p *packet) (now bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.active < min(g.activeMax, g.activeMax-g.reserved+1) {
		g.active++
		return true
	}
	g.committed = append(g.committed, p)
	return false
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

// Behind reports whether more datagrams wait for the processor than one read returns, or whether a busy
// cluster has queues. Work in larger batches then serves the clients sooner.
func (l *Listener) Behind() bool {
	return l.gate.waiting() > batchMax || l.opt.Queues != nil && l.opt.Queues()
}

// Rest implements server.Turns.
func (l *Listener) Rest() {
	if p := l.gate.rest(); p != nil {
		l.begin(l.serve, p) // Only workers call Rest, so Run has set l.serve.
	}
}

// Resume implements server.Turns.
func (l *Listener) Resume() { l.gate.resume() }

// work serves p and then the queued datagrams. After that it waits in the worker pool, unless the pool is
// full.
func (l *Listener) work(ctx context.Context, p *packet) {
	for called := make(chan *packet, 1); p != nil; p = l.pool.wait(called) {
		for p != nil {
			if pending := l.exchange(ctx, p); pending != nil {
				l.submit(ctx, p, pending)
				p = l.gate.rest()
			} else {
				p = l.gate.next()
			}
		}
	}
}

// submit proposes the command of p. From then on, p belongs to the worker that gets it after the commit.
func (l *Listener) submit(ctx context.Context, p *packet, pending server.Pending) {
	p.pending = pending
	l.workers.Add(1) // A listener that stops waits for the result.
	c, within := pending.Proposal()
	l.opt.Submit(ctx, c, within, func(r storage.Result, err error) {
		defer l.workers.Done()
		pending.Store(r, err)
		if l.gate.commit(p) {
			l.begin(ctx, p)
		}
	})
}

// exchange serves p until it has ended, or until it returns a Pending. A panic loses only p: it is counted,
// and logged with the octets that caused it, at a limited rate (safety.md §8). The buffer of p is then not
// reused, because it might still be in use.
func (l *Listener) exchange(ctx context.Context, p *packet) (pending server.Pending) {
	began := time.Now()
	defer func() {
		if cause := recover(); cause != nil {
			l.panicked(cause, p, began)
		}
	}()
	var o outcome.Outcome
	switch {
	case p.pending != nil:
		o = p.pending.Finish(ctx)
		p.pending = nil
	case p.urgency == discovers && l.gate.stale(p, began):
		l.shed(p)
		l.reuse(p)
		return nil
	case p.kind.Family == dhcp.DHCPv6:
		o, pending = l.opt.Serve6(ctx, p.in)
	default:
		o, pending = l.opt.Serve(ctx, p.in)
	}
	if pending == nil {
		endExchange(p.shown, o)
		l.reuse(p)
	}
	return pending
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
	text := fmt.Sprint(cause)
	if leftOut, due := l.panics.Due(ratelog.Cause{Trouble: over, Place: text}, time.Now()); due {
		l.opt.Log.Error("fault in port67d: panic while processing "+over+", which was dropped", "panic", text,
			"interface", iface, "octets", hex.EncodeToString(octets), "stack", string(debug.Stack()),
			"left_out", leftOut, "remedy", "report the fault and include this log line")
	}
}
