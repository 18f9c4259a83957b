//go:build lab

package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/ops/load"
	"port67/storage"
)

// Golden files show that a new release reads old data. They do not show that an old node survives the
// entries, snapshots and messages of a new one. So the lab builds the last release and upgrades three nodes
// under load. On the way it kills a leader, and tries the keys of all higher levels and a forced deletion,
// under an old and under a new leader. Then it downgrades every node on the new release's data. The test thus
// fails if anything new is written before its feature level. The new build claims an additional feature
// level, so there is always a level to raise.
//
// .ci/release names the version, commit and feature level of each earlier release, newest first, because a
// clone may lack tags.
//
// Releases before the last one are upgraded with all nodes stopped: the test follows the steps that "upgrade
// run" prints, and checks the leases and the feature levels. "make upgrades" starts from every such release.

// At full size, the test has more clients, and the cluster stays mixed for longer.
//
//lab:long
//lab:quick
func TestUpgrade_P16_FromTheLastRelease(t *testing.T) {
	if !full() {
		upgradeFrom(t, releases(t)[0], 15, 40*time.Second)
		return
	}
	upgradeFrom(t, releases(t)[0], 50, 2*time.Minute) // An upgrade may pause for a long time between two nodes.
}

// An older release is upgraded with all nodes stopped. The sample is one of the older releases. The commit under
// test is the seed that chooses the release, so a run can be repeated.
//
//lab:heavy
func TestUpgrade_P16_FromOlderReleases(t *testing.T) {
	older := releases(t)[1:]
	if !full() {
		head, _ := git(t, "rev-parse", "HEAD") // Without a repository, the seed is constant.
		older = older[int(crc32.ChecksumIEEE([]byte(head))%uint32(len(older))):][:1]
	}
	for _, from := range older {
		t.Run(fmt.Sprint("level", from.level), func(t *testing.T) {
			t.Parallel()
			upgradeStopped(t, from)
		})
	}
}

// upgradeStopped follows the steps that upgrade run prints when it refuses a rolling upgrade. The cluster must
// keep its leases, serve clients at the old feature level, and refuse later features until it is finalized.
func upgradeStopped(t *testing.T, from release) {
	ctx, now := t.Context(), nextRelease(t)
	r := newRig(t, Options{Daemon: from.build(t), IPv6: true}, load.Options{
		NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)},
	})
	r.bound(r.load.Add(load.Group{Clients: 50, Rate: 15}), 50)
	held := r.load.Checker().Held(r.load.Now())

	_, err := r.Ctl(ctx, 2, "cluster", "upgrade", "run")
	var refusal *CtlError
	if !errors.As(err, &refusal) || refusal.Code != 1 || !strings.Contains(refusal.Text, "no node was restarted") {
		t.Fatalf("got %v, want a refusal before the first restart", err)
	}
	_, steps, found := strings.Cut(refusal.Text, "next line:\n")
	if !found {
		t.Fatalf("got %s, want the steps for all nodes", refusal.Text)
	}
	for line := range strings.Lines(steps) {
		for _, n := range r.Nodes() {
			n.Daemon = now
			r.must(playStep(ctx, n, strings.TrimSpace(line)))
		}
	}
	for _, n := range r.Nodes() {
		r.must(r.WaitServing(ctx, n.Index))
	}
	r.says(1, "cluster upgrade status", `(?s)(99\.0\.0.*){3}`)
	r.steady(2)
	r.allThere(r.leader(), held)

	crowd := r.load.Add(load.Group{Clients: 40_000, Rate: 15, Plan: load.Plan{RenewAfter: 10 * time.Second}})
	r.bound(crowd, 50)
	refusals := r.tryLaterFeatures(from.level, 1)
	r.finalize(from, crowd)
	r.allAnswered("an upgrade with all nodes stopped", crowd.Report())
	r.allThere(r.leader(), r.load.Checker().Held(r.load.Now()))
	t.Logf("FIGURE upgrade from level %d with all nodes stopped: %d leases kept, %d uses of later features refused",
		from.level, len(held), refusals)
}

// playStep runs a command of the upgrade steps on a node. The lab stands in for systemd.
func playStep(ctx context.Context, n *Node, command string) error {
	switch command {
	case "port67d check":
		_, err := n.Exec(ctx, n.Daemon, "check", "--node", n.NodeFile())
		return err
	case "systemctl stop port67":
		return n.Terminate(ctx)
	case "systemctl start port67":
		return n.Start()
	}
	return fmt.Errorf("the test does not know the step %q", command)
}

// upgradeFrom upgrades a cluster from the last release to this source, node by node and under load. The
// features of higher levels are refused, and all nodes can go back, until the feature level is raised. rate
// is the number of new clients per second, and pause is the time for which the cluster stays mixed.
func upgradeFrom(t *testing.T, from release, rate int, pause time.Duration) {
	before, now := from.build(t), nextRelease(t)
	r := newRig(t, Options{Daemon: before, IPv6: true}, load.Options{
		// Send to all nodes, because a message to a single node is lost while that node is stopped.
		NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)},
	})
	for _, n := range r.Nodes() {
		// The new release simulates a higher feature level, even if no feature needs one yet, and takes
		// snapshots early.
		r.must(n.Break(`{"Level": 99, "SnapshotEntries": 100}`))
	}
	crowd := r.load.Add(load.Group{Clients: 40_000, Rate: rate, Plan: load.Plan{RenewAfter: 10 * time.Second}})
	r.bound(crowd, 50)

	r.exchange(1, now)
	r.exchange(2, now)
	leader := r.leader()
	r.must(r.Node(leader).Kill())
	r.bound(crowd, crowd.Bound()+100)
	r.restart(leader)
	refusals := r.tryLaterFeatures(from.level, 3) // The old release leads.
	refusals += r.tryLaterFeatures(from.level, 1)
	r.pass(pause)
	r.exchange(3, now)
	refusals += r.tryLaterFeatures(from.level, 2)

	// Roll all nodes back, on data that the new release has written.
	for _, n := range r.Nodes() {
		r.must(r.snapshot(n.Index))
		r.exchange(n.Index, before)
		if log := n.Log(); strings.Contains(log, "failed to restore snapshot") {
			t.Errorf("%s, set back, cannot read its snapshots:\n%s", n.Name, log)
		}
		if n.Index == 1 {
			r.steady(2)
			r.refused(fmt.Sprintf("held back at level %d of 99 by n1 (", from.level),
				"cluster", "upgrade", "finalize", "--yes")
		}
	}
	r.bound(crowd, crowd.Bound()+100)
	for _, n := range r.Nodes() {
		r.exchange(n.Index, now)
	}

	r.finalize(from, crowd)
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
	t.Logf("FIGURE upgrade from level %d, back and up again: %d clients bound, %d uses of later features refused",
		from.level, crowd.Bound(), refusals)
}

