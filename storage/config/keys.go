package config

import (
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/lease"
)

// unsetFactorPercent is the highest booking factor if the file sets none. It lets one booking cover two
// renewals in a row. It is not the key's default, because a written factor also applies to newcomers.
const unsetFactorPercent = 200

// topKeys are the keys at the top of the file. The default grace period is twice the largest allowed clock
// error (1 % in total), plus two minutes for clients that time their lease from the ACK instead of from their
// request.
var topKeys = slices.Concat(
	[]Entry[Config]{
		partKey,
		inheriting(func(c *Config) *Settings { return &c.Settings }),
		{
			Key: Key{Name: "booking.factor", Text: "The length of a booking, as a multiple of the lease time. " +
				"As the usage of a pool rises from 60% to 85%, the factor for that pool falls to 1. If you " +
				"omit this key, the factor is at most 2, and a further limit applies in pools that are more than a " +
				"tenth full. In these pools, a booking is limited to the time for which the client has had " +
				"its address, but is at least the lease time. If you set this key, even to 2, new clients " +
				"get the full booking at once, so the pools need more addresses. A large factor is no " +
				"substitute for long leases, because a booking helps only while a node is running."},
			field: plain(factors, func(c *Config) *uint32 { return &c.Booking.FactorPercent }),
		},
		{
			Key: Key{Name: "booking.grace", Default: "120s + 1%", Text: "The grace period: how long an " +
				"address remains unavailable to other clients after its booking has ended. Give a " +
				"duration, a percentage of the booking, or both. The grace period allows for clock errors."},
			field: grace(),
		},
		{
			Key: Key{Name: "booking.pause", Default: "60s", Text: "The longest pause that a node might not " +
				"notice, as when its virtual machine is suspended. This time is added to `booking.grace`."},
			field: plain(pauses, func(c *Config) *lease.Seconds { return &c.Booking.Pause }),
		},
		{
			Key: Key{Name: "renewals", Default: "local", Text: "With `local`, a node answers a renewal on " +
				"its own if the booking still covers at least half of the lease time. If `booking.factor` " +
				"is not set, the booking of a pool address must also cover the lease time minus one " +
				"minute. With `committed`, every renewal waits for the Raft log."},
			field: plain(oneOf(RenewalsLocal, RenewalsCommitted), func(c *Config) *RenewalMode { return &c.Renewals }),
		},
		{
			Key: Key{Name: "nak-unknown-links", Default: "off", Source: "RFC 2131 §4.3.2", Family: IPv4Only,
				Text: "Send a DHCPNAK to a rebooting client (INIT-REBOOT) on a link for which no subnet is " +
					"configured. Use this only in networks without another DHCP server."},
			field: toggle(func(c *Config) *bool { return &c.NAKUnknownLinks }),
		},
		{
			Key: Key{Name: "decline.quarantine", Default: "24h", Source: "RFC 2131 §4.3.3",
				Text: "How long an address stays out of service after a client reports that it is in use " +
					"(DHCPDECLINE). The quarantine lasts at most ten minutes if the address is reserved, " +
					"or if too many addresses were declined within an hour by the same client or in the " +
					"same pool."},
			field: plain(quarantines, func(c *Config) *lease.Seconds { return &c.Decline.Quarantine }),
		},
		{
			Key: Key{Name: "known-servers", Family: IPv4Only, Text: "Other DHCP servers that are expected " +
				"on your links, for example during a migration. List up to 256 servers, each by the " +
				"address in its option 54. The listed servers raise no alarm. All other servers are " +
				"counted, logged once an hour, and listed by `dhcpctl node foreign-servers`. See " +
				"docs/operations/conflicts.md."},
			field: list(servers, func(c *Config) *[]netip.Addr { return &c.KnownServers }),
		},
		{
			Key: Key{Name: "server-duids", Source: "RFC 9915 §11", Family: IPv6Only, Since: feature.IPv6,
				Text: "DUIDs of the servers that this cluster replaces, so that the cluster answers " +
					"messages that are addressed to those servers. New clients get the first DUID. " +
					"Default: the cluster's own DUID."},
			field: list(duids, func(c *Config) *[][]byte { return &c.ServerDUIDs }),
		},
		{
			Key: Key{Name: "leasequery.requesters", Source: "RFC 4388, RFC 6926", Text: "Relay agents and " +
				"access concentrators that may send leasequeries: IPv4 addresses, or prefixes of at least " +
				"8 bits. Leases reveal which device is connected where, so list only agents that need this " +
				"information. Default: none."},
			field: list(agents, func(c *Config) *[]netip.Prefix { return &c.LeaseQuery.Requesters }),
		},
		{
			Key: Key{Name: "leasequery.tls", Default: "off", Source: "RFC 7724", Text: "Whether a " +
				"connection switches to TLS when the requester sends DHCPTLS. `off` refuses TLS, `allow` " +
				"accepts it, and `require` refuses bulk and active leasequeries without TLS. Leasequeries " +
				"over UDP are not affected. The node presents its certificate, which is signed by the " +
				"cluster's certificate authority."},
			field: plain(oneOf(LeaseQueryTLSOff, LeaseQueryTLSAllow, LeaseQueryTLSRequire),
				func(c *Config) *LeaseQueryTLS { return &c.LeaseQuery.TLS }),
		},
		{
			Key: Key{Name: "ddns-zones", Source: "RFC 2136", Since: feature.Zones,
				Text: "Zones on your DNS servers into " +
					"which the cluster writes client names with dynamic updates. `ddns.domain` determines a client's " +
					"name, and the longest matching zone is used. The nodes themselves answer for domains outside these " +
					"zones."},
			field: mappings(func(c *Config) *[]DNSZone { return &c.Zones }),
			parts: func(f *flattener, _ *item, c *Config) {
				elements(f, nil, "zone", c.Zones, zoneKeys, func(z *DNSZone) string { return z.Zone })
			},
		},
		{
			Key: Key{Name: "event-receivers", Since: feature.Receivers,
				Text: "Systems, such as an IPAM, a SIEM or a chat " +
					"service, that receive events about leases, reservations, nodes, the configuration and " +
					"alarms. The leader sends the events in order, as webhooks or syslog messages. It retries " +
					"after a failure, so an event can arrive more than once. See docs/operations/events.md."},
			field: mappings(func(c *Config) *[]Receiver { return &c.Receivers }),
			parts: func(f *flattener, _ *item, c *Config) {
				elements(f, nil, stepReceiver, c.Receivers, receiverKeys,
					func(r *Receiver) string { return r.Name })
			},
		},
		{
			Key: Key{Name: "reservation-sources", Since: feature.Sources,
				Text: "Inventories, such as NetBox, from whose tables the cluster takes reservations. Only " +
					"the source can change these reservations. If you remove a source, its reservations " +
					"stay as manual ones, and its credentials are deleted. Only administrators can change " +
					"this list. See docs/operations/inventory.md."},
			field: mappings(func(c *Config) *[]Source { return &c.Sources }),
			parts: func(f *flattener, _ *item, c *Config) {
				elements(f, nil, stepSource, c.Sources, sourceKeys, func(s *Source) string { return s.Name })
			},
		},
	},
	within(func(c *Config) *Limits { return &c.Limits }, limitKeys),
	[]Entry[Config]{
		{
			Key: Key{Name: "relay-trust.agents", Source: "RFC 3046 §5", Text: "Relay agents whose option " +
				"82 is trusted, identified by `giaddr`. Default: all."},
			field: list(agents, func(c *Config) *[]netip.Prefix { return &c.RelayTrust.Agents }),
		},
		{
			Key: Key{Name: "relay-trust.others", Default: "ignore", Source: "RFC 3046 §5", Text: "How to treat " +
				"messages from other relay agents: `take` trusts option 82, `ignore` serves the message as if it had " +
				"no option 82, and `drop` does not answer."},
			field: plain(relayPolicies, func(c *Config) *RelayPolicy { return &c.RelayTrust.Others }),
		},
		{
			Key: Key{Name: "relay-trust.direct", Default: "take", Source: "RFC 3046 §5", Text: "How to " +
				"treat messages with option 82 that did not come through a relay agent: `take`, `ignore` " +
				"or `drop`. Switches with DHCP snooping send such messages, and need `take` to get the " +
				"option back."},
			field: plain(relayPolicies, func(c *Config) *RelayPolicy { return &c.RelayTrust.Direct }),
		},
		{
			Key: Key{Name: "relays", Text: "Relay agents that need exceptions to the rules of RFC 2131 " +
				"§4.1 and RFC 3046. The first matching entry applies."},
			field: mappings(func(c *Config) *[]Relay { return &c.Relays }),
			parts: func(f *flattener, _ *item, c *Config) {
				elements(f, nil, "relay agents", c.Relays, relayKeys,
					func(r *Relay) string { return FormatRequester(r.Address) })
			},
		},
		{
			Key: Key{Name: "option-definitions", Family: IPv4Only, Text: "Definitions of your own options. " +
				"A definition can also replace most of the options in docs/options.md."},
			field: mappings(func(c *Config) *[]OptionDefinition { return &c.OptionDefinitions }),
			parts: func(f *flattener, _ *item, c *Config) {
				f.definitionsOf(nil, "option definition", c.OptionDefinitions)
			},
		},
		{
			Key: Key{Name: "option-spaces", Source: "RFC 2132 §8.4, RFC 3925 §4", Family: IPv4Only,
				Text: "Spaces of sub-options that are not in docs/options.md: for a vendor in option 43, for an " +
					"enterprise in option 125, or for an option or sub-option that is defined with `space`. Sub-options " +
					"can contain one further level of sub-options."},
			field: mappings(func(c *Config) *[]OptionSpace { return &c.OptionSpaces }),
			parts: func(f *flattener, _ *item, c *Config) {
				elements(f, nil, "option space", c.OptionSpaces, spaceKeys,
					func(s *OptionSpace) string { return s.Name })
			},
		},
		bootScriptsKey,
		bootAllSubnetsKey,
		{
			Key: Key{Name: "classes", Text: "Classes of clients. Classes control which clients may use " +
				"shared networks, subnets, pools and options, and can have their own settings.\n" +
				"These classes are built in: `known` (clients with a reservation on the link), `unknown`, " +
				"`bootp`, `pxe`, `pxe-bios`, `pxe-uefi-ia32`, `pxe-uefi-x64`, `pxe-uefi-arm64`, " +
				"`http-client`, `ipxe`, `random-mac`. The class `label:KEY=VALUE` contains the clients whose " +
				"reservation has that label, unless you define a class with the name `label`."},
			field: mappings(func(c *Config) *[]Class { return &c.Classes }),
			parts: func(f *flattener, _ *item, c *Config) {
				elements(f, nil, StepClass, c.Classes, classKeys, func(k *Class) string { return k.Name })
			},
		},
		{
			Key: Key{Name: "deny", Text: "Classes whose clients are not answered, as if each class had " +
				"`ignore: on`."},
			field: list(classNames, func(c *Config) *[]string { return &c.Deny }),
		},
		{
			Key: Key{Name: "nak-denied", Default: "off", Family: IPv4Only, Text: "Send a DHCPNAK, instead " +
				"of no answer, to a rebooting or rebinding client whose class is listed in `deny` or has " +
				"`ignore: on`. The DHCPNAK is sent only after the client's last address has become free " +
				"for other clients."},
			field: toggle(func(c *Config) *bool { return &c.NakDenied }),
		},
		{
			Key: Key{Name: "shared-networks", Text: "Links that have several subnets. A client on such a link " +
				"can get an address from any of its subnets. A subnet that is in no shared network is a link of its " +
				"own."},
			field: mappings(func(c *Config) *[]SharedNetwork { return &c.SharedNetworks }),
			parts: func(f *flattener, _ *item, c *Config) { f.networks(c.SharedNetworks) },
		},
		{
			Key: Key{Name: "subnets", Text: "The subnets to serve. Their prefixes must not overlap. Without " +
				"subnets, no client is answered."},
			field: mappings(func(c *Config) *[]Subnet { return &c.Subnets }),
			parts: func(f *flattener, _ *item, c *Config) {
				elements(f, nil, StepSubnet, c.Subnets, subnetKeys,
					func(s *Subnet) string { return s.Prefix.String() })
			},
		},
		{
			Key: Key{Name: "reservation-identifiers", Default: identifierOrder, Text: "The identifiers by " +
				"which reservations are matched, most important first. If two reservations match a client, " +
				"the one with the earlier identifier applies. A reservation for a switch port or other " +
				"place (option 82) can have several identifiers, and ranks by the one that is listed " +
				"first. At equal rank, the reservation with more identifiers takes precedence. Identifiers " +
				"that are not listed are ignored, and no reservation in the file may use them. " +
				"Reservations outside the file can still use an unlisted identifier, but they have the " +
				"lowest precedence. If an address or a device is reserved both in and outside the file, " +
				"the file takes precedence."},
			field: list(oneOf(Identifiers()...), func(c *Config) *[]Identifier { return &c.ReservationIdentifiers }),
		},
	},
	within(func(c *Config) *ReservationScope { return &c.ReservationScope }, scopeKeys),
	[]Entry[Config]{{
		Key: Key{Name: "reservations", Text: "Global reservations, for clients on any link. They have the " +
			"same keys as reservations in subnets. The address is optional, and can be in any subnet. If " +
			"the reserved address is not on the client's link, the client gets only the reservation's " +
			"settings. A reservation in a subnet of the client's link takes precedence."},
		field: mappings(func(c *Config) *[]Reservation { return &c.Reservations }),
		parts: func(f *flattener, _ *item, c *Config) {
			f.reservations(nil, StepGlobalReservation, c.Reservations)
		},
	}},
)

