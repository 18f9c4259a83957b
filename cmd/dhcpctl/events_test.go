//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"port67/cmd/dhcpctl/invocation"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
)

// Events that happen while no node answers are delivered by the next node that answers.
func TestEvents_GoesOn(t *testing.T) {
	cluster := admintest.Sample(t)
	socket := filepath.Join(t.TempDir(), "admin.sock")
	start := func() (stop func()) {
		server, err := admintest.NewServer(admin.Options{Cluster: cluster, Socket: socket})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error)
		go func() { done <- server.Run(ctx) }()
		return func() {
			cancel()
			if err := <-done; err != nil {
				t.Errorf("Run: %v", err)
			}
		}
	}
	stop := start()
	out, to := io.Pipe()
	var complaints bytes.Buffer
	code := make(chan int)
	go func() {
		code <- run([]string{"--socket", socket, "events", "--after", "0", "--kind", "config,node", "--count", "5"},
			invocation.Terminal{Out: to, Err: &complaints, Getenv: func(string) string { return "" }})
		to.Close()
	}()
	lines := bufio.NewScanner(out)
	want := func(text string) {
		t.Helper()
		if !lines.Scan() || !strings.HasSuffix(lines.Text(), text) {
			t.Errorf("got %q, want %q", lines.Text(), text)
		}
	}
	for _, text := range []string{
		"node n1 joined", "node n2 changed", "node n3 changed",
		"revision 1 in force, by test: first",
	} {
		want(text)
	}
	stop()
	cluster.Apply(storage.DrainNode{ID: admintest.Self, Drained: true})
	stop = start()
	defer stop()
	want("node n1 drained")
	if got := <-code; got != 0 {
		t.Errorf("exit code %d: %s", got, complaints.String())
	}
}
