package dnsmasq

import (
	"strings"
	"sync"

	"port67/ops/importer"
)

// reason is the report entry for a group of settings that have no translation. The settings share one text,
// so that the report groups them.
type reason struct {
	settings  string // the names from dnsmasq(8), separated by spaces
	verdict   importer.Verdict
	why, todo string
}

const (
	noAdvertisements = "nodes send no router advertisements"
	doAdvertisements = "let the router send them, with the managed flag where the cluster assigns addresses " +
		"(docs/operations/ipv6.md)"
	unknown = "the importer does not know this setting"
)

// flags holds the settings that accept no value, except those that are never imported.
const flags = " bind-dynamic bind-interfaces dhcp-authoritative dhcp-ignore-clid dhcp-no-override " +
	"dhcp-sequential-ip keep-in-foreground leasefile-ro log-debug log-dhcp no-daemon no-ping quiet-dhcp " +
	"quiet-dhcp6 quiet-ra quiet-tftp read-ethers script-arp script-on-renewal tftp-lowercase " +
	"tftp-no-blocksize tftp-no-fail tftp-single-port "

func isFlag(key string) bool { return strings.Contains(flags, " "+key+" ") }

// reasons holds the settings that can change an answer.
var reasons = []reason{
	{
		settings: "bind-dynamic bind-interfaces log-dhcp quiet-dhcp log-async log-debug keep-in-foreground " +
			"no-daemon dhcp-scriptuser script-arp script-on-renewal " +
			"quiet-ra quiet-dhcp6",
		verdict: importer.Imported,
	},
	{"leasefile-ro", importer.Changed, importer.NoLeaseFile, "reserve the addresses that clients must keep"},
	{"dhcp-leasefile dhcp-lease", importer.Imported, "import the leases with --leases", ""},
	{"conf-script", importer.Omitted, "the script is not run, so its output is not read",
		"save the output to a file, and include that file"},
	{"dhcp-proxy", importer.Omitted, "this is configured differently here", "see docs/operations/relays.md"},
	{"dhcp-generate-names dhcp-ignore-names", importer.Omitted,
		"host names are never generated, and are not ignored by tag", ""},
	{"dhcp-broadcast", importer.Omitted, "broadcasts for a tag are not converted",
		"set always-broadcast: on in a class"},
	{"dhcp-alternate-port", importer.Omitted, "only the standard DHCP ports are used", ""},
	{"bootp-dynamic", importer.Omitted, "dynamic BOOTP cannot be enabled by tag",
		"see bootp in the configuration reference"},
	{
		"pxe-service pxe-prompt dhcp-option-pxe dhcp-pxe-vendor", importer.Omitted,
		"PXE menus are not supported",
		"use iPXE to show a menu, and option 43 for a Raspberry Pi: see docs/operations/netboot.md",
	},
}

// otherReasons holds the settings that change no answer.
var otherReasons = []reason{
	{
		"interface except-interface no-dhcp-interface no-dhcpv4-interface no-dhcpv6-interface " +
			"bridge-interface listen-address",
		importer.Omitted, "interfaces are configured on each node",
		"list them in node.yaml, for example interfaces: [eth0]",
	},
	{"user group pid-file log-facility enable-dbus enable-ubus", importer.Omitted,
		"this is configured on each node",
		""},
	{"dhcp-lease-max", importer.Omitted, "only the size of the pools limits the number of leases",
		"set limit in classes if necessary"},
	{"dhcp-rapid-commit", importer.Omitted, "this is configured differently here", "set rapid-commit: on"},
	{"leasequery", importer.Omitted, "this is configured differently here", "see docs/operations/leasequery.md"},
	{
		"dhcp-script dhcp-luascript", importer.Omitted, "the nodes do not run scripts",
		"let your script read the lease events: see docs/operations/events.md",
	},
	{"dhcp-relay dhcp-split-relay", importer.Omitted, "the nodes do not relay DHCP messages",
		"keep dnsmasq as the relay agent"},
	{"dhcp-reply-delay", importer.Omitted, "replies are not delayed", ""},
	{"enable-ra ra-param", importer.Omitted, noAdvertisements, doAdvertisements},
	{
		"dhcp-client-update dhcp-fqdn dhcp-ttl add-cpe-id add-mac add-subnet addn-hosts address alias " +
			"all-servers auth-peer auth-sec-servers auth-server auth-soa auth-ttl auth-zone bogus-nxdomain " +
			"bogus-priv caa-record cache-rr cache-size clear-on-reload cname connmark-allowlist " +
			"connmark-allowlist-enable conntrack dns-forward-max dns-loop-detect dns-rr dnssec " +
			"dnssec-check-unsigned dnssec-debug dnssec-limits dnssec-no-timecheck dnssec-timestamp do-0x20-encode " +
			"domain-needed domain-suffix dumpfile dumpmask dynamic-host edns-packet-max expand-hosts " +
			"fast-dns-retry filter-A filter-AAAA filter-rr filterwin2k host-record hostsdir ignore-address " +
			"interface-name ipset local local-service local-ttl localise-queries localmx log-queries " +
			"max-cache-ttl max-port max-tcp-connections max-ttl min-cache-ttl min-port mx-host mx-target " +
			"naptr-record neg-ttl nftset no-0x20-encode no-hosts no-ident no-negcache no-poll no-resolv " +
			"no-round-robin port-limit proxy-dnssec ptr-record query-port rebind-domain-ok rebind-localhost-ok " +
			"resolv-file rev-server selfmx server srv-host stop-dns-rebind strict-order strip-mac strip-subnet " +
			"synth-domain trust-anchor txt-record umbrella use-stale-cache",
		importer.Omitted,
		"this is a DNS setting; dnsmasq can keep serving DNS after you remove its dhcp-range lines", "",
	},
}

// listedReason is a reason, and the concern of the list that has it.
type listedReason struct {
	reason
	concern importer.Concern
}

// reasonsBySetting returns the first reason that names each setting.
var reasonsBySetting = sync.OnceValue(indexReasons)

func indexReasons() map[string]listedReason {
	index := make(map[string]listedReason)
	for concern, list := range [][]reason{importer.ForClients: reasons, importer.ForOthers: otherReasons} {
		for _, r := range list {
			for setting := range strings.FieldsSeq(r.settings) {
				if _, listed := index[setting]; !listed {
					index[setting] = listedReason{r, importer.Concern(concern)}
				}
			}
		}
	}
	return index
}

// reasonOf returns the report entry for a setting.
func reasonOf(key string) (reason, importer.Concern) {
	if r, listed := reasonsBySetting()[key]; listed {
		return r.reason, r.concern
	}
	return reason{
		verdict: importer.Omitted, why: unknown, todo: "look it up in dnsmasq(8), and check whether you need it",
	}, importer.ForClients
}

// isOption reports whether dnsmasq has a setting with this name.
func isOption(key string) bool {
	r, _ := reasonOf(key)
	return strings.HasPrefix(key, "dhcp-") || isTFTP(key) || r.why != unknown
}
