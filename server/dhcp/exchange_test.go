package dhcp

import (
	"net/netip"
	"testing"

	"port67/storage/lease"
)

func TestExchange_NamedAlikeInOneClusterOnly(t *testing.T) {
	one, two := lease.ClientIDKey([]byte("client 1")), lease.ClientIDKey([]byte("client 2"))
	name := func(cluster string, k lease.Key) Exchange {
		return ExchangeOf(cluster, k, Kind{Type: 1}, 1, netip.IPv4Unspecified())
	}
	x := name("a", one)
	if x != name("a", one) {
		t.Error("two nodes of a cluster name one message differently")
	}
	if x.Client == name("b", one).Client {
		t.Error("the name can be told without the cluster's ID")
	}
	if x.Client == name("a", two).Client {
		t.Error("two clients have one name")
	}
}
