package isc_test

import (
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/isc"
	"port67/server/dhcp/classify"
	"port67/storage/configfile"
)

// Each case holds what dhcpd 4.4.3 answers.
func TestImport_AnswersOfDhcpd(t *testing.T) {
	const (
		net4  = "subnet 10.5.0.0 netmask 255.255.0.0 { range 10.5.1.1 10.5.1.9; }\n"
		net6  = "server-duid 0:3:0:1:2:0:0:0:0:1; subnet6 2001:db8:5::/64 { range6 2001:db8:5::1:0/112; }\n"
		host  = "host a { hardware ethernet 02:67:00:00:00:01; "
		other = "subnet 10.6.0.0 netmask 255.255.0.0 { range 10.6.1.1; "
		fixed = host + "fixed-address 10.5.0.9; "
		both  = "server-duid 0:3:0:1:2:0:0:0:0:1; subnet6 2001:db8:5::/64 { "
		lease = "range6 2001:db8:5::1:0/112; "
		route = "prefix6 2001:db8:600:: 2001:db8:600:ff00:: /56; "
		zone  = `option dhcp6.domain-search "a.example.org"; `
		vivso = `option space z; option z.a code 1 = text; option vendor.z code 7 = encapsulate z; option z.a "a"; `
		host6 = "host a { host-identifier option dhcp6.client-id 0:3:0:1:2:0:0:0:0:2; fixed-address6 2001:db8:5::9; "
		pool6 = "range: 2001:db8:5::1:0/112"
	)
	for _, c := range []struct{ name, src, has, lacks, omits string }{
		{name: "unknown clients in DHCPv6", src: net6 + "deny unknown-clients;", has: pool6, lacks: "known"},
		{name: "boot-unknown-clients in DHCPv6", src: net6 + "boot-unknown-clients off;", has: pool6, lacks: "known"},
		{name: "booting in DHCPv6", src: net6 + "deny booting;" + host + "deny booting; }", has: pool6, lacks: "ignore"},
		{
			name: "a pool6 denies", has: "classes: [known]",
			src: net6 + "subnet6 2001:db8:6::/64 { pool6 { deny unknown-clients; range6 2001:db8:6::1:0/112; } }",
		},
		{
			name: "option 39", src: net6 + host + `option fqdn.fqdn "a.example.org."; option host-name "b"; }`,
			has: "hostname: a.example.org always-send6: [client-fqdn]",
		},
		{name: "option 39 for all", src: net6 + `option fqdn.fqdn "a.example.org";`, omits: "option 39"},
		{name: "option 81", src: net4 + host + `option fqdn.fqdn "a.example.org"; }`, omits: "option 81"},
		{
			name: "sub-option of a class", has: "{ztp: {image: a}}",
			src: net4 + `option space ztp; option ztp.image code 1 = text; vendor-option-space ztp;
				class "c" { match if exists user-class; option ztp.image "a"; }`,
		},
		{
			name: "the name of a host precedes the global name", has: "host-name: c",
			src: net4 + `option host-name "b";` + host + `option host-name "c"; }`,
		},
		{
			name: "names for a class", omits: "cannot depend on a class",
			src: net4 + `class "c" { match if exists user-class; use-host-decl-names on; }` + host + "}",
		},
		{
			name: "names in some subnets", omits: "only in some",
			src: net4 + "subnet 10.6.0.0 netmask 255.255.0.0 { use-host-decl-names on; }" + host + "}",
		},
		{
			name: "a class precedes a condition", has: "/16 by-class: - classes: [c]", omits: "dhcpd combines",
			src: `class "c" { match if exists user-class; default-lease-time 2000; }
				subnet 10.6.0.0 netmask 255.255.0.0 { if exists host-name { max-lease-time 3000; } }
				subnet 10.7.0.0 netmask 255.255.0.0 { min-lease-time 1000; }`,
		},
		{name: "bounds in DHCPv6", src: net6 + host + "min-lease-time 600; }", lacks: `:01" lease`},
		{
			name: "times of a host without an address", omits: "the same lease times everywhere",
			src: net4 + "subnet 10.6.0.0 netmask 255.255.0.0 { default-lease-time 900; }" + host + "min-lease-time 600; }",
		},
		{
			name: "unknown clients of a class", omits: "unknown clients cannot",
			src: net4 + `class "c" { match if exists user-class; deny unknown-clients; }`,
		},
		{
			name: "a host hides its pool", omits: "value of the subnet in which",
			src: net4 + `subnet 10.6.0.0 netmask 255.255.0.0 { filename "a"; pool { filename "b"; range 10.6.1.1; }` +
				host + "} }",
		},
		{
			name: "a host hides its class", omits: "value of the subnet in which",
			src: net4 + `class "c" { match if exists user-class; filename "b"; }
				subnet 10.6.0.0 netmask 255.255.0.0 { filename "a"; ` + host + "} }",
		},
		{
			name: "times of two classes", omits: "dhcpd combines",
			src: net4 + `class "c" { match if exists user-class; default-lease-time 2000; }
				class "d" { match if exists host-name; max-lease-time 900; }`,
		},
		{
			name: "times of classes without common clients",
			src: net4 + `class "c" { match if substring(option user-class, 0, 2) = "ab"; default-lease-time 2000; }
				class "d" { match if substring(option user-class, 0, 3) = "xyz"; max-lease-time 900; }`,
		},
		{
			name: "times of two branches",
			src:  net4 + "if exists user-class { default-lease-time 2000; } else { max-lease-time 900; }",
		},
		{
			name: "the first class has moved", has: "- classes: [d]",
			src: net4 + other + `max-lease-time 3000; } class "c" { match if exists user-class; default-lease-time 4000; }
				class "d" { match if exists host-name; default-lease-time 900; max-lease-time 86400; }`,
			omits: "dhcpd combines",
		},
		{name: "a denied host visits", src: net4 + other + "}" + fixed + "deny booting; }", omits: "every network"},
		{name: "a denied host has no other network", src: net4 + fixed + "deny booting; }", has: "ignore"},
		{name: "a host visits", src: net4 + other + "deny unknown-clients; }" + fixed + "}", lacks: "[known] reservations"},
		{
			name: "a host visits a pool", omits: "on another network get an answer",
			src: net4 + other + "deny unknown-clients; }" + fixed +
				"} subnet 10.7.0.0 netmask 255.255.0.0 { pool { deny unknown-clients; range 10.7.1.1; } }",
		},
		{
			name: "a partly closed network", omits: "from the other ranges",
			src: "shared-network n {" + net4 + other + "deny unknown-clients; } }",
		},
		{name: "option of a prefix", src: both + lease + "pool6 {" + zone + route + "} }", omits: "which dhcpd adds"},
		{name: "option of both leases", src: both + zone + lease + "pool6 {" + route + "} }"},
		{name: "option of an address", src: both + route + "pool6 {" + zone + lease + "} }"},
		{name: "option of a prefix without addresses", src: both + "pool6 {" + zone + route + "} }"},
		{
			name: "time of an address", omits: "this time for the prefix",
			src: both + route + "pool6 { default-lease-time 900; " + lease + "} }",
		},
		{
			name: "time of a host and of its prefix", omits: "this time for its prefix",
			src: both + "pool6 { default-lease-time 900; " + route + "} }" + host6 + "preferred-lifetime 500; }",
		},
		{name: "time of the prefix of a host", src: both + "pool6 { default-lease-time 900; " + route + "} }" + host6 + "}"},
		{
			name: "a host requests a prefix of another subnet", omits: "only a prefix from another subnet",
			src: "shared-network n { subnet6 2001:db8:5::/64 {" + zone + host6 + "} } subnet6 2001:db8:6::/64 {" + route + "} }",
		},
		{name: "option 125 without a value of its own", src: net4 + vivso, omits: "option 125"},
		{name: "option 125", src: net4 + vivso + "option vendor.b code 9 = string; option vendor.b 1:1:1;"},
		{
			name: "a host hides another subnet", omits: "value of the subnet in which",
			src: net4 + `shared-network n { filename "a"; ` + other + `filename "b"; }
				subnet 10.7.0.0 netmask 255.255.0.0 { ` + host + "} } }",
		},
		{name: "flags of option 81", src: net4 + "option fqdn.no-client-update on; option fqdn.rcode2 255;"},
	} {
		out, err := isc.Import("dhcpd.conf", []byte(c.src), nil, classify.Accept)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		yaml, err := configfile.Encode(out.Config)
		text := strings.Join(strings.Fields(string(yaml)), " ")
		if err != nil || !strings.Contains(text, c.has) || c.lacks != "" && strings.Contains(text, c.lacks) {
			t.Errorf("%s: got %v and\n%s\nwant %q without %q", c.name, err, yaml, c.has, c.lacks)
		}
		omitted := out.Report.Text(importer.Omitted)
		if (out.Report.Count(importer.Omitted) > 0) != (c.omits != "") || !strings.Contains(omitted, c.omits) {
			t.Errorf("%s: got the report\n%s\nwant the omission %q", c.name, omitted, c.omits)
		}
	}
}
