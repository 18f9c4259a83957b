package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
)

const (
	// steadyTime is the default time for which the cluster must be healthy before the next node is stopped. The
	// nodes compare their states at least once in this time, and a node whose state differs reports it.
	steadyTime = 30 * time.Second
	// lagMax is the maximum number of log entries that a node may be behind. Some entries are always in transit.
	lagMax = 128
)

// clusterUpgradeStatus returns the command that shows the nodes' versions and the cluster's feature level.
func clusterUpgradeStatus(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the versions of the nodes, and the feature level",
		Long: `Show the version of each node, the feature level of the cluster, and whether finalize
can raise the level. The cluster uses only features that all its nodes support. The
command works without a quorum. -o wide adds the release that is installed on each node.`,
		Example: "  dhcpctl cluster upgrade status\n  dhcpctl cluster upgrade status -o json | jq .level_outlook",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			st, err := inv.Status(c)
			if err != nil {
				return err
			}
			return inv.Show(st, func(wide bool) error { return upgradeForPeople(inv, c, st, wide) })
		},
	}
}

// clusterUpgradeFinalize returns the command that raises the feature level.
func clusterUpgradeFinalize(inv *invocation.Invocation) *cobra.Command {
	var level uint32
	c := &cobra.Command{
		Use:   "finalize",
		Short: "Enable the features of the new release permanently",
		Long: `Raise the feature level of the cluster to the highest level that all nodes support. Run
this command after you have upgraded all nodes and are satisfied with the new release.
Until then, you can go back to the previous release. After this command, any node that
runs the previous release stops.

The command is refused if a node is not responding, if the nodes' replicated data differ,
or if the level cannot be raised. With --level, the command succeeds even if the cluster
is already at that level, so scripts can repeat it.`,
		Example: "  dhcpctl cluster upgrade finalize --dry-run\n  dhcpctl cluster upgrade finalize --yes",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			finalize := func(level uint32, validateOnly bool) (*adminv1.FinalizeUpgradeResponse, error) {
				return inv.API(c).FinalizeUpgrade(c.Context(),
					&adminv1.FinalizeUpgradeRequest{Level: level, ValidateOnly: validateOnly})
			}
			resp, err := finalize(level, true)
			if err != nil {
				return err
			}
			if resp.GetLevel() == resp.GetPreviousLevel() {
				return inv.Report(resp, "feature level is already %d", resp.GetLevel())
			}
			warn(inv, resp.GetWarnings())
			err = inv.Confirm(c, "Raise the feature level from %d to %d? This cannot be undone.",
				resp.GetPreviousLevel(), resp.GetLevel())
			if err != nil {
				return err
			}
			if !inv.DryRun {
				resp, err = finalize(resp.GetLevel(), false) // Raise it only to the confirmed level.
				if err != nil {
					return err
				}
			}
			return inv.Report(resp, "feature level raised from %d to %d", resp.GetPreviousLevel(), resp.GetLevel())
		},
	}
	c.Flags().Uint32Var(&level, "level", 0,
		"feature level to raise the cluster to (default: the highest that all nodes support)")
	return inv.Asks(c)
}

// upgradeForPeople prints the versions and feature levels in human-readable form.
func upgradeForPeople(inv *invocation.Invocation, c *cobra.Command, st *adminv1.GetStatusResponse, wide bool,
) error {
	var p output.Pairs
	p.Add("feature level", fmt.Sprint(st.GetLevel()))
	if common := st.GetLevelCommon(); common > st.GetLevel() {
		p.Add("finalize", fmt.Sprintf("would raise it to %d", common))
	} else {
		p.Add("finalize", "nothing to raise")
	}
	p.Add("details", st.GetLevelOutlook())
	if err := p.Print(inv.Out); err != nil {
		return err
	}
	fmt.Fprintln(inv.Out)
	table := output.Table{Columns: []string{"NODE", "VERSION", "SUPPORTS-LEVEL", "ALIVE", "+ID", "+INSTALLED"}}
	installed := map[string]string{}
	if wide {
		programs, _ := listPrograms(inv, c) // Viewers get no answer.
		for _, p := range programs {
			installed[p.GetNodeId()] = p.GetVersion()
		}
	}
	for _, n := range st.GetNodes() {
		table.Add(n.GetName(), output.OrNone(n.GetVersion()), n.GetLevel(), yesNo(n.GetAlive()), n.GetId(),
			output.OrNone(installed[n.GetId()]))
	}
	return table.Print(inv.Out, wide)
}

