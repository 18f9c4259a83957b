package alarms

import (
	"strconv"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/membership"
)

// quorumMargin says in words how many more voters can fail.
func quorumMargin(st membership.Status) string {
	switch n := st.LossesBearable; {
	case st.ServedWithoutQuorum > 0:
		return "no quorum: " + describeNoQuorum(&st)
	case n < 0 && st.Unapplied == 0 && st.AppliedIndex == 0:
		return "unknown: this new node has received no data yet; try again in a few seconds, or on another node"
	case n < 0 && st.Unapplied > 0:
		return "quorum lost: this node serves no client"
	case n < 0:
		return "quorum lost: new clients get no address, and existing leases gradually expire"
	case st.Leader == "" && st.LeaderOfOthers != "":
		return memberName(&st, st.LeaderOfOthers) + " leads, but this node cannot reach it"
	case st.Leader == "" && len(st.Causes) > 0:
		return "this node has no leader, although a majority is running"
	case st.Leader == "":
		return "no leader is known here yet: this node has just started, or the nodes are electing one"
	case n == 0:
		return "can lose no more nodes" + describeLearners(st)
	case n == 1:
		return "can lose 1 more node"
	default:
		return "can lose " + strconv.Itoa(n) + " more nodes"
	}
}

// memberName returns the name of a member, or its ID if the name is not known.
func memberName(st *membership.Status, id storage.NodeID) string {
	for i := range st.Members {
		if n := &st.Members[i].Node; n.ID == id && n.Name != "" {
			return n.Name
		}
	}
	return string(id)
}

// describeLearners names the members without a vote, or returns "" if there are none.
func describeLearners(st membership.Status) string {
	var names []string
	for _, n := range NodesOf(st) {
		if n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEARNER {
			names = append(names, n.GetName())
		}
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return ": " + names[0] + " has no vote yet"
	}
	return ": " + strings.Join(names, ", ") + " have no vote yet"
}
