package leaderwatch

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/trust"
	"port67/storage"
)

// Inbox lies between the peer port and the Raft library. It knows which members have a Raft connection to
// this node, and it can give the library a TimeoutNow in order with their calls.
type Inbox struct {
	hungUp chan struct{} // signals that the last connection of some member has ended; capacity 1
	calls  chan raft.RPC // unbuffered, so a call that was sent has reached the library

	mu       sync.Mutex
	conns    map[storage.NodeID]int
	lastCall time.Time
}

// NewInbox returns an Inbox that passes no call on until Run is called.
func NewInbox() *Inbox {
	return &Inbox{
		hungUp: make(chan struct{}, 1),
		calls:  make(chan raft.RPC),
		conns:  map[storage.NodeID]int{},
	}
}

// Calls returns the channel from which the library must read.
func (i *Inbox) Calls() <-chan raft.RPC { return i.calls }

// Run passes the calls of the other members to the library until ctx is done.
func (i *Inbox) Run(ctx context.Context, network <-chan raft.RPC) error {
	for {
		var call raft.RPC
		select {
		case call = <-network:
		case <-ctx.Done():
			return ctx.Err()
		}
		i.mu.Lock()
		i.lastCall = time.Now()
		i.mu.Unlock()
		select {
		case i.calls <- call:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Stand makes the library begin an election now, and reports whether it has.
//
// A TimeoutNow has no term, so a late one would depose the next leader. Therefore Stand does nothing if the
// library has received any call after since, or if the library is not waiting for a call at this moment.
func (i *Inbox) Stand(since time.Time) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.lastCall.After(since) {
		return false
	}
	call := raft.RPC{
		Command:  &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}},
		RespChan: make(chan raft.RPCResponse, 1),
	}
	select {
	case i.calls <- call:
		i.lastCall = time.Now().Add(1) // No earlier finding causes a second TimeoutNow.
		return true
	default:
		return false
	}
}

// Append gives the library entries that no member has sent, and waits until it has stored them.
func (i *Inbox) Append(ctx context.Context, entries *raft.AppendEntriesRequest) error {
	answers := make(chan raft.RPCResponse, 1)
	select {
	case i.calls <- raft.RPC{Command: entries, RespChan: answers}:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case answer := <-answers:
		if reply, ok := answer.Response.(*raft.AppendEntriesResponse); ok && reply.Success {
			return nil
		}
		return cmp.Or(answer.Error, errors.New("the log has changed meanwhile, or cannot be written"))
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Listen returns l with connections that the Inbox counts. l must return *trust.Conn.
func (i *Inbox) Listen(l net.Listener) net.Listener { return countingListener{l, i} }

// connected reports whether a member has a Raft connection to this node. The library closes a connection
// after it has answered the last call, so no call of a member without a connection is still being applied.
func (i *Inbox) connected(id storage.NodeID) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.conns[id] > 0
}

func (i *Inbox) count(id storage.NodeID, change int) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.conns[id] += change
	if i.conns[id] > 0 {
		return
	}
	delete(i.conns, id)
	select {
	case i.hungUp <- struct{}{}:
	default:
	}
}

type countingListener struct {
	net.Listener
	inbox *Inbox
}

// Accept is part of net.Listener.
func (l countingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	identified, ok := conn.(*trust.Conn)
	if err != nil || !ok {
		return conn, err
	}
	id := storage.NodeID(identified.Peer.Name)
	l.inbox.count(id, 1)
	return countedConn{conn, sync.OnceFunc(func() { l.inbox.count(id, -1) })}, nil
}

type countedConn struct {
	net.Conn
	ended func()
}

// Close is part of net.Conn.
func (c countedConn) Close() error {
	c.ended()
	return c.Conn.Close()
}
