package dnsserver

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"time"
)

// An outdated node composes its answer after the wait, and stops waiting as soon as it is current. An
// election that ends within 3 s delays nothing.
//
// The delay of 0.6 s is the middle of the range that works. These results are from dnsmasq 2.90, Unbound 1.17
// and BIND 9.18 with three simulated servers, and a client that makes two attempts of 5 s:
//
//   - With 0.3 s, Unbound accepts the answers of one late server.
//   - With 0.45 to 0.75 s, Unbound accepts no answer of one late server, and BIND one in 130 lookups. No
//     lookup fails if all servers are late.
//   - With 0.9 and 1 s, neither accepts the answers of one late server. But if all servers are late, Unbound
//     fails one lookup, and BIND needs a median of 8 s.
//
// Silence or SERVFAIL would make all names fail without a quorum. An outdated node sets no secondary server
// back, because its serial numbers are never higher than those of the majority.
//
// Some limits remain. If dnsmasq was using the node that is cut off, it keeps using that node for up to 50
// queries or 20 s. While no node has a quorum, the reverse lookups of Unbound take 1.2 s or more, and those
// of unknown IPv6 addresses can time out.

// An outdated node cannot know whether other nodes have a quorum. So it answers late: resolvers then prefer
// the other nodes, and still get an answer if all nodes are outdated. TCP queries do not wait, because
// resolvers wait for seconds on a connection before they try another server.
const (
	// lateBy is the time for which a query waits. docs/design/dns.md has the measurements.
	lateBy = 600 * time.Millisecond
	// recheckEvery is the interval at which a waiting query checks whether the node is still outdated.
	recheckEvery = 10 * time.Millisecond
	// waitingMax is the maximum number of waiting queries per address, and waitingLengthMax the maximum length
	// of each. Together they limit the memory to 5 MB.
	waitingMax       = 4096
	waitingLengthMax = 1232
)

// Reasons why a query is dropped.
const (
	droppedQueueFull = "queue_full"
	droppedTooLong   = "too_long"
)

// query is a UDP query that waits for its answer.
type query struct {
	message []byte
	from    netip.AddrPort
	due     time.Time
}

// postpone adds a copy of a query to waiting, or drops the query. It never blocks.
func (l *Listener) postpone(waiting chan<- query, message []byte, from netip.AddrPort) {
	if len(message) > waitingLengthMax {
		l.opt.Dropped(droppedTooLong)
		return
	}
	select {
	case waiting <- query{message: bytes.Clone(message), from: from, due: time.Now().Add(lateBy)}:
	default:
		l.opt.Dropped(droppedQueueFull)
	}
}

// answerLate answers the waiting queries in order until ctx ends. It composes each answer after the wait, so
// that the answer includes what the node has applied meanwhile.
func (l *Listener) answerLate(ctx context.Context, conn *net.UDPConn, waiting <-chan query) {
	for {
		select {
		case <-ctx.Done():
			return
		case q := <-waiting:
			l.awaitCurrent(ctx, q)
			if reply := l.opt.Answer(q.message, q.from.Addr()); reply != nil {
				_, _ = conn.WriteToUDPAddrPort(reply, q.from) // The resolver retries if the reply is lost.
			}
		}
	}
}

// awaitCurrent returns when the node is no longer outdated, when q is due, or when ctx ends.
func (l *Listener) awaitCurrent(ctx context.Context, q query) {
	for ctx.Err() == nil && time.Now().Before(q.due) && l.opt.Outdated(q.message) {
		time.Sleep(min(recheckEvery, time.Until(q.due)))
	}
}
