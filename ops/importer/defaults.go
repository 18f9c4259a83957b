package importer

import "port67/storage/config"

// carried holds the defaults that an import sets. Their settings exist at every feature level.
var carried = []carriedBehavior{
	{
		behavior: behavior{ // ping-check in dhcpd.conf(5), --no-ping in dnsmasq(8)
			subject: "pings", of: []Server{ISC, Dnsmasq}, matters: hasIPv4Pool,
			why:  "probe.icmp was turned on, because SERVER pings an address before offering it",
			todo: "if devices need more than 200ms to answer, raise probe.timeout",
		},
		setting: func(s *config.Settings) **bool { return &s.Probe.ICMP }, value: true,
	},
	{
		behavior: behavior{ // Kea needs a hook library, and Windows makes no attempts by default.
			subject: "pings", of: []Server{Kea, Windows}, matters: hasIPv4Pool,
			why:  "probe.icmp was turned off, because SERVER does not ping an address before offering it",
			todo: "to protect addresses that were set by hand, and to separate cloned machines, delete probe",
		},
		setting: func(s *config.Settings) **bool { return &s.Probe.ICMP }, value: false,
	},
	{
		behavior: behavior{ // echo-client-id in dhcpd.conf(5); V4-054 in the results of make conformance
			subject: "option 61", of: []Server{ISC, Dnsmasq}, matters: isIPv4, minor: true,
			why: "echo-client-id was turned off, because SERVER does not return the client identifier",
		},
		setting: func(s *config.Settings) **bool { return &s.EchoClientID }, value: false,
	},
}

// weakening holds the defaults whose settings can give one address to two devices. An import only names these
// settings, because only the operator knows whether their assumptions hold.
var weakening = []behavior{
	{ // RFC 2131 §4.3.4; V4-180 in the results of make conformance
		subject: "releases", of: []Server{Kea, ISC, Dnsmasq, Windows}, matters: hasPool,
		why: "SERVER frees a released address at once; here it stays booked, so short-lived machines need " +
			"several times as many addresses",
		todo: "if you trust their releases, set early-reuse: on in their subnet",
	},
	{ // dhcpd keeps no lease for a fixed address, and the others free it with its release.
		subject: "replaced hosts", of: []Server{Kea, ISC, Dnsmasq, Windows}, matters: hasReservations,
		why: "after a clean shutdown, SERVER gives a reserved address to the next device at once; here that " +
			"device waits for the old booking",
		todo: "if a changed reservation means that the old device is gone, set identity: {old-device-gone: on}",
	},
	{ // Package kea reports the same with match-client-id.
		subject: "client identity", of: []Server{ISC, Dnsmasq}, matters: usesIdentifiers,
		why:  "a device that begins to send a client identifier keeps its address in SERVER, but not here",
		todo: "if no hosts share a hardware address, set identity: {match: cid-then-mac}",
	},
	{ // V4-163 in the results of make conformance
		subject: "unknown leases", of: []Server{Kea, ISC}, matters: hasIPv4Pool,
		why:  "SERVER extends an unknown lease if the address is free, but the cluster does not",
		todo: adopt,
	},
	{ // --dhcp-authoritative in dnsmasq(8)
		subject: "unknown leases", of: []Server{Dnsmasq}, matters: hasAuthoritativePool,
		why:  "with dhcp-authoritative, SERVER extends an unknown lease, but the cluster does not",
		todo: adopt,
	},
}

const adopt = "import the leases, or turn on authoritative and adopt-unknown during the migration"

// inexact holds the defaults that no setting reproduces exactly. An import names the nearest setting.
var inexact = []behavior{
	{ // The setting also denies unknown leases, which these servers extend or ignore.
		subject: "refused renewals", of: []Server{Kea, Dnsmasq}, matters: isIPv4,
		why: "SERVER moves a device behind a router to its new reservation when the device renews, " +
			"but the cluster only when the device rebinds or restarts",
		todo: "once the cluster knows all leases, set nak-offlink-renew: on",
	},
	{
		subject: "unrequested options", of: []Server{ISC, Dnsmasq}, matters: isIPv4,
		why: "a client without a request list gets all options from SERVER, but here only the mask, routers, " +
			"name servers and domain",
		todo: "list other options that it needs in always-send",
	},
	{ // dhcp-cache-threshold in dhcpd.conf(5); V4-071 in the results of make conformance
		subject: "repeated requests", of: []Server{ISC}, matters: hasIPv4Pool, minor: true,
		why:  "a client that starts over can get the rest of its lease from SERVER, but gets a whole lease here",
		todo: "to send the rest, set keep-expiry: on",
	},
	{ // dhcpv6-set-tee-times in dhcpd.conf(5); calculate-tee-times of Kea
		subject: "T1 and T2", of: []Server{Kea, ISC}, matters: hasPool, minor: true,
		why:  "SERVER can leave the renewal times to the client, but the nodes always send them",
		todo: "to change them, set t1 and t2",
	},
	{ // update-static-leases in dhcpd.conf(5)
		subject: "names of hosts", of: []Server{ISC}, matters: writesNames, minor: true,
		why:  "the cluster writes the names of fixed addresses, but SERVER only with update-static-leases",
		todo: "set ddns: {domain: off} in subnets that need no names",
	},
	{ // The default allocator is iterative.
		subject: "allocation", of: []Server{Kea}, matters: lacksAllocation, minor: true,
		why:  "SERVER assigns addresses in turn, but the cluster spreads clients over a pool",
		todo: "to use low addresses first, set allocation: lowest in the subnet",
	},
	{ // --dhcp-lease-max in dnsmasq(8)
		subject: "the number of leases", of: []Server{Dnsmasq}, matters: hasPool, minor: true,
		why:  "without dhcp-lease-max, SERVER grants at most 1000 leases; here only the pools limit the number",
		todo: "set limit in classes if necessary",
	},
	{ // Microsoft's article KB 261964
		subject: "expired leases", of: []Server{Windows}, matters: hasPool, minor: true,
		why:  "SERVER keeps an expired lease for four hours, unless the scope is full",
		todo: "to keep it that long, even in a full pool, set booking: {grace: 4h}",
	},
}
