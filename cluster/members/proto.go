package members

import (
	"net/netip"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// ToProto returns a member as nodes send and store it.
func ToProto(n storage.Node) *peerv1.Member {
	m := &peerv1.Member{
		Id: string(n.ID), Name: n.Name, PeerAddr: n.PeerAddr, AdminAddr: n.AdminAddr,
		Level: n.Level, Version: n.Version, Drained: n.Drained, Removed: n.Removed, Room: n.Room,
		Witness: n.Witness,
	}
	for _, a := range n.Addresses {
		m.Addresses = append(m.Addresses, a.AsSlice())
	}
	for _, a := range n.Addresses6 {
		m.Addresses6 = append(m.Addresses6, a.AsSlice())
	}
	return m
}

// ListToProto is ToProto for several members.
func ListToProto(nodes []storage.Node) []*peerv1.Member {
	out := make([]*peerv1.Member, len(nodes))
	for i, n := range nodes {
		out[i] = ToProto(n)
	}
	return out
}

// FromProto is the reverse of ToProto.
func FromProto(m *peerv1.Member) storage.Node {
	n := storage.Node{
		ID: storage.NodeID(m.GetId()), Name: m.GetName(), PeerAddr: m.GetPeerAddr(), AdminAddr: m.GetAdminAddr(),
		Level: m.GetLevel(), Version: m.GetVersion(), Drained: m.GetDrained(), Removed: m.GetRemoved(),
		Room: m.GetRoom(), Witness: m.GetWitness(),
	}
	n.Addresses = addressesOf(m.GetAddresses())
	n.Addresses6 = addressesOf(m.GetAddresses6())
	return n
}

func addressesOf(list [][]byte) (out []netip.Addr) {
	for _, b := range list {
		if a, ok := netip.AddrFromSlice(b); ok {
			out = append(out, a)
		}
	}
	return out
}
