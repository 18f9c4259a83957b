//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// A client's name resolves within a second of its lease, through a resolver that forwards to all nodes.
// Reverse queries also work, and names still resolve while a node is dead.
func TestNames_Resolve(t *testing.T) {
	ctx := t.Context()
	l, err := New(ctx, Options{Config: "ddns: {domain: dhcp.example.org}\n" + DefaultConfig, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { closeLab(t, l) }()
	resolver, err := l.AddHost(ctx, "resolver", LAN, "10.67.0.53/16")
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--user=root", "--pid-file"}
	for _, n := range l.Nodes() {
		args = append(args, "--server=/dhcp.example.org/"+n.Addr, "--rev-server=10.67.0.0/16,"+n.Addr)
	}
	server, err := resolver.StartBackground("dnsmasq", args...)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Kill()
	host, err := l.AddHost(ctx, "", LAN, "")
	if err != nil {
		t.Fatal(err)
	}
	client := startClient(t, l, host, Udhcpc, 600, "hostname:Laptop")
	defer client.End()
	bound, err := client.Await(ctx, "bound", 40*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	resolves := func(name, want, at string) {
		t.Helper()
		err := Poll(ctx, name+" at "+at, 10*time.Second, func(ctx context.Context) error {
			out, err := host.Exec(ctx, "busybox", "nslookup", name, at)
			if err == nil && !strings.Contains(out, want) {
				err = errors.New("not there")
			}
			if err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
	const name = "laptop.dhcp.example.org"
	resolves(name, bound.Address, "10.67.0.53")
	if took := time.Since(began); took > time.Second {
		t.Errorf("a new client resolves after %v, want within a second", took)
	}
	resolves(bound.Address, name, "10.67.0.53")
	if err := l.Node(1).Kill(); err != nil {
		t.Fatal(err)
	}
	resolves("n2.dhcp.example.org", l.Node(2).Addr, "10.67.0.53")
	for _, n := range l.Nodes()[1:] {
		resolves(name, bound.Address, n.Addr)
	}
}
