//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
)

// Events that happen while no node answers are delivered by the next node that answers.
func TestEvents_GoesOn(t *testing.T) {
	t.Run("printed", func(t *testing.T) { testEventsGoOn(t) })
	t.Run("script", func(t *testing.T) {
		script := filepath.Join(t.TempDir(), "script")
		if err := os.WriteFile(script, []byte("#!/bin/sh\necho \"$EVENT_TEXT\"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		testEventsGoOn(t, "--exec", script, "--state", script+".position")
	})
}

// A NUL in an event would keep the script from starting, and so hold back all later events.
func TestEventVariables_NUL(t *testing.T) {
	got := eventVariables(&adminv1.Event{Lease: &adminv1.LeaseEvent{Hostname: "a\x00b"}})
	if want := "EVENT_HOSTNAME=a\uFFFDb"; !slices.Contains(got, want) {
		t.Errorf("got %q, want %q among them", got, want)
	}
}

func testEventsGoOn(t *testing.T, flags ...string) {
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
		args := []string{"--socket", socket, "events", "--after", "0", "--kind", "config,node", "--count", "5"}
		code <- run(append(args, flags...),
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
