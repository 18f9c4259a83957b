package transport

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"port67/storage"
)

const voterAddress = "n2@voter:6701"

// voter is a node that the caller reaches through pipes.
type voter struct {
	net.Listener // only for the methods that are not called
	accepted     chan net.Conn
	network      *raft.NetworkTransport

	mu    sync.Mutex
	conns []net.Conn
	dials int
	down  bool
}

func (v *voter) Accept() (net.Conn, error) {
	if conn, open := <-v.accepted; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (v *voter) Close() error {
	close(v.accepted)
	return nil
}

func (v *voter) Addr() net.Addr { return &net.TCPAddr{} }

func (v *voter) dial(context.Context, string, string, string) (net.Conn, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.dials++
	if v.down {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	v.conns = append(v.conns, far)
	v.accepted <- far
	return near, nil
}

// restart closes all connections. The voter stays down if down is set.
func (v *voter) restart(down bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, conn := range v.conns {
		_ = conn.Close() // A pipe always closes.
	}
	v.dials = 0
	v.down = down
}

// answer grants count calls, after all of them have arrived.
func (v *voter) answer(ctx context.Context, count int) {
	var calls []raft.RPC
	for range count {
		select {
		case call := <-v.network.Consumer():
			calls = append(calls, call)
		case <-ctx.Done():
			return
		}
	}
	for _, call := range calls {
		call.Respond(&raft.RequestVoteResponse{Granted: true}, nil)
	}
}

// withFullPool returns a caller whose pool has only open connections to the voter.
func withFullPool(t *testing.T) (*Transport, *voter) {
	opened := make(chan struct{})
	close(opened)
	v := &voter{accepted: make(chan net.Conn, 2*poolMax)}
	v.network = NewNetwork(v, nil, opened, nil, hclog.NewNullLogger())
	own := NewNetwork(&voter{accepted: make(chan net.Conn)}, v.dial, opened, nil, hclog.NewNullLogger())
	t.Cleanup(func() {
		v.restart(true)
		if err := errors.Join(own.Close(), v.network.Close()); err != nil {
			t.Error(err)
		}
	})
	caller := New(own, Guards{
		Stuck:  func() time.Duration { return 0 },
		Fenced: func() bool { return false },
		OnVote: func(storage.NodeID, uint64) error { return nil },
	})
	var calls sync.WaitGroup
	for range poolMax {
		calls.Go(func() {
			if err := askForVote(caller); err != nil {
				t.Error(err)
			}
		})
	}
	v.answer(t.Context(), poolMax)
	calls.Wait()
	return caller, v
}

func askForVote(caller *Transport) error {
	return caller.RequestVote("n2", voterAddress, &raft.RequestVoteRequest{}, &raft.RequestVoteResponse{})
}

func TestG26_ClosedConnectionsCostNoCall(t *testing.T) {
	for name, call := range map[string]func(*Transport) error{
		"vote": askForVote,
		"pre-vote": func(caller *Transport) error {
			return caller.RequestPreVote("n2", voterAddress, &raft.RequestPreVoteRequest{},
				&raft.RequestPreVoteResponse{})
		},
		"transfer": func(caller *Transport) error {
			return caller.TimeoutNow("n2", voterAddress, &raft.TimeoutNowRequest{}, &raft.TimeoutNowResponse{})
		},
	} {
		caller, v := withFullPool(t)
		v.restart(false)
		go v.answer(t.Context(), 1)
		if err := call(caller); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestG26_ADeadNodeIsDialledOnce(t *testing.T) {
	caller, v := withFullPool(t)
	v.restart(true)
	for want := 1; want <= 2; want++ {
		if err := askForVote(caller); err == nil || v.dials != want {
			t.Errorf("call %d ends with %v after %d attempts to connect", want, err, v.dials)
		}
	}
}
