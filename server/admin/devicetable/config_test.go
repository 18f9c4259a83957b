package devicetable

import (
	"net/netip"
	"testing"

	"port67/storage/config"
)

func TestTake(t *testing.T) {
	a, b := netip.MustParseAddr("10.67.0.5"), netip.MustParseAddr("10.67.0.6")
	c := &config.Config{Subnets: []config.Subnet{{
		Prefix: netip.MustParsePrefix("10.67.0.0/16"),
		Reservations: []config.Reservation{
			{Address: a, Hardware: [][]byte{{2, 0x67, 0, 0, 0, 1}}, Hostname: "prn-1"},
			{Address: b, Hardware: [][]byte{{2, 0x67, 0, 0, 0, 2}}, Settings: config.Settings{Options: []config.Option{{Code: 6}}}},
			{Class: []string{"phones"}, Address: netip.MustParseAddr("10.67.0.7")},
		},
	}}}
	out := Take(c, map[netip.Addr]config.About{a: {Name: "Printer", Note: "Floor 3"}})
	if left := c.Subnets[0].Reservations; len(left) != 2 || left[0].Address != b {
		t.Errorf("%v stay, want the one with an option and that of a class", left)
	}
	if len(out) != 1 || out[0].GetAddress() != "10.67.0.5" || out[0].GetSubnet() != "10.67.0.0/16" || out[0].GetName() != "Printer" ||
		out[0].GetNote() != "Floor 3" || out[0].GetHostname() != "prn-1" || out[0].GetHardware()[0] != "02:67:00:00:00:01" {
		t.Errorf("took %v", out)
	}
}
