package findings

import (
	"strings"

	"port67/internal/server/checkup"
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
	if !r.listed {
		judgeCluster(s, r)
	}
	r.Fine("%s", checkup.Summary(s))
}

// PairAdvice explains the choice that a cluster of two nodes has.
const PairAdvice = checkup.PairAdvice

// IsPair reports whether the cluster consists of two running voters that serve clients.
func IsPair(s *adminv1.GetStatusResponse) bool {
	return checkup.IsPair(s.GetNodes())
}

// Spare reports whether a node may serve no clients: it is a witness, or it is drained while at least two
// other nodes are not.
func Spare(s *adminv1.GetStatusResponse, n *adminv1.Node) bool {
	return checkup.Spare(s.GetNodes(), n)
}

// NodeRemedy returns the remedy for a node that is not responding, or that reports trouble.
func NodeRemedy(n *adminv1.Node, hasQuorum bool) string {
	return checkup.NodeRemedy(n, hasQuorum)
}

// TroubleKind returns the kind of a node's trouble. If the kind is missing, as in the answers of earlier
// releases, TroubleKind derives it from the text.
func TroubleKind(n *adminv1.Node) adminv1.TroubleKind {
	return checkup.TroubleKind(n)
}

// notApplied is the result of checks that need the state of the cluster, if the node does not have it.
const notApplied = "not checked: the node has not applied the log yet"

// unapplied reports whether the node has restarted without a quorum and without a snapshot. Its state is then
// empty, and says nothing about the cluster.
func (f *Facts) unapplied() bool {
	return f.Status != nil && f.Status.GetRevision() == 0 && !Unconfigured(f.Status)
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

// checkVersions reports nodes that run different releases, and a feature level that could be raised.
func checkVersions(f *Facts, r *Report) {
	if why := f.whyUnchecked(); why != "" {
		r.Fine("%s", why)
		return
	}
	nodes, level := f.Status.GetNodes(), f.Status.GetLevel()
	if !r.listed {
		r.addFaults(checkup.Upgrade(nodes, level, f.Status.GetLevelCommon()))
	}
	r.Fine("all nodes run %s at feature level %d", strings.Join(checkup.Versions(nodes), ""), level)
}
