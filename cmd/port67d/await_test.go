package main

import (
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"
	"testing"

	"port67/cmd/port67d/node"
)

// messageHandler is a log handler that sends each message to a channel.
type messageHandler struct {
	slog.Handler
	messages chan string
}

func (t messageHandler) Handle(_ context.Context, r slog.Record) error {
	t.messages <- r.Message
	return nil
}

// A container starts before the operator has decided whether its node creates a cluster or joins one.
func TestAwait_GoesOnAfterInit(t *testing.T) {
	s := node.Settings{
		Name: "n1", Data: filepath.Join(t.TempDir(), "data"), PeerListen: netip.MustParseAddrPort("127.0.0.1:6701"),
		PeerAdvertise: "127.0.0.1:6701",
	}
	log := messageHandler{slog.NewTextHandler(t.Output(), nil), make(chan string, 9)}
	type end struct {
		there bool
		err   error
	}
	ended := make(chan end, 1)
	go func() {
		there, err := await(t.Context(), s.Data, slog.New(log))
		ended <- end{there, err}
	}()
	select {
	case <-log.messages:
	case e := <-ended:
		t.Fatalf("without a node it did not wait: %+v", e)
	}
	if _, err := createCluster(s, nil, nil); err != nil {
		t.Fatal(err)
	}
	if e := <-ended; !e.there || e.err != nil {
		t.Errorf("after init: %+v, want that there is a node", e)
	}
	if there, err := await(t.Context(), s.Data, slog.New(log)); !there || err != nil {
		t.Errorf("with a node: %v %v", there, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if there, err := await(ctx, t.TempDir(), slog.New(log)); there || err != nil {
		t.Errorf("told to stop: %v %v, want neither a node nor an error", there, err)
	}
}
