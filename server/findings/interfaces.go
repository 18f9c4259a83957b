package findings

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
)

// checkInterfaces compares the served interfaces with the configured subnets.
func checkInterfaces(f *Facts, r *Report) {
	served, uplinks := 0, false
	self := f.Status.GetNodeName()
	if !slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.GetNodeName() == self }) {
		for _, i := range f.Status.GetUnserved() { // The status needs no operator role.
			checkInterface(self, i, nil, r)
		}
	}
	for n := range r.nodes(f) {
		if len(n.GetInterfaces()) == 0 && !f.isWitness(n.GetNodeName()) {
			r.Add(Problem, "check interfaces in its node file, and the output of ip address", "node %s serves no "+
				"interface",
				n.GetNodeName())
		}
		for _, i := range n.GetInterfaces() {
			served, uplinks = served+1, uplinks || len(i.GetRoutedAddresses()) > 0
			if i.GetTrouble() != "" && f.Local != nil && slices.Contains(f.Local.Down, i.GetName()) {
				continue // Reported below.
			}
			if i.GetTrouble() != "" || !f.unapplied() { // A problem of the interface does not depend on subnets.
				checkInterface(n.GetNodeName(), i, f.Subnets, r)
			}
		}
	}
	if f.Local != nil {
		for _, name := range f.Local.Down {
			if slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.serves(name) }) {
				verdict := Problem
				if r.listed { // The alarms say whether clients notice.
					verdict = Warning
				}
				r.examined(verdict, "ip link set "+name+" up; check the cable and the switch",
					"interface %s is down or has no carrier", name)
			}
		}
	}
	if served == 0 && f.isWitness(self) {
		r.Fine("not checked: a witness serves no interface")
	} else if served == 0 {
		r.Fine("not checked: no node could be queried")
	}
	if f.unapplied() {
		r.Fine("%d served; subnets %s", served, notApplied)
	}
	checkIPv6(f, r)
	if uplinks {
		r.Fine("%d served, each with a subnet or as the way to relay agents", served)
	}
	r.Fine("%d served, each with a subnet", served)
}

// checkIPv6 warns if IPv6 pools are configured but no node can serve them, for example because IPv6 is
// disabled on all nodes.
func checkIPv6(f *Facts, r *Report) {
	at := slices.IndexFunc(f.Subnets, func(s *adminv1.Subnet) bool {
		return isIPv6(s.GetPrefix()) && len(s.GetPools()) > 0
	})
	speaks := slices.ContainsFunc(f.Nodes, func(n Node) bool {
		return slices.ContainsFunc(n.GetInterfaces(), hasIPv6)
	})
	named := slices.ContainsFunc(f.Subnets, func(s *adminv1.Subnet) bool {
		return isIPv6(s.GetPrefix()) && (len(s.GetInterfaces()) > 0 || s.GetSharedNetwork() != "")
	})
	var examined []string
	for _, n := range f.Nodes {
		if !f.isWitness(n.GetNodeName()) {
			examined = append(examined, n.GetNodeName())
		}
	}
	if at < 0 || speaks || named || len(examined) == 0 {
		return
	}
	text := "no node has an IPv6 address: clients in %s get no answer"
	if slices.ContainsFunc(f.Status.GetNodes(), func(n *adminv1.Node) bool {
		return !n.GetWitness() && !slices.Contains(examined, n.GetName())
	}) {
		text = "there is no IPv6 address on " + strings.Join(examined, ", ") + ": clients in %s depend on the " +
			"other nodes"
	}
	r.Add(Warning, "ip address add ADDRESS/64 dev INTERFACE; if that fails, first run sysctl "+
		"net.ipv6.conf.all.disable_ipv6=0", text, f.Subnets[at].GetPrefix())
}

// isWitness reports whether the node with a name is a witness.
func (f *Facts) isWitness(name string) bool {
	return slices.ContainsFunc(f.Status.GetNodes(), func(n *adminv1.Node) bool {
		return n.GetName() == name && n.GetWitness()
	})
}

// isIPv6 reports whether prefix, in the text form of the API, is an IPv6 prefix.
func isIPv6(prefix string) bool { return strings.Contains(prefix, ":") }

// hasIPv6 reports whether the node is reached at an IPv6 address through an interface.
func hasIPv6(i *adminv1.ServedInterface) bool {
	return slices.ContainsFunc(slices.Concat(i.GetPrefixes(), i.GetRoutedAddresses()), isIPv6)
}

