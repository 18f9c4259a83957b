package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
)

const (
	// steadyTime is the default time for which the cluster must be healthy before the next node is stopped. The
	// nodes compare their states at least once in this time, and a node whose state differs reports it.
	steadyTime = 30 * time.Second
	// lagMax is the maximum number of log entries that a node may be behind. Some entries are always in transit.
	lagMax = 128
	// recordsLevel is the first feature level that stores new reservations outside the configuration file.
	recordsLevel = feature.Records
)

// clusterUpgradeStatus returns the command that shows the nodes' versions and the cluster's feature level.
func (t *tool) clusterUpgradeStatus() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the versions of the nodes, and the feature level",
		Long: `Show the version of each node, the feature level of the cluster, and whether finalize
can raise the level. The cluster uses only features that all its nodes support. The
command works without a quorum. -o wide adds the release that is installed on each node.`,
		Example: "  dhcpctl cluster upgrade status\n  dhcpctl cluster upgrade status -o json | jq .level_outlook",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			st, err := t.status(c)
			if err != nil {
				return err
			}
			return t.show(st, func(wide bool) error { return t.upgradeForPeople(c, st, wide) })
		},
	}
}

// clusterUpgradeFinalize returns the command that raises the feature level.
func (t *tool) clusterUpgradeFinalize() *cobra.Command {
	var level uint32
	c := &cobra.Command{
		Use:   "finalize",
		Short: "Enable the features of the new release permanently",
		Long: `Raise the feature level of the cluster to the highest level that all nodes support. Run
this command after you have upgraded all nodes and are satisfied with the new release.
Until then, you can go back to the previous release. Afterwards, nodes that run the
previous release stop.

The command is refused if a node is not responding, if the nodes' states differ, or if the
level cannot be raised. With --level, the command succeeds even if the cluster is
already at that level, so scripts can repeat it.`,
		Example: "  dhcpctl cluster upgrade finalize --dry-run\n  dhcpctl cluster upgrade finalize --yes",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			finalize := func(level uint32, validateOnly bool) (*adminv1.FinalizeUpgradeResponse, error) {
				return call(t, c, waitDefault, adminv1.NewClusterServiceClient,
					adminv1.ClusterServiceClient.FinalizeUpgrade,
					&adminv1.FinalizeUpgradeRequest{Level: level, ValidateOnly: validateOnly})
			}
			resp, err := finalize(level, true)
			if err != nil {
				return err
			}
			if resp.GetLevel() == resp.GetPreviousLevel() {
				return t.report(resp, "feature level is already %d", resp.GetLevel())
			}
			if resp.GetPreviousLevel() < recordsLevel && resp.GetLevel() >= recordsLevel {
				fmt.Fprintln(t.err, "note: after this step, reservations that you add with commands, the console or "+
					"the API are stored outside the configuration file. config show does not list these reservations, "+
					"and config rollback does not restore them. For an inventory, use dhcpctl reservation list.")
			}
			t.warn(resp.GetWarnings())
			err = t.confirm(c, "Raise the feature level from %d to %d? This cannot be undone.",
				resp.GetPreviousLevel(), resp.GetLevel())
			if err != nil {
				return err
			}
			if !t.dryRun {
				resp, err = finalize(resp.GetLevel(), false) // Raise it only to the confirmed level.
				if err != nil {
					return err
				}
			}
			return t.report(resp, "feature level raised from %d to %d", resp.GetPreviousLevel(), resp.GetLevel())
		},
	}
	c.Flags().Uint32Var(&level, "level", 0,
		"feature level to raise the cluster to (default: the highest that all nodes support)")
	return t.asks(c)
}

// upgradeForPeople prints the versions and feature levels in human-readable form.
func (t *tool) upgradeForPeople(c *cobra.Command, st *adminv1.GetStatusResponse, wide bool) error {
	var p pairs
	p.add("feature level", fmt.Sprint(st.GetLevel()))
	if common := st.GetLevelCommon(); common > st.GetLevel() {
		p.add("finalize", fmt.Sprintf("would raise it to %d", common))
	} else {
		p.add("finalize", "nothing to raise")
	}
	p.add("details", st.GetLevelOutlook())
	if err := p.print(t.out); err != nil {
		return err
	}
	fmt.Fprintln(t.out)
	table := columns{names: []string{"NODE", "VERSION", "SUPPORTS-LEVEL", "ALIVE", "+ID", "+INSTALLED"}}
	installed := map[string]string{}
	if wide {
		programs, _ := t.programs(c) // Viewers get no answer.
		for _, p := range programs {
			installed[p.GetNodeId()] = p.GetVersion()
		}
	}
	for _, n := range st.GetNodes() {
		table.add(n.GetName(), orNone(n.GetVersion()), n.GetLevel(), yesNo(n.GetAlive()), n.GetId(),
			orNone(installed[n.GetId()]))
	}
	return table.print(t.out, wide)
}

// clusterUpgradeWait returns the command that waits between two nodes of a rolling upgrade.
func (t *tool) clusterUpgradeWait() *cobra.Command {
	var s steadiness
	c := &cobra.Command{
		Use:   "wait",
		Short: "Wait until the next node can be upgraded",
		Long: `Wait until one more node can be stopped without affecting clients. Every node must be
running, be a voter and have the same state. It must serve its share of the clients,
unless it is a witness, or is drained while two other nodes serve. The cluster must
tolerate the loss of a node. No subnet may depend on one node, unless you add
--allow-subnet-outage. These conditions must hold under one leader for the duration given
with --steady. In a rolling upgrade, run this command before you upgrade each node.

The command shows what it is waiting for. It fails after the duration given with
--within, or at once if the nodes' states differ.`,
		Example: "  dhcpctl cluster upgrade wait && ssh n2 'port67d check && systemctl restart port67'",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if s.steady < 0 || s.within < s.steady {
				return usagef(c, "--steady %v --within %v: --steady must not be negative, and --within must not be "+
					"shorter than --steady", s.steady, s.within)
			}
			ctx, stop := untilStopped(c)
			defer stop()
			st, err := t.awaitSteady(ctx, c, s)
			if err != nil {
				return err
			}
			return t.report(st, "the next node can be upgraded")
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
func (t *tool) awaitSteady(ctx context.Context, c *cobra.Command, s steadiness,
) (*adminv1.GetStatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, s.within)
	defer cancel()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var since time.Time
	var term uint64
	said, vetoed := "", false
	for {
		st, obstacles, err := t.obstacles(c, &s)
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
			why = "the cluster is healthy, but has not yet been stable for " + shortSpan(s.steady)
		}
		if why != said {
			fmt.Fprintln(t.err, "waiting:", why)
			said = why
		}
		select {
		case <-ctx.Done():
			return nil, errors.New("no node should be stopped now: " + why)
		case <-tick.C:
		}
	}
}

// obstacles returns the reasons why no node should be stopped now, each with its remedy.
func (t *tool) obstacles(c *cobra.Command, s *steadiness) (*adminv1.GetStatusResponse, []string, error) {
	st, err := t.status(c)
	if err != nil {
		return nil, nil, err
	}
	out := s.obstaclesIn(st)
	same, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
		adminv1.ClusterServiceClient.CompareNodes, &adminv1.CompareNodesRequest{})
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