// clusterUpgradeWait returns the command that waits between two nodes of a rolling upgrade.
func clusterUpgradeWait(inv *invocation.Invocation) *cobra.Command {
	var s steadiness
	c := &cobra.Command{
		Use:   "wait",
		Short: "Wait until the next node can be upgraded",
		Long: `Wait until one more node can be stopped without affecting clients. Every node must be
running, be a voter and have the same replicated data. Every node except a witness must
serve its share of the clients, but a node may be drained if two other nodes serve. The
cluster must tolerate the loss of a node. No subnet may depend on one node, unless you
add --allow-subnet-outage. These conditions must hold under one leader for the duration
given with --steady. In a rolling upgrade, run this command before you upgrade each node.

The command shows what it is waiting for. It fails after the duration given with
--within, or at once if the nodes' replicated data differ.`,
		Example: "  dhcpctl cluster upgrade wait && ssh n2 'port67d check && systemctl restart port67'",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if s.steady < 0 || s.within < s.steady {
				return cli.Usagef(c, "--steady %v --within %v: --steady must not be negative, and --within must not be "+
					"shorter than --steady", s.steady, s.within)
			}
			ctx, stop := untilStopped(c)
			defer stop()
			st, err := awaitSteady(inv, ctx, c, s)
			if err != nil {
				return err
			}
			return inv.Report(st, "the next node can be upgraded")
		},
	}
	c.Flags().DurationVar(&s.steady, "steady", steadyTime, "how long all conditions must have been met")
	c.Flags().DurationVar(&s.within, "within", 10*time.Minute, "give up after this time")
	s.outageFlag(c)
	return c
}

// steadiness holds the conditions under which the next node may be stopped.
type steadiness struct {
	steady, within time.Duration
	allowOutage    bool   // of subnets that depend on one node
	restarting     string // the ID of the node that this command is restarting
	// more returns further obstacles. So does veto, which is expensive, and is therefore asked only when the
	// wait would end. Both may be nil.
	more, veto func(*adminv1.GetStatusResponse) []string
}

// outageFlag adds the flag that sets allowOutage.
func (s *steadiness) outageFlag(c *cobra.Command) {
	c.Flags().BoolVar(&s.allowOutage, "allow-subnet-outage", false,
		"continue even if a subnet depends on one node, and gets no answer while that node restarts")
}

// awaitSteady checks the cluster every second, until there has been no obstacle for the duration s.steady.
func awaitSteady(inv *invocation.Invocation, ctx context.Context, c *cobra.Command, s steadiness,
) (*adminv1.GetStatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, s.within)
	defer cancel()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var since time.Time
	var term uint64
	text, vetoed := "", false
	for {
		st, obstacles, err := findObstacles(inv, c, &s)
		switch code := status.Code(err); {
		case code == codes.Unavailable, code == codes.DeadlineExceeded:
			obstacles = []string{"no node answers"}
		case err != nil:
			return nil, err
		case s.more != nil:
			obstacles = append(obstacles, s.more(st)...)
		}
		if len(obstacles) > 0 || since.IsZero() || st.GetTerm() != term {
			since, term = time.Now(), st.GetTerm()
		}
		due := time.Since(since) >= s.steady
		if len(obstacles) == 0 && s.veto != nil && (due || vetoed) {
			obstacles = s.veto(st)
			if vetoed = len(obstacles) > 0; vetoed {
				since = time.Now()
			}
		}
		why := strings.Join(obstacles, "; ")
		if why == "" && due {
			return st, nil
		}
		if why == "" {
			why = "the cluster is healthy, but has not yet been stable for " + humanize.Duration(s.steady)
		}
		if why != text {
			fmt.Fprintln(inv.Err, "waiting:", why)
			text = why
		}
		select {
		case <-ctx.Done():
			return nil, errors.New("no node should be stopped now: " + why)
		case <-tick.C:
		}
	}
}

