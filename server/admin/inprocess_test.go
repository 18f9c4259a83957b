package admin

import (
	"context"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
)

// countingContext is a context that counts the functions waiting for it to end.
type countingContext struct {
	context.Context //nolint:containedctx // This type is itself a context.
	done            chan struct{}
	waiting         atomic.Int32
}

func (w *countingContext) Done() <-chan struct{} { return w.done }

// AfterFunc is called by context.AfterFunc for contexts that have this method.
func (w *countingContext) AfterFunc(func()) (stop func() bool) {
	w.waiting.Add(1)
	return func() bool {
		w.waiting.Add(-1)
		return true
	}
}

// A browser with the console open makes one call per second in the context of a single request.
func TestLine_CallsLeaveNothingInTheirContext(t *testing.T) {
	line := newInProcessConn()
	s := grpc.NewServer(line.ServerOptions()...)
	healthv1.RegisterHealthServer(s, health.NewServer())
	go func() { _ = s.Serve(line) }()
	t.Cleanup(s.Stop)
	conn, err := line.Dial(1 << 10)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx := &countingContext{Context: peer.NewContext(t.Context(), &peer.Peer{}), done: make(chan struct{})}
	for range 3 {
		if _, err := healthv1.NewHealthClient(conn).Check(ctx, &healthv1.HealthCheckRequest{}); err != nil {
			t.Fatal(err)
		}
	}
	if n := ctx.waiting.Load(); n != 0 {
		t.Errorf("%d functions wait for the end of the context, after calls that have ended", n)
	}
	for number := range line.peers.Range {
		t.Errorf("the peer of call %v is still known", number)
	}
}
