package checks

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

// subnetsOf converts the subnets for the rules below.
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

// Subnet holds the facts about a subnet that the rules for interfaces read.
type Subnet struct {
	Prefix               netip.Prefix
	SharedNetwork        string // empty if the subnet is in none
	Interfaces           []string
	HasClasses, HasPools bool
}

func (s *Subnet) is6() bool { return s.Prefix.Addr().Is6() }

func (s *Subnet) link() string { return cmp.Or(s.SharedNetwork, s.Prefix.String()) }

// IsWitness reports whether the node with a name is a witness.
func IsWitness(nodes []*adminv1.Node, name string) bool {
	return slices.ContainsFunc(nodes, func(n *adminv1.Node) bool {
		return n.GetName() == name && n.GetWitness()
	})
}

// NoInterface reports that the node of x has no interface, unless it is a witness.
func NoInterface(x *adminv1.ExamineNodeResponse, nodes []*adminv1.Node) []Fault {
	if len(x.GetInterfaces()) > 0 || IsWitness(nodes, x.GetNodeName()) {
		return nil
	}
	return []Fault{broken("check interfaces in its node file, and the output of ip address",
		"node %s serves no interface", x.GetNodeName())}
}

// Prefixes returns the addresses of an interface with their prefix lengths.
func Prefixes(i *adminv1.ServedInterface) (out []netip.Prefix) {
	for _, text := range i.GetPrefixes() {
		if p, err := netip.ParsePrefix(text); err == nil {
			out = append(out, p)
		}
	}
	return out
}

// SubnetsOn returns the subnets that list an interface, and then the subnets that contain its addresses.
func SubnetsOn(i *adminv1.ServedInterface, subnets []*Subnet) (there []*Subnet) {
	for _, s := range subnets {
		if slices.Contains(s.Interfaces, i.GetName()) {
			there = append(there, s)
		}
	}
	for _, own := range Prefixes(i) {
		for _, s := range subnets {
			if s.Prefix.Contains(own.Addr()) && !slices.Contains(there, s) {
				there = append(there, s)
			}
		}
	}
	return there
}

// Interface compares a working interface of a node with its subnets.
func Interface(node string, i *adminv1.ServedInterface, subnets []*Subnet) (out []Fault) {
	name, there := i.GetName(), SubnetsOn(i, subnets)
	if len(there) == 0 && len(i.GetPrefixes()) == 0 && len(i.GetRoutedAddresses()) == 0 {
		return []Fault{broken(
			"ip address add ADDRESS/LENGTH dev "+name+"; or add interfaces: ["+name+"] to the subnet of that link",
			"node %s has no address on %s: clients there get no answer", node, name)}
	}
	for _, own := range Prefixes(i) {
		for _, s := range there {
			if p := s.Prefix; p.Contains(own.Addr()) && p.Bits() != own.Bits() && own.Bits() < 32 {
				out = append(out, warning(
					"give the interface the prefix length of the subnet, or correct the prefix of the subnet",
					"node %s has %v on %s, but the subnet is %v: it cannot reach all clients directly", node, own, name, p))
			}
		}
	}
	for _, six := range []bool{false, true} {
		family := slices.DeleteFunc(slices.Clone(there), func(s *Subnet) bool { return s.is6() != six })
		out = append(out, unusedSubnets(node, name, family)...)
	}
	return out
}

// unusedSubnets reports that one subnet on an interface gets all new clients, so that the other subnets stay
// unused. Outside a shared network, only classes can select among several subnets.
func unusedSubnets(node, iface string, there []*Subnet) []Fault {
	at := slices.IndexFunc(there, func(s *Subnet) bool { return !s.HasClasses })
	if at < 0 {
		return nil
	}
	first := there[at]
	var unused []string
	for _, s := range there[at+1:] {
		if s.link() != first.link() && s.HasPools && !slices.Contains(unused, s.Prefix.String()) {
			unused = append(unused, s.Prefix.String())
		}
	}
	if len(unused) == 0 {
		return nil
	}
	others := strings.Join(unused, ", ")
	remedy := fmt.Sprintf("if the subnets are on one link, add shared-networks: [{name: %s, subnets: "+
		"[%v, %s]}]; or use classes to select the clients of each subnet", iface, first.Prefix, others)
	return []Fault{warning(remedy, "new clients on %s of node %s get addresses only from %v, and none from %s",
		iface, node, first.Prefix, others)}
}

// HasIPv6 reports whether the node is reached at an IPv6 address through an interface.
func HasIPv6(i *adminv1.ServedInterface) bool {
	return slices.ContainsFunc(slices.Concat(i.GetPrefixes(), i.GetRoutedAddresses()), func(text string) bool {
		return strings.Contains(text, ":")
	})
}

// IPv6 reports that IPv6 pools are configured but the node of x cannot serve them, for example because IPv6
// is disabled there. nodes lists all members.
func IPv6(subnets []*Subnet, nodes []*adminv1.Node, x *adminv1.ExamineNodeResponse) []Fault {
	self := x.GetNodeName()
	if slices.ContainsFunc(x.GetInterfaces(), HasIPv6) || IsWitness(nodes, self) {
		return nil
	}
	at := slices.IndexFunc(subnets, func(s *Subnet) bool { return s.is6() && s.HasPools })
	named := slices.ContainsFunc(subnets, func(s *Subnet) bool {
		return s.is6() && (len(s.Interfaces) > 0 || s.SharedNetwork != "")
	})
	if at < 0 || named {
		return nil
	}
	const remedy = "ip address add ADDRESS/64 dev INTERFACE; if that fails, first run sysctl " +
		"net.ipv6.conf.all.disable_ipv6=0"
	prefix := subnets[at].Prefix
	if slices.ContainsFunc(nodes, func(n *adminv1.Node) bool {
		return !n.GetWitness() && n.GetName() != self
	}) {
		return []Fault{warning(remedy, "there is no IPv6 address on %s: clients in %v depend on the other nodes",
			self, prefix)}
	}
	return []Fault{warning(remedy, "no node has an IPv6 address: clients in %v get no answer", prefix)}
}