// WantsIPv6 reports whether any IPv6 subnet is configured.
func (f *Facts) WantsIPv6() bool {
	return slices.ContainsFunc(f.Subnets, func(s *adminv1.Subnet) bool { return isIPv6(s.GetPrefix()) })
}

// SpeaksIPv6 reports whether DHCPv6 clients are expected on an interface.
func (f *Facts) SpeaksIPv6(i *adminv1.ServedInterface) bool {
	return hasIPv6(i) ||
		slices.ContainsFunc(f.Subnets, func(s *adminv1.Subnet) bool {
			return isIPv6(s.GetPrefix()) && slices.Contains(s.GetInterfaces(), i.GetName())
		})
}

func (n *Node) serves(iface string) bool {
	return slices.ContainsFunc(n.GetInterfaces(), func(i *adminv1.ServedInterface) bool {
		return i.GetName() == iface
	})
}

// checkInterface checks the subnets of one interface: the subnets that list the interface, and the subnets
// that contain its addresses.
func checkInterface(node string, i *adminv1.ServedInterface, subnets []*adminv1.Subnet, r *Report) {
	if i.GetTrouble() != "" {
		r.Add(Problem, "check ip link on that node; if the interface has another name now or no longer exists, "+
			"correct interfaces in the node file and restart the node",
			"node %s does not serve clients on %s: %s", node, i.GetName(), i.GetTrouble())
		return
	}
	var there []*adminv1.Subnet
	for _, s := range subnets {
		if slices.Contains(s.GetInterfaces(), i.GetName()) {
			there = append(there, s)
		}
	}
	named := len(there) > 0
	for _, text := range i.GetPrefixes() {
		own, err := netip.ParsePrefix(text)
		if err != nil {
			continue
		}
		for _, s := range subnets {
			p, err := netip.ParsePrefix(s.GetPrefix())
			if err != nil || !p.Contains(own.Addr()) {
				continue
			}
			if !slices.Contains(there, s) {
				there = append(there, s)
			}
			if p.Bits() != own.Bits() && own.Bits() < 32 {
				r.Add(Warning, "give the interface the prefix length of the subnet, or correct the prefix of the subnet",
					"node %s has %v on %s, but the subnet is %v: it cannot reach all clients directly",
					node, own, i.GetName(), p)
			}
		}
	}
	name := "add interfaces: [" + i.GetName() + "] to the subnet of that link"
	switch {
	case named, len(i.GetRoutedAddresses()) > 0:
	case len(i.GetPrefixes()) == 0:
		r.Add(Problem, "ip address add ADDRESS/LENGTH dev "+i.GetName()+"; or "+name,
			"node %s has no address on %s: clients there get no answer", node, i.GetName())
	case len(there) == 0:
		r.examined(Warning, "add a subnet for that link, or "+name+", or remove the interface from the node file",
			"no subnet contains an address of node %s on %s: clients there get no answer (unknown_link)", node,
			i.GetName())
	}
	for _, six := range []bool{false, true} {
		family := slices.DeleteFunc(slices.Clone(there), func(s *adminv1.Subnet) bool {
			return isIPv6(s.GetPrefix()) != six
		})
		checkSeveral(node, i.GetName(), family, r)
	}
}

// checkSeveral warns if one subnet on an interface gets all new clients, so that the other subnets stay
// unused. Outside a shared network, only classes can select among several subnets.
func checkSeveral(node, iface string, there []*adminv1.Subnet, r *Report) {
	linkOf := func(s *adminv1.Subnet) string { return cmp.Or(s.GetSharedNetwork(), s.GetPrefix()) }
	for at, first := range there {
		if len(first.GetClasses()) > 0 {
			continue
		}
		var unused []string
		for _, s := range there[at+1:] {
			if linkOf(s) != linkOf(first) && len(s.GetPools()) > 0 && !slices.Contains(unused, s.GetPrefix()) {
				unused = append(unused, s.GetPrefix())
			}
		}
		if len(unused) > 0 {
			all := strings.Join(append([]string{first.GetPrefix()}, unused...), ", ")
			r.Add(Warning, fmt.Sprintf("if the subnets are on one link, add shared-networks: [{name: %s, subnets: "+
				"[%s]}]; or use classes to select the clients of each subnet", iface, all),
				"new clients on %s of node %s get addresses only from %s, and none from %s",
				iface, node, first.GetPrefix(),
				strings.Join(unused, ", "))
		}
		return
	}
}
