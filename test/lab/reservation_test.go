//go:build lab

package lab

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

const placeConfig = `lease: {default: 1h, min: 10s, max: 24h}
subnets:
  - prefix: 10.67.0.0/16
    options: {routers: [10.67.0.1]}
  - prefix: 10.68.0.0/24
    options: {routers: [10.68.0.1]}
    pools: [10.68.0.10-10.68.0.250]
    reservations:
      - {circuit-id: text:eth1, address: 10.68.0.77}
`

// An address that is reserved for a circuit of a real relay agent goes to the client on that circuit. The
// client keeps it at renewals, which bypass the relay agent. A second device does not get the address while
// the first may still use it, unless the first got it with one-device set (V4-087, V4-155).
func TestReservedCircuit(t *testing.T) {
	ctx := t.Context()
	l := newLab(t, Options{Nodes: 2, Config: placeConfig, Log: t.Output()})
	defer closeLab(t, l)
	args := []string{"-4", "-d", "--no-pid", "-a", "-id", "eth1", "-iu", "eth0"}
	for _, n := range l.Nodes() {
		args = append(args, n.Addr)
	}
	agent, err := l.Relay().StartBackground("dhcrelay", args...)
	if err != nil {
		t.Fatal(err)
	}
	defer agent.Kill()
	if err := Poll(ctx, "dhcrelay", 10*time.Second, func(context.Context) error {
		if !strings.Contains(agent.Output(), "Listening on") {
			return fmt.Errorf("it said %q", agent.Output())
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	first := bindFar(t, l, "10.68.0.77", true)
	if err := first.Renew(); err != nil {
		t.Fatal(err)
	}
	if renewed, err := first.Await(ctx, "renewed", 40*time.Second); err != nil || renewed.Address != "10.68.0.77" {
		t.Fatalf("renewed %s, %v; want 10.68.0.77", renewed.Address, err)
	}
	first.End()
	bindFar(t, l, "10.68.0.77", false).End()
	if out, err := l.Ctl(ctx, 1, "reservation", "update", "circuit-id:65746831", "--one-device"); err != nil {
		t.Fatal(err, out)
	}
	bindFar(t, l, "10.68.0.77", false).End() // The booking of the first device is firm.
	if out, err := l.Ctl(ctx, 1, "lease", "delete", "10.68.0.77", "--force", "--yes"); err != nil {
		t.Fatal(err, out)
	}
	bindFar(t, l, "10.68.0.77", true).End()
	bindFar(t, l, "10.68.0.77", true).End()
}

// bindFar binds a new client behind the relay agent. The client must get address a if same is set, and a
// different address otherwise.
func bindFar(t *testing.T, l *Lab, a string, same bool) *Client {
	t.Helper()
	host := addHost(t, l, "", Far, "")
	client := startClient(t, l, host, Udhcpc, 60)
	bound, err := client.Await(t.Context(), "bound", 40*time.Second)
	if err != nil {
		t.Fatalf("%v\n%s", err, client.Output())
	}
	if got := bound.Address == a; got != same {
		t.Fatalf("bound to %s; want %s: %t", bound.Address, a, same)
	}
	return client
}
