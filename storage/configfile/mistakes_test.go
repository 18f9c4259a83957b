package configfile

import (
	"net/netip"
	"strings"
	"testing"

	"port67/storage/config"
)

// Each plausible mistake causes one warning at its line. Unusual settings that work cause none.
func TestWarnings_PlausibleMistakes(t *testing.T) {
	const begin = "subnets:\n- prefix: 10.5.0.0/24\n  pools: [10.5.0.100-10.5.0.199]\n  "
	const six = "\n- {prefix: '2001:db8:5::/64', options6: {dns-servers: ['2001:db8:5::53']}, pools: "
	for rest, want := range map[string]string{
		"options: {routers: 10.5.0.1, domain-name-servers: [10.5.0.53, 9.9.9.9]}": "",

		"options: {routers: 10.50.0.1}":                               "subnets[0].options.routers: 10.50.0.1 lies outside 10.5.0.0/24",
		"name: a\noptions: {routers: 192.168.0.1}":                    ":5:20: options.routers: 192.168.0.1 lies outside 10.5.0.0/24",
		"options: {routers: 10.5.0.0}":                                "10.5.0.0 is the network address",
		"options: {routers: 10.50.0.1, subnet-mask: 255.255.255.255}": "",
		"options: {routers: 10.50.0.1, classless-static-route: [10.50.0.1/32 via 0.0.0.0, 0.0.0.0/0 via 10.50.0.1]}": "",

		"options: {routers: 0.0.0.0}":                          "options.routers: 0.0.0.0 is not the address of a host",
		"options: {domain-name-servers: [10.5.0.53, 0.0.0.0]}": "domain-name-servers: 0.0.0.0 is not the address of a host",
		"name: a\noptions6: {dns-servers: '::'}":               "list the option in never-send6",
		"next-server: 0.0.0.0":                                 "",

		"options: {classless-static-route: [10.8.0.0/16 via 10.5.0.1, 10.9.0.0/16 via 10.50.0.1]}":     "classless-static-route: the gateway of 10.9.0.0/16 via 10.50.0.1 lies outside 10.5.0.0/24",
		"name: a\noptions: {249: [10.9.0.0/16 via 10.50.0.1]}":                                         "the gateway of 10.9.0.0/16 via 10.50.0.1 lies outside",
		"options: {classless-static-route: [10.9.0.0/16 via 0.0.0.0]}":                                 "",
		"options: {classless-static-route: [10.9.0.0/16 via 10.50.0.1], subnet-mask: 255.255.255.255}": "",

		"options: {domain-name-servers: [10.5.0.53, 10.5.0.153]}":                                         "domain-name-servers: 10.5.0.153 lies in the pool 10.5.0.100-10.5.0.199",
		"options: {ntp-servers: 10.5.0.123}\n  exclude: [10.5.0.123]":                                     "",
		"options: {tftp-server-name: 10.5.0.169}":                                                         "10.5.0.169 lies in the pool",
		"by-class: [{classes: [known], next-server: 10.5.0.169}]":                                         "by-class[0].next-server: 10.5.0.169 lies in the pool",
		"options: {domain-name-servers: 127.0.0.53}":                                                      "127.0.0.53 is a loopback address",
		"name: a" + six + "['2001:db8:5::10-2001:db8:5::ff']}":                                            "dns-servers: 2001:db8:5::53 lies in the pool",
		"name: a" + six + "['2001:db8:5::/64']}":                                                          "",
		"next-server: 10.5.0.169\n  reservations: [{hardware: '02:67:00:00:00:01', address: 10.5.0.169}]": "",

		"reservations: [{hardware: '02:67:00:00:00:01', options: {domain-name-servers: 127.0.0.1}}]": "",

		"options: {domain-name: “example.org”}":                           "domain-name: the curly quote “ is part of the value",
		"boot-file-name: ‘pxelinux.0’":                                    "boot-file-name: the curly quote ‘",
		"reservations: [{circuit-id: 'text:“Gi0/7”', address: 10.5.0.7}]": "circuit-id: the curly quote",
		"boot-file-name: \"boot\u200b.efi\"":                              "contains an invisible character",
		"note: the “new” wing\n  options: {root-path: /srv/ada’s}":        "",
	} {
		if _, problems := Decode("f", []byte(begin+rest), (*config.Config).Contradictions); len(problems) > 0 {
			t.Errorf("%s: refused: %v", rest, problems)
			continue
		}
		_, got := Decode("f", []byte(begin+rest), (*config.Config).Warnings)
		if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.Contains(got[0].String(), want)) {
			t.Errorf("%s: got %v, want %q", rest, got, want)
		}
	}
}

// The warning about a missing default route does not hide the warning about a gateway.
func TestWarnings_GatewayAndDefaultRoute(t *testing.T) {
	c := decode(t, "subnets: [{prefix: 10.5.0.0/24, options: {routers: 10.5.0.1, 121: [10.9.0.0/16 via 10.50.0.1]}}]")
	got := c.Warnings()
	if len(got) != 2 || !strings.HasPrefix(got[0].Text, "no default route") || !strings.HasPrefix(got[1].Text, "the gateway") {
		t.Errorf("got %v, want both warnings", got)
	}
}

// The broadcast address is refused as a router when a text is submitted, but a stored configuration stays valid.
func TestContradictions_BroadcastRouter(t *testing.T) {
	c, problems := Decode("f", []byte("subnets: [{prefix: 10.5.0.0/25, options: {routers: 10.5.0.127}}]"))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if got := c.Contradictions(); len(got) != 1 || !strings.Contains(got[0].Text, "is the broadcast address of 10.5.0.0/25") {
		t.Errorf("got %v, want a refusal", got)
	}
}

// Only reservations that lose their subnet cause a warning.
func TestLostReservations(t *testing.T) {
	const printer = ", reservations: [{hardware: '02:67:00:00:00:01', address: 10.5.0.7}]}]"
	old, _ := Decode("f", []byte("subnets: [{prefix: 10.5.0.0/24"+printer))
	records := func(p netip.Prefix) int {
		if p.Contains(netip.MustParseAddr("10.5.0.200")) {
			return 1
		}
		return 0
	}
	for source, want := range map[string]int{
		"subnets: [{prefix: 10.5.0.0/24}]": 0, "subnets: [{prefix: 10.4.0.0/15" + printer: 0,
		"subnets: [{prefix: 10.4.0.0/15}]": 1, "subnets: [{prefix: 10.5.0.0/25" + printer: 1,
		"subnets: [{prefix: 10.5.0.128/25}]": 1, "subnets: [{prefix: 10.6.0.0/24}]": 2,
	} {
		updated, _ := Decode("f", []byte(source))
		if got := config.LostReservations(old, updated, records); len(got) != want {
			t.Errorf("%s: got %v, want %d warnings", source, got, want)
		}
	}
}