// findObstacles returns the reasons why no node should be stopped now, each with its remedy.
func findObstacles(inv *invocation.Invocation, c *cobra.Command, s *steadiness,
) (*adminv1.GetStatusResponse, []string, error) {
	st, err := inv.Status(c)
	if err != nil {
		return nil, nil, err
	}
	out := s.obstaclesIn(st)
	same, err := inv.API(c).CompareNodes(c.Context(), &adminv1.CompareNodesRequest{})
	if err != nil {
		return nil, nil, err
	}
	if same.GetDiverged() {
		return nil, nil, errors.New("do not upgrade more nodes: " + strings.Join(same.GetDifferences(), "; "))
	}
	if len(out) > 0 { // A node that is down or starting is also behind.
		return st, out, nil
	}
	return st, same.GetDifferences(), nil
}

// obstaclesIn returns the obstacles that the status of one node shows.
func (s *steadiness) obstaclesIn(st *adminv1.GetStatusResponse) []string {
	var out []string
	if !st.GetHasQuorum() {
		out = append(out, st.GetQuorumMargin())
	}
	for _, n := range st.GetNodes() {
		name := n.GetName()
		switch {
		case !n.GetAlive() && n.GetId() == s.restarting:
			out = append(out, "node "+name+": not responding yet after its restart")
		case !n.GetAlive():
			out = append(out, "node "+name+": not responding; start it, or remove it if it does not come back")
		case !checks.Sound(n):
			out = append(out, "node "+name+": "+n.GetTrouble())
		case n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEARNER:
			out = append(out, "node "+name+": has no vote yet")
		case checks.Spare(st.GetNodes(), n) && n.GetLag() <= lagMax:
		case n.GetDrained() && !checks.Spare(st.GetNodes(), n):
			out = append(out, "node "+name+": drained; give it clients again with dhcpctl node undrain "+name)
		case n.GetBuckets() == 0 && !n.GetDrained() && st.GetHasQuorum(): // A starting node sees no buckets.
			out = append(out, "node "+name+": has no clients yet")
		case n.GetLag() > lagMax:
			out = append(out, fmt.Sprintf("node %s: %d log entries behind", name, n.GetLag()))
		}
	}
	switch {
	case len(out) > 0:
		return out
	case len(st.GetCleanStops()) > 0:
		return obstaclesOfLosses(st.GetCleanStops(), s.allowOutage)
	case st.GetFailureTolerance() > 0:
		return obstaclesOfLosses(st.GetLosses(), s.allowOutage)
	case len(st.GetNodes()) > 2:
		return []string{"the cluster cannot tolerate the loss of a node yet; if this lasts, see dhcpctl status"}
	}
	return []string{"the cluster cannot tolerate the loss of a node: new clients get no address while one " +
		"is stopped; add more nodes, or upgrade at a quiet time without this check"}
}

// obstaclesOfLosses names the nodes whose restart clients would notice. allowOutage excuses a node on which
// some subnets depend, but never a node on which all new leases depend.
func obstaclesOfLosses(losses []*adminv1.Loss, allowOutage bool) (out []string) {
	for _, l := range losses {
		effect := "if node " + l.GetNode() + " is stopped, " + l.GetText()
		switch {
		case l.GetNode() == "":
		case l.GetRemedy() != "":
			return []string{effect + "; " + l.GetRemedy()}
		case l.GetQuorumLost():
			return []string{effect + "; let a second node serve clients, or restart the nodes by hand at a quiet time"}
		case len(l.GetSubnets()) > 0 && !allowOutage:
			out = append(out, effect)
		}
	}
	if len(out) > 0 {
		out = append(out, "connect a second node to these clients (see dhcpctl relay list), or accept the outage: "+
			"repeat this command with --allow-subnet-outage")
	}
	return out
}

// rollingRelease is the oldest release whose nodes can share a cluster with nodes of this release, and
// rollingLevel is its feature level.
const (
	rollingRelease = "1.2.0"
	rollingLevel   = 11
)

// oldNodesAdvice is the refusal to restart a cluster that has nodes before rollingRelease.
const oldNodesAdvice = `no node was restarted: a rolling upgrade needs release %[1]s or later, but %[2]s.
To upgrade without an interruption, install %[1]s on all nodes, and run these lines with its dhcpctl:
  dhcpctl cluster upgrade run
  dhcpctl cluster upgrade finalize
Then install the new release, and repeat the first line.
To upgrade in one step, with an interruption, create a backup, and install the new release on all nodes.
Then run each of these lines as root on all nodes, before you go on to the next line:
  port67d check
  systemctl stop port67
  systemctl start port67`

