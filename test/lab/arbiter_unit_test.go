//go:build lab

package lab

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"port67/ops/load"
)

const arbiterZone = `$TTL 60
@ SOA ns.example.org. hostmaster.example.org. 1 3600 600 86400 0
@ NS ns.example.org.
`

const arbiterNamed = `options { directory "DIR"; pid-file none; listen-on { 10.67.0.51; }; listen-on-v6 { none; };
	recursion no; dnssec-validation no; notify no; session-keyfile "DIR/session"; };
controls { };
include "DIR/key";
zone "arbiter.example.org" { type primary; file "zone"; update-policy { grant port67-arbiter zonesub TXT; }; };
zone "fixed.example.org" { type primary; file "fixed"; };
`

// dnsCommand is the packaged command for DNS on one machine.
type dnsCommand struct{ operator }

func (c dnsCommand) Swap(_ context.Context, cluster, from, to string) (string, error) {
	out, err := c.try(fmt.Sprintf("/usr/share/port67/arbiter-dns %s '%s' '%s'", cluster, from, to))
	return strings.TrimSpace(out), err
}

// TestArbiter_DNS runs the packaged command for DNS against BIND: by itself, in port67d check, and for a pair
// under the packaged unit.
//
//lab:heavy
func TestArbiter_DNS(t *testing.T) {
	r := newRig(t, Options{Nodes: 2, Members: -1}, load.Options{Relays: []load.Relay{via("10.70.0.1", 2)}})
	dir := t.TempDir()
	key, err := run(t.Context(), "tsig-keygen", "port67-arbiter")
	r.must(err)
	for name, text := range map[string]string{
		"conf": strings.ReplaceAll(arbiterNamed, "DIR", dir), "key": key, "zone": arbiterZone, "fixed": arbiterZone,
	} {
		r.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	h, err := r.AddHost(t.Context(), "bind", LAN, "10.67.0.51/16")
	r.must(err)
	named, err := h.StartBackground("named", "-g", "-c", dir+"/conf")
	r.must(err)
	t.Cleanup(named.Kill)
	nodes := []operator{r.withSystemd(1), r.withSystemd(2)}
	pair := arbiterPair{cluster: "trial"}
	for i, o := range nodes {
		o.types("dpkg --install port67.deb")
		o.writes(unitNodeFile, fmt.Sprintf("name: %s\ninterfaces: [eth0]\npeer: {listen: '%s:6701'}\n"+
			"allow-slow-disk: on\narbiter: {command: /usr/share/port67/arbiter-dns}\n", o.node.Name, o.node.Addr))
		o.writes("/etc/port67/arbiter-dns.conf",
			"server=10.67.0.51\nzone=arbiter.example.org\nkey=/etc/port67/arbiter-dns.key\n")
		o.writes("key", strings.TrimSpace(key)+"\n")
		o.types("install -m 640 -g port67 key /etc/port67/arbiter-dns.key")
		o.sees(unitCheck, `^\S+: good\nexit 0`)
		pair.nodes[i] = dnsCommand{o}
	}
	pair.want(t, 0, "ticket", "ticket-0", "")
	pair.race(t, 20)
	pair.want(t, 1, "", "ticket", pair.stored)

	t.Log("A check makes the server write, so that it fails on a full disk.")
	before, err := os.ReadFile(dir + "/zone.jnl")
	r.must(err)
	pair.want(t, 0, pair.stored, pair.stored, pair.stored)
	if after, _ := os.ReadFile(dir + "/zone.jnl"); bytes.Equal(after, before) {
		t.Error("the journal of the zone is unchanged, want a new entry")
	}

	first := nodes[0]
	for change, want := range map[string]string{
		"sed -i s/=arbiter/=fixed/ *.conf":                  "REFUSED",
		"sed -i s/=arbiter/=other/ *.conf":                  "NOTAUTH",
		"tsig-keygen port67-arbiter >arbiter-dns.key":       "BADSIG",
		"chmod 600 arbiter-dns.key":                         "permission denied",
		"cp -p *.key /tmp; sed -i s,etc/port67,tmp, *.conf": "not found", // The unit has a /tmp of its own.
	} {
		first.types("cp -a /etc/port67 good && cd /etc/port67 && " + change)
		first.sees(unitCheck, `warning: arbiter: .*`+want+`.*\n.*good\nexit 0`)
		first.types("cp -a good/. /etc/port67 && rm -r good")
	}

	t.Log("A pair follows the page, and then loses its leader.")
	for _, o := range nodes {
		o.types("sed -i /^arbiter/d " + unitNodeFile + "; rm /etc/port67/arbiter-dns.*")
	}
	first.writes("dhcp.yaml", rigConfig)
	first.types("port67d init --config dhcp.yaml && systemctl enable --now port67")
	first.hasLeader()
	nodes[1].joins(first.types("dhcpctl cluster token"))
	first.types("dhcpctl cluster upgrade wait")
	for _, o := range nodes {
		o.types(o.blockOf("two-machines.md", "arbiter: {command"))
	}
	nodes[1].sees("dhcpctl status", survives)
	first.types("ip link set eth0 down")
	nodes[1].sees("dhcpctl status", `n2 took over automatically at`)
	nodes[1].servesNewClient()
}
