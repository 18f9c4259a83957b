// Package clients has the parts that the simulated DHCP clients of the lab, of the chaos test, of the
// conformance test and of the simulator share. It uses a different codec than the servers. Each test decides
// itself what its clients do, and which replies are wrong.
//
// This package is test machinery.
package clients

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

// Inbox passes each reply to the client that waits for it. M is a message of DHCPv4 or DHCPv6. An Inbox is
// safe for concurrent use.
type Inbox[M any] struct {
	Parse func(datagram []byte) (M, error)
	// Exchange returns a comparable value that a message has in common with its replies.
	Exchange func(M) any
	// Unreadable is called for each datagram that cannot be received or parsed.
	Unreadable func(error)

	waiting sync.Map // chan M by exchange
}

// Receive reads replies until conn is closed.
func (x *Inbox[M]) Receive(conn net.Conn) {
	b := make([]byte, 1<<16)
	for {
		n, err := conn.Read(b)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		var m M
		if err == nil {
			m, err = x.Parse(b[:n])
		}
		if err != nil {
			x.Unreadable(err)
		} else if client, ok := x.waiting.Load(x.Exchange(m)); ok {
			select {
			case client.(chan M) <- m:
			default: // The client already has a reply.
			}
		}
	}
}

// Ask calls send until a reply to m arrives, and returns the first reply. send gets the number of earlier
// transmissions, and returns the time to wait. Ask returns nil if that time is not positive, or if ctx ends.
func (x *Inbox[M]) Ask(ctx context.Context, m M, send func(tries int) time.Duration) (reply M) {
	replies, exchange := make(chan M, 1), x.Exchange(m)
	x.waiting.Store(exchange, replies)
	defer x.waiting.Delete(exchange)
	for tries := 0; ctx.Err() == nil; tries++ {
		wait := send(tries)
		if wait <= 0 {
			break
		}
		select {
		case reply = <-replies:
			return reply
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
	return reply
}
