//go:build lab

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// identityConfig is the configuration for testing client identity with real clients. %s is the match mode.
const identityConfig = `subnets:
  - prefix: 10.67.0.0/16
    pools: [10.67.1.0-10.67.1.99]
    identity: {match: %s}
`

// A machine that boots with three different identifiers gets one address, and a container that shares its
// hardware address gets a separate address. Cloned machines are detected, and are treated as separate clients
// if the configuration says so. The clients are udhcpc.
func TestIdentity_V4_082_V4_085_W_024_W_040(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	l, err := New(ctx, Options{Config: fmt.Sprintf(identityConfig, "strict"), Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	var machines [2]*Host
	for i := range machines {
		if machines[i], err = l.AddHost(ctx, "", LAN, ""); err != nil {
			t.Fatal(err)
		}
	}
	script := filepath.Join(l.Dir(), "tell")
	if err := os.WriteFile(script, []byte("#!/bin/sh\n[ \"$1\" != bound ] || echo \"got $ip\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	// obtain returns the address that machine i gets with an identifier and a vendor class. The lease is not
	// released.
	obtain := func(i int, id, vendor string) string {
		t.Helper()
		out, err := machines[i].execConfined(ctx, "udhcpc", "-f", "-q", "-n", "-i", "eth0", "-s", script, "-t", "8", "-T", "1",
			"-C", "-x", "0x3d:"+id, "-V", vendor)
		_, after, found := strings.Cut(out, "got ")
		if err != nil || !found {
			t.Fatalf("udhcpc -x 0x3d:%s: %v\n%s", id, err, out)
		}
		a, _, _ := strings.Cut(after, "\n")
		// Wait until all nodes know the lease. A real machine boots slowly enough for that.
		for _, n := range l.Nodes() {
			if _, err := l.Ctl(ctx, n.Index, "lease", "show", a); err != nil {
				t.Fatal(err)
			}
		}
		return a
	}
	rom := obtain(0, "00112233", "PXEClient:Arch:00007:UNDI:003016")
	ipxe := obtain(0, "01aabbccddee00", "PXEClient:Arch:00007:UNDI:003010")
	system := obtain(0, "ff00000001aabbcc", "Linux")
	if rom != ipxe || ipxe != system {
		t.Errorf("W-024: PXE has %s, iPXE %s, the system %s; want one address", rom, ipxe, system)
	}
	if container := obtain(0, "ffcccccccc", "Linux"); container == system {
		t.Errorf("P1: a container has the address of its host, %s", container)
	}
	if again := obtain(0, "ff00000001aabbcc", "Linux"); again != system {
		t.Errorf("the system has %s, had %s", again, system)
	}
	const copied = "ff0000000200ab11"
	for range 3 {
		if a, b := obtain(0, copied, "Linux"), obtain(1, copied, "Linux"); a != b {
			t.Errorf("V4-080: one identifier has %s and %s", a, b)
		}
	}
	noticed := false
	for _, n := range l.Nodes() {
		noticed = noticed || strings.Contains(n.Log(), "several machines use the same client identifier") &&
			strings.Contains(n.Log(), "id:"+copied)
	}
	if !noticed {
		t.Error("V4-085: no node has noticed the copies")
	}
	file := filepath.Join(l.Dir(), "apart.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, identityConfig, "distinct-by-mac"), 0o600); err != nil {
		t.Fatal(err)
	}
	held := obtain(1, copied, "Linux")
	if _, err := l.Ctl(ctx, 1, "config", "apply", "--yes", file); err != nil {
		t.Fatal(err)
	}
	if a, b := obtain(0, copied, "Linux"), obtain(1, copied, "Linux"); a == b || b != held {
		t.Errorf("W-040: copies have %s and %s; want two addresses, and that of the one heard last still %s", a, b, held)
	}
	out, err := l.Ctl(ctx, 1, "subnet", "show", "10.67.0.0/16")
	if err != nil || !strings.Contains(out, "distinct-by-mac") {
		t.Errorf("subnet show: %v\n%s", err, out)
	}
}

// Two clones that ignore pings, and renew one lease in turn, are reported by every node, also after a
// restart. The report ends when the operator follows its remedy.
func TestIdentity_V4_085_SharedAddress(t *testing.T) {
	r := newBareRig(t, Options{Config: fmt.Sprintf(identityConfig, "strict")})
	ctx := t.Context()
	var clones [2]*Client
	var hardware [2]string
	var address string
	for i := range clones {
		h, err := r.AddHost(ctx, "", LAN, "")
		r.must(err)
		_, err = h.Exec(ctx, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all")
		r.must(err)
		link, err := h.Exec(ctx, "ip", "-brief", "link", "show", "eth0")
		r.must(err)
		hardware[i] = strings.Fields(link)[2]
		clones[i], err = r.StartClient(h, Udhcpc, 0, "0x3d:ff0000000200ab11")
		r.must(err)
		_, err = clones[i].Await(ctx, "bound", time.Minute)
		r.must(err)
		address = r.at(1).sees("dhcpctl lease list", `(10\.67\.1\.\d+) .*`+hardware[i])
	}
	r.at(1).sees("dhcpctl doctor", `ok +addresses`) // One change may be a new network card.
	// The reply to a unicast renewal may reach the other clone, so the clones renew until there is an effect.
	renewUntil := func(command, pattern string, who ...*Client) {
		t.Helper()
		r.must(Poll(ctx, command, time.Minute, func(context.Context) error {
			for _, c := range who {
				r.must(c.Renew())
			}
			if out, _ := r.at(1).try(command); !regexp.MustCompile(pattern).MatchString(out) {
				return fmt.Errorf("no %q in:\n%s", pattern, out)
			}
			return nil
		}))
	}
	finding := "two machines use " + address + ": " + min(hardware[0], hardware[1]) + " and " + max(hardware[0], hardware[1])
	renewUntil("dhcpctl doctor", finding, clones[0])
	r.must(r.Node(2).Terminate(ctx))
	r.restart(2)
	for _, n := range r.Nodes() {
		t.Log(r.at(n.Index).sees("dhcpctl doctor", `(warning +addresses +`+finding+`.*\n.*)`))
		if text, err := n.Metrics(ctx); !strings.Contains(text, `port67_shared_addresses{kind="clones"} 1`) {
			t.Errorf("%s does not count the shared address: %v", n.Name, err)
		}
	}
	o := r.at(2)
	t.Log(o.sees("timeout 2 dhcpctl events", `(.*shared address `+address+`.*)`))
	for _, name := range []string{address, hardware[0], hardware[1], "id:ff0000000200ab11"} {
		o.sees("dhcpctl device "+name, `\A`+finding)
	}
	setting := o.sees("dhcpctl device "+address, "set `(identity: .*?)`")
	file := filepath.Join(r.Dir(), "apart.yaml")
	r.must(os.WriteFile(file, []byte(strings.Replace(identityConfig, "identity: {match: %s}", setting, 1)), 0o600))
	o.types("dhcpctl config apply " + file)
	renewUntil("dhcpctl doctor", `ok +addresses`, clones[:]...)
	t.Log(o.sees("dhcpctl lease list", `(?s)bound.*bound`))
}

// A second machine has taken over a reserved lease. The remedy gives the address back to the first machine.
func TestIdentity_P18_TakeoverIsUndone(t *testing.T) {
	const config = `subnets: [{prefix: 10.67.0.0/16, reservations: [{client-id: [%s], address: 10.67.0.100}]}]`
	r := newBareRig(t, Options{Nodes: 1, Config: fmt.Sprintf(config, `"hex:00aa01", "hex:00aa02"`)})
	ctx, o := t.Context(), r.at(1)
	var hosts [2]*Host
	boot := func(i int) *Client {
		c, err := r.StartClient(hosts[i], Udhcpc, 0, fmt.Sprint("0x3d:00aa0", i+1))
		r.must(err)
		_, err = c.Await(ctx, "bound", time.Minute)
		r.must(err)
		return c
	}
	for i := range hosts {
		var err error
		hosts[i], err = r.AddHost(ctx, "", LAN, "")
		r.must(err)
	}
	first, second := boot(0), boot(1)
	r.must(Poll(ctx, "the report", time.Minute, func(context.Context) error {
		r.must(first.Renew())
		if out, _ := o.try("dhcpctl doctor"); !strings.Contains(out, "two machines have used 10.67.0.100") {
			return fmt.Errorf("no report in:\n%s", out)
		}
		return nil
	}))
	remedy := o.sees("dhcpctl device 10.67.0.100", "run `(dhcpctl lease delete .*?)`")
	first.End()
	second.End()
	o.types(remedy + " --yes")
	boot(0)
	o.sees("dhcpctl lease show 10.67.0.100", "00aa01")
	o.sees("dhcpctl doctor", `ok +addresses`)
}
