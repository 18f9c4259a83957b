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

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// rollingRelease is the oldest release whose nodes can share a cluster with nodes of this release, and
// rollingLevel is its feature level.
const (
	rollingRelease = "1.1.0"
	rollingLevel   = 10
)

// oldNodesAdvice is the refusal to restart a cluster that has nodes before rollingRelease.
const oldNodesAdvice = `no node was restarted: a rolling upgrade needs release %[1]s or later, but %[2]s.
To upgrade without an interruption, install %[1]s on all nodes, and run this with its dhcpctl:
  dhcpctl cluster upgrade run
Then install the new release, and repeat the command.
To upgrade in one step, with an interruption, create a backup, and install the new release on all nodes.
Then run each of these lines as root on all nodes, before you go on to the next line:
  port67d check
  systemctl stop port67
  systemctl start port67`

// rollout is one run of a rolling upgrade.
type rollout struct {
	*tool
	steadiness
	c       *cobra.Command
	program *adminv1.Program // installed on all nodes
	// restarted holds the IDs of the nodes that were restarted. It is nil unless all nodes are to be restarted,
	// whatever release they run.
	restarted map[string]bool
	latest    string // the ID of the last of these nodes
}

// clusterUpgradeRun returns the command that restarts all nodes with their installed programs.
func (t *tool) clusterUpgradeRun() *cobra.Command {
	r := &rollout{tool: t}
	r.c = &cobra.Command{
		Use:   "run",
		Short: "Restart the nodes one at a time with the installed release",
		Long: `Restart the nodes one at a time, so that they run the release that is installed on their
machines. Install the package on all nodes first: the cluster never distributes programs.
To go back, install the older package, and run this command again. If a node runs a
release before 1.1.0, the command restarts nothing, and prints the steps for that upgrade.

Nothing is restarted unless all nodes were started by systemd and have the same release
installed, which supports the feature level and accepts their node files. Before each
restart, the command waits like dhcpctl cluster upgrade wait, and until the leader agrees.
Witnesses come first, and the leader last. The command stops at the first problem. Repeat
it to continue.`,
		Example: "  dhcpctl cluster upgrade run --dry-run\n  dhcpctl cluster upgrade run",
		Args:    exactly(),
		RunE:    func(*cobra.Command, []string) error { return r.begin() },
	}
	r.flags()
	return t.changes(r.c)
}

func (r *rollout) flags() {
	r.c.Flags().DurationVar(&r.steady, "steady", steadyTime,
		"how long the cluster must be healthy before and after each restart")
	r.c.Flags().DurationVar(&r.within, "within", 10*time.Minute, "give up after this time for one node")
	r.outageFlag(r.c)
}

