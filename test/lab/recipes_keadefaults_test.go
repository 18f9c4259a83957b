//go:build lab

package lab

import (
	"fmt"
	"strings"
	"testing"
)

// keaDefaults is a configuration of Kea for all devices of TestRecipe_KeaDefaults.
const keaDefaults = `{"Dhcp4": {
	"interfaces-config": {"interfaces": ["eth0"], "dhcp-socket-type": "udp",
		"service-sockets-max-retries": 60, "service-sockets-retry-wait-time": 1000},
	"lease-database": {"type": "memfile", "persist": false},
	"subnet4": [{"id": 1, "subnet": "10.67.0.0/16", "pools": [{"pool": "10.67.1.100-10.67.1.199"}],
		"option-data": [{"name": "v6-only-preferred", "data": "1800"}],
		"reservations": [{"hw-address": "02:67:00:00:00:05", "ip-address": "10.67.1.11"}]}]}}
`

// renewsWithoutIdentifier starts a device twice with an identifier, and returns the replies to its renewals.
func (c *caller) renewsWithoutIdentifier(device string) string {
	var got []string
	for range 2 {
		address := c.bind(device + " 61=0x010267000000" + device)
		got = append(got, c.ask("request "+device+" ciaddr="+address).MessageType().String())
	}
	return strings.Join(got, " ")
}

// asksFor108 describes the OFFER to a device that requests option 108.
func (c *caller) asksFor108() string {
	offer := c.ask("discover 08 55=0x016c")
	return fmt.Sprintf("option %t, address %t", offer.Options[108] != nil, !offer.YourIPAddr.IsUnspecified())
}

// sharesCard starts a host and then its guest, and says which of them get the reserved address.
func (c *caller) sharesCard() string {
	host := c.bind("05 61=0x01026700000005")
	guest := c.bind("05 61=guest")
	return fmt.Sprintf("host %t, guest %t", host == "10.67.1.11", guest == "10.67.1.11")
}

// Kea 2.2 and a node get the same messages. The node runs each example of migrate-kea.md, with and without
// the setting that the example shows.
func TestRecipe_KeaDefaults(t *testing.T) {
	const page = "migrate-kea.md"
	r := newBareRig(t, Options{Nodes: 1, Members: -1})
	r.must(r.build(t.Context()))
	c := r.newCaller()
	o := r.at(1)
	check := func(got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	apply := func(text string, replacements ...string) {
		t.Helper()
		o.writes("dhcp.yaml", strings.NewReplacer(replacements...).Replace(recipe(t, page, text)))
		o.types("dhcpctl config apply dhcp.yaml --yes")
	}

	o.writes("kea.conf", keaDefaults)
	kea, err := o.node.StartBackground("env",
		o.shell("exec env KEA_PIDFILE_DIR=. KEA_LOCKFILE_DIR=. kea-dhcp4 -c kea.conf")...)
	r.must(err)
	check(c.renewsWithoutIdentifier("01"), "ACK ACK")
	check(c.asksFor108(), "option true, address true")
	check(c.sharesCard(), "host true, guest false")
	kea.Kill()

	o.types("dhcpctl import kea kea.conf --out dhcp.yaml")
	o.types("port67d init --config dhcp.yaml\nsystemctl start port67")
	check(c.renewsWithoutIdentifier("01"), "ACK ACK")
	check(c.asksFor108(), "option true, address false")
	check(c.sharesCard(), "host true, guest true")

	o.types("dhcpctl lease delete 10.67.1.11 --force --yes")
	apply("client-id:")
	check(c.sharesCard(), "host true, guest false")

	apply("ipv6-only:")
	check(c.asksFor108(), "option true, address false")
	apply("ipv6-only:", "ipv6-only: on", "")
	check(c.asksFor108(), "option true, address true")
}
