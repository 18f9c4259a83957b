package checks

import (
	"net/netip"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
)

func subnet(prefix string) *Subnet {
	return &Subnet{Prefix: netip.MustParsePrefix(prefix), HasPools: true}
}

func eth0(prefixes string) *adminv1.ServedInterface {
	return &adminv1.ServedInterface{Name: "eth0", Prefixes: strings.Fields(prefixes)}
}

func TestInterface(t *testing.T) {
	const both = "10.67.0.2/16 10.68.0.2/22"
	unchanged := func(_, _ *Subnet) {}
	for name, c := range map[string]struct {
		prefixes string
		change   func(first, second *Subnet)
		text     string
		broken   bool
	}{
		"one subnet":     {"10.67.0.2/16", unchanged, "", false},
		"netmask":        {"10.67.0.3/24", unchanged, "n2 has 10.67.0.3/24 on eth0, but the subnet is 10.67.0.0/16", false},
		"no address":     {"", unchanged, "n2 has no address on eth0", true},
		"second subnet":  {both, unchanged, "eth0 of node n2 get addresses only from 10.67.0.0/16, and none from 10.68.0.0/22", false},
		"by interface":   {"", func(a, _ *Subnet) { a.Interfaces = []string{"eth0"} }, "", false},
		"by class":       {both, func(a, _ *Subnet) { a.HasClasses = true }, "", false},
		"shared network": {both, func(a, b *Subnet) { a.SharedNetwork, b.SharedNetwork = "floor", "floor" }, "", false},
	} {
		subnets := []*Subnet{subnet("10.67.0.0/16"), subnet("10.68.0.0/22")}
		c.change(subnets[0], subnets[1])
		wantFault(t, name, Interface("n2", eth0(c.prefixes), subnets), c.text, c.broken)
	}
}

func TestNoInterface(t *testing.T) {
	nodes := threeNodes()
	x := &adminv1.ExamineNodeResponse{NodeName: "n2"}
	wantFault(t, "nothing served", NoInterface(x, nodes), "n2 serves no interface", true)
	nodes[1].Witness = true
	wantFault(t, "a witness", NoInterface(x, nodes), "", false)
	x.Interfaces = append(x.Interfaces, eth0(""))
	wantFault(t, "an interface", NoInterface(x, threeNodes()), "", false)
}

func TestIPv6(t *testing.T) {
	subnets := []*Subnet{subnet("10.67.0.0/16"), subnet("2001:db8:67::/64")}
	with := func(prefixes string) *adminv1.ExamineNodeResponse {
		return &adminv1.ExamineNodeResponse{NodeName: "n1", Interfaces: []*adminv1.ServedInterface{eth0(prefixes)}}
	}
	nodes, without := threeNodes(), with("10.67.0.2/16")
	wantFault(t, "an address", IPv6(subnets, nodes, with("2001:db8:67::2/64")), "", false)
	wantFault(t, "no IPv6 pool", IPv6(subnets[:1], nodes, without), "", false)
	wantFault(t, "one of three nodes", IPv6(subnets, nodes, without),
		"no IPv6 address on n1: clients in 2001:db8:67::/64 depend on the other nodes", false)
	wantFault(t, "the only node", IPv6(subnets, nodes[:1], without),
		"no node has an IPv6 address: clients in 2001:db8:67::/64 get no answer", false)
	nodes[0].Witness = true
	wantFault(t, "a witness", IPv6(subnets, nodes, without), "", false)
}
