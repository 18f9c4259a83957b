//go:build lab

package imports

import (
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"port67/test/conformance"
)

var fileISC = flag.String("isc", "testdata/dhcpd.conf", "a configuration of dhcpd, for TestISC_File")

// Every file in testdata/isc is tested with guessed clients, plus any clients that its subject needs.
// docs/operations/migrate-isc.md lists the remaining differences.
func TestISC(t *testing.T) {
	more := map[string][]Client{
		"options.conf": {{Name: "informs", Kind: Inform, Has: "10.67.9.9"}},
		"classes.conf": {
			{Name: "phone", Vendor: "phone", Asks: []byte{1, 3, 43}}, {Name: "barred", Vendor: "barred"},
			{Name: "at home", Hardware: "02:67:00:00:02:02", Vendor: "staff"},
		},
		"expressions.conf": {
			{Name: "acme-one", Vendor: "acme-one"}, {Name: "acme-two-x", Vendor: "big acme-two-x", User: "Staff"},
			{Name: "at a port", Relay: "10.67.3.1", Info: "\x01\x04ge-0"},
		},
		"firmware.conf": firmware("10.67.0.1", "10.68.0.1", "10.69.0.1"),
		"limits.conf":   firmware("10.67.0.1", "10.68.0.1", "10.69.0.1"),
		"times.conf": {
			{Name: "hour", Lease: 3600}, {Name: "second", Lease: 1}, {Name: "day", Lease: 86400},
			{Name: "hour at a relay", Lease: 3600, Relay: "10.69.0.1", Info: "\x01\x04ge-0"},
			{Name: "reserved, by BOOTP", Kind: BOOTP, Hardware: "02:67:00:00:04:02"}, {Name: "by BOOTP", Kind: BOOTP},
		},
	}
	router := "dhcpd sends the router of the host's subnet on other networks too, where it is useless"
	known := map[string][]Known{
		"hosts.conf": {
			{"10.68.0.0/24 02:67:00:00:01:03: option 3", router}, {"10.69.0.0/24 02:67:00:00:01:03: option 3", router},
		},
		"times.conf": {
			{"by BOOTP: address", "a BOOTP client cannot request an address, and each server chooses its own"},
			{"by BOOTP: next-server", "by default we send our own address, as RFC 951 specifies"},
		},
	}
	files, err := filepath.Glob("testdata/isc/*.conf")
	if err != nil || len(files) == 0 {
		t.Fatalf("no files: %v", err)
	}
	b := New(t)
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		base := filepath.Base(name)
		t.Log(base)
		clients := append(Guess(string(text), netip.MustParsePrefix("10.67.0.2/16")), more[base]...)
		b.Compare(ISC(), Case{Config: string(text), Clients: clients, Known: known[base]})
	}
}

// firmware returns each kind of firmware behind each relay agent, and the same kinds as a host.
func firmware(relays ...string) (out []Client) {
	option := func(code uint8, data string) []conformance.Option {
		return []conformance.Option{{Code: code, Data: []byte(data)}}
	}
	kinds := []Client{
		{Name: "BIOS", Vendor: "PXEClient", Firmware: "\x00\x00"},
		{Name: "UEFI", Vendor: "PXEClient", Firmware: "\x00\x07"},
		{Name: "ARM", Vendor: "PXEClient", Firmware: "\x00\x0b"},
		{Name: "loader", Vendor: "PXEClient", Firmware: "\x00\x07", User: "loader", Options: option(175, "\x13\x01\x01")},
		{Name: "switch", Vendor: "installer", Options: option(125, "\x00\x00\x7e\xd9\x05\x04\x03arm")},
		{Name: "with a file", File: "own"},
	}
	for _, relay := range relays {
		for _, c := range kinds {
			c.Name, c.Relay = c.Name+" at "+relay, relay
			out = append(out, c)
		}
	}
	for i, c := range kinds {
		c.Name, c.Hardware = "host "+c.Name, fmt.Sprintf("02:67:00:00:09:%02x", i)
		out = append(out, c)
	}
	return out
}

// TestISC_File tests the file given with -isc, or else a sample, with guessed clients.
func TestISC_File(t *testing.T) {
	text, err := os.ReadFile(*fileISC)
	if err != nil {
		t.Fatal(err)
	}
	c := Case{Config: string(text)}
	if all := networks(c.Config); len(all) > 0 {
		c.Server = netip.PrefixFrom(all[0].Addr().Next().Next(), all[0].Bits()).String()
	}
	New(t).Compare(ISC(), c)
}
