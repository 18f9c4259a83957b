//go:build lab

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/ops/load"
)

// startWithHosts starts a node with its own /etc/hosts, and with resolvers that never answer.
func (r *rig) startWithHosts(n *Node, hosts string) {
	r.t.Helper()
	etc := filepath.Join(n.Dir, "etc")
	r.must(os.MkdirAll(etc, 0o755))
	r.must(os.WriteFile(filepath.Join(etc, "hosts"), []byte(hosts), 0o644))
	r.must(os.WriteFile(filepath.Join(etc, "resolv.conf"), []byte("nameserver 10.67.0.53\nnameserver 10.67.0.54\n"), 0o644))
	r.must(n.start("unshare", "--mount", "sh", "-ec", `mount --bind "$0" /etc; exec "$@"`, etc, r.opts.Daemon, "run",
		"--node", n.NodeFile(), "--peer-advertise", n.Name+".example.org:6701"))
}

// The nodes know each other by name, and no resolver answers after a power cut.
func TestHalfDead_L1_Resolvers(t *testing.T) {
	r := newPartialRig(t, Options{})
	hosts := ""
	for _, n := range r.Nodes() {
		hosts += n.Addr + " " + n.Name + ".example.org\n"
	}
	restartAll := func(hosts string) {
		for _, n := range r.Nodes() {
			r.must(n.Kill())
		}
		for _, n := range r.Nodes() {
			r.startWithHosts(n, hosts)
		}
	}
	restartAll(hosts)
	r.says(1, "node list -o wide", `(?s)(n\d.example.org:6701.*){3}`)
	r.steady(1)
	restartAll(hosts) // Existing connections would not look up any name.
	for _, n := range r.Nodes() {
		r.must(Poll(t.Context(), n.Name+" saves addresses", time.Minute, func(context.Context) error {
			b, err := os.ReadFile(filepath.Join(n.Data(), "addresses"))
			if err == nil && strings.Count(string(b), "example.org") < 2 {
				err = fmt.Errorf("it has %q", b)
			}
			return err
		}))
	}
	restartAll("")
	t.Logf("FIGURE a power cut without resolvers: longest wait of a new client %v", r.longestWait("no resolver", 1))
	r.must(r.Node(3).Kill())
	r.must(os.Remove(filepath.Join(r.Node(3).Data(), "addresses")))
	r.startWithHosts(r.Node(3), "")
	for i := 1; i <= 3; i++ {
		r.says(i, "cluster status", `n1.example.org does not resolve on n3`)
	}
}

// During an upgrade, nobody can call the leader, and one follower still runs the last release.
func TestHalfDead_L1_MixedCluster(t *testing.T) {
	r := newRig(t, Options{Daemon: releases(t)[0].build(t)}, load.Options{NoUnicast: true, Relays: []load.Relay{
		via("10.70.0.1", 1, 2, 3), via("10.70.0.2", 2, 3),
	}})
	r.exchange(1, nextRelease(t))
	r.exchange(2, nextRelease(t))
	r.steady(1)
	r.says(1, "cluster transfer n1", `leader is n1`)
	r.pass(5 * time.Second)
	r.must(r.Cut(t.Context(), 1, Cut{What: Calls, In: true}))
	t.Logf("FIGURE the peer port of an upgraded leader is closed: longest wait of a new client %v", r.longestWait("mixed", 1))
	r.must(r.Heal(t.Context(), 1))
	r.steady(1)
	r.must(r.Cut(t.Context(), 3, Cut{What: Calls, In: true}))
	r.says(1, "cluster status", `n1 and n2 cannot call n3 on port 6701`)
}
