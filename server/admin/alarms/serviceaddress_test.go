package alarms

import (
	"net/netip"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/membership"
)

// A service address is reported if a member has it permanently, or if another host answers for it.
func TestContestedAddresses(t *testing.T) {
	a := netip.MustParseAddr("10.67.0.67")
	subnets := []*config.CompiledSubnet{{Subnet: &config.Subnet{}}, {Subnet: &config.Subnet{ServiceAddress: a}}}
	members := []membership.Member{
		{Node: storage.Node{Name: "n1"}, Alive: true}, {Node: storage.Node{Name: "n2"}, Alive: true},
	}
	if got := contestedAddresses(subnets, members, nil); got != nil {
		t.Errorf("got %v, want none", got)
	}
	answered := map[netip.Addr]string{a: "02:67:00:00:00:09"}
	for _, want := range []string{"the host 02:67:00:00:00:09", "on node n2"} {
		if got := contestedAddresses(subnets, members, answered); len(got) != 1 || !strings.Contains(got[0].Text, want) {
			t.Errorf("got %v, want %q", got, want)
		}
		members[1].Node.Addresses = []netip.Addr{a}
	}
}