// rollout is one run of a rolling upgrade.
type rollout struct {
	inv *invocation.Invocation
	steadiness
	c       *cobra.Command
	program *adminv1.Program // installed on all nodes
	// restarted holds the IDs of the nodes that were restarted. It is nil unless all nodes are to be restarted,
	// whatever release they run.
	restarted map[string]bool
	latest    string // the ID of the last of these nodes
}

// clusterUpgradeRun returns the command that restarts all nodes with their installed programs.
func clusterUpgradeRun(inv *invocation.Invocation) *cobra.Command {
	r := &rollout{inv: inv}
	r.c = &cobra.Command{
		Use:   "run",
		Short: "Restart the nodes one at a time with the installed release",
		Long: `Restart the nodes one at a time, so that they run the release that is installed on their
machines. Install the package on all nodes first: the cluster never distributes programs.
To go back, install the older package, and run this command again. If a node runs a
release before 1.2.0, the command restarts nothing, and prints the steps for that upgrade.

Nothing is restarted unless all nodes were started by systemd and have the same release
installed. That release must support the cluster's feature level and accept the node
files. Before each restart, the command waits for the conditions of dhcpctl cluster
upgrade wait, and for the leader's consent. Witnesses come first, and the leader last.
The command stops at the first problem. Repeat it to continue.

While a node restarts, one in several thousand new clients may be refused the address that
it was offered. Such a client starts again with a DISCOVER.`,
		Example: "  dhcpctl cluster upgrade run --dry-run\n  dhcpctl cluster upgrade run",
		Args:    cli.Exactly(),
		RunE:    func(*cobra.Command, []string) error { return r.begin() },
	}
	r.flags()
	return inv.Changes(r.c)
}

func (r *rollout) flags() {
	r.c.Flags().DurationVar(&r.steady, "steady", steadyTime,
		"how long the cluster must be healthy before and after each restart")
	r.c.Flags().DurationVar(&r.within, "within", 10*time.Minute, "give up after this time for one node")
	r.outageFlag(r.c)
}

func (r *rollout) begin() error {
	if r.steady < 0 || r.within <= r.steady {
		return cli.Usagef(r.c, "--steady must not be negative, and --within must be longer than --steady")
	}
	ctx, stop := untilStopped(r.c)
	defer stop()
	err := r.run(ctx)
	if err != nil && ctx.Err() != nil && r.restarted != nil {
		return errors.New("interrupted: restart the remaining nodes one by one, or begin again")
	} else if err != nil && ctx.Err() != nil {
		return errors.New("interrupted: repeat the command to continue")
	}
	return err
}

func (r *rollout) run(ctx context.Context) error {
	st, err := r.inv.Status(r.c)
	if err != nil {
		return err
	}
	if err := refuseOldNodes(st); err != nil {
		return err
	}
	programs, err := listPrograms(r.inv, r.c)
	// A node may still be restarting after an interrupted run, and only a running node can be checked.
	if !r.inv.DryRun && slices.ContainsFunc(programs,
		func(p *adminv1.Program) bool { return p.GetVersion() == "" }) {
		if st, err = r.await(ctx, nil); err != nil {
			return err
		}
		programs, err = listPrograms(r.inv, r.c)
	}
	if err := cmp.Or(err, r.check(programs)); err != nil {
		return err
	}
	version, left := r.program.GetVersion(), r.outdated(st)
	switch {
	case len(left) == 0:
		return r.inv.Report(st, "all nodes already run the installed release %s", version)
	case r.inv.DryRun:
		why := r.obstaclesIn(st)
		if len(why) == 0 {
			why = r.leaderRefusal(st)
		}
		if len(why) > 0 {
			fmt.Fprintln(r.inv.Err, "would wait:", strings.Join(why, "; "))
		}
		return r.inv.Report(st, "would restart %s with %s, in this order",
			humanize.Commas(left, (*adminv1.Node).GetName), version)
	}
	if st, err = r.await(ctx, nil); err != nil {
		return err
	}
	for left = r.outdated(st); len(left) > 0; left = r.outdated(st) {
		if st, err = r.restart(ctx, left[0], st); err != nil {
			return err
		}
	}
	if r.restarted != nil {
		return r.inv.Report(st, "all nodes were restarted, and run %s", version)
	}
	if st.GetLevelCommon() > st.GetLevel() {
		return r.inv.Report(st, "all nodes run %s; when you are satisfied: dhcpctl cluster upgrade finalize",
			version)
	}
	return r.inv.Report(st, "all nodes run %s", version)
}

