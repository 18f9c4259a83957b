//go:build lab

package lab

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

const fabricPage = "fabric.md"

// TestRecipe_Fabric plays the example and the jobs of fabric.md behind a pair of leaves that both relay. Each
// VLAN is one bridge. The test has no VXLAN, VRFs, bonds, option 79 or router advertisements.
func TestRecipe_Fabric(t *testing.T) {
	example := readFile(t, "../../ops/deploy/fabric.yaml")
	bare := regexp.MustCompile(`(?m)^ *#.*\n`).ReplaceAllString(example, "")
	if shown := recipe(t, fabricPage, "relay-trust"); shown != bare {
		t.Fatalf("%s shows\n%s\nwant fabric.yaml without its comments:\n%s", fabricPage, shown, bare)
	}

	r := newBareRig(t, Options{IPv6: true})
	o := r.at(1)
	job := func(text string) { o.types(recipe(t, fabricPage, text)) }
	o.writes("fabric.yaml", example+recipe(t, fabricPage, "name: red"))
	job("config apply")
	for _, vlan := range []Link{"ci", "vms", "metal"} {
		r.must(r.addLink(t.Context(), vlan))
	}
	r.addLeaf(1)
	r.addLeaf(2)

	t.Log("Clones get different addresses.")
	const image = "0x3d:00696d616765" // The client identifier of all clones.
	first := r.bootGuest("ci", "02:67:00:00:10:01", image)
	second := r.bootGuest("ci", "02:67:00:00:10:02", image)
	if first.address4 == second.address4 {
		t.Errorf("both clones have %s", first.address4)
	}
	for _, leaf := range []string{`10\.255\.0\.1\b`, `10\.255\.0\.2\b`} {
		o.sees(recipe(t, fabricPage, "relay list"), leaf)
	}

	// reserved boots a machine, checks that it has the reserved addresses of its VLAN, and switches it off.
	reserved := func(vlan Link, card string) {
		t.Helper()
		want := map[Link]string{"vms": "10.20.0.11 2001:db8:20::11", "metal": "10.30.0.11 2001:db8:30::11"}[vlan]
		g := r.bootGuest(vlan, card)
		if got := g.address4 + " " + g.address6; got != want {
			t.Fatalf("%s has %s, want %s", card, got, want)
		}
		g.switchOff()
	}
	job("reservation add")
	reserved("vms", "02:67:00:00:20:01")
	reserved("metal", "02:67:00:00:30:01")
	o.sees(recipe(t, fabricPage, "dhcpctl device"), `through 10\.255\.0\.[12] \(vms\)`)

	t.Log("Both machines are reinstalled, and then get new cards.")
	reserved("vms", "02:67:00:00:20:01")
	reserved("metal", "02:67:00:00:30:01")
	job("update web1 --hardware")
	reserved("vms", "02:67:00:00:20:02")
	job("update db1")
	reserved("metal", "02:67:00:00:30:02")

	t.Log("A machine is rebuilt while a node is down.")
	r.must(r.Node(3).Kill())
	r.must(r.WaitDead(t.Context(), 1, 3))
	o.hasLeader()
	o.types("dhcpctl reservation update web1 --hardware 02:67:00:00:20:03")
	job("--without-node")
	reserved("vms", "02:67:00:00:20:03")

	// This comes last, because a release frees nothing within 3 s of a request that both leaves have relayed.
	t.Log("A released address is free at once.")
	r.must(first.client4.Release(t.Context()))
	o.sees("dhcpctl lease show "+first.address4, `released`)
	first.switchOff()
	third, err := r.AddHost(t.Context(), "", "ci", "")
	r.must(err)
	out, err := third.execConfined(t.Context(), "udhcpc", "-f", "-q", "-n", "-i", "eth0", "-s", "/bin/true",
		"-t", "30", "-T", "2", "-r", first.address4)
	r.must(err)
	o.finds(out, "(lease of "+first.address4+" obtained)")

	t.Log("The list of relay agents names the leaf of the pair that relay-trust lacks.")
	o.writes("fabric.yaml", strings.Replace(example, "10.255.0.0/24", "10.255.0.1", 1))
	job("config apply")
	o.sees(recipe(t, fabricPage, "relay list"), `relay-trust does not list 10\.255\.0\.2\b`)
}

