package problems

import (
	"net/netip"
	"slices"

	"port67/server/admin/internal/api"
	"port67/storage/config"
)

// ImpairedAddress is the kind of Impairment for a service address that the cluster cannot move.
const ImpairedAddress = "address"

// contestedAddresses returns an impairment for each service address that is a permanent address of a member,
// or for which another host has answered this node.
func contestedAddresses(subnets []*config.CompiledSubnet, members []api.MemberStatus,
	answered map[netip.Addr]string,
) (out []Impairment) {
	for _, s := range subnets {
		a := s.ServiceAddress
		if !a.IsValid() {
			continue
		}
		var text string
		if i := slices.IndexFunc(members, func(m api.MemberStatus) bool {
			return m.Alive && !m.Node.Removed && slices.Contains(m.Node.Addresses, a)
		}); i >= 0 {
			text = "other software, such as keepalived, has put this service address on node " +
				members[i].Node.Name + ", so the cluster does not move the address"
		} else if hardware := answered[a]; hardware != "" {
			text = "the host " + hardware + " has this service address, so no node takes the address, and " +
				"renewals go to that host"
		} else {
			continue
		}
		out = append(out, impaired(ImpairedAddress, serviceAddressTaken.of(a.String(),
			&Alarm{Subject: "address " + a.String(), Text: text, Subnet: s.Prefix.String()})))
	}
	return out
}