// refuseOldNodes returns the way forward if a node runs a release before rollingRelease.
func refuseOldNodes(st *adminv1.GetStatusResponse) error {
	var old []string
	for _, n := range st.GetNodes() {
		if n.GetLevel() < rollingLevel {
			old = append(old, n.GetName()+" runs "+cmp.Or(n.GetVersion(), "an older release"))
		}
	}
	if len(old) == 0 {
		return nil
	}
	return fmt.Errorf(oldNodesAdvice, rollingRelease, humanize.List(old, "and"))
}

// check sets r.program, unless an installed program has a problem or is too old, or the programs differ.
func (r *rollout) check(programs []*adminv1.Program) error {
	var problems []string
	for _, p := range programs {
		if p.GetProblem() == "" {
			r.program = cmp.Or(r.program, p)
		}
		switch name := "node " + p.GetNodeName(); {
		case p.GetProblem() != "":
			problems = append(problems, name+": "+p.GetProblem())
		case p.GetLevel() < rollingLevel:
			problems = append(problems, fmt.Sprintf("%s has %s installed, which is too old for a rolling restart: "+
				"install %s or later", name, p.GetVersion(), rollingRelease))
		case p.GetVersion() != r.program.GetVersion():
			problems = append(problems, fmt.Sprintf("%s has %s installed, but %s has %s: install the same release",
				name, p.GetVersion(), r.program.GetNodeName(), r.program.GetVersion()))
		}
	}
	if len(problems) > 0 {
		return errors.New("no node was restarted:\n  " + strings.Join(problems, "\n  "))
	}
	return nil
}

// outdated returns the nodes that still need a restart, in the order of their restarts.
func (r *rollout) outdated(st *adminv1.GetStatusResponse) []*adminv1.Node {
	rank := func(n *adminv1.Node) int {
		return slices.Index([]bool{n.GetId() == st.GetLeaderId(), n.GetSelf(), !n.GetWitness(), true}, true)
	}
	left := slices.DeleteFunc(slices.Clone(st.GetNodes()), func(n *adminv1.Node) bool {
		return r.program != nil && n.GetVersion() == r.program.GetVersion() &&
			(r.restarted == nil || r.restarted[n.GetId()])
	})
	slices.SortStableFunc(left, func(a, b *adminv1.Node) int { return cmp.Compare(rank(b), rank(a)) })
	return left
}

// await waits until the cluster is steady, and the leader would restart the next node. more may be nil.
func (r *rollout) await(ctx context.Context, more func(*adminv1.GetStatusResponse) []string,
) (*adminv1.GetStatusResponse, error) {
	s := r.steadiness
	s.more, s.veto = more, r.leaderRefusal
	return awaitSteady(r.inv, ctx, r.c, s)
}

// leaderRefusal returns why the leader would not restart the next node now. The leader asks each node, so it
// can know of an obstacle before the status shows it. The restart itself reports all other errors.
//
// The leader refuses while any node is still stopping. So the question also proves a restart that does not
// change the release, and is asked once more after the last node.
func (r *rollout) leaderRefusal(st *adminv1.GetStatusResponse) []string {
	next := r.latest
	if left := r.outdated(st); len(left) > 0 {
		next = left[0].GetId()
	}
	if r.program == nil || next == "" {
		return nil
	}
	_, err := restartNode(r.inv, r.c, next, true)
	switch status.Code(err) {
	case codes.FailedPrecondition, codes.Unavailable, codes.DeadlineExceeded:
		return []string{status.Convert(err).Message()}
	default:
		return nil
	}
}