// addLeaf adds a leaf with the gateway addresses that all leaves share, and starts the page's relay agents.
func (r *rig) addLeaf(i int) {
	ctx := r.t.Context()
	uplink := fmt.Sprint("10.67.0.", 100+i)
	loopback := fmt.Sprintf("10.255.0.%d/32", i)
	leaf, err := r.AddHost(ctx, "", Far, "") // The page has no use for eth0.
	r.must(err)
	r.must(r.plug(ctx, leaf, "up0", LAN, uplink+"/16"))
	r.must(r.plug(ctx, leaf, "lo1", Far, loopback))
	r.must(r.plug(ctx, leaf, "br10", "ci", "10.10.0.1/22"))
	r.must(r.plug(ctx, leaf, "br20", "vms", "10.20.0.1/24"))
	r.must(r.plug(ctx, leaf, "br30", "metal", "10.30.0.1/24"))
	_, err = leaf.Exec(ctx, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
	r.must(err)
	for _, n := range r.Nodes() {
		for _, route := range []string{loopback, "10.0.0.0/11"} {
			_, err := n.Exec(ctx, "ip", "route", "replace", route, "via", uplink)
			r.must(err)
		}
	}
	r.awaitLinkLocal(leaf, "up0", "br10", "br20", "br30")
	for line := range strings.Lines(recipe(r.t, fabricPage, "dhcrelay")) {
		_, err := leaf.startRelay(ctx, strings.Fields(line)[1:]...)
		r.must(err)
	}
}

// awaitLinkLocal waits until interfaces have their link-local addresses, without which ISC's programs exit.
func (r *rig) awaitLinkLocal(h *Host, interfaces ...string) {
	for _, name := range interfaces {
		r.must(Poll(r.t.Context(), "a link-local address on "+name, time.Minute, func(ctx context.Context) error {
			_, err := h.Exec(ctx, "sh", "-c", "ip -6 addr show dev "+name+" scope link | grep inet6")
			return err
		}))
	}
}

// fabricGuest is a machine that has an address of each IP version.
type fabricGuest struct {
	client4            *Client
	client6            *Client6
	address4, address6 string
}

// bootGuest boots a newly installed machine, which has a new DUID, and waits for its addresses. options are
// for udhcpc to send.
func (r *rig) bootGuest(vlan Link, card string, options ...string) (g fabricGuest) {
	r.t.Helper()
	ctx := r.t.Context()
	h, err := r.AddHost(ctx, "", vlan, "")
	r.must(err)
	_, err = h.Exec(ctx, "sh", "-c", "ip link set eth0 down && ip link set eth0 address "+card+" up")
	r.must(err)
	r.awaitLinkLocal(h, "eth0")

	// DHCPv6 comes first, because udhcpc removes the link-local address. Each client needs its own folder.
	h6 := *h
	h6.Name += "-6"
	g.client6, err = r.StartClient6(&h6, Dhclient, Address)
	r.must(err)
	r.must(Poll(ctx, "an IPv6 address for "+card, time.Minute, func(ctx context.Context) error {
		address, err := g.client6.Leased(ctx, "eth0")
		g.address6 = address.String()
		return err
	}))

	g.client4, err = r.StartClient(h, Udhcpc, 0, options...)
	r.must(err)
	bound, err := g.client4.Await(ctx, "bound", time.Minute)
	r.must(err)
	g.address4 = bound.Address
	return g
}

// switchOff stops the machine's clients, without a release.
func (g fabricGuest) switchOff() {
	g.client4.End()
	g.client6.End()
}