func (r *rollout) begin() error {
	if r.steady < 0 || r.within <= r.steady {
		return usagef(r.c, "--steady must not be negative, and --within must be longer than --steady")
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
	st, err := r.status(r.c)
	if err != nil {
		return err
	}
	if err := refuseOldNodes(st); err != nil {
		return err
	}
	programs, err := r.programs(r.c)
	// A node may still be restarting after an interrupted run, and only a running node can be checked.
	if !r.dryRun && slices.ContainsFunc(programs,
		func(p *adminv1.Program) bool { return p.GetVersion() == "" }) {
		if st, err = r.await(ctx, nil); err != nil {
			return err
		}
		programs, err = r.programs(r.c)
	}
	if err := cmp.Or(err, r.check(programs)); err != nil {
		return err
	}
	version, left := r.program.GetVersion(), r.outdated(st)
	switch {
	case len(left) == 0:
		return r.report(st, "all nodes already run the installed release %s", version)
	case r.dryRun:
		why := r.obstaclesIn(st)
		if len(why) == 0 {
			why = r.leaderRefusal(st)
		}
		if len(why) > 0 {
			fmt.Fprintln(r.err, "would wait:", strings.Join(why, "; "))
		}
		return r.report(st, "would restart %s with %s, in this order",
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
		return r.report(st, "all nodes were restarted, and run %s", version)
	}
	if st.GetLevelCommon() > st.GetLevel() {
		return r.report(st, "all nodes run %s; when you are satisfied: dhcpctl cluster upgrade finalize", version)
	}
	return r.report(st, "all nodes run %s", version)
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
	return r.awaitSteady(ctx, r.c, s)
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
	_, err := r.restartNode(r.c, next, true)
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
	lacked, err := r.bootAlarms(r.c)
	if err != nil {
		return nil, err
	}
	// If the answer is lost, the node may be restarting. The wait shows that only by a new release.
	_, err = r.restartNode(r.c, n.GetId(), false)
	if err != nil && (status.Code(err) != codes.Unavailable || r.restarted != nil) {
		return nil, err
	}
	if r.restarted != nil {
		r.restarted[n.GetId()], r.latest = true, n.GetId()
	}
	r.warnOfOutage(st, name)
	fmt.Fprintf(r.err, "%s: restarting\n", name)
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
	fmt.Fprintf(r.err, "%s: restarted, runs %s; steady for %s\n", name, version, shortSpan(r.steady))
	return st, r.stillBoots(name, lacked)
}

// stillBoots returns an error if the restart of a node has raised an alarm about boot files, so that the
// other nodes keep serving theirs. lacked holds the earlier alarms.
func (r *rollout) stillBoots(name string, lacked []*adminv1.Alarm) error {
	lacking, err := r.bootAlarms(r.c)
	for _, a := range lacking {
		if !slices.ContainsFunc(lacked, func(b *adminv1.Alarm) bool { return b.GetSubject() == a.GetSubject() }) {
			return fmt.Errorf("stopped after the restart of node %s: %s\nCheck the other nodes for the same "+
				"fault, and repeat this command", name, alarmWithRemedy(a))
		}
	}
	return err
}

// programs returns the installed programs of all nodes.
func (t *tool) programs(c *cobra.Command) ([]*adminv1.Program, error) {
	resp, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
		adminv1.ClusterServiceClient.ListPrograms, &adminv1.ListProgramsRequest{})
	return resp.GetPrograms(), err
}

// warnOfOutage names the subnets that get no answer while a node is stopped.
func (t *tool) warnOfOutage(st *adminv1.GetStatusResponse, name string) {
	for _, l := range st.GetLosses() { // A clean stop leaves the same subnets without an answer.
		if l.GetNode() == name && len(l.GetSubnets()) > 0 {
			fmt.Fprintf(t.err, "warning: while node %s is stopped, %s\n", name, l.GetText())
		}
	}
}

func (t *tool) restartNode(c *cobra.Command, node string, validateOnly bool,
) (*adminv1.RestartNodeResponse, error) {
	return call(t, c, waitLong, adminv1.NewClusterServiceClient, adminv1.ClusterServiceClient.RestartNode,
		&adminv1.RestartNodeRequest{Node: node, ValidateOnly: validateOnly})
}

// nodeRestart returns the command that restarts one node.
func (t *tool) nodeRestart() *cobra.Command {
	r, all := &rollout{tool: t, restarted: map[string]bool{}}, false
	r.c = &cobra.Command{
		Use:   "restart [NODE]",
		Short: "Restart a node if the cluster can spare it, or all nodes one by one",
		Long: `Restart a node: it hands over its clients and exits, and systemd starts the installed
program. The command is refused if that program does not accept the node file, if another
node is not responding or stopping, or if the quorum needs it. It does not wait for the node.

--all restarts all nodes one at a time, with the checks, the waits and the order of dhcpctl
cluster upgrade run. Use it after you have changed the node files.`,
		Example: "  dhcpctl node restart n2 && dhcpctl cluster upgrade wait\n  dhcpctl node restart --all",
		Args: func(c *cobra.Command, args []string) error {
			if all {
				return exactly()(c, args)
			}
			return exactly("NODE")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if all {
				return r.begin()
			}
			st, err := t.status(c)
			if err != nil {
				return err
			}
			resp, err := t.restartNode(c, args[0], t.dryRun)
			if err != nil {
				return err
			}
			t.warnOfOutage(st, resp.GetNode().GetName())
			return t.report(resp, "restart of node %s begun", resp.GetNode().GetName())
		},
	}
	r.c.Flags().BoolVar(&all, "all", false, "restart all nodes, one at a time")
	r.flags()
	return t.changes(r.c)
}
