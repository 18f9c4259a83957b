package findings

import (
	"strings"

	adminv1 "port67/proto/admin/v1"
)

// WayBack says what to do about a lost quorum, with commands that work without one. It is empty while there
// is a quorum, and if the node does not know the commands. Earlier releases only have the former field.
func WayBack(s *adminv1.GetStatusResponse) string {
	if len(s.GetWayBack()) == 0 {
		return ""
	}
	return "start nodes until a majority runs; then no data is lost. Check the other machines first: if " +
		"they still serve clients, only this node is cut off, or it belongs to a cluster that was replaced.\n" +
		"Only if the majority is lost permanently, create a new cluster from one surviving node. If several " +
		"have survived, stop the others, and use the node whose log ends in the highest term, and then with " +
		"the highest entry. To use " + s.GetNodeName() + ", run there, as root:\n    " +
		strings.Join(s.GetWayBack(), "\n    ") + "\n" +
		"Then let new nodes join, with empty data folders: dhcpctl cluster token. None of the old nodes may run " +
		"again. See docs/operations/emergency.md."
}

// Unconfigured reports whether the cluster certainly has no configuration. A node that has no quorum, or is
// behind, cannot tell: the configuration may be in log entries that the node has not applied.
func Unconfigured(s *adminv1.GetStatusResponse) bool {
	return s.GetRevision() == 0 && s.GetHasQuorum() && s.GetAppliedIndex() >= max(1, s.GetCommitIndex())
}
