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
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
)

// Each change after the start of the watch is printed as one line, and the command stops after --count
// changes.
func TestLeaseWatch_LinesAsThingsHappen(t *testing.T) {
	cluster := admintest.Sample(t)
	socket := filepath.Join(t.TempDir(), "admin.sock")
	server, err := admintest.NewServer(admin.Options{Cluster: cluster, Socket: socket})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error)
	go func() { served <- server.Run(ctx) }()
	out, in := io.Pipe()
	var errs bytes.Buffer
	exit := make(chan int)
	go func() {
		code := run([]string{"lease", "watch", "--count", "1", "--socket", socket}, invocation.Terminal{
			In: strings.NewReader(""), Out: in, Err: &errs, Getenv: func(string) string { return "" },
		})
		_ = in.Close()
		exit <- code
	}()
	lines := bufio.NewScanner(out)
	if !lines.Scan() || !strings.HasPrefix(lines.Text(), "TIME ") {
		t.Errorf("begins with %q, want the names of the columns", lines.Text())
	}
	cluster.Apply(admintest.Bind(admintest.Client(30, "tablet"), "10.67.0.0/16", "10.67.1.30"))
	if !lines.Scan() || !strings.Contains(lines.Text(), "added    10.67.1.30               bound     02:67:00:00:00:1e") {
		t.Errorf("got %q, want the new lease", lines.Text())
	}
	if code := <-exit; code != invocation.ExitDone {
		t.Errorf("exit %d: %s", code, errs.String())
	}
	cancel()
	if err := <-served; err != nil {
		t.Error(err)
	}
}

// JSON output has one object per line, for programs that read line by line.
func TestShowChange_JSON(t *testing.T) {
	var out bytes.Buffer
	inv := &invocation.Invocation{Terminal: invocation.Terminal{Out: &out}, Format: "json"}
	for range 2 {
		err := showChange(inv, &adminv1.WatchLeasesResponse{
			Change: adminv1.LeaseChange_LEASE_CHANGE_REMOVED, Lease: &adminv1.Lease{Address: "10.67.1.30"},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(lines) != 2 || !strings.HasPrefix(lines[0], `{"change":"LEASE_CHANGE_REMOVED","lease":{"address":"10.67.1.30"`) {
		t.Errorf("got\n%s", out.String())
	}
}
