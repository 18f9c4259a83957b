package main

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"port67/ops/load"
)

func TestWrongDenials_ExcuseOnlyABootWithAMovingAddress(t *testing.T) {
	reserved, fixed := netip.MustParseAddr(address(0)), netip.MustParseAddr("10.70.1.60")
	all := []load.Denial{
		{Addr: reserved, Asked: "INIT-REBOOT behind relay agent 4"},
		{Addr: reserved, Asked: "renewal"},
		{Addr: fixed, Asked: "INIT-REBOOT"},
	}
	if got := wrongDenials(all); !slices.Equal(got, all[1:]) {
		t.Errorf("got %v, want %v", got, all[1:])
	}
}

func TestAllServed_NeedsALeaseAfterTheDenial(t *testing.T) {
	k := load.NewChecker(time.Now())
	k.Hold(load.Claim{Client: "a", Addr: netip.MustParseAddr(address(0))})
	k.Deny(load.Denial{Client: "a", Asked: "INIT-REBOOT"})
	k.Hold(load.Claim{Client: "b", Addr: netip.MustParseAddr(address(1))})
	if allServed(k.Denials()) == nil {
		t.Error("got no error, although the client has no lease")
	}
	k.Hold(load.Claim{Client: "a", Addr: netip.MustParseAddr(address(2))})
	if err := allServed(k.Denials()); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}
