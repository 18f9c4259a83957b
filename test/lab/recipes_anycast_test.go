//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"port67/ops/load"
	"port67/test/doctest"
)

// anycast is the address that all nodes share in docs/operations/service-address.md.
const anycast = "10.66.0.67"

var birdConfig = regexp.MustCompile("(?ms)^```\n(router id.*?)^```$")

// TestAnycast makes the nodes announce one address to the routers of their racks, as
// docs/operations/service-address.md describes. However the node of a rack fails, the rack's clients renew
// with another node, and no client loses its lease.
func TestAnycast(t *testing.T) {
	ctx := t.Context()
	// The script of the page withdraws a route after up to four seconds. Clients renew after one second, so they
	// must rebind later than after five: a lease of ten seconds leaves no time for a further attempt.
	leases := strings.Replace(briefLeases, "t2: 50%", "t2: 70%", 1)
	r := newBareRig(t, Options{Racks: 3, Config: racksConfig(leases), NodeFile: "ready-file: %s/ready\n"})
	r.announce()
	l := r.addRackLoad(1, load.Options{Relays: []load.Relay{{
		GIAddr: netip.MustParseAddr("10.71.0.9"), Servers: []netip.Addr{netip.MustParseAddr(anycast)},
	}}})
	r.load = l
	const each = 100
	old := l.Add(load.Group{Clients: each, Rate: 50, Plan: load.Plan{RenewAfter: time.Second}})
	r.holding(old, each)
	n := r.Node(1)
	for _, blow := range []struct {
		name       string
		hit, mends func() error
	}{
		{"killed", n.Kill, n.Start},
		{"stopped", n.Stop, n.Cont},
		{"cut off from the others", func() error { return r.Partition(ctx, 1, Peers) }, func() error { return r.Heal(ctx, 1) }},
		{"drained and ended", func() error { return n.Terminate(ctx) }, n.Start},
	} {
		r.must(Poll(ctx, "n1 is the nearest", time.Minute, r.nearest("10.71.0.2")))
		begin := l.Now()
		r.must(blow.hit())
		fresh := l.Add(load.Group{Clients: each, Rate: 20})
		r.holding(fresh, each)
		r.must(Poll(ctx, "another node is the nearest", time.Minute, func(ctx context.Context) error {
			if r.nearest("10.71.0.2")(ctx) == nil {
				return errors.New("it is n1")
			}
			return nil
		}))
		r.pass(begin + 11*time.Second - l.Now()) // Longer than the lease time.
		rep := old.Report()
		t.Logf("FIGURE nearest node %s: no renewal for %v at most", blow.name,
			pauseIn(rep.RenewalsAt, begin, l.Now()).Round(10*time.Millisecond))
		if rep.Expired > 0 || rep.Holding < each || rep.Servers[netip.MustParseAddr(anycast)] != rep.ACKs {
			t.Errorf("%s: want all clients to hold their leases from %s:\n%v", blow.name, anycast, rep)
		}
		r.must(blow.mends())
	}
}

// nearest returns a check that the first rack's router routes the anycast address to the given node.
func (r *rig) nearest(node string) func(context.Context) error {
	return func(ctx context.Context) error {
		out, err := r.routers[0].Exec(ctx, "ip", "route", "get", anycast)
		if err == nil && !strings.Contains(out, "via "+node+" ") {
			err = errors.New(out)
		}
		return err
	}
}

// announce runs BIRD on the nodes and routers. On the nodes it also runs the script from service-address.md.
func (r *rig) announce() {
	r.t.Helper()
	page, err := os.ReadFile("../../docs/operations/service-address.md")
	r.must(err)
	blocks, err := doctest.Blocks("../..")
	r.must(err)
	config, script := birdConfig.FindSubmatch(page), ""
	for _, b := range blocks {
		if strings.Contains(b.Text, "birdc enable") {
			script = b.Text
		}
	}
	if config == nil || script == "" {
		r.t.Fatal("docs/operations/service-address.md: no configuration for BIRD, or no script beside it")
	}
	for rack, router := range r.routers {
		r.startBIRD(router, filepath.Join(r.Dir(), router.Name), r.routerConfig(rack+1))
	}
	for _, n := range r.Nodes() {
		rack := r.rackOf(n.Index)
		_, net := netOf(rack)
		r.startBIRD(n.Host, n.Dir, strings.NewReplacer("10.67.1.2", n.Addr, "10.67.1.1", net+".1",
			"65001", fmt.Sprint(65000+rack)).Replace(string(config[1])))
		b, err := n.StartBackground("sh", "-c", fmt.Sprintf("birdc() { command birdc -s %s/bird.ctl \"$@\"; }\n%s", n.Dir,
			strings.ReplaceAll(script, "/run/port67", n.Dir)))
		r.must(err)
		r.t.Cleanup(b.Kill)
	}
}

func (r *rig) startBIRD(h *Host, dir, config string) {
	r.t.Helper()
	r.must(os.MkdirAll(dir, 0o700))
	file := filepath.Join(dir, "bird.conf")
	r.must(os.WriteFile(file, []byte(config), 0o600))
	b, err := h.StartBackground("bird", "-f", "-c", file, "-s", filepath.Join(dir, "bird.ctl"))
	r.must(err)
	r.t.Cleanup(func() {
		if r.t.Failed() {
			out, err := h.Exec(context.Background(), "sh", "-c", fmt.Sprintf("birdc -s %[1]s show protocols; "+
				"birdc -s %[1]s show route all; ip route", filepath.Join(dir, "bird.ctl")))
			r.t.Logf("BIRD on %s wrote\n%s\nand knows, %v\n%s", h.Name, b.Output(), err, out)
		}
		b.Kill()
	})
}

// routerConfig returns the BIRD configuration of a rack's router, which peers with the rack's nodes and with
// the other routers.
func (r *rig) routerConfig(rack int) string {
	_, net := netOf(rack)
	config := fmt.Sprintf("router id %s;\nprotocol device {}\nprotocol kernel { ipv4 { export all; }; }\n", routerAddr(rack))
	session := func(name, local, neighbour string, as int) {
		config += fmt.Sprintf("protocol bgp %s { local %s as %d; neighbor %s as %d; connect delay time 1;\n"+
			"\tipv4 { import all; export all; next hop self; }; }\n", name, local, 65000+rack, neighbour, as)
	}
	for _, n := range r.Nodes() {
		if r.rackOf(n.Index) == rack {
			session(n.Name, net+".1", n.Addr, 65067)
		}
	}
	for other := range r.routers {
		if other+1 != rack {
			session(r.routers[other].Name, routerAddr(rack), routerAddr(other+1), 65001+other)
		}
	}
	return config
}
