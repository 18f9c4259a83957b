package checks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// checkCluster describes the cluster, or reports that no node answers.
func checkCluster(f *Facts, r *Report) {
	s := f.Status
	if s == nil {
		r.Add(Problem, "start port67d, or specify a node with --server or --context. If this machine has lost its "+
			"data folder, see docs/operations/emergency.md", "no node answers: %s", f.Unreachable)
		return
	}
	r.Fine("%s", Summary(s))
}

// checkTakeOver reports the last automatic take-over, if there was one.
func checkTakeOver(f *Facts, r *Report) {
	if text := DescribeTakeOver(f.Status, time.Now()); text != "" {
		r.Fine("%s", text)
	}
}

// DescribeTakeOver returns who last took over automatically, or "". The time is in the zone of now.
func DescribeTakeOver(s *adminv1.GetStatusResponse, now time.Time) string {
	a := s.GetArbiter()
	if a.GetTakeOverNode() == "" {
		return ""
	}
	at, layout := a.GetTakeOverTime().AsTime().In(now.Location()), "at 15:04"
	if at.Format(time.DateOnly) != now.Format(time.DateOnly) {
		layout = "on 2006-01-02 at 15:04"
	}
	return a.GetTakeOverNode() + " took over automatically " + at.Format(layout)
}

// notApplied is the result of checks that need the state of the cluster, if the node does not have it.
const notApplied = "not checked: the node has not applied the log yet"

// unapplied reports whether the node has restarted without a quorum and without a snapshot. Its state is then
// empty, and says nothing about the cluster.
func (f *Facts) unapplied() bool {
	s := f.Status
	return s != nil && s.GetRevision() == 0 &&
		!Unconfigured(s.GetHasQuorum(), s.GetRevision(), s.GetAppliedIndex(), s.GetCommitIndex())
}

// whyUnchecked returns the reason why the state of the cluster is unknown, or "" if it is known.
func (f *Facts) whyUnchecked() string {
	if f.Status == nil {
		return "not checked: no node answers"
	} else if f.unapplied() {
		return notApplied
	}
	return ""
}

// checkVersions reports the release and the feature level. Examine omits that if there is an alarm.
func checkVersions(f *Facts, r *Report) {
	if why := f.whyUnchecked(); why != "" {
		r.Fine("%s", why)
		return
	}
	nodes, level := f.Status.GetNodes(), f.Status.GetLevel()
	r.Fine("all nodes run %s at feature level %d", strings.Join(Versions(nodes), ""), level)
}

// Sound is condition.Member.Sound for a node in the API.
func Sound(n *adminv1.Node) bool {
	return n.GetAlive() && n.GetTroubleKind() == adminv1.TroubleKind_TROUBLE_KIND_UNSPECIFIED
}

// Spare reports whether a node may serve no clients: it is a witness, or it is drained while at least two
// other nodes are not.
func Spare(nodes []*adminv1.Node, n *adminv1.Node) bool {
	serving := 0
	for _, other := range nodes {
		if !other.GetDrained() && Sound(other) {
			serving++
		}
	}
	return n.GetWitness() || n.GetDrained() && serving >= 2
}

// NodeRemedy returns the remedy for a node that is not responding, or that reports trouble.
func NodeRemedy(n *adminv1.Node, hasQuorum bool) string {
	const start = "start the node, or check the network between the nodes"
	switch {
	case !n.GetAlive() && hasQuorum: // Removing a node needs a quorum.
		return start + "; if the node is permanently lost: dhcpctl cluster remove " + n.GetName()
	case !n.GetAlive():
		return start
	case n.GetTroubleKind() == adminv1.TroubleKind_TROUBLE_KIND_LAGGING:
		return "if the node falls behind again after a restart, check its disk and the network"
	case n.GetSplit():
		return "an address may be in use twice: stop all nodes, and restore the cluster from the side that " +
			"had more clients, as described under \"No node starts\" in docs/operations/emergency.md"
	}
	return "read the log of " + n.GetName()
}

// PairAdvice explains the choice that a cluster of two nodes has.
const PairAdvice = "after a failure, run dhcpctl cluster take-over on the other node. " +
	"To survive a failure without that command, add a witness at a third location (docs/datacentre.md), " +
	"or set arbiter in both node files (docs/operations/two-machines.md)"

// IsPair reports whether the cluster consists of two running voters that serve clients.
func IsPair(nodes []*adminv1.Node) bool {
	return len(nodes) == 2 && !slices.ContainsFunc(nodes, func(n *adminv1.Node) bool {
		return !n.GetAlive() || n.GetWitness() || n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEARNER
	})
}

// Unconfigured reports whether the cluster certainly has no configuration. A node that has no quorum, or is
// behind, cannot tell: the configuration may be in log entries that the node has not applied.
func Unconfigured(hasQuorum bool, revision, appliedIndex, commitIndex uint64) bool {
	return revision == 0 && hasQuorum && appliedIndex >= max(1, commitIndex)
}

// Versions returns the releases that the nodes run, each once.
func Versions(nodes []*adminv1.Node) (versions []string) {
	for _, n := range nodes {
		if !slices.Contains(versions, n.GetVersion()) {
			versions = append(versions, n.GetVersion())
		}
	}
	return versions
}

// Upgrade reports nodes that run different releases, or a feature level that could be raised to common.
func Upgrade(nodes []*adminv1.Node, level, common uint32) []Fault {
	switch versions := Versions(nodes); {
	case len(versions) > 1:
		return []Fault{warning("finish the upgrade: install the same release on every node, and restart the "+
			"nodes that do not run it yet", "the nodes run %s",
			strings.Join(versions, ", "))}
	case common > level:
		return []Fault{warning(
			"when you no longer need to roll back to the previous release, run dhcpctl cluster upgrade finalize",
			"all nodes support feature level %d, but the cluster is at %d", common, level)}
	}
	return nil
}

// Summary describes a cluster without problems in one line.
func Summary(s *adminv1.GetStatusResponse) string {
	return fmt.Sprintf("%d nodes, %s%s", len(s.GetNodes()), s.GetQuorumMargin(), drainedHint(s))
}

// drainedHint says what to do with the nodes that are drained, but are not witnesses.
func drainedHint(s *adminv1.GetStatusResponse) (hint string) {
	for _, n := range s.GetNodes() {
		if n.GetDrained() && !n.GetWitness() {
			hint += "; " + n.GetName() + " is drained: unless it is restarting, run dhcpctl node undrain " +
				n.GetName() + ", or set witness: on in its node file if it is only there to vote"
		}
	}
	return hint
}

// TakeOverCommand brings the service back if the running nodes have no quorum.
const TakeOverCommand = "dhcpctl cluster take-over"

// WayBack returns the remedy for a lost quorum. It returns "" while there is a quorum, and on a node that has
// stopped serving.
func WayBack(s *adminv1.GetStatusResponse) string {
	const page = ". See docs/operations/emergency.md."
	var absent []string
	for _, n := range s.GetNodes() {
		if !n.GetAlive() {
			absent = append(absent, n.GetName())
		}
	}
	start := "start " + cmp.Or(humanize.List(absent, "and"), "the other nodes") + ", or repair the network. "
	switch {
	case s.GetArbiter().GetRemedy() != "":
		return s.GetArbiter().GetRemedy() + page
	case s.GetCanTakeOver():
		return start + "If you cannot, switch the absent machines off, and run: " + TakeOverCommand
	case s.GetTakeOverObstacle() != "":
		return start + "A take-over is not possible, because " + s.GetTakeOverObstacle() + page
	}
	return ""
}