// groupKeys hold the text that applies to all keys of a group.
var groupKeys = []Key{
	{
		Name: "lease", Source: "RFC 2131 §4.3.1",
		Text: "The lease time that clients get (option 51). A single time, as in `lease: 1h`, sets `default` " +
			"and `max`, and lowers a longer `min`. An inner level can still set a longer time.\n" +
			"A client that requests a lease time gets that " +
			"time, limited by `min` and `max`. `min` <= `default` <= `max` must hold at every level. If a " +
			"level neither sets nor inherits `default` or `min`, the default of the missing key is " +
			"adjusted to fit this rule: with `{max: 30m}`, `default` is 30m, too.",
	},
	{
		Name: "probe", Source: "RFC 2131 §2.2, §3.1",
		Text: "Where no key of `probe` is set or inherited, a node pings a free address for 20 ms, and passes " +
			"it over if another device answers. Setting any key of `probe` turns that default ping off, " +
			"so with `{icmp: off}` nothing is checked. With `icmp` or `arp` on, an address at which " +
			"another device answers is taken out of service, as after a DHCPDECLINE. See " +
			"docs/operations/conflicts.md.",
	},
	{
		Name: "without-quorum",
		Text: "What a node serves while it has no quorum, in addition to renewing leases within their bookings. " +
			"See docs/operations/power-cut.md.",
	},
	{
		Name: "bootp", Source: "RFC 951",
		Text: "Settings for BOOTP clients. BOOTP has no lease time and no renewal, so a client uses its address " +
			"indefinitely.",
	},
	{
		Name: "ddns",
		Text: "The DNS names of clients.",
	},
	{
		Name: "identity",
		Text: "The rules that decide whether two messages come from the same client. These settings apply " +
			"to a whole link, so a subnet can set them only if it is not in a shared network.",
	},
	{
		Name: "booking",
		Text: "The cluster normally books an address for longer than its lease time, so that a renewal " +
			"within the booking need not wait for the Raft log.",
	},
	{
		Name: "leasequery", Source: "RFC 4388, RFC 6148, RFC 6926, RFC 7724",
		Text: "Settings for leasequery. The reply to a DHCPLEASEQUERY is sent to the agent at `giaddr`. " +
			"Bulk and active leasequery use TCP port 67, which is open only if requesters are configured.",
	},
	{
		Name: "limits",
		Text: "Limits that keep one client from denying service to the others. Messages that exceed a rate " +
			"limit are dropped. A rate limit consists of a number of messages per second and a burst, " +
			"which is the number of messages allowed at once after an idle period. The burst defaults to " +
			"the number per second, and neither number may exceed 1000000. `off` means no limit.\n" +
			"Each node measures rates on its own. Dropped messages have the outcome `rate_limited`, and " +
			"are counted per limit in `port67_rate_limited_total`. At most once per minute, the node logs " +
			"the sender with the most dropped messages for each limit.",
	},
	{
		Name: "relay-trust", Source: "RFC 3046",
		Text: "Settings that decide whose relay agent information (option 82) is trusted. A client can " +
			"forge `giaddr`, so these settings protect you only if the network keeps clients from sending " +
			"directly to the servers.",
	},
}

