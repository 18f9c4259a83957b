package server

import (
	"net"
	"slices"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/server/dhcp/outcome"
)

// Tests for messages of real clients that the RFC does not describe, or describes differently.

// If dhclient -N is restarted as dhclient -N -P, it rebinds its address and also asks for a prefix. Without
// support for that, a host that becomes a router would have no prefix until its address expires.
func TestServe6_ANewIAInARebind(t *testing.T) {
	s := newSite6(t, floor6)
	got, _ := s.bind(1, na(1))
	r := s.say(message(dhcpv6.MessageTypeRebind, 1, na(1, got...), pd(1)))
	if now, _ := gets(r); len(now) != 2 || now[0] != got[0] {
		t.Errorf("a client with %v that asks for a prefix, too, gets %v (%v)", got, now, s.ended)
	}
	if r := s.say(message(dhcpv6.MessageTypeRebind, 2, na(1), pd(1))); r != nil {
		t.Errorf("V6-073: a client of another server gets %v", r)
	}
}

// Windows lists an address twice in a RENEW after it has got the address a second time. Some clients add an
// address once per occurrence in the answer, and remove it when the first one expires.
func TestServe6_AnAddressNamedTwice(t *testing.T) {
	s := newSite6(t, floor6)
	got, server := s.bind(1, na(1))
	twice := na(1, got[0], got[0])
	for _, m := range []*dhcpv6.Message{
		message(dhcpv6.MessageTypeRenew, 1, server, twice), message(dhcpv6.MessageTypeRebind, 1, twice),
		message(dhcpv6.MessageTypeRequest, 1, server, twice),
	} {
		if now, _ := gets(s.say(m)); !slices.Equal(now, got) {
			t.Errorf("%v: got %v, want %v", m.MessageType, now, got)
		}
	}
}

// If a router advertises the M flag, a client may send a SOLICIT although it wants no address. It gets its
// options.
func TestServe6_SolicitForOptionsAlone(t *testing.T) {
	s := newSite6(t, floor6)
	r := s.say(message(dhcpv6.MessageTypeSolicit, 1))
	if r == nil || r.MessageType != dhcpv6.MessageTypeAdvertise || len(r.Options.DNS()) != 1 || s.ended != outcome.Informed {
		t.Fatalf("SOLICIT: %v (%v)", r, s.ended)
	}
	r = s.say(message(dhcpv6.MessageTypeRequest, 1, dhcpv6.OptServerID(r.Options.ServerID())))
	if r == nil || r.MessageType != dhcpv6.MessageTypeReply || len(r.Options.DNS()) != 1 || s.ended != outcome.Informed {
		t.Errorf("REQUEST: %v (%v)", r, s.ended)
	}
}

// Routers have many ways to ask for any prefix, or for a length that no pool has.
func TestServe6_HintsOfPrefixes(t *testing.T) {
	s := newSite6(t, floor6)
	want, server := s.bind(1, pd(1))
	for _, hint := range []string{"::/0", "::/48", "::/60", "::/64", "::/128", "2001:db8:9999::/56", "fe80::/64"} {
		ip, length, err := net.ParseCIDR(hint)
		if err != nil {
			t.Fatal(err)
		}
		ia := &dhcpv6.OptIAPD{IaId: [4]byte{3: 1}}
		ia.Options.Add(&dhcpv6.OptIAPrefix{
			Prefix: &net.IPNet{IP: ip, Mask: length.Mask}, PreferredLifetime: 1<<32 - 1, ValidLifetime: 1<<32 - 1,
		})
		for _, m := range []*dhcpv6.Message{
			message(dhcpv6.MessageTypeSolicit, 1, ia), message(dhcpv6.MessageTypeRequest, 1, server, ia),
			message(dhcpv6.MessageTypeRenew, 1, server, ia),
		} {
			if got, codes := gets(s.say(m)); !slices.Equal(got, want) {
				t.Errorf("V6-100: %v with %s: %v, %v (%v)", m.MessageType, hint, got, codes, s.ended)
			}
		}
	}
}

// UEFI HTTP boot accepts a URL only from a server that echoes its class. PXE interprets the echoed class as
// the sign of a boot server, and asks that server on port 4011.
func TestServe6_W_022_HTTPBoot(t *testing.T) {
	url := `options6: {dns-servers: 2001:db8:67::53, bootfile-url: "http://[2001:db8::9]/boot.efi"}`
	for _, tt := range []struct {
		class, text, want string
	}{
		{"HTTPClient:Arch:00016:UNDI:003001", url, "HTTPClient"},
		{"HTTPClient:Arch:00016:UNDI:003001", "options6: {dns-servers: 2001:db8:67::53}", ""},
		{"PXEClient:Arch:00007:UNDI:003016", url, ""},
	} {
		s := newSite6(t, tt.text+"\nsubnets: [{prefix: 2001:db8:67::/64, pools: [2001:db8:67::/64]}]\n")
		m := message(dhcpv6.MessageTypeSolicit, 1, na(1), dhcpv6.OptClientArchType(iana.EFI_X86_64_HTTP),
			&dhcpv6.OptVendorClass{EnterpriseNumber: 343, Data: [][]byte{[]byte(tt.class)}})
		m.Options.Update(dhcpv6.OptRequestedOption(59, 60, 23, 16))
		got := ""
		if v := s.say(m).Options.VendorClass(343); len(v) == 1 {
			got = string(v[0])
		}
		if got != tt.want {
			t.Errorf("%s with %s is answered as %q, want %q", tt.class, tt.text, got, tt.want)
		}
	}
}
