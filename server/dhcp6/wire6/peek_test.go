package wire6

import (
	"net/netip"
	"testing"

	"port67/server/dhcp"
	"port67/server/dhcp6"
	"port67/storage/option/opt6"
)

func TestPeek(t *testing.T) {
	solicit := "\x01\x67\x00\x01" + option(opt6.ClientID, duid)
	for name, test := range map[string]struct {
		b       string
		kind    dhcp6.MessageType
		purpose dhcp.Purpose
	}{
		"SOLICIT":                     {solicit, dhcp6.Solicit, dhcp.Discover},
		"REQUEST":                     {request(), dhcp6.Request, dhcp.Request},
		"CONFIRM":                     {"\x04\x67\x00\x01", dhcp6.Confirm, dhcp.Request},
		"RENEW":                       {"\x05\x67\x00\x01", dhcp6.Renew, dhcp.Renew},
		"REBIND":                      {"\x06\x67\x00\x01", dhcp6.Rebind, dhcp.Renew},
		"RELEASE":                     {"\x08\x67\x00\x01", dhcp6.Release, dhcp.GiveBack},
		"DECLINE":                     {"\x09\x67\x00\x01", dhcp6.Decline, dhcp.GiveBack},
		"INFORMATION-REQUEST":         {"\x0b\x67\x00\x01", dhcp6.InformationRequest, dhcp.Other},
		"through 2 relay agents":      {relayed(1, nowhere, relayed(0, link, request(), option(18, "x"))), dhcp6.Request, dhcp.Request},
		"through 32 relay agents":     {nested(32), dhcp6.Request, dhcp.Request},
		"V6-014: through 33":          {nested(33), 0, dhcp.Other},
		"V6-097: nothing is relayed":  {"\x0c\x00" + link + client, 0, dhcp.Other},
		"V6-011: option past the end": {"\x0c\x00" + link + client + "\x00\x09\xff\xff\x01", 0, dhcp.Other},
		"cut off":                     {"\x01\x67\x00", 0, dhcp.Other},
		"nothing":                     {"", 0, dhcp.Other},
	} {
		want := dhcp.Kind{Family: dhcp.DHCPv6, Type: uint8(test.kind)}
		if kind, purpose := Peek([]byte(test.b)); kind != want || purpose != test.purpose {
			t.Errorf("%s: %v for %v, want %v for %v", name, kind, purpose, want, test.purpose)
		}
		if g := Look([]byte(test.b)); g.Kind != want || g.Purpose != test.purpose {
			t.Errorf("%s: Look says %v for %v, want %v for %v", name, g.Kind, g.Purpose, want, test.purpose)
		}
	}
}

func TestLook(t *testing.T) {
	const hardware = "\x02\x67\x00\x00\x00\x01"
	for name, test := range map[string]struct {
		b, client, circuit, hardware, relay string
	}{
		"direct": {request(), duid, "", "", "::"},
		"through a router": {
			relayed(0, link, request(), option(18, "port 7"), option(79, "\x00\x01", hardware)),
			duid, "port 7", hardware, "2001:db8:67::1",
		},
		"through a switch and a router": {
			relayed(1, link, relayed(0, nowhere, request(), option(18, "port 7")), option(18, "vlan 9")),
			duid, "port 7", "", "2001:db8:67::1",
		},
		"through a switch alone": {relayed(0, nowhere, request(), option(18, "port 7")), duid, "port 7", "", "::"},
		"no client identifier":   {"\x0b\x67\x00\x01" + option(6, "\x00\x17"), "", "", "", "::"},
		"an option past the end": {"\x01\x67\x00\x01\x00\x01\x00\xff", "", "", "", "::"},
	} {
		g := Look([]byte(test.b))
		if string(g.Client) != test.client || string(g.Circuit) != test.circuit || string(g.Hardware) != test.hardware ||
			g.Relay != netip.MustParseAddr(test.relay) {
			t.Errorf("%s: client %x, circuit %q, hardware %x, relay agent %v; want %x, %q, %x, %s", name, g.Client, g.Circuit,
				g.Hardware, g.Relay, test.client, test.circuit, test.hardware, test.relay)
		}
	}
}

// Peek and Look agree with Parse.
func FuzzLook(f *testing.F) {
	f.Add([]byte(request()))
	f.Add([]byte(relayed(1, nowhere, relayed(0, link, request(), option(18, "x")))))
	f.Fuzz(func(t *testing.T, b []byte) {
		kind, _ := Peek(b)
		g := Look(b)
		if g.Kind != kind {
			t.Errorf("Look says %v, Peek %v", g.Kind, kind)
		}
		q, err := Parse(b)
		if err == nil && (kind.Type != uint8(q.Type) || q.Type != dhcp6.RelayReply && string(g.Client) != string(q.ClientID)) {
			t.Errorf("%v of %x, but it is %v of %x", kind, g.Client, q.Type, q.ClientID)
		}
	})
}
