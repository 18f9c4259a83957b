//go:build lab

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"port67/ops/load"
)

// busyLeader is the line that a leader logs when it begins to hand clients over.
const busyLeader = "the leader is busy"

// TestTurn sends new clients to all three nodes. The leader answers them, also after a leader change. When
// the leader gets only part of its CPU time, the followers take over a share of the clients, and dhcpctl node
// show reports it (HA-002, HA-003).
//
//lab:alone
func TestTurn(t *testing.T) {
	ctx := t.Context()
	l, err := New(ctx, Options{Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	host, err := l.AddHost(ctx, "load", LAN, "10.67.0.9/16")
	if err != nil {
		t.Fatal(err)
	}
	var clients *load.Load
	err = host.In(func() (err error) {
		clients, err = load.Open(load.Options{Interface: "eth0", NoUnicast: true})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	defer clients.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	ran := make(chan error, 1)
	go func() { ran <- clients.Run(ctx) }()
	const want = 1500
	for _, leader := range []int{1, 2} {
		if leader > 1 {
			if _, err := l.Ctl(ctx, 1, "cluster", "transfer", l.Node(leader).Name); err != nil {
				t.Fatal(err)
			}
		}
		crowd := clients.Add(load.Group{Clients: want, Rate: 300, Direct: true})
		if err := crowd.WaitBound(ctx, want); err != nil {
			t.Fatalf("%v\n%v", err, crowd.Report())
		}
		r := crowd.Report()
		t.Logf("\n%v", r)
		if got := r.BoundBy[netip.MustParseAddr(l.Node(leader).Addr)]; got < want*95/100 {
			t.Errorf("%s leads, and bound %d of %d clients, want nearly all", l.Node(leader).Name, got, want)
		}
		// Multiply instead of dividing, because integer division would round in favour of the test.
		if 100*r.Offers > 105*r.Discovers {
			t.Errorf("%d OFFERs for %d DISCOVERs, want at most 1.05 for one", r.Offers, r.Discovers)
		}
		for _, v := range r.Violations {
			t.Error(v)
		}
	}
	checkHandover(ctx, t, l, clients)
	cancel()
	<-ran
}

// checkHandover stops n2, which leads, for three quarters of the time. The pauses are much shorter than the
// time after which another node answers in its place, so only a handover gives clients to the followers.
func checkHandover(ctx context.Context, t *testing.T, l *Lab, clients *load.Load) {
	const want = 1200
	crowd := clients.Add(load.Group{Clients: want, Rate: 300, Direct: true})
	bound := make(chan error, 1)
	go func() { bound <- crowd.WaitBound(ctx, want) }()
	signal := func(s syscall.Signal, lasts time.Duration) {
		if err := syscall.Kill(l.Node(2).PID(), s); err != nil {
			t.Fatal(err)
		}
		<-time.After(lasts)
	}
	for len(bound) == 0 {
		signal(syscall.SIGSTOP, 90*time.Millisecond)
		signal(syscall.SIGCONT, 30*time.Millisecond)
	}
	r := crowd.Report()
	if err := <-bound; err != nil || len(r.Violations) > 0 {
		t.Fatalf("%v\n%v", err, r)
	}
	t.Logf("with a slow leader:\n%v", r)
	if got := want - r.BoundBy[netip.MustParseAddr(l.Node(2).Addr)]; got < want/4 {
		t.Errorf("the followers bound %d of %d clients of a slow leader, want at least a quarter", got, want)
	}
	if !strings.Contains(l.Node(2).Log(), busyLeader) {
		t.Errorf("the log of n2 does not say %q", busyLeader)
	}
	for _, n := range l.Nodes() {
		if err := Poll(ctx, "the count of "+n.Name, 20*time.Second, answeredMatches(l, n)); err != nil {
			t.Error(err)
		}
	}
}

// answeredMatches checks that n3 reports as many answered clients for n as the metrics of n have counted.
func answeredMatches(l *Lab, n *Node) func(context.Context) error {
	return func(ctx context.Context) error {
		metrics, err := n.Metrics(ctx)
		if err != nil {
			return err
		}
		acks := 0
		for _, m := range leaseCounts.FindAllStringSubmatch(metrics, -1) {
			count, _ := strconv.Atoi(m[1]) // The pattern has matched digits.
			acks += count
		}
		out, err := l.Ctl(ctx, 3, "node", "show", n.Name)
		if want := fmt.Sprintf(" %d in the last 10 minutes", acks); err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("no %q in:\n%s", want, out)
		}
		return err
	}
}

var leaseCounts = regexp.MustCompile(`port67_packets_total\{outcome="(?:acknowledged|renewed\w*)".* (\d+)\n`)
