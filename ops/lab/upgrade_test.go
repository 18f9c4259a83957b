//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/ops/load"
)

// TestUpgrade_P16_FromTheLastRelease upgrades a cluster from the last release to this source, node by node
// and under load. A rollback is possible until the feature level is raised, but not afterwards.
func TestUpgrade_P16_FromTheLastRelease(t *testing.T) {
	before, now := lastRelease(t), filepath.Join(t.TempDir(), "port67d")
	buildDaemon(t, "../..", now, "-tags", "faults,grpcnotrace", "-ldflags", "-w -X main.release=99.0.0")
	r := newRig(t, Options{Daemon: before, IPv6: true}, load.Options{
		// Send to all nodes, because a message to a single node is lost while that node is stopped.
		NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)},
	})
	for _, n := range r.Nodes() {
		r.forgetsOffers.Store(addrOf(n.Index), true)
		// The new release simulates a higher feature level, even if no feature needs one yet, and takes
		// snapshots early.
		r.must(n.Break(`{"Level": 99, "SnapshotEntries": 100}`))
	}
	ipv6 := filepath.Join(r.Dir(), "ipv6.yaml")
	r.must(os.WriteFile(ipv6, []byte(rigConfig+upgradeIPv6), 0o600))
	crowd := r.load.Add(load.Group{Clients: 40_000, Rate: 50, Plan: load.Plan{RenewAfter: 10 * time.Second}})
	r.bound(crowd, 50)

	r.exchange(1, now)
	r.exchange(2, now)
	leader := r.leader()
	r.must(r.Node(leader).Kill())
	r.bound(crowd, crowd.Bound()+100)
	r.restart(leader)
	r.pass(2 * time.Minute) // An upgrade may pause for a long time between two nodes.
	r.exchange(3, now)

	// Roll n1 back to the last release, on data that the new release has written.
	r.must(r.snapshot(1))
	r.exchange(1, before)
	if log := r.Node(1).Log(); strings.Contains(log, "failed to restore snapshot") {
		t.Errorf("n1, set back, cannot read its snapshots:\n%s", log)
	}
	r.steady(2)
	r.refused("held back at level 1 of 99 by n1 (", "cluster", "upgrade", "finalize", "--yes")
	r.exchange(1, now)

	r.steady(2)
	r.withoutIPv6(ipv6)
	finalize := r.at(2).sees("dhcpctl doctor", `run (dhcpctl cluster upgrade [a-z]+)`)
	r.at(2).sees("dhcpctl config apply --yes "+ipv6, finalize)
	r.at(2).types(finalize)
	r.withIPv6(ipv6, crowd)
	r.must(Poll(t.Context(), "no way back", 10*time.Second, func(context.Context) error {
		for _, n := range r.Nodes() {
			if b, err := os.ReadFile(filepath.Join(n.Data(), "format")); err != nil || string(b) != "port67 data 99\n" {
				return fmt.Errorf("format of %s: %q, %v", n.Name, b, err)
			}
		}
		return nil
	}))
	r.tooOld(1, before)
	r.restart(1)
	r.steady(1)
	r.allAnswered("an upgrade", crowd.Report())
	r.allThere(r.leader(), r.load.Checker().Held(r.load.Now()))
}

// upgradeIPv6 has the subnets that an operator adds to rigConfig after the upgrade.
const upgradeIPv6 = `  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::/64
      - {range: 2001:db8:6700::/40, length: 56}
`

// withoutIPv6 checks that a configuration with IPv6 subnets is refused, that the error names the required
// command, and that the current configuration stays in force.
func (r *rig) withoutIPv6(file string) {
	r.t.Helper()
	history := func() string {
		out, err := r.Ctl(r.t.Context(), 1, "config", "history")
		r.must(err)
		return out
	}
	was := history()
	r.refused("dhcpctl cluster upgrade finalize", "config", "apply", file, "--yes")
	if now := history(); now != was {
		r.t.Errorf("a configuration was refused, and the history is\n%s, not\n%s", now, was)
	}
}

// withIPv6 applies the same configuration right after the feature level is raised. Hundreds of routers arrive
// at once and each get an address and a prefix, while DHCPv4 clients keep arriving.
func (r *rig) withIPv6(file string, others *load.Crowd) {
	r.t.Helper()
	_, err := r.Ctl(r.t.Context(), 2, "config", "apply", file, "--yes")
	r.must(err)
	routers := newCrowd6(r.t, r.Lab)
	ctx, cancel := context.WithCancel(r.t.Context())
	silent := make(chan struct{})
	go func() { routers.run(ctx, 200); close(silent) }()
	before := others.Bound()
	routers.awaitBound(r.t, 500)
	routers.awaitRenewed(r.t, time.Since(routers.start), 1)
	r.bound(others, before+100)
	cancel()
	<-silent
	for _, f := range routers.first() {
		r.t.Error(f)
	}
	r.t.Logf("FIGURE upgrade: %d routers and %d clients of DHCPv4 got their first lease together", routers.bound(),
		others.Bound()-before)
}

