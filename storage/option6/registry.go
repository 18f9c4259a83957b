package option6

import "port67/storage/option"

// Value types that several options share.
var (
	octets    = one(option.Hex)
	present   = one(option.Empty)
	text      = one(option.Text)
	number8   = one(option.Uint8)
	number16  = one(option.Uint16)
	number32  = one(option.Uint32)
	address   = one(option.Address6)
	addresses = list(option.Address6)
	name      = one(option.Domain)
	names     = list(option.Domain)
	texts     = list(option.LongText)
	// distributor is the type of a distribution manager, a DNS server that takes over zones.
	distributor = record(false, field("transport", option.Uint16), field("name", option.Domain))
)

// standard is the registry, sorted by code. The names follow Kea where it has a name, because configurations
// are copied from Kea; aliases lists other names. Options that clients do not get from a server
// are mostly raw octets.
var standard = [...]Def{
	{Code: 1, Name: "clientid", Type: octets, RFC: "RFC 9915 §21.2"},
	{Code: 2, Name: "serverid", Type: octets, RFC: "RFC 9915 §21.3"},
	{Code: 3, Name: "ia-na", Type: octets, RFC: "RFC 9915 §21.4"},
	{Code: 4, Name: "ia-ta", Type: octets, RFC: "RFC 8415 §21.5"},
	{Code: 5, Name: "iaaddr", Type: octets, RFC: "RFC 9915 §21.6"},
	{Code: 6, Name: "oro", Type: list(option.Uint16), RFC: "RFC 9915 §21.7"},
	{Code: 7, Name: "preference", Type: number8, RFC: "RFC 9915 §21.8"},
	{Code: 8, Name: "elapsed-time", Type: number16, RFC: "RFC 9915 §21.9"},
	{Code: 9, Name: "relay-msg", Type: octets, RFC: "RFC 9915 §21.10"},
	{Code: 11, Name: "auth", Type: octets, RFC: "RFC 9915 §21.11"},
	{Code: 12, Name: "unicast", Type: address, RFC: "RFC 8415 §21.12"},
	{
		Code: 13, Name: "status-code",
		Type: record(false, field("code", option.Uint16), field("message", option.Text)), RFC: "RFC 9915 §21.13",
	},
	{Code: 14, Name: "rapid-commit", Type: present, RFC: "RFC 9915 §21.14"},
	{Code: 15, Name: "user-class", Type: texts, RFC: "RFC 9915 §21.15", Example: "[lab]"},
	{
		Code: 16, Name: "vendor-class", RFC: "RFC 9915 §21.16",
		Type: record(true, field("enterprise", option.Uint32), field("class", option.LongText)),
	},
	{
		Code: 17, Name: "vendor-opts", RFC: "RFC 9915 §21.17", form: enterprises,
		Example: `{cablelabs: {tftp-servers: ["2001:db8::9"]}, 32473: {1: hex:0a}}`,
	},
	{Code: 18, Name: "interface-id", Type: octets, RFC: "RFC 9915 §21.18"},
	{Code: 19, Name: "reconf-msg", Type: number8, RFC: "RFC 9915 §21.19"},
	{Code: 20, Name: "reconf-accept", Type: present, RFC: "RFC 9915 §21.20"},
	{Code: 21, Name: "sip-server-dns", Type: names, RFC: "RFC 3319", Example: "[sip.example.org]"},
	{Code: 22, Name: "sip-server-addr", Type: addresses, RFC: "RFC 3319", Example: `["2001:db8::9"]`},
	{
		Code: 23, Name: "dns-servers", Type: addresses,
		RFC: "RFC 3646", Example: `["2001:db8::53", "2001:db8:1::53"]`,
	},
	{Code: 24, Name: "domain-search", Type: names, RFC: "RFC 3646", Example: "[example.org, lab.example.org]"},
	{Code: 25, Name: "ia-pd", Type: octets, RFC: "RFC 9915 §21.21"},
	{Code: 26, Name: "iaprefix", Type: octets, RFC: "RFC 9915 §21.22"},
	{Code: 27, Name: "nis-servers", Type: addresses, RFC: "RFC 3898", Example: `["2001:db8::9"]`},
	{Code: 28, Name: "nisp-servers", Type: addresses, RFC: "RFC 3898", Example: `["2001:db8::9"]`},
	{Code: 29, Name: "nis-domain-name", Type: name, RFC: "RFC 3898", Example: "nis.example.org"},
	{Code: 30, Name: "nisp-domain-name", Type: name, RFC: "RFC 3898", Example: "nisp.example.org"},
	{Code: 31, Name: "sntp-servers", Type: addresses, RFC: "RFC 4075", Example: `["2001:db8::123"]`},
	{Code: 32, Name: "information-refresh-time", Type: number32, RFC: "RFC 9915 §21.23", Example: "86400"},
	{Code: 33, Name: "bcmcs-server-dns", Type: names, RFC: "RFC 4280", Example: "[bcmcs.example.org]"},
	{Code: 34, Name: "bcmcs-server-addr", Type: addresses, RFC: "RFC 4280", Example: `["2001:db8::9"]`},
	{Code: 36, Name: "geoconf-civic", Type: octets, RFC: "RFC 4776", Example: "hex:0144450103424552"},
	{
		Code: 37, Name: "remote-id",
		Type: record(false, field("enterprise", option.Uint32), field("id", option.Hex)), RFC: "RFC 4649",
		Example: "{enterprise: 32473, id: hex:0a}",
	},
	{Code: 38, Name: "subscriber-id", Type: octets, RFC: "RFC 4580", Example: "hex:0a"},
	{Code: 39, Name: "client-fqdn", Type: octets, RFC: "RFC 4704"},
	{Code: 40, Name: "pana-agent", Type: addresses, RFC: "RFC 5192", Example: `["2001:db8::9"]`},
	{Code: 41, Name: "new-posix-timezone", Type: text, RFC: "RFC 4833", Example: `"CET-1CEST,M3.5.0,M10.5.0/3"`},
	{Code: 42, Name: "new-tzdb-timezone", Type: text, RFC: "RFC 4833", Example: "Europe/Berlin"},
	{Code: 43, Name: "ero", Type: list(option.Uint16), RFC: "RFC 4994", Example: "[37]"},
	{Code: 44, Name: "lq-query", Type: octets, RFC: "RFC 5007", Example: "hex:0a"},
	{Code: 45, Name: "client-data", Type: octets, RFC: "RFC 5007", Example: "hex:0a"},
	{Code: 46, Name: "clt-time", Type: number32, RFC: "RFC 5007", Example: "60"},
	{Code: 47, Name: "lq-relay-data", Type: octets, RFC: "RFC 5007", Example: "hex:0a"},
	{Code: 48, Name: "lq-client-link", Type: addresses, RFC: "RFC 5007", Example: `["2001:db8::9"]`},
	{Code: 49, Name: "mip6-hnidf", Type: name, RFC: "RFC 6610", Example: "hn.example.org"},
	{Code: 50, Name: "mip6-vdinf", Type: octets, RFC: "RFC 6610", Example: "hex:0a"},
	{Code: 51, Name: "v6-lost", Type: name, RFC: "RFC 5223", Example: "lost.example.org"},
	{Code: 52, Name: "capwap-ac-v6", Type: addresses, RFC: "RFC 5417", Example: `["2001:db8::9"]`},
	{Code: 53, Name: "relay-id", Type: octets, RFC: "RFC 5460", Example: "hex:0a"},
	{
		Code: 54, Name: "ipv6-address-mos", Space: "mos-addresses", RFC: "RFC 5678",
		Example: `{information: ["2001:db8::9"]}`,
	},
	{
		Code: 55, Name: "ipv6-fqdn-mos", Space: "mos-names",
		RFC: "RFC 5678", Example: "{command: [mos.example.org]}",
	},
	{
		Code: 56, Name: "ntp-server", Space: "ntp", RFC: "RFC 5908", form: repeated,
		Example: `[{address: "2001:db8::123"}, {name: ntp.example.org}]`,
	},
	{Code: 57, Name: "v6-access-domain", Type: name, RFC: "RFC 5986", Example: "access.example.org"},
	{Code: 58, Name: "sip-ua-cs-list", Type: names, RFC: "RFC 6011", Example: "[example.org]"},
	{Code: 59, Name: "bootfile-url", Type: text, RFC: "RFC 5970", Example: `"tftp://[2001:db8::9]/boot.efi"`},
	{Code: 60, Name: "bootfile-param", Type: texts, RFC: "RFC 5970", Example: "[root=/dev/nfs, quiet]"},
	{Code: 61, Name: "client-arch-type", Type: list(option.Uint16), RFC: "RFC 5970", Example: "[7]"},
	{
		Code: 62, Name: "nii", RFC: "RFC 5970", Example: "{type: 1, major: 3, minor: 16}",
		Type: record(false,
			field("type", option.Uint8), field("major", option.Uint8), field("minor", option.Uint8)),
	},
	{
		Code: 63, Name: "geolocation", Type: octets,
		RFC: "RFC 6225", Example: "hex:4869000000481acccccc144000220041",
	},
	{Code: 64, Name: "aftr-name", Type: name, RFC: "RFC 6334", Example: "aftr.example.org"},
	{Code: 65, Name: "erp-local-domain-name", Type: name, RFC: "RFC 6440", Example: "erp.example.org"},
	{Code: 66, Name: "rsoo", Type: octets, RFC: "RFC 6422", Example: "hex:0a"},
	{Code: 67, Name: "pd-exclude", Type: octets, RFC: "RFC 6603"},
	{Code: 68, Name: "vss", Type: octets, RFC: "RFC 6607", Example: "hex:0a"},
	{Code: 69, Name: "mip6-idinf", Type: octets, RFC: "RFC 6610", Example: "hex:0a"},
	{Code: 70, Name: "mip6-udinf", Type: octets, RFC: "RFC 6610", Example: "hex:0a"},
	{Code: 71, Name: "mip6-hnp", Type: octets, RFC: "RFC 6610", Example: "hex:4020010db800000000"},
	{Code: 72, Name: "mip6-haa", Type: address, RFC: "RFC 6610", Example: `"2001:db8::9"`},
	{Code: 73, Name: "mip6-haf", Type: name, RFC: "RFC 6610", Example: "ha.example.org"},
	{
		Code: 74, Name: "rdnss-selection", RFC: "RFC 6731",
		Type: option.Type{
			Fields: []option.Field{
				field("server", option.Address6), field("preference", option.Uint8), field("domains", option.Domain),
			}, List: true,
		},
		Example: `{server: "2001:db8::53", preference: 1, domains: [example.org]}`,
	},
	{Code: 75, Name: "krb-principal-name", Type: octets, RFC: "RFC 6784", Example: "hex:00000001"},
	{Code: 76, Name: "krb-realm-name", Type: text, RFC: "RFC 6784", Example: "EXAMPLE.ORG"},
	{Code: 77, Name: "krb-default-realm-name", Type: text, RFC: "RFC 6784", Example: "EXAMPLE.ORG"},
	{Code: 78, Name: "krb-kdc", Type: octets, RFC: "RFC 6784", Example: "hex:0a"},
	{
		Code: 79, Name: "client-linklayer-addr", RFC: "RFC 6939",
		Example: "{type: 1, address: hex:026700000001}",
		Type:    record(false, field("type", option.Uint16), field("address", option.Hex)),
	},
	{Code: 80, Name: "link-address", Type: address, RFC: "RFC 6977", Example: `"2001:db8::9"`},
	{Code: 81, Name: "radius", Type: octets, RFC: "RFC 7037", Example: "hex:0a"},
	{Code: 82, Name: "solmax-rt", Type: number32, RFC: "RFC 9915 §21.24", Example: "3600"},
	{Code: 83, Name: "inf-max-rt", Type: number32, RFC: "RFC 9915 §21.25", Example: "3600"},
	{Code: 84, Name: "addrsel", Type: octets, RFC: "RFC 7078", Example: "hex:00"},
	{Code: 85, Name: "addrsel-table", Type: octets, RFC: "RFC 7078", Example: "hex:0a"},
	{
		Code: 86, Name: "v6-pcp-server", Type: addresses,
		RFC: "RFC 7291", Example: `[["2001:db8::9", "2001:db8::a"]]`, form: repeated,
	},
	{Code: 87, Name: "dhcpv4-message", Type: octets, RFC: "RFC 7341", Example: "hex:0a"},
	{
		Code: 88, Name: "dhcp4o6-server-addr", RFC: "RFC 7341", Example: `["2001:db8::67"]`,
		Type: option.Type{Fields: addresses.Fields, List: true, None: true},
	},
	{Code: 89, Name: "s46-rule", Type: octets, RFC: "RFC 7598", Example: "hex:0a"},
	{Code: 90, Name: "s46-br", Type: address, RFC: "RFC 7598", Example: `"2001:db8::9"`},
	{Code: 91, Name: "s46-dmr", Type: octets, RFC: "RFC 7598", Example: "hex:0a"},
	{Code: 92, Name: "s46-v4v6bind", Type: octets, RFC: "RFC 7598", Example: "hex:0a"},
	{Code: 93, Name: "s46-portparams", Type: octets, RFC: "RFC 7598", Example: "hex:0a"},
	{Code: 94, Name: "s46-cont-mape", Space: "s46", RFC: "RFC 7598", Example: `{s46-br: "2001:db8::9"}`},
	{Code: 95, Name: "s46-cont-mapt", Space: "s46", RFC: "RFC 7598", Example: "{s46-dmr: hex:2020010db8}"},
	{Code: 96, Name: "s46-cont-lw", Space: "s46", RFC: "RFC 7598", Example: `{s46-br: "2001:db8::9"}`},
	{Code: 97, Name: "4rd", Type: octets, RFC: "RFC 7600", Example: "hex:0062"},
	{Code: 98, Name: "4rd-map-rule", Type: octets, RFC: "RFC 7600", Example: "hex:0a"},
	{Code: 99, Name: "4rd-non-map-rule", Type: octets, RFC: "RFC 7600", Example: "hex:0a"},
	{Code: 100, Name: "lq-base-time", Type: number32, RFC: "RFC 7653", Example: "60"},
	{Code: 101, Name: "lq-start-time", Type: number32, RFC: "RFC 7653", Example: "60"},
	{Code: 102, Name: "lq-end-time", Type: number32, RFC: "RFC 7653", Example: "60"},
	{
		Code: 103, Name: "v6-captive-portal", Type: text,
		RFC: "RFC 8910", Example: "https://portal.example.org/api",
	},
	{Code: 104, Name: "mpl-parameters", Type: octets, RFC: "RFC 7774", Example: "hex:00"},
	{Code: 105, Name: "ani-att", Type: octets, RFC: "RFC 7839", Example: "hex:0a"},
	{Code: 106, Name: "ani-network-name", Type: text, RFC: "RFC 7839", Example: "office"},
	{Code: 107, Name: "ani-ap-name", Type: text, RFC: "RFC 7839", Example: "lobby"},
	{Code: 108, Name: "ani-ap-bssid", Type: octets, RFC: "RFC 7839", Example: "hex:0a"},
	{Code: 109, Name: "ani-operator-id", Type: number32, RFC: "RFC 7839", Example: "32473"},
	{Code: 110, Name: "ani-operator-realm", Type: text, RFC: "RFC 7839", Example: "example.org"},
	{Code: 111, Name: "s46-priority", Type: list(option.Uint16), RFC: "RFC 8026", Example: "[94, 64]"},
	{Code: 112, Name: "mud-url", Type: text, RFC: "RFC 8520", Example: "https://mud.example.org/lamp"},
	{
		Code: 113, Name: "v6-prefix64", Type: octets, RFC: "RFC 8115",
		Example: "hex:60ff3e0000000000000000000040200160200100000000",
	},
	{Code: 135, Name: "relay-port", Type: number16, RFC: "RFC 8357"},
	{
		Code: 136, Name: "v6-sztp-redirect", Type: texts, RFC: "RFC 8572",
		Example: `["https://ztp.example.org"]`,
	},
	{Code: 137, Name: "s46-bind-ipv6-prefix", Type: octets, RFC: "RFC 8539", Example: "hex:4020010db800000000"},
	{Code: 138, Name: "ia-ll", Type: octets, RFC: "RFC 8947", Example: "hex:0a"},
	{Code: 139, Name: "lladdr", Type: octets, RFC: "RFC 8947", Example: "hex:0a"},
	{Code: 140, Name: "slap-quad", Type: octets, RFC: "RFC 8948", Example: "hex:0a"},
	{Code: 141, Name: "v6-dots-ri", Type: name, RFC: "RFC 8973", Example: "dots.example.org"},
	{Code: 142, Name: "v6-dots-address", Type: addresses, RFC: "RFC 8973", Example: `["2001:db8::9"]`},
	{Code: 143, Name: "ipv6-address-andsf", Type: addresses, RFC: "RFC 6153", Example: `["2001:db8::9"]`},
	{
		Code: 144, Name: "v6-dnr", Type: one(option.Resolver6), RFC: "RFC 9463", form: repeated,
		Example: `[{priority: 1, name: dot.example.org, addresses: ["2001:db8::53"], params: {alpn: [dot]}}]`,
	},
	{Code: 145, Name: "registered-domain", Type: name, RFC: "RFC 9527", Example: "home.example.org"},
	{
		Code: 146, Name: "forward-dist-manager", Type: distributor,
		RFC: "RFC 9527", Example: "{transport: 1, name: dm.example.org}",
	},
	{
		Code: 147, Name: "reverse-dist-manager", Type: distributor,
		RFC: "RFC 9527", Example: "{transport: 1, name: dm.example.org}",
	},
	{Code: 148, Name: "addr-reg-enable", Type: present, RFC: "RFC 9686"},
}

