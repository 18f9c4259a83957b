package checks

import (
	"strings"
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
