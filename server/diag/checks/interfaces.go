package checks

import (
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
)

// checkInterfaces compares the served interfaces with the configured subnets.
func checkInterfaces(f *Facts, r *Report) {
	served, uplinks := 0, false
	subnets := subnetsOf(f)
	for _, n := range f.Nodes {
		for _, i := range n.GetInterfaces() {
			served, uplinks = served+1, uplinks || len(i.GetRoutedAddresses()) > 0
			if !f.unapplied() && lacksSubnet(i, subnets) {
				r.Add(Warning, "add a subnet for that link, or add interfaces: ["+i.GetName()+"] to the subnet of that "+
					"link, or remove the interface from the node file",
					"no subnet contains an address of node %s on %s: clients there get no answer (unknown_link)",
					n.GetNodeName(), i.GetName())
			}
		}
	}
	if f.Local != nil {
		for _, name := range f.Local.Down {
			if slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.serves(name) }) {
				r.Add(Warning, "ip link set "+name+" up; check the cable and the switch",
					"interface %s is down or has no carrier", name)
			}
		}
	}
	if served == 0 && IsWitness(f.Status.GetNodes(), f.Status.GetNodeName()) {
		r.Fine("not checked: a witness serves no interface")
	} else if served == 0 {
		r.Fine("not checked: no node could be queried")
	}
	if f.unapplied() {
		r.Fine("%d served; subnets %s", served, notApplied)
	}
	if uplinks {
		r.Fine("%d served, each with a subnet or as the way to relay agents", served)
	}
	r.Fine("%d served, each with a subnet", served)
}

// subnetsOf converts the subnets for package checkup.
func subnetsOf(f *Facts) (out []*Subnet) {
	for _, s := range f.Subnets {
		prefix, _ := netip.ParsePrefix(s.GetPrefix()) // An invalid prefix contains no address.
		out = append(out, &Subnet{
			Prefix: prefix, SharedNetwork: s.GetSharedNetwork(), Interfaces: s.GetInterfaces(),
			HasClasses: len(s.GetClasses()) > 0, HasPools: len(s.GetPools()) > 0,
		})
	}
	return out
}

// lacksSubnet reports whether a working interface has addresses, but neither a subnet nor relay agents. That
// raises no alarm, because the interface may be the way to relay agents that have not sent anything yet.
func lacksSubnet(i *adminv1.ServedInterface, subnets []*Subnet) bool {
	return i.GetTrouble() == "" && len(i.GetPrefixes()) > 0 && len(i.GetRoutedAddresses()) == 0 &&
		len(SubnetsOn(i, subnets)) == 0
}

// isIPv6 reports whether prefix, in the text form of the API, is an IPv6 prefix.
func isIPv6(prefix string) bool { return strings.Contains(prefix, ":") }

// WantsIPv6 reports whether any IPv6 subnet is configured.
func (f *Facts) WantsIPv6() bool {
	return slices.ContainsFunc(f.Subnets, func(s *adminv1.Subnet) bool { return isIPv6(s.GetPrefix()) })
}

// SpeaksIPv6 reports whether DHCPv6 clients are expected on an interface.
func (f *Facts) SpeaksIPv6(i *adminv1.ServedInterface) bool {
	return HasIPv6(i) ||
		slices.ContainsFunc(f.Subnets, func(s *adminv1.Subnet) bool {
			return isIPv6(s.GetPrefix()) && slices.Contains(s.GetInterfaces(), i.GetName())
		})
}

func (n *Node) serves(iface string) bool {
	return slices.ContainsFunc(n.GetInterfaces(), func(i *adminv1.ServedInterface) bool {
		return i.GetName() == iface
	})
}
