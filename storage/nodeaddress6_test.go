package storage

import (
	"net/netip"
	"slices"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
)

func nodeWith6(address string) Node {
	return node(nodeB, func(n *Node) { n.Addresses6 = []netip.Addr{addr(address)} })
}

func TestNodeAddresses6_NoClientGetsThem(t *testing.T) {
	const own = "2001:db8:67::b"
	for name, subnet := range map[string]*config.CompiledSubnet{
		"from a pool": hosts("2001:db8:67::8/126"),
		"reserved":    pinnedBefore(hosts("2001:db8:67::8/126"), 1, own, ""),
	} {
		t.Run(name, func(t *testing.T) {
			w := new6(t, subnet)
			w.must(PutNode{nodeWith6(own)})
			for n := range byte(4) {
				if r := w.do(rapid6(host(n+1), own, 0)); r.Refusal == Granted && r.Lease.Addr == addr(own) {
					t.Errorf("machine %d got the address of the node", n+1)
				}
			}
			if id, ok := w.view().OwnerOfAddress(addr(own)); ok {
				t.Errorf("the address counts as a server identifier of %s", id)
			}
		})
	}
}

func TestNodeAddresses6_TheHolderMoves(t *testing.T) {
	const own = "2001:db8:67::b"
	w := new6(t, hosts("2001:db8:67::/64"))
	w.must(rapid6(host(1), own, 0))
	w.must(PutNode{nodeWith6(own)})
	if got := w.must(rapid6(host(1), own, 0)).Lease.Addr; got == addr(own) {
		t.Error("the client still gets the address of the node")
	}
}

// The node may be behind the router that has the prefix, so only new routers avoid the prefix.
func TestNodeAddresses6_InAPrefix(t *testing.T) {
	const covering, inside = "2001:db8:1000:100::", "2001:db8:1000:1ab::b"
	w := new6(t, delegated("2001:db8:1000::/55", 56))
	w.must(PutNode{nodeWith6(inside)})
	if got := w.must(rapid6(router(1), "::", 56)).Lease.Addr; got == addr(covering) {
		t.Error("a new router got the prefix that contains the node")
	}
	w.want(Exhausted, rapid6(router(2), "::", 56))

	w = new6(t, delegated("2001:db8:1000::/55", 56))
	w.must(rapid6(router(1), covering, 56))
	w.must(PutNode{nodeWith6(inside)})
	if got := w.must(rapid6(router(1), covering, 56)).Lease.Addr; got != addr(covering) {
		t.Errorf("the router of the node got %v, want its prefix %s", got, covering)
	}
}

func TestNodeAddresses6_P16(t *testing.T) {
	n := nodeWith6("2001:db8:67::b")
	w := newWorld(t, nil)
	w.must(PutNode{n})
	if got, _ := w.restored().view().Node(nodeB); !slices.Equal(got.Addresses6, n.Addresses6) {
		t.Errorf("after a snapshot: got %v, want %v", got.Addresses6, n.Addresses6)
	}
	const before = feature.NodeAddresses6 - 1
	for _, c := range []Command{Found{Node: n}, PutNode{n}, UseToken{Node: n}, ReplaceNode{Old: nodeA, Node: n}} {
		if _, beyond := Beyond(c, before); !beyond {
			t.Errorf("%T with IPv6 addresses is accepted at level %d", c, before)
		}
	}
	if _, beyond := Beyond(PutNode{n.AsOf(before)}, before); beyond {
		t.Error("AsOf keeps a field of a higher level")
	}
}
