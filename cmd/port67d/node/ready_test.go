package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/storage/membership/condition"
)

// A node is ready only when it serves all clients, which requires its share of the addresses.
func TestLocal_Unready(t *testing.T) {
	for _, c := range []struct {
		name  string
		spoil func(*condition.Local)
		want  string // part of the reason; empty if the node is ready
	}{
		{"all is well", func(*condition.Local) {}, ""},
		{"it serves nobody", func(s *condition.Local) { s.Member = s.With(condition.Halted, "removed") }, "removed"},
		{"new, and without a configuration", func(s *condition.Local) { *s = condition.Local{InTouch: true} }, "no configuration"},
		{"restarted without a quorum", func(s *condition.Local) { *s = condition.Local{} }, "has not applied the log"},
		{"its only interface is missing", func(s *condition.Local) {
			s.Member = withInterfaces(s.Member, []string{"eth0"}, map[string]string{"eth0": "it is gone"})
		}, "no interface is served: eth0: it is gone"},
		{"one of two interfaces is missing", func(s *condition.Local) {
			s.Member = withInterfaces(s.Member, []string{"eth0", "eth1"}, map[string]string{"eth0": "it is gone"})
		}, ""},
		{"a VLAN is down on all nodes", func(s *condition.Local) { s.Member = s.With(condition.Blocked, "down") }, ""},
		{"a VLAN is down on this node", func(s *condition.Local) {
			s.Member, s.Shares = s.With(condition.Blocked, "down"), false
		}, "down"},
		{"no leader", func(s *condition.Local) { s.InTouch = false }, "no contact with the leader"},
		{"drained", func(s *condition.Local) { s.Drained, s.Shares = true, false }, "drained"},
		{"joined a moment ago", func(s *condition.Local) { s.Shares = false }, "no share of the addresses yet"},
	} {
		s := condition.Local{Configured: true, InTouch: true, Shares: true}
		c.spoil(&s)
		said := ""
		if err := s.Unready(); err != nil {
			said = err.Error()
		}
		if (said == "") != (c.want == "") || !strings.Contains(said, c.want) {
			t.Errorf("%s: %q, want %q", c.name, said, c.want)
		}
	}
}

// The file exists and is refreshed while the node is ready. It is removed at startup and when there is a
// problem.
func TestReadiness_File(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ready")
	trouble := errors.New("no leader heard")
	r := readiness{file: file, why: func() error { return trouble }}
	shows := func(want bool) {
		t.Helper()
		if err := r.show(); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(file); (err == nil) != want {
			t.Fatalf("the file: %v, want it there: %v", err, want)
		}
	}
	if err := os.WriteFile(file, nil, 0o600); err != nil { // Left behind by a node that was killed.
		t.Fatal(err)
	}
	shows(false)
	trouble = nil
	shows(true)
	old := time.Now().Add(-time.Minute)
	if err := os.Chtimes(file, old, old); err != nil {
		t.Fatal(err)
	}
	shows(true)
	if s, err := os.Stat(file); err != nil || !s.ModTime().After(old) {
		t.Errorf("the file was not made fresh: %v", err)
	}
	trouble = errors.New("drained")
	shows(false)
}

// A stopping node becomes unready before it hands over its work, and stays unready.
func TestReadiness_StopComesFirst(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ready")
	r := readiness{file: file, why: func() error { return nil }, log: slog.New(slog.DiscardHandler)}
	if err := r.show(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	err := r.leave(ctx, func(context.Context) error {
		defer cancel() // Skip the wait for routing daemons.
		if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the file is there while the node drains: %v", err)
		}
		if r.check() == nil {
			t.Error("the node says that it is ready while it drains")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.run(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the file is there again: %v", err)
	}
}
