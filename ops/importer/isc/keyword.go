package isc

import (
	"slices"
	"strings"

	"port67/ops/importer"
)

// keyword reports a statement that has no translation, according to the keyword table.
func (t *translator) keyword(k *statement, key, value string) {
	w, known := keywords[key]
	ddns := strings.HasPrefix(key, "ddns-") || strings.HasSuffix(key, " client-updates") || w == noDDNS("")
	switch {
	case ddns && t.updating == updatesNone:
		w, known = needless("this file does not enable DNS updates"), true
	case ddns:
		w, known = noDDNS(value), true
	case strings.HasPrefix(key, "ldap-"):
		w, known = lost("the importer does not read configurations from LDAP",
			"set ldap-method static and ldap-debug-file, start dhcpd once, and import the file that it writes"), true
	}
	if !known {
		w = lost("the importer does not know this statement",
			"look it up in dhcpd.conf(5), and check whether you need it")
	}
	t.SayFor(w.concern, k.Place, w.verdict, w.why, w.todo)
}

// keywordResult is the report entry for a keyword that has no translation.
type keywordResult struct {
	verdict   importer.Verdict
	why, todo string
	concern   importer.Concern
}

func lost(why, todo string) keywordResult {
	return keywordResult{verdict: importer.Omitted, why: why, todo: todo}
}

func needless(why string) keywordResult { return keywordResult{verdict: importer.Imported, why: why} }

func altered(why string) keywordResult { return keywordResult{verdict: importer.Changed, why: why} }

// aside returns w for a keyword that changes no answer.
func (w keywordResult) aside() keywordResult {
	w.concern = importer.ForOthers
	return w
}

// noDDNS returns the report entry for a setting about DNS updates.
func noDDNS(value string) keywordResult {
	if slices.Contains([]string{"none", "off", "false", "deny", "ignore"}, strings.ToLower(value)) {
		return needless("the leader writes the names of clients")
	}
	return lost("this DNS update setting cannot be converted; the cluster uses the names that clients send "+
		"or that are reserved", "set ddns and ddns-zones").aside()
}

// Entries that occur more than once in the table.
var (
	inNode  = lost("this is configured on each node", "set it in node.yaml").aside()
	compute = lost("executable statements are not supported",
		"use classes, or let a program read the output of dhcpctl events")
	instead = keywordResult{
		verdict: importer.Changed, why: "the cluster replaces the failover pair",
		todo: "add nodes with port67d join",
	}
	setHere = func(setting string) keywordResult {
		return lost("this is configured differently here", "set "+setting)
	}
)

// keywords holds the report entry for every keyword that has no translation.
var keywords = map[string]keywordResult{
	"failover": instead,

	"zone": noDDNS(""), "key": noDDNS(""), "update-static-leases": noDDNS("off"),
	"update-optimization": noDDNS("off"), "update-conflict-detection": noDDNS("off"),
	"do-forward-updates": noDDNS("off"), "do-reverse-updates": noDDNS("off"),

	"omapi-port": lost("the admin API replaces OMAPI", "see dhcpctl --help").aside(),
	"omapi-key":  lost("the admin API replaces OMAPI", "see dhcpctl --help").aside(),

	"interface": inNode, "local-port": inNode, "local-address": inNode, "log-facility": inNode,
	"lease-file-name":        needless("each node stores the leases in its data folder"),
	"pid-file-name":          needless("systemd tracks the process"),
	"server-duid":            needless("DHCPv4 does not use a server DUID"),
	"dhcpv6-lease-file-name": needless("each node stores the leases in its data folder"),
	"dhcpv6-pid-file-name":   needless("systemd tracks the process"),
	"dhcpv6-set-tee-times":   needless("T1 and T2 are always sent"),
	"limit-addrs-per-ia":     altered("a client gets one address per interface"),
	"limit-prefs-per-ia":     altered("a router gets one prefix per request"),
	"prefix-length-mode": altered(
		"a router that requests another prefix length gets the closest available length"),
	"use-eui-64": lost("addresses are not derived from the client's hardware address",
		"let hosts generate their own addresses: clear the M flag in router advertisements"),
	"release-on-roam": needless("a client that moves gets an address on its new link"),

	"stash-agent-options":  needless("relay agent information is kept for renewals"),
	"dhcp-cache-threshold": needless("renewals within the booking are answered without writing to the log"),
	"delayed-ack":          needless("requests that arrive together are committed together"),
	"max-ack-delay":        needless("requests that arrive together are committed together"),
	"dont-use-fsync":       needless("a lease is always on disk before the client gets a reply"),
	"authoring-byte-order": needless(""),

	"server-identifier": setHere("service-address in the subnet, so that all nodes share one address").aside(),
	"ping-timeout":      setHere("probe.timeout, to at most 500ms").aside(),
	"ping-timeout-ms":   setHere("probe.timeout, to at most 500ms").aside(),
	"get-lease-hostnames": lost("host names are not looked up in the DNS",
		"set host-name for clients that need it"),

	"adaptive-lease-time-threshold": setHere("lease: {pressure: …} to shorten leases when a pool fills up"),
	"dynamic-bootp-lease-length":    setHere("bootp: {lease: …}"),
	"dynamic-bootp-lease-cutoff":    setHere("bootp: {lease: …}"),

	"allow booting":    needless("clients are answered by default"),
	"allow declines":   needless("declines are accepted"),
	"allow duplicates": needless("clients are identified by the identifier that they send"),
	"allow bootp":      needless("BOOTP clients get their reserved address"),
	"allow leasequery": setHere("leasequery: {requesters: […]}").aside(),
	"deny booting":     setHere("ignore: on in a class for these clients"),
	"deny bootp":       setHere("ignore: on in a class with the test member(\"bootp\")"),
	"deny leasequery":  needless("leasequery is refused unless requesters are configured"),
	"deny declines":    lost("declines cannot be ignored", "").aside(),
	"deny duplicates": setHere(
		"identity: {match: mac} to treat a device as one client, whichever identifier it sends"),

	// A statement that reads a variable is omitted itself.
	"set": compute.aside(), "unset": compute.aside(),
	"on": compute.aside(), "log": compute.aside(), "execute": compute.aside(), "eval": compute,
	"switch": compute, "append": compute, "prepend": compute, "default": compute,
	"vendor-option-space": needless("the options of the space are sent in option 43"),
	"site-option-space":   compute,
}
