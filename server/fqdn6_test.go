package server

import (
	"net/netip"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/storage"
)

// Option 39 reports what will be in the DNS: the client's name, or no name if that name is not available
// (RFC 4704 §6).
func TestServe6_DD_001_FQDNOfTheDNS(t *testing.T) {
	s := newSite6(t, `
ddns: {domain: lab.example.org}
subnets:
  - prefix: 2001:db8:67::/64
    pools: ["2001:db8:67::/64"]
    reservations:
      - {duid: "00:03:00:01:02:67:00:00:00:99", address: "2001:db8:67::99", hostname: printer}
`)
	for i, c := range []struct{ sent, want string }{
		{"\x01\x06Laptop", "\x01\x06laptop\x03lab\x07example\x03org\x00"},
		{"\x00\x05phone", "\x03\x05phone\x03lab\x07example\x03org\x00"},
		{"\x04\x06tablet", "\x04\x06tablet"},
		{"\x01\x02N1", "\x06\x02N1"}, // the name of a node
		{"\x01\x07printer", "\x06\x07printer"},
		{"\x00\x04wpad", "\x04\x04wpad"},
		{"\x00scanner", "\x03\x07scanner\x03lab\x07example\x03org\x00"}, // as text
		{"\x00printer.local", "\x04\x07printer\x05local\x00"},
		{"\x00\x3fshort\x00", "\x04\x00"}, // no name at all
	} {
		name := raw(dhcpv6.OptionFQDN, c.sent)
		if got := told(s.say(message(dhcpv6.MessageTypeSolicit, byte(i+1), na(1), name)), 39); got != c.want {
			t.Errorf("%q is told %q, want %q", c.sent, got, c.want)
		}
	}
}

// A RENEW with another name changes the lease. A second change in quick succession waits for a later RENEW.
func TestServe6_RenewChangesTheName(t *testing.T) {
	s := newSite6(t, "ddns: {domain: example.org}\n"+floor6)
	got, server := s.bind(1, na(1))
	for _, c := range []struct{ sent, want string }{{"one", "one"}, {"two", "one"}} {
		s.alone.Pass(time.Second)
		reply := s.say(message(dhcpv6.MessageTypeRenew, 1, server, na(1, got[0]), raw(dhcpv6.OptionFQDN, "\x01\x03"+c.sent)))
		l, _ := storage.ViewOf(s.alone.State).Lease(netip.MustParseAddr(got[0]))
		if name := told(reply, 39); l.Hostname != c.want || name != "\x01\x03"+c.want+"\x07example\x03org\x00" {
			t.Errorf("sent %s: named %q and told %q, want %s", c.sent, l.Hostname, name, c.want)
		}
	}
}

// A client that sends no name gets its DNS name or its reserved name only where always-send6 says so.
func TestServe6_DD_005_NameThatIsAlwaysSent(t *testing.T) {
	const (
		always = "always-send6: [client-fqdn], "
		dns    = "ddns: {domain: lab.example.org}, "
		fixed  = `address: "2001:db8:67::99", `
		inDNS  = "\x01\x03web\x03lab\x07example\x03org\x00"
		plain  = "\x04\x03web\x07example\x03org\x00"
	)
	for _, c := range []struct{ subnet, pool, reservation, want string }{
		{dns, "", fixed, ""},
		{always, "", fixed, plain},
		{"", "", fixed + always, plain},
		{dns + always, "", fixed, inDNS},
		{dns, always, "", inDNS},
	} {
		s := newSite6(t, `subnets: [{prefix: "2001:db8:67::/64", `+c.subnet+
			`pools: [{`+c.pool+`range: "2001:db8:67::1:0/112"}], reservations: [{`+c.reservation+
			`duid: "00:03:00:01:02:67:00:00:00:01", hostname: web.example.org}]}]`)
		got, server := s.bind(1, na(1))
		if name := told(s.say(message(dhcpv6.MessageTypeRenew, 1, server, na(1, got[0]))), 39); name != c.want {
			t.Errorf("%+v: told %q", c, name)
		}
		if o := s.say(message(dhcpv6.MessageTypeSolicit, 2, na(1))).GetOneOption(dhcpv6.OptionFQDN); o != nil {
			t.Errorf("%+v: a client without any name is told %v", c, o)
		}
	}
}
