//go:build lab

package lab

import (
	"cmp"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"port67/ops/load"
)

// restartScript starts a node again whenever it exits, as systemd does. The node ends with the script.
const restartScript = `export NOTIFY_SOCKET=$2
while :; do setpriv --pdeathsig KILL "$0" run --node "$1"; sleep 0.5; done`

// install replaces the program of nodes, as a package does.
func (r *rig) install(program string, nodes ...*Node) {
	r.t.Helper()
	for _, n := range nodes {
		path := filepath.Join(n.Dir, "port67d")
		r.must(errors.Join(os.Symlink(program, path+".new"), os.Rename(path+".new", path)))
	}
}

// supervised returns a cluster under load whose nodes run this source under restartScript. unsupervised is
// the expected refusal of a restart before that.
func supervised(t *testing.T, o Options, unsupervised string) (*rig, *load.Crowd) {
	nodes := []int{1, 2, 3}[:cmp.Or(o.Nodes, 3)]
	r := newRig(t, o, load.Options{NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", nodes...)}})
	r.must(r.build(t.Context()))
	r.refused(unsupervised, "node", "restart", r.Node(len(nodes)).Name)
	socket := filepath.Join(r.Node(1).Dir, "notify")
	manager, err := net.ListenPacket("unixgram", socket)
	r.must(err)
	t.Cleanup(func() { _ = manager.Close() })
	go func() {
		for err := error(nil); err == nil; {
			_, _, err = manager.ReadFrom(make([]byte, 100))
		}
	}()
	for _, n := range r.Nodes() {
		r.must(n.Terminate(t.Context()))
		r.install(nextRelease(t), n)
		r.must(n.start("sh", "-c", restartScript, filepath.Join(n.Dir, "port67d"), n.NodeFile(), socket))
		r.must(r.WaitServing(t.Context(), n.Index))
	}
	r.steady(2)
	crowd := r.load.Add(load.Group{Clients: 40_000, Rate: 20, Plan: load.Plan{RenewAfter: 5 * time.Second}})
	r.bound(crowd, 20)
	return r, crowd
}

// rollsOut runs the upgrade through n2, and checks that no node runs the release gone afterwards.
func (r *rig) rollsOut(crowd *load.Crowd, gone string) {
	r.t.Helper()
	out, err := r.Ctl(r.t.Context(), 2, "cluster", "upgrade", "run", "--steady", "1s", "--within", "2m")
	r.must(err)
	status, err := r.Ctl(r.t.Context(), 1, "cluster", "upgrade", "status")
	if err != nil || strings.Contains(status, gone) {
		r.t.Errorf("%v:\n%s\nwant no node with %s", err, status, gone)
	}
	r.allAnswered("upgrade run", crowd.Report())
	r.allThere(r.leader(), r.load.Checker().Held(r.load.Now()))
	r.t.Logf("FIGURE upgrade run: %s; %d clients bound", strings.TrimSpace(out), crowd.Bound())
}

func TestUpgradeRun_UnderLoad(t *testing.T) {
	r, crowd := supervised(t, Options{}, "systemd did not start it")
	ctx, run := t.Context(), []string{"cluster", "upgrade", "run", "--steady", "1s"}
	r.install(r.opts.Daemon, r.Node(1))
	r.refused("install the same release", run...)
	r.install(r.opts.Daemon, r.Nodes()...)

	file := r.Node(3).NodeFile()
	good := readFile(t, file)
	r.must(os.WriteFile(file, []byte(good+"colour: red\n"), 0o600))
	r.refused("colour", run...)
	r.refused("colour", "node", "restart", "n3")
	r.must(os.WriteFile(file, []byte(good), 0o600))

	t.Log("A program passes the checks, but exits at once.")
	broken := filepath.Join(t.TempDir(), "broken")
	r.must(os.WriteFile(broken, []byte("#!/bin/sh\n[ $1 != run ] && exec "+r.opts.Daemon+` "$@"`), 0o700))
	r.install(broken, r.Nodes()...)
	r.refused("To go back, install v99.0.0", append(run, "--within", "15s")...)
	r.refused("not responding", "node", "restart", "n2")
	r.install(r.opts.Daemon, r.Nodes()...)
	r.steady(2)

	t.Log("Of two restarts at the same time, one is refused.")
	results := make(chan error)
	for _, i := range []int{1, 3} {
		go func() {
			_, err := r.Ctl(ctx, i, "node", "restart", r.Node(i).Name)
			results <- err
		}()
	}
	if first, second := <-results, <-results; (first == nil) == (second == nil) {
		t.Errorf("got %v and %v, want one refusal", first, second)
	}
	r.rollsOut(crowd, "v99.0.0") // It waits for the node that is still restarting.
}

func TestRestartAll_UnderLoad(t *testing.T) {
	r, crowd := supervised(t, Options{}, "systemd did not start it")
	daemon := func(n *Node) string {
		pid, err := n.Exec(t.Context(), "pgrep", "--parent", strconv.Itoa(n.PID()))
		r.must(err)
		return pid
	}
	var before []string
	for _, n := range r.Nodes() {
		before = append(before, daemon(n))
	}
	_, err := r.Ctl(t.Context(), 2, "node", "restart", "--all", "--steady", "1s", "--within", "2m")
	r.must(err)
	for i, n := range r.Nodes() {
		if daemon(n) == before[i] {
			t.Errorf("%s still runs as process %s", n.Name, before[i])
		}
	}
	r.allAnswered("node restart --all", crowd.Report())
}

func TestUpgradeRun_BackToTheLastRelease(t *testing.T) {
	before := releases(t)[0].build(t)
	r, crowd := supervised(t, Options{Daemon: before}, "systemd did not start it")
	_, err := r.Ctl(t.Context(), 1, "cluster", "transfer", "n1")
	r.must(err)
	r.install(before, r.Nodes()...)
	r.rollsOut(crowd, "v99.0.0")
}