// exchange stops a node as soon as the cluster can do without it, and restarts it with another binary on the
// same data.
func (r *rig) exchange(i int, daemon string) {
	r.t.Helper()
	r.steady(i)
	r.must(r.Node(i).Terminate(r.t.Context()))
	r.Node(i).Daemon = daemon
	r.forgetsOffers.Delete(addrOf(i))
	if daemon == r.opts.Daemon { // The lab was created with the last release.
		r.forgetsOffers.Store(addrOf(i), true)
	}
	r.restart(i)
}

// refused checks that a dhcpctl command on n2 is refused with an error that contains why.
func (r *rig) refused(why string, args ...string) {
	r.t.Helper()
	_, err := r.Ctl(r.t.Context(), 2, args...)
	var refusal *CtlError
	if !errors.As(err, &refusal) || refusal.Code != 1 || !strings.Contains(refusal.Text, why) {
		r.t.Errorf("dhcpctl %q: %v, want %q", args, err, why)
	}
}

// snapshot waits until node i has taken a snapshot.
func (r *rig) snapshot(i int) error {
	folder := filepath.Join(r.Node(i).Data(), "snapshots")
	return Poll(r.t.Context(), "a snapshot", time.Minute, func(context.Context) error {
		taken, err := filepath.Glob(filepath.Join(folder, "*", "state.bin"))
		if err == nil && len(taken) == 0 {
			err = errors.New("none in " + folder)
		}
		return err
	})
}

// tooOld stops node i and starts a release that cannot read the node's data. The release must report the
// problem and leave the data unchanged.
func (r *rig) tooOld(i int, daemon string) {
	r.t.Helper()
	n := r.Node(i)
	r.must(n.Terminate(r.t.Context()))
	sum := func() string {
		out, err := n.Exec(r.t.Context(), "sh", "-c", `tar --sort=name -cC "$0" . | sha256sum`, n.Data())
		r.must(err)
		return out
	}
	was := sum()
	out, err := n.Exec(r.t.Context(), daemon, "run", "--node", n.NodeFile())
	if err == nil || !strings.Contains(out, "format") || !strings.Contains(out, "run the release") {
		r.t.Errorf("the release before, on data that it cannot read: %v, %s", err, out)
	}
	if sum() != was {
		r.t.Errorf("the release before has changed the data folder of %s", n.Name)
	}
}

// lastRelease builds port67d of the last release, whose version and commit are listed in .ci/release. If the
// clone has no history and cannot fetch the commit, lastRelease builds this source instead, and the test
// counts as skipped unless it fails.
func lastRelease(t *testing.T) (daemon string) {
	t.Helper()
	const root = "../.."
	named, err := os.ReadFile(root + "/.ci/release")
	if err != nil {
		t.Fatal(err)
	}
	var version, commit string
	if _, err := fmt.Sscan(string(named), &version, &commit); err != nil {
		t.Fatalf(".ci/release: %v; it wants the version and the commit of the last release", err)
	}
	daemon = filepath.Join(t.TempDir(), "port67d-"+version)
	source := t.TempDir()
	git := func(args ...string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		return run(ctx, "git", append([]string{"-c", "safe.directory=*", "-C", root}, args...)...)
	}
	if _, missing := git("cat-file", "-e", commit+"^{commit}"); missing != nil {
		if out, err := git("rev-parse", "--is-shallow-repository"); err == nil && strings.TrimSpace(out) == "false" {
			t.Fatalf(".ci/release names %s, which is no commit of this history", commit)
		}
		if _, err := git("fetch", "--quiet", "--no-tags", "--depth=1", "origin", commit); err != nil {
			t.Cleanup(func() {
				t.Skipf("this clone has no history, so the test has upgraded the source to itself, not from %s", version)
			})
			source = root
		}
	}
	if source != root {
		archive := filepath.Join(source, "source.tar")
		if _, err := git("archive", "-o", archive, commit); err != nil {
			t.Fatal(err)
		}
		if _, err := run(t.Context(), "tar", "-xf", archive, "-C", source); err != nil {
			t.Fatal(err)
		}
	}
	buildDaemon(t, source, daemon, "-tags", "grpcnotrace", "-ldflags", "-w -X main.release="+version)
	return daemon
}

func buildDaemon(t *testing.T, source, daemon string, flags ...string) {
	t.Helper()
	args := append([]string{"build", "-C", source, "-trimpath", "-buildvcs=false", "-o", daemon}, flags...)
	if _, err := run(t.Context(), "go", append(args, "./cmd/port67d")...); err != nil {
		t.Fatal(err)
	}
}
