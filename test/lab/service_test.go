//go:build lab

package lab

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// takeoverMax is the longest time without a working holder. If the holder was the leader, an election comes
// first, and the new leader then waits a second for contact with the holder.
const takeoverMax = 2500 * time.Millisecond

// Clients see the service address as their server. One node holds the address, and another node takes it over
// soon after the holder is killed, paused, partitioned or terminated. Clients keep renewing with the same
// address (HA-001).
//
//lab:alone
func TestServiceAddress_HA_001(t *testing.T) {
	ctx := t.Context()
	const address = "10.67.0.253"
	l, err := New(ctx, Options{
		Config: strings.Replace(DefaultConfig, "10.67.0.0/16\n", "10.67.0.0/16\n    service-address: "+address+"\n", 1),
		Log:    t.Output(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { closeLab(t, l) }()
	host, err := l.AddHost(ctx, "", LAN, "")
	if err != nil {
		t.Fatal(err)
	}
	holder := settledHolder(t, l, address, 1)
	client := startClient(t, l, host, Udhcpc, 600)
	defer client.End()
	bound, err := client.Await(ctx, "bound", 40*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	if bound.Server != address {
		t.Errorf("server identifier %s, want %s", bound.Server, address)
	}
	for _, blow := range []struct {
		name       string
		hit, mends func(*Node) error
	}{
		{"killed", (*Node).Kill, (*Node).Start},
		{"stopped", (*Node).Stop, (*Node).Cont},
		{"cut off", func(n *Node) error { return l.Cut(ctx, n.Index, Cut{What: Peers}) },
			func(n *Node) error { return l.Heal(ctx, n.Index) }},
		{"told to end", func(n *Node) error { return n.Terminate(ctx) }, (*Node).Start},
	} {
		t.Run(blow.name, func(t *testing.T) {
			began, before := time.Now(), l.Node(holder)
			if err := blow.hit(before); err != nil {
				t.Fatal(err)
			}
			holder = awaitHolder(t, l, address, holder)
			took := time.Since(began).Round(10 * time.Millisecond)
			t.Logf("FIGURE service address of a node that was %s: at another one after %v", blow.name, took)
			if took > takeoverMax {
				t.Errorf("another node has the address after %v, want at most %v", took, takeoverMax)
			}
			if err := client.Renew(); err != nil {
				t.Fatal(err)
			}
			if _, err := client.Await(ctx, "renewed", 40*time.Second); err != nil {
				t.Error(err)
			}
			if err := blow.mends(before); err != nil {
				t.Fatal(err)
			}
			holder = settledHolder(t, l, address, holder)
		})
	}
}

// settledHolder waits until all nodes serve, as node asked reports, and returns the only holder of the address.
func settledHolder(t *testing.T, l *Lab, address string, asked int) (holder int) {
	t.Helper()
	var since time.Time
	err := Poll(t.Context(), "one node has the address, and all serve", time.Minute, func(ctx context.Context) error {
		status, err := l.Status(ctx, asked)
		if err != nil {
			return err
		}
		for _, m := range status.Members {
			if m.Buckets == 0 {
				return fmt.Errorf("%s serves nobody", m.Name)
			}
		}
		has := holders(l, address)
		if len(has) != 1 {
			return fmt.Errorf("nodes %v have it", has)
		}
		// The address follows the buckets within a second.
		if has[0] != holder {
			holder, since = has[0], time.Now()
		}
		if time.Since(since) < time.Second {
			return fmt.Errorf("node %d has just taken it", holder)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return holder
}

// awaitHolder waits until a node other than former holds the address, and returns the index of that node.
func awaitHolder(t *testing.T, l *Lab, address string, former int) (holder int) {
	t.Helper()
	err := Poll(t.Context(), "another node has the service address", 30*time.Second, func(context.Context) error {
		for _, i := range holders(l, address) {
			if i != former {
				holder = i
				return nil
			}
		}
		return fmt.Errorf("node %d had it last", former)
	})
	if err != nil {
		t.Fatal(err)
	}
	return holder
}

// holders returns the indexes of the nodes that hold the address. It starts no process, which would add to
// the time that a test measures.
func holders(l *Lab, address string) (has []int) {
	for _, n := range l.Nodes() {
		var own []net.Addr
		err := n.In(func() (err error) {
			own, err = net.InterfaceAddrs()
			return err
		})
		if err == nil && slices.ContainsFunc(own, func(a net.Addr) bool { return a.String() == address+"/32" }) {
			has = append(has, n.Index)
		}
	}
	return has
}

// The link of a service address fails on its holder, whose connections to the other nodes still work.
func TestServiceAddress_LinkWithoutCarrier(t *testing.T) {
	const address = "10.69.0.253"
	r := newBareRig(t, Options{Config: rigConfig + "  - {prefix: 10.69.0.0/24, service-address: " + address + "}\n"})
	ctx := t.Context()
	for _, n := range r.Nodes() {
		_, err := n.Exec(ctx, "sh", "-c", fmt.Sprintf("ip link add eth7 up type veth peer name cable && "+
			"ip link set cable up && ip address add 10.69.0.%d/24 dev eth7", n.Index))
		r.must(err)
		text := strings.Replace(readFile(t, n.NodeFile()), "[eth0]", "[eth0, eth7]", 1)
		r.must(os.WriteFile(n.NodeFile(), []byte(text), 0o600))
		r.must(n.Kill())
		r.restart(n.Index)
	}
	r.steady(1)
	holder := awaitHolder(t, r.Lab, address, 0)
	for range 2 { // At least one of the two holders is a follower.
		_, err := r.Node(holder).Exec(ctx, "ip", "link", "set", "cable", "down")
		r.must(err)
		holder = awaitHolder(t, r.Lab, address, holder)
	}
}
