package checks

import (
	"fmt"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
)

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
	"To survive a failure without that command, add a witness at a third location (docs/datacentre.md)"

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