// restart restarts one node, and returns the status when the cluster is steady again.
func (r *rollout) restart(ctx context.Context, n *adminv1.Node, st *adminv1.GetStatusResponse,
) (*adminv1.GetStatusResponse, error) {
	name, version := n.GetName(), r.program.GetVersion()
	lacked, err := bootAlarms(r.inv, r.c)
	if err != nil {
		return nil, err
	}
	// If the answer is lost, the node may be restarting. The wait shows that only by a new release.
	_, err = restartNode(r.inv, r.c, n.GetId(), false)
	if err != nil && (status.Code(err) != codes.Unavailable || r.restarted != nil) {
		return nil, err
	}
	if r.restarted != nil {
		r.restarted[n.GetId()], r.latest = true, n.GetId()
	}
	warnOfOutage(r.inv, st, name)
	fmt.Fprintf(r.inv.Err, "%s: restarting\n", name)
	r.restarting = n.GetId()
	st, err = r.await(ctx, func(st *adminv1.GetStatusResponse) []string {
		if slices.ContainsFunc(r.outdated(st), func(o *adminv1.Node) bool { return o.GetId() == n.GetId() }) {
			return []string{"node " + name + " does not run " + version + " yet"}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("stopped after the restart of node %s: %w\nRead the log of %[1]s. To go back, "+
			"install %[3]s on all nodes, wait until %[1]s runs, and repeat this command", name, err, n.GetVersion())
	}
	r.restarting = ""
	fmt.Fprintf(r.inv.Err, "%s: restarted, runs %s; steady for %s\n", name, version, humanize.Duration(r.steady))
	return st, r.stillBoots(name, lacked)
}

// stillBoots returns an error if the restart of a node has raised an alarm about boot files, so that the
// other nodes keep serving theirs. lacked holds the earlier alarms.
func (r *rollout) stillBoots(name string, lacked []*adminv1.Alarm) error {
	lacking, err := bootAlarms(r.inv, r.c)
	for _, a := range lacking {
		if !slices.ContainsFunc(lacked, func(b *adminv1.Alarm) bool { return b.GetSubject() == a.GetSubject() }) {
			return fmt.Errorf("stopped after the restart of node %s: %s\nCheck the other nodes for the same "+
				"fault, and repeat this command", name, alarmWithRemedy(a))
		}
	}
	return err
}

// listPrograms returns the installed programs of all nodes.
func listPrograms(inv *invocation.Invocation, c *cobra.Command) ([]*adminv1.Program, error) {
	resp, err := inv.API(c).ListPrograms(c.Context(), &adminv1.ListProgramsRequest{})
	return resp.GetPrograms(), err
}

// warnOfOutage names the subnets that get no answer while a node is stopped.
func warnOfOutage(inv *invocation.Invocation, st *adminv1.GetStatusResponse, name string) {
	for _, l := range st.GetLosses() { // A clean stop leaves the same subnets without an answer.
		if l.GetNode() == name && len(l.GetSubnets()) > 0 {
			fmt.Fprintf(inv.Err, "warning: while node %s is stopped, %s\n", name, l.GetText())
		}
	}
}

func restartNode(inv *invocation.Invocation, c *cobra.Command, node string, validateOnly bool,
) (*adminv1.RestartNodeResponse, error) {
	return inv.APIWithin(c, invocation.WaitLong).RestartNode(c.Context(),
		&adminv1.RestartNodeRequest{Node: node, ValidateOnly: validateOnly})
}

// nodeRestart returns the command that restarts one node.
func nodeRestart(inv *invocation.Invocation) *cobra.Command {
	r, all := &rollout{inv: inv, restarted: map[string]bool{}}, false
	r.c = &cobra.Command{
		Use:   "restart [NODE]",
		Short: "Restart a node if the cluster can spare it, or all nodes one by one",
		Long: `Restart a node: it hands over its clients and exits, and systemd starts the installed
program. The command is refused if that program does not accept the node file, if another
node is not responding or stopping, or if the quorum needs this node. The command does not
wait until the node is back.

--all restarts all nodes one at a time, with the checks, the waits and the order of dhcpctl
cluster upgrade run. Use it after you have changed the node files.`,
		Example: "  dhcpctl node restart n2 && dhcpctl cluster upgrade wait\n  dhcpctl node restart --all",
		Args: func(c *cobra.Command, args []string) error {
			if all {
				return cli.Exactly()(c, args)
			}
			return cli.Exactly("NODE")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if all {
				return r.begin()
			}
			st, err := inv.Status(c)
			if err != nil {
				return err
			}
			resp, err := restartNode(inv, c, args[0], inv.DryRun)
			if err != nil {
				return err
			}
			warnOfOutage(inv, st, resp.GetNode().GetName())
			return inv.Report(resp, "restart of node %s begun", resp.GetNode().GetName())
		},
	}
	r.c.Flags().BoolVar(&all, "all", false, "restart all nodes, one at a time")
	r.flags()
	cli.Requires(r.c.Flags(), "steady", "all")
	cli.Requires(r.c.Flags(), "within", "all")
	return inv.Changes(r.c)
}
