package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"port67/cluster"
	"port67/server/listen"
)

// stuckListener answers each call of Stuck with the next value of a channel.
type stuckListener struct {
	ClientListener
	answers chan error
}

func (l stuckListener) Stuck() error { return <-l.answers }

// A node that does not read its sockets is not ready, and feeds the watchdog only after it has recovered.
func TestNode_Stuck(t *testing.T) {
	dir := t.TempDir()
	s := Settings{
		Name: "n1", Data: filepath.Join(dir, "data"), AllowSlowDisk: true,
		PeerListen: netip.MustParseAddrPort("127.0.0.1:0"), PeerAdvertise: "[fe80::1]:6701",
	}
	if _, err := cluster.Found(s.Data, Info(s, "", nil), nil); err != nil {
		t.Fatal(err)
	}
	n, err := build(Options{Settings: s, Log: slog.New(slog.DiscardHandler), Host: Host{
		Clients:   func(listen.Options) (ClientListener, error) { return noClients{}, nil },
		Cluster:   func(o cluster.Options) cluster.Options { return o },
		ListenTCP: net.Listen, Obstacles: NoObstacles,
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.close()
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(dir, "notify")})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	stuck, answers := errors.New("stuck"), make(chan error)
	defer close(answers)
	n.listener = stuckListener{n.listener, answers}

	running.Go(func() { answers <- stuck })
	if err := n.readiness.check(); !errors.Is(err, stuck) {
		t.Errorf("/readyz: %v, want %v", err, stuck)
		<-answers
	}
	running.Go(func() { _ = n.cluster.Run(ctx) })
	running.Go(func() { _ = n.feedWatchdog(ctx, time.Hour, notifier{manager.LocalAddr().String()}) })
	fed := func(within time.Duration) error {
		_ = manager.SetReadDeadline(time.Now().Add(within))
		_, err := manager.Read(make([]byte, 64))
		return err
	}
	for range 2 {
		select {
		case answers <- stuck:
		case <-time.After(time.Minute):
			t.Fatal("the watchdog does not check the sockets")
		}
	}
	if err := fed(10 * time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("reading the notifications of a stuck node: %v, want a timeout", err)
	}
	answers <- nil
	if err := fed(time.Minute); err != nil {
		t.Errorf("no notification after the node has recovered: %v", err)
	}
}
