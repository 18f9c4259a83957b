package alarms

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
	"port67/storage"
	"port67/storage/membership"
)

// NodesOf returns the members that were not removed, sorted by name.
func NodesOf(st membership.Status) []*adminv1.Node {
	var nodes []*adminv1.Node
	for i := range st.Members {
		if st.Members[i].Node.Removed {
			continue
		}
		n := nodeOf(&st.Members[i], st.Self)
		if n.GetSelf() && checks.Sound(n) && st.FailureTolerance < 0 && st.Unapplied > 0 {
			n.Trouble = "serves no client until there is a quorum"
			if st.ServedWithoutQuorum > 0 {
				n.Trouble = "serves only reserved devices until there is a quorum"
			}
			n.TroubleKind = adminv1.TroubleKind_TROUBLE_KIND_AWAITS_QUORUM
		}
		nodes = append(nodes, n)
	}
	slices.SortFunc(nodes, func(a, b *adminv1.Node) int {
		return cmp.Or(strings.Compare(a.GetName(), b.GetName()), strings.Compare(a.GetId(), b.GetId()))
	})
	return nodes
}

// nodeOf converts a member for the API.
func nodeOf(m *membership.Member, self storage.NodeID) *adminv1.Node {
	n := &adminv1.Node{
		Id: string(m.Node.ID), Name: m.Node.Name, Role: roleOf(m),
		Alive: m.Alive, Drained: m.Node.Drained, LastSeen: durationpb.New(m.LastSeen),
		Lag: m.Lag, Buckets: int32(m.Buckets), Trouble: m.Trouble, Answered: m.Answered,
		Version: m.Node.Version, Level: m.Node.Level,
		PeerAddress: m.Node.PeerAddr, AdminAddress: m.Node.AdminAddr,
		Self: m.Node.ID == self, Room: m.Node.Room, Witness: m.Node.Witness, Split: m.Split,
	}
	if m.Lagging {
		n.TroubleKind = adminv1.TroubleKind_TROUBLE_KIND_LAGGING
	} else if m.Condition().Troubled() {
		n.TroubleKind = adminv1.TroubleKind_TROUBLE_KIND_NOT_SERVING
	}
	n.Addresses = humanize.Each(m.Node.Addresses, netip.Addr.String)
	n.Apart = humanize.Each(m.Apart, func(id storage.NodeID) string { return string(id) })
	return n
}

// roleOf returns a member's Raft role.
func roleOf(m *membership.Member) adminv1.NodeRole {
	switch {
	case m.Leader:
		return adminv1.NodeRole_NODE_ROLE_LEADER
	case m.Voter:
		return adminv1.NodeRole_NODE_ROLE_FOLLOWER
	}
	return adminv1.NodeRole_NODE_ROLE_LEARNER
}
