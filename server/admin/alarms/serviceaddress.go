package alarms

import (
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/membership"
)

// ImpairedAddress is the kind of Impairment for a service address that the cluster cannot move.
const ImpairedAddress = "address"

// contestedAddresses returns an impairment for each service address that is a permanent address of a member,
// or for which another host has answered this node.
func contestedAddresses(subnets []*config.CompiledSubnet, members []membership.Member,
	answered map[netip.Addr]string,
) (out []Impairment) {
	for _, s := range subnets {
		a := s.ServiceAddress
		if !a.IsValid() {
			continue
		}
		var text, host string
		if i := slices.IndexFunc(members, func(m membership.Member) bool {
			return m.Alive && !m.Node.Removed && slices.Contains(m.Node.Addresses, a)
		}); i >= 0 {
			text = "other software, such as keepalived, has put this service address on node " +
				members[i].Node.Name + ", so the cluster does not move the address"
		} else if answered[a] != "" {
			host = answered[a]
			text = "the host " + host + " has this service address, so no node takes the address, and " +
				"renewals go to that host"
		} else {
			continue
		}
		alarm := &Alarm{Subject: "address " + a.String(), Text: text, Subnet: s.Prefix.String(), Client: host}
		out = append(out, impaired(ImpairedAddress, serviceAddressTaken.of(a.String(), alarm)))
	}
	return out
}

// weighContested returns the subjects of the alarms about service addresses that another host has. Such an
// alarm is critical if relay agents have sent their clients to the address, because these clients now reach
// no node.
func (o *Outlook) weighContested(alarms raised) (subjects []string) {
	for subject, a := range alarms {
		if kindOf(a) != serviceAddressTaken || a.GetClient() == "" {
			continue
		}
		subjects = append(subjects, subject)
		var subnets []string
		for _, g := range o.Segments {
			if g.Established && "address "+g.Shared.String() == subject {
				subnets = append(subnets, SubnetsOn(g.Link)...)
			}
		}
		if len(subnets) > 0 {
			a.Severity = critical
			a.Text += "; relay agents send to that host too, so " + GetNoAnswer(sortedOnce(subnets))
			a.Remedy = "remove the address from that host"
		}
	}
	return subjects
}
