package server

import (
	"net/netip"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/storage"
)

// Option 39 has the generated name of an address, and no name for a delegated prefix.
func TestServe6_GeneratedName(t *testing.T) {
	const generated = "\x01\x11ip-2001-db8-67--5\x03lab\x07example\x03org\x00"
	for _, c := range []struct {
		name               string
		ia                 dhcpv6.Option
		sent, want, stored string
	}{
		{"no name", na(1), "\x01", generated, ""},
		{"adopted", na(1), "\x01\x11ip-2001-db8-68--9", generated, ""},
		{"its own", na(1), "\x01\x02pc", "\x01\x02pc\x03lab\x07example\x03org\x00", "pc"},
		{"a prefix", pd(1), "\x01", "\x06", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSite6(t, `
ddns: {domain: lab.example.org, generate: ip}
subnets:
  - prefix: 2001:db8:67::/64
    pools: ["2001:db8:67::5-2001:db8:67::5", {range: "2001:db8:6700::/48", length: 56}]
`)
			name := raw(dhcpv6.OptionFQDN, c.sent)
			advertise := s.say(message(dhcpv6.MessageTypeSolicit, 1, c.ia, name))
			server := advertise.GetOneOption(dhcpv6.OptionServerID)
			reply := s.say(message(dhcpv6.MessageTypeRequest, 1, server, c.ia, name))
			for _, m := range []*dhcpv6.Message{advertise, reply} {
				leases, _ := gets(m)
				if got := told(m, 39); got != c.want || len(leases) != 1 {
					t.Errorf("%v: got %q with %v, want %q with one lease", m.MessageType, got, leases, c.want)
				}
			}
			l, _ := storage.ViewOf(s.alone.State).Lease(netip.MustParseAddr("2001:db8:67::5"))
			if l.Hostname != c.stored {
				t.Errorf("the lease has the name %q, want %q", l.Hostname, c.stored)
			}
		})
	}
}