// finalize raises the feature level as the doctor advises, and then uses the keys of all levels.
func (r *rig) finalize(from release, crowd *load.Crowd) {
	r.t.Helper()
	r.steady(2)
	finalize := r.at(2).sees("dhcpctl doctor", `run (dhcpctl cluster upgrade [a-z]+)`)
	newest := slices.MaxFunc(laterKeys(), func(a, b laterKey) int { return cmp.Compare(a.level, b.level) })
	if newest.level > from.level {
		r.at(2).sees("dhcpctl config apply --yes "+r.fileWith(newest), finalize)
	}
	r.at(2).types(finalize)
	for _, k := range laterKeys() {
		_, err := r.Ctl(r.t.Context(), 2, "config", "apply", r.fileWith(k), "--yes")
		r.must(err)
	}
	r.withIPv6(r.fileWith(laterKey{3, upgradeIPv6}), crowd)
}

// upgradeIPv6 has the subnets that an operator adds to rigConfig after the upgrade.
const upgradeIPv6 = `  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::/64
      - {range: 2001:db8:6700::/40, length: 56}
`

// withIPv6 applies a configuration with IPv6 subnets after the feature level is raised. Hundreds of routers arrive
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

// release is an earlier release, as listed in .ci/release.
type release struct {
	version, commit string
	level           uint32
}

// releases returns the earlier releases, the last one first. Every earlier feature level must have a release.
func releases(t *testing.T) (list []release) {
	t.Helper()
	text, err := os.ReadFile("../../.ci/release")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var r release
		if _, err := fmt.Sscan(line, &r.version, &r.commit, &r.level); err != nil {
			t.Fatalf(".ci/release: %v; each line has the version, the commit and the feature level of a release", err)
		}
		list = append(list, r)
	}
	for level := uint32(1); level < storage.Level; level++ {
		if !slices.ContainsFunc(list, func(r release) bool { return r.level == level }) {
			t.Fatalf(".ci/release has no release of feature level %d", level)
		}
	}
	return list
}

func git(t *testing.T, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	return run(ctx, "git", append([]string{"-c", "safe.directory=*", "-C", "../.."}, args...)...)
}

// build builds port67d of the release.
func (r release) build(t *testing.T) (daemon string) { return r.program(t, "port67d") }

// program builds a program of the release, once for all tests. If the clone has no history and cannot fetch
// the commit, the test is skipped.
func (r release) program(t *testing.T, name string) (path string) {
	t.Helper()
	path = filepath.Join(os.Getenv(programsVariable), name+"-"+r.version)
	if err := createOnce(path, func() error {
		// With the compiler settings of nextRelease, unchanged packages come from the build cache.
		_, err := run(t.Context(), "env", "CGO_ENABLED=0", lessCollection, "go", "build", "-C", r.source(t),
			"-trimpath", "-buildvcs=false", "-tags=grpcnotrace", "-ldflags=-w -X main.release="+r.version,
			"-o", path+".new", "./cmd/"+name)
		if err != nil {
			return err
		}
		return os.Rename(path+".new", path)
	}); err != nil {
		t.Fatal(err)
	}
	return path
}

// source returns a folder with the source of the release.
func (r release) source(t *testing.T) (source string) {
	t.Helper()
	version, commit := r.version, r.commit
	source = t.TempDir()
	if _, missing := git(t, "cat-file", "-e", commit+"^{commit}"); missing != nil {
		if out, err := git(t, "rev-parse", "--is-shallow-repository"); err == nil && strings.TrimSpace(out) == "false" {
			t.Fatalf(".ci/release names %s, which is no commit of this history", commit)
		}
		if _, err := git(t, "fetch", "--quiet", "--no-tags", "--depth=1", "origin", commit); err != nil {
			t.Skipf("this clone has no history, so the test cannot build release %s", version)
		}
	}
	archive := filepath.Join(source, "source.tar")
	if _, err := git(t, "archive", "-o", archive, commit); err != nil {
		t.Fatal(err)
	}
	if _, err := run(t.Context(), "tar", "-xf", archive, "-C", source); err != nil {
		t.Fatal(err)
	}
	return source
}

// nextRelease builds port67d of this source as release 99.0.0, once for all tests.
func nextRelease(t *testing.T) (daemon string) {
	t.Helper()
	daemon = filepath.Join(os.Getenv(programsVariable), "port67d-99.0.0")
	flags := []string{"-buildvcs=false", "-tags=faults,grpcnotrace", linkFlags + " -X main.release=99.0.0"}
	if err := createOnce(daemon, func() error { return buildProgram(t.Context(), "port67d", daemon, flags) }); err != nil {
		t.Fatal(err)
	}
	return daemon
}
