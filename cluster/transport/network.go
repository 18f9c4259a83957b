package transport

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"port67/cluster/trust"
)

// Network is the library's transport. It must support pre-vote, because otherwise a node that was cut off
// deposes the leader when it returns, and the library only logs that pre-vote is missing (G9). With this
// type, missing support is a compile error.
type Network interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// NewNetwork returns the library's own transport on the peer port. It accepts no calls before opened is
// closed. MaxRPCsInFlight 1 turns pipelining off, because a pipeline can stall permanently after one refusal
// (G2).
func NewNetwork(listener net.Listener, dial Dialer, opened <-chan struct{},
	addresses raft.ServerAddressProvider, logger hclog.Logger,
) *raft.NetworkTransport {
	n := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider: addresses,
		Logger:                logger,
		Stream:                &stream{Listener: listener, dial: dial, opened: opened, closed: make(chan struct{})},
		MaxPool:               poolMax,
		MaxRPCsInFlight:       1,
		Timeout:               rpcTimeout,
	})
	n.TimeoutScale = snapshotScale
	return n
}

// Dialer calls the node want at addr with a protocol of the peer port.
type Dialer func(ctx context.Context, addr, want, proto string) (net.Conn, error)

// stream implements raft.StreamLayer on the peer port. Its addresses are ID@HOST:PORT, so that a call reaches
// the intended node and not another node at the same address.
type stream struct {
	net.Listener
	dial   Dialer
	opened <-chan struct{} // closed when the node's fence is open
	closed chan struct{}   // closed by Close
	once   sync.Once       // closes closed
}

// Accept is part of net.Listener. A node that may have lost data receives no Raft calls, because it must
// neither vote nor acknowledge. Callers wait, as if the node were dead.
func (s *stream) Accept() (net.Conn, error) {
	select {
	case <-s.opened:
		return s.Listener.Accept()
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// Close is part of net.Listener.
func (s *stream) Close() error {
	s.once.Do(func() { close(s.closed) })
	return s.Listener.Close()
}

// Dial is part of raft.StreamLayer.
func (s *stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, addr, ok := strings.Cut(string(to), "@")
	if !ok {
		return nil, fmt.Errorf("peer address %q: use the form ID@HOST:PORT", to)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := s.dial(ctx, addr, id, trust.ProtoRaft)
	if err != nil {
		return nil, dialError{err}
	}
	return &deadlineConn{Conn: conn}, nil
}

// deadlineConn is a connection whose deadline each write extends by the time that the data needs on the
// slowest supported link. The library sets the same deadline for calls of all sizes. Connections to dead
// nodes are closed earlier (trust.Port).
type deadlineConn struct {
	net.Conn
	until time.Time // the deadline in force; zero: none
}

// SetDeadline is part of net.Conn.
func (c *deadlineConn) SetDeadline(t time.Time) error {
	c.until = t
	return c.Conn.SetDeadline(t)
}

// Write is part of net.Conn.
func (c *deadlineConn) Write(b []byte) (int, error) {
	if !c.until.IsZero() {
		if err := c.SetDeadline(c.until.Add(transferTime(len(b)))); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(b)
}
