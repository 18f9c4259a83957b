package listen

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"port67/internal/fifomap"
	"port67/internal/rawudp"
	"port67/server/dhcp/outcome"
	"port67/server/listen/routes"
)

// The limits for replies that follow the routing table (see the package comment).
const (
	// crowdedFrom is the number of unsent bytes from which a socket gets only replies that can leave at once.
	// It is less than a third of the default send buffer.
	crowdedFrom = 64 << 10
	// A reply is used as a probe only while its socket has fewer unsent bytes than probesUpTo, so that probes
	// never fill the send buffer. Destinations that have failed before have the lower limit reprobesUpTo.
	probesUpTo, reprobesUpTo = 144 << 10, 96 << 10
	// hopWait is the time for which an exchange waits for the hardware address of its next hop. Other senders
	// send one message after the other, so they wait only for briefHopWait.
	hopWait, briefHopWait = 250 * time.Millisecond, 15 * time.Millisecond
	// checksPerSecond limits the lookups of next hops that find nothing wrong.
	checksPerSecond = 200
	// While a socket's buffer is empty, it is measured after each of the first measuredPerSecond replies of a
	// second, and then after one reply in measuredEvery. So few replies cannot reach crowdedFrom.
	measuredPerSecond, measuredEvery = 1000, 16
	// failedMax is the maximum number of remembered destinations whose next hop did not answer.
	failedMax = 4096
)

var (
	// errUnresolved ends the error of a reply whose next hop has no known hardware address.
	errUnresolved = errors.New("does not answer ARP or neighbour discovery")
	// errNoProbe means that the node had no means to start the resolution of a next hop.
	errNoProbe = errors.New("replies to next hops that do not answer occupy the send buffer: " +
		"repair these hops, or give port67d CAP_NET_ADMIN")
)

// inExchange is the key of a value in the context of all exchanges. Only they may call Rest.
type inExchange struct{}

// nextHops holds what the listener knows about the next hops of its replies.
type nextHops struct {
	kernel  *routes.Kernel
	waiting atomic.Int64 // senders in awaitHop

	mu     sync.Mutex
	failed *fifomap.Map[netip.Addr, bool] // by destination: the last reply found its next hop unresolved
	since  time.Time                      // start of the second in which checks are counted
	checks int
}

func (h *nextHops) hasFailed(to netip.Addr) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	failed, _ := h.failed.Get(to)
	return failed
}

// lacksEntry reports whether way has a route, but its next hop is not in the neighbour table.
func (h *nextHops) lacksEntry(way routes.Way) bool {
	hop, err := h.kernel.NextHop(way)
	return err == nil && hop.Link != 0 && h.kernel.State(hop) == routes.Absent
}

// mayCheck reports whether another lookup is allowed in this second, and counts it.
func (h *nextHops) mayCheck() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(h.since) >= time.Second {
		h.since, h.checks = time.Now(), 0
	}
	h.checks++
	return h.checks <= checksPerSecond
}

// note records and returns the result of a check. A new fault renews the allowance, because more faults are
// likely.
func (h *nextHops) note(to netip.Addr, err error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	before, _ := h.failed.Get(to)
	if before != (err != nil) {
		h.failed.Put(to, err != nil)
	}
	if err != nil && !before {
		h.checks = 0
	}
	return err
}