const identifierOrder = "[class, circuit-id, remote-id, relay-id, client-id, hardware]"

// Tables holds the keys of all mappings in a configuration, each table in file order. Keys that are not
// inherited are declared next to the struct that stores them: poolKeys next to Pool. To add a key, add its
// field to the struct and its entry to the table, with Since set to the next feature level. Reading, writing,
// differences, docs/configuration.md and the comments in reference.yaml all follow from the table.
type Tables struct {
	// Groups describes the keys that only enclose other keys, such as lease around lease.max.
	Groups []Key

	Settings         []Entry[Settings] // the inherited keys
	File             []Entry[Config]
	Class            []Entry[Class]
	SharedNetwork    []Entry[SharedNetwork]
	Subnet           []Entry[Subnet]
	Pool             []Entry[Pool]
	Reservation      []Entry[Reservation]
	ByClass          []Entry[ClassSettings]
	Guarded          []Entry[GuardedOption]
	Guarded6         []Entry[GuardedOption6]
	Relay            []Entry[Relay]
	Zone             []Entry[DNSZone]
	Receiver         []Entry[Receiver]
	Source           []Entry[Source]
	OptionDefinition []Entry[OptionDefinition]
	OptionSpace      []Entry[OptionSpace]
}

// Keys returns the keys of all mappings. The caller must not change them.
func Keys() Tables {
	return Tables{
		Settings: inheritedKeys, File: topKeys, Class: classKeys, SharedNetwork: networkKeys, Subnet: subnetKeys,
		Pool: poolKeys, Reservation: reservationKeys, ByClass: byClassKeys,
		Guarded:  guardedKeys(func(o *GuardedOption) *[]string { return &o.Classes }),
		Guarded6: guardedKeys(func(o *GuardedOption6) *[]string { return &o.Classes }),
		Relay:    relayKeys, Zone: zoneKeys, Receiver: receiverKeys, Source: sourceKeys,
		OptionDefinition: definitionKeys, OptionSpace: spaceKeys, Groups: groupKeys,
	}
}

// inheritedKeys are the keys of all settings, as entries for Settings.
var inheritedKeys = func() []Entry[Settings] {
	out := make([]Entry[Settings], 0, len(settings))
	for _, s := range settings {
		out = append(out, Entry[Settings]{Key: s.Key, field: s.field})
	}
	return out
}()
