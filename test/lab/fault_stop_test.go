//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A node drains on SIGTERM: it hands its buckets and its leadership to the other nodes before it closes its
// sockets, and exits with status 0. After a restart, it resumes service automatically (safety.md §4).
func TestStop_Drains(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	l, err := New(ctx, Options{Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { closeLab(t, l) }()
	leader, err := l.Leader(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Node(leader).Terminate(ctx); err != nil {
		t.Fatalf("n%d, the leader, ended with %v, want status 0", leader, err)
	}
	if log := l.Node(leader).Log(); !strings.Contains(log, "msg=drained") ||
		strings.Contains(log, "before the handover is complete") {
		t.Errorf("the log of n%d says not that it has drained", leader)
	}
	successor, err := l.Leader(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.WaitDead(ctx, successor, leader); err != nil {
		t.Error(err)
	}
	host, err := l.AddHost(ctx, "", LAN, "")
	if err != nil {
		t.Fatal(err)
	}
	client := startClient(t, l, host, Udhcpc, 0)
	defer client.End()
	if _, err := client.Await(ctx, "bound", 20*time.Second); err != nil {
		t.Error(err)
	}
	if err := l.Node(leader).Start(); err != nil {
		t.Fatal(err)
	}
	for i := 1; i <= 3; i++ {
		if err := l.WaitVoters(ctx, i, 3); err != nil {
			t.Error(err)
		}
	}
}

// port67d dev serves a real link unless another server answers there, and leaves nothing behind.
func TestDev(t *testing.T) {
	ctx := t.Context()
	l := newLab(t, Options{Nodes: 2, Members: -1, Log: t.Output()})
	defer func() { closeLab(t, l) }()
	if err := l.build(ctx); err != nil {
		t.Fatal(err)
	}
	dev, err := l.Node(1).StartBackground("env", "TMPDIR="+l.Node(1).Dir, l.opts.Daemon, "dev",
		"--interface", "eth0")
	if err != nil {
		t.Fatal(err)
	}
	err = Poll(ctx, "a link to the console", time.Minute, func(context.Context) error {
		if !strings.Contains(dev.Output(), "https://127.0.0.1:") || !strings.Contains(dev.Output(), "/#/link/p67_") {
			return errors.New(dev.Output())
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	host := addHost(t, l, "", LAN, "")
	client := startClient(t, l, host, Udhcpc, 0)
	defer client.End()
	bound, err := client.Await(ctx, "bound", 30*time.Second)
	if err != nil {
		t.Fatalf("%v\nport67d dev wrote\n%s", err, dev.Output())
	}
	if !strings.HasPrefix(bound.Address, "10.67.25") || bound.Server != l.Node(1).Addr {
		t.Errorf("bound to %s by %s, want an address of the sample by %s", bound.Address, bound.Server,
			l.Node(1).Addr)
	}
	out, err := l.Node(2).Exec(ctx, "env", "TMPDIR="+l.Node(2).Dir, l.opts.Daemon, "dev", "--interface", "eth0")
	want := "another DHCP server answers on this link, from " + l.Node(1).Addr
	if err == nil || !strings.Contains(out, want) {
		t.Errorf("a second port67d dev on the link: %v\n%s\nwant %q", err, out, want)
	}
	if err := dev.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := dev.Wait(ctx); err != nil {
		t.Errorf("it ended with %v, want status 0; it wrote\n%s", err, dev.Output())
	}
	left, err := run(ctx, "sh", "-c", fmt.Sprintf("ls -d %s/port67-dev-* 2>/dev/null || true", l.Node(1).Dir))
	if err != nil || left != "" {
		t.Errorf("left behind: %s %v", left, err)
	}
}