// aliases lists alternative option names from IANA and ISC dhcpd.
var aliases = map[string]uint16{
	"name-servers": 23, "domain-list": 24, "sip-servers-names": 21, "sip-servers-addresses": 22,
	"info-refresh-time": 32, "sol-max-rt": 82, "max-rt": 82, "captive-portal": 103, "dnr": 144,
	"tz-posix": 41, "tz-name": 42, "dhcp4-o-dhcp6-server": 88, "bcms-server-d": 33, "bcms-server-a": 34,
	"vendor-options": 17,
}

// missing maps the names of familiar DHCPv4 options to advice on what to use in DHCPv6.
var missing = map[string]string{
	"domain-name-servers": "use dns-servers",
	"domain-name":         "use domain-search",
	"ntp-servers":         "use ntp-server or sntp-servers",
	"boot-file-name":      "use bootfile-url",
	"tftp-server-name":    "put the server into bootfile-url",
	"routers":             "clients learn it from router advertisements",
	"subnet-mask":         "clients learn it from router advertisements",
	"interface-mtu":       "clients learn it from router advertisements",
}

// spaces holds the sub-options in the registry, by the name of their space or by their enterprise number in
// option 17.
var spaces = [...]space{
	{name: "cablelabs", enterprise: 4491, options: []Def{
		{Code: 32, Name: "tftp-servers", Type: addresses}, {Code: 33, Name: "configuration-file", Type: text},
		{Code: 34, Name: "syslog-servers", Type: addresses}, {Code: 37, Name: "time-servers", Type: addresses},
		{Code: 38, Name: "time-offset", Type: one(option.Int32)},
	}},
	{name: "mos-addresses", options: []Def{
		{Code: 1, Name: "information", Type: addresses}, {Code: 2, Name: "command", Type: addresses},
		{Code: 3, Name: "event", Type: addresses},
	}},
	{name: "mos-names", options: []Def{
		{Code: 1, Name: "information", Type: names}, {Code: 2, Name: "command", Type: names},
		{Code: 3, Name: "event", Type: names},
	}},
	{name: "ntp", options: []Def{
		{Code: 1, Name: "address", Type: address}, {Code: 2, Name: "multicast", Type: address},
		{Code: 3, Name: "name", Type: name},
	}},
	{name: "s46", options: []Def{
		{Code: 89, Name: "s46-rule", Type: octets}, {Code: 90, Name: "s46-br", Type: address},
		{Code: 91, Name: "s46-dmr", Type: octets}, {Code: 92, Name: "s46-v4v6bind", Type: octets},
	}},
}

func one(k option.Kind) option.Type { return option.Type{Fields: []option.Field{{Kind: k}}} }

func list(k option.Kind) option.Type {
	return option.Type{Fields: []option.Field{{Kind: k}}, List: true}
}

// record returns the type of a record with named fields. If repeats is true, the last field repeats.
func record(repeats bool, fields ...option.Field) option.Type {
	return option.Type{Fields: fields, List: repeats}
}

func field(name string, k option.Kind) option.Field { return option.Field{Name: name, Kind: k} }
