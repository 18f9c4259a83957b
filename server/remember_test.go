package server

import (
	"net/netip"
	"testing"

	"port67/server/dhcp6"
)

func TestGiven6_ALeavingAddressDoesNotDisplaceThePrefix(t *testing.T) {
	leaving := dhcp6.Lease{Addr: netip.MustParseAddr("2001:db8:67::a"), Valid: 30}
	address := dhcp6.Lease{Addr: netip.MustParseAddr("2001:db8:67::b"), Preferred: 50, Valid: 60}
	prefix := dhcp6.Lease{Addr: netip.MustParseAddr("2001:db8:1000::"), Bits: 56, Preferred: 50, Valid: 60}
	for _, addresses := range [][]dhcp6.Lease{{leaving, address}, {address, leaving}} {
		got := given6(&dhcp6.Message{IAs: []dhcp6.ReplyIA{{Leases: addresses}, {Leases: []dhcp6.Lease{prefix}}}})
		if got[0].Addr != address.Addr || got[1].Addr != prefix.Addr {
			t.Errorf("got %v, want %v and %v", got, address.Addr, prefix.Addr)
		}
	}
}
