package listen

import (
	"context"
	"errors"
	"testing"
	"time"

	"port67/server"
	"port67/server/dhcp/outcome"
	"port67/storage"
)

// awaited is a server.Pending that reports its datagram and its error when it is finished.
type awaited struct {
	payload  []byte
	err      error
	finished chan<- awaited
}

func (*awaited) Proposal() (storage.Command, time.Duration) { return storage.Tick{}, time.Second }

func (a *awaited) Store(_ storage.Result, err error) { a.err = err }

func (a *awaited) Finish(context.Context) outcome.Outcome {
	a.finished <- awaited{payload: append([]byte(nil), a.payload...), err: a.err}
	return outcome.Acknowledged
}

// An exchange that waits for the log keeps its datagram while others are served, and delays a stop.
func TestListener_FinishesPendingExchangesWhileItStops(t *testing.T) {
	const exchanges = 3
	w := newWorld(t)
	finished := make(chan awaited, exchanges)
	submitted := make(chan func(storage.Result, error), exchanges)
	l, err := Open(Options{
		Serve: func(_ context.Context, in server.Datagram) (outcome.Outcome, server.Pending) {
			return 0, &awaited{payload: in.Payload, finished: finished}
		},
		Submit: func(_ context.Context, _ storage.Command, _ time.Duration, store func(storage.Result, error)) {
			submitted <- store
		},
	})
	w.must(err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	var stores []func(storage.Result, error)
	for xid := range exchanges {
		w.send(w.raw, w.discover(byte(xid)))
		stores = append(stores, next(t, submitted, "the proposal"))
	}
	cancel()
	for xid, store := range stores {
		select {
		case err := <-ended:
			t.Fatalf("Run returned %v before exchange %d had ended", err, xid)
		default:
		}
		store(storage.Result{}, storage.ErrUnknown)
		got := next(t, finished, "the end of the exchange")
		if int(got.payload[7]) != xid || !errors.Is(got.err, storage.ErrUnknown) {
			t.Errorf("got XID %d and %v, want %d and the error of the proposal", got.payload[7], got.err, xid)
		}
	}
	if err := next(t, ended, "the end of Run"); err != nil {
		t.Errorf("Run: %v", err)
	}
}
