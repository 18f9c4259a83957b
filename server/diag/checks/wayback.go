package checks

import (
	"strings"

	adminv1 "port67/proto/admin/v1"
)

// WayBack returns the remedy for a lost quorum, with commands that work without a quorum. It returns "" while
// there is a quorum, and if the node does not send the commands.
func WayBack(s *adminv1.GetStatusResponse) string {
	const takeOver = "start the other nodes or, to continue without them, run dhcpctl cluster take-over on " +
		"this side only. "
	switch doubt := s.GetTakeOverDoubt(); {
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
