package main

import (
	"bytes"
	"maps"
	"net/netip"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// Clients choose their host names, so a spreadsheet must not evaluate a host name as a formula.
func TestWriteLeaseTable_NoFormula(t *testing.T) {
	for name, want := range map[string]string{
		"=cmd|' /C calc'!A0": "'=cmd|' /C calc'!A0", "-1": "'-1", "@x": "'@x", "laptop": "laptop", "": "",
	} {
		var out bytes.Buffer
		if err := writeLeaseTable(&out, []*adminv1.Lease{{Address: "10.67.1.5", Hostname: name}}); err != nil {
			t.Fatal(err)
		}
		head, row, _ := strings.Cut(out.String(), "\n")
		columns, cells := strings.Split(head, ","), strings.Split(strings.TrimSpace(row), ",")
		for i, c := range columns {
			if c == "hostname" && cells[i] != want {
				t.Errorf("host name %q became %q, want %q", name, cells[i], want)
			}
		}
	}
}

func TestNumberSubnets(t *testing.T) {
	p := netip.MustParsePrefix
	var subnets []*config.CompiledSubnet
	for _, prefix := range []string{"10.67.1.0/24", "10.67.2.0/24", "10.67.3.0/24", "2001:db8::/64", "2001:db8:1::/64"} {
		subnets = append(subnets, &config.CompiledSubnet{Subnet: &config.Subnet{Prefix: p(prefix)}})
	}
	known := map[netip.Prefix]uint32{p("10.67.2.0/24"): 1, p("10.67.3.0/24"): 70, p("2001:db8::/64"): 2}
	for ipv6, want := range map[bool]map[netip.Prefix]uint32{
		false: {p("10.67.1.0/24"): 2, p("10.67.2.0/24"): 1, p("10.67.3.0/24"): 70, {}: 3},
		true:  {p("2001:db8::/64"): 2, p("2001:db8:1::/64"): 1, {}: 3},
	} {
		if got := numberSubnets(subnets, known, ipv6); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