// byPortRules returns a request socket for a reply that must follow policy rules for protocols or ports,
// which raw sockets bypass. It completes way. The socket is nil if none can send along way.
func (l *Listener) byPortRules(way *routes.Way, port uint16) (*sendSocket, error) {
	way.FromPort, way.ToPort = l.portFor(way.To), port
	e, all := &l.sockets, binding{}
	if way.To.Is6() {
		all.addr = netip.IPv6Unspecified()
	}
	if e.apart { // The interface of the route must replace the interface of the socket.
		hop, err := l.hops.kernel.NextHop(*way)
		if err != nil || hop.Link == 0 {
			return nil, err
		}
		way.Via, all.index = hop.Link, hop.Link
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if one := e.open[all]; one != nil {
		return one.out, nil
	}
	for at, one := range e.open {
		if way.To.Is4() && !at.addr.IsValid() { // Only IPv4 lets a bound socket send on another interface.
			return one.out, nil
		}
	}
	return nil, nil
}

// sendRouted sends a datagram through the routing table, and returns an error if it does not leave.
//
// The kernel accepts a datagram whose next hop is unresolved, keeps it in the socket's buffer for seconds,
// and then drops it silently. So sendRouted checks the next hop after sending if the socket has unsent bytes.
// If the buffer is filling up, or the destination has failed before, it checks first.
func (l *Listener) sendRouted(ctx context.Context, out *sendSocket, way routes.Way, payload []byte,
	to unix.Sockaddr,
) (err error) {
	checked, probe := out.crowded.Load() || l.hops.hasFailed(way.To), false
	if checked {
		if probe, err = l.checkBefore(ctx, out, way); err != nil {
			return err
		}
	}
	control := way.Control()
	unsent := 0
	measures := checked || out.gauge.isDue(time.Now())
	err = out.send(ctx, func(fd int) error {
		err := rawudp.Send(fd, payload, control, to)
		if measures {
			unsent = rawudp.Unsent(fd)
			out.gauge.note(unsent)
		}
		return err
	})
	if crowded := unsent >= crowdedFrom; crowded != out.crowded.Load() {
		out.crowded.Store(crowded)
	}
	hidesDrops := out.udp && way.To.Is4()
	left := unsent == 0 && !hidesDrops
	switch {
	case errors.Is(err, unix.EINVAL) && l.hops.lacksEntry(way): // IPv6 reports a full neighbour table like this.
		return unix.ENOBUFS
	case err != nil:
		return err
	case probe && left:
		return l.hops.note(way.To, nil)
	case !probe && (checked || left || ctx.Value(inExchange{}) == nil || !l.hops.mayCheck()):
		return nil
	}
	hop := l.hopOf(way)
	if hidesDrops && hop.state == routes.Absent { // The table is full, or the reply took another path.
		if count, most := hop.Entries(); most > 0 && count >= most {
			return l.hops.note(way.To, unix.ENOBUFS)
		}
	}
	return l.hops.note(way.To, l.checkHop(ctx, hop))
}

// sendGauge decides after which replies a socket's unsent bytes are measured, because that costs a system
// call. The zero sendGauge is ready for use.
type sendGauge struct {
	second  atomic.Int64 // in which replies are counted
	replies atomic.Int64
	waiting atomic.Bool // the last measurement found unsent bytes
}

// isDue counts a reply, and reports whether the socket must be measured after it.
func (g *sendGauge) isDue(now time.Time) bool {
	if g.second.Swap(now.Unix()) != now.Unix() {
		g.replies.Store(0)
	}
	n := g.replies.Add(1)
	return n <= measuredPerSecond || n%measuredEvery == 0 || g.waiting.Load()
}

func (g *sendGauge) note(unsent int) { g.waiting.Store(unsent > 0) }

// nextHop is the next hop of a reply, with its state at the time of the lookup.
type nextHop struct {
	routes.Hop
	on    *link
	state routes.State
}

// hopOf looks up the next hop of way. The hop is usable if its link needs no hardware addresses.
func (l *Listener) hopOf(way routes.Way) (hop nextHop) {
	hop.Hop, _ = l.hops.kernel.NextHop(way) // Without a route, sending fails with the same error.
	if hop.on = l.links.now().byIndex[hop.Link]; hop.on != nil && hop.on.resolves {
		hop.state = l.hops.kernel.State(hop.Hop)
	}
	return hop
}

func (h nextHop) unresolved() error {
	return fmt.Errorf("the next hop %v on %s %w", h.Addr, h.on.name, errUnresolved)
}

// checkBefore returns an error if a reply along way must not be sent. probe is true if the kernel neither
// knows the next hop nor asks for it. The reply then starts the resolution, and the caller checks the result.
// No other datagram could replace the reply, because a firewall may let only replies out.
func (l *Listener) checkBefore(ctx context.Context, out *sendSocket, way routes.Way) (probe bool, err error) {
	hop, failed := l.hopOf(way), l.hops.hasFailed(way.To)
	if hop.state == routes.Resolving && failed {
		return false, hop.unresolved()
	}
	if hop.state == routes.Absent || hop.state == routes.Failed {
		unsent, most := 0, probesUpTo
		if failed {
			most = reprobesUpTo
		}
		err := out.conn.Control(func(fd uintptr) { unsent = rawudp.Unsent(int(fd)) })
		if err != nil || unsent < most {
			return true, err
		}
		if err := l.hops.kernel.Resolve(hop.Hop); errors.Is(err, unix.EPERM) {
			return false, errNoProbe
		} else if err != nil {
			return false, err
		}
		hop.state = l.hops.kernel.State(hop.Hop)
	}
	return false, l.hops.note(way.To, l.checkHop(ctx, hop))
}

// checkHop returns an error if the kernel has asked for hop in vain, or gets no answer in time.
func (l *Listener) checkHop(ctx context.Context, hop nextHop) error {
	if hop.state == routes.Resolving {
		hop.state = l.awaitHop(ctx, hop.Hop)
	}
	if hop.state == routes.Resolving || hop.state == routes.Failed {
		return hop.unresolved()
	}
	return nil
}

// awaitHop waits while the kernel resolves hop, and returns the last state. Other exchanges run meanwhile. At
// most a quarter of all exchanges wait here.
func (l *Listener) awaitHop(ctx context.Context, hop routes.Hop) routes.State {
	state, most := routes.Resolving, briefHopWait
	defer l.hops.waiting.Add(-1)
	if l.hops.waiting.Add(1) > int64(max(1, l.opt.ExchangesMax/4)) {
		return state
	}
	if ctx.Value(inExchange{}) != nil {
		most = hopWait
		l.Rest()
		defer l.Resume()
	}
	for waited := time.Duration(0); state == routes.Resolving && waited < most && ctx.Err() == nil; {
		pause := waited + time.Millisecond
		time.Sleep(pause)
		state, waited = l.hops.kernel.State(hop), waited+pause
	}
	return state
}

// notSent counts a reply that has ended in err, and returns err as an outcome.SendError. err may be nil.
func (l *Listener) notSent(err error) error {
	if err == nil {
		return nil
	}
	failure := &outcome.SendError{Err: err}
	switch {
	case errors.Is(err, errUnresolved):
		failure.Fault = outcome.NextHopUnresolved
	case errors.Is(err, errNoRoom), errors.Is(err, errNoProbe):
		failure.Fault = outcome.SendBufferFull
	case errors.Is(err, errNoLink), errors.Is(err, unix.ENETDOWN), errors.Is(err, unix.ENXIO):
		failure.Fault = outcome.InterfaceDown
	case errors.Is(err, unix.ENOBUFS):
		failure.Fault = outcome.NoBuffer
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.EACCES):
		failure.Fault = outcome.Firewalled
	case routes.IsUnreachable(err):
		failure.Fault = outcome.NoRoute
	}
	l.opt.Observer.NotSent(failure.Fault)
	return failure
}
