package checks

import (
	"fmt"
	"slices"
	"strings"
	"time"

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
	if words := DescribeTakeOver(f.Status, time.Now()); words != "" {
		r.Fine("%s", words)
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
		return "an address may be in use twice: stop the nodes of one side, and restore the cluster from the " +
			"other side, as described under \"Both sides have taken over\" in docs/operations/two-machines.md"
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

// WayBack returns the remedy for a lost quorum, with commands that work without a quorum. It returns "" while
// there is a quorum, and if the node does not send the commands.
func WayBack(s *adminv1.GetStatusResponse) string {
	const takeOver = "start the other nodes or, to continue without them, run dhcpctl cluster take-over on " +
		"this side only. "
	switch doubt := s.GetTakeOverDoubt(); {
	case s.GetArbiter().GetRemedy() != "":
		return s.GetArbiter().GetRemedy() + ". See docs/operations/two-machines.md."
	case s.GetCanTakeOver() && doubt != "":
		return takeOver + "Leases may be missing here, so new clients will have to wait: " + doubt +
			". See docs/operations/two-machines.md."
	case s.GetCanTakeOver():
		return takeOver + "That loses no lease, provided that nobody has taken over on the other side, or will. " +
			"See docs/operations/two-machines.md."
	}
	if len(s.GetRebuildCommands()) == 0 {
		return ""
	}
	return "start nodes until a majority is running; this loses no data. Check the other machines first: if " +
		"they still serve clients, only this node is cut off, or it belongs to a cluster that was " +
		"replaced.\nOnly if the majority is lost permanently, create a new cluster from one surviving node. If " +
		"several have survived, stop the others, and use the node whose last log entry has the highest term " +
		"or, if the terms are equal, the highest index. To " +
		"use " + s.GetNodeName() + ", run these commands on it as root:\n    " +
		strings.Join(s.GetRebuildCommands(), "\n    ") + "\nThen join new nodes with empty data folders: dhcpctl " +
		"cluster token. No node may start again with the data of the old cluster. See " +
		"docs/operations/emergency.md."
}
