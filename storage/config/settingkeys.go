package config

import (
	"net/netip"

	"port67/internal/feature"
	"port67/storage/lease"
)

// settings declares every inherited setting, in file order; keys.go has the other keys. To add a setting, add
// its fields to Settings and Effective in settings.go, and its entry here.
var settings = [...]Setting{
	{
		Key{Name: "lease.default", Default: "1h", Source: "RFC 2131 §4.3.1",
			Text: "The lease time for clients that do not request one."},
		optional(leaseTimes, func(s *Settings, e *Effective) (**lease.Seconds, *lease.Seconds) {
			return &s.Lease.Default, &e.LeaseDefault
		}),
	},
	{
		Key{Name: "lease.min", Default: "5m", Source: "RFC 2131 §4.3.1",
			Text: "The shortest lease time that a client can get by requesting one."},
		optional(leaseTimes, func(s *Settings, e *Effective) (**lease.Seconds, *lease.Seconds) {
			return &s.Lease.Min, &e.LeaseMin
		}),
	},
	{
		Key{Name: "lease.max", Source: "RFC 2131 §4.3.1",
			Text: "The longest lease time that a client can get by requesting one. If no level sets this " +
				"key, a client gets at most the `lease.default` that applies to it."},
		optional(leaseTimes, func(s *Settings, e *Effective) (**lease.Seconds, *lease.Seconds) {
			return &s.Lease.Max, &e.LeaseMax
		}),
	},
	{
		Key{Name: "lease.preferred", Default: "62.5%", Source: "RFC 9915 §21.6", Family: IPv6Only,
			Since: feature.IPv6,
			Text: "The preferred lifetime, as a percentage of the lease time. New connections use the address only " +
				"during this time."},
		optional(preferredShares, func(s *Settings, e *Effective) (**Permille, *Permille) {
			return &s.Lease.Preferred, &e.LeasePreferred
		}),
	},
	{
		Key{Name: "lease.pressure.above", Default: "80%",
			Text: "The pool usage at which `lease.pressure.max` starts to apply."},
		optional(poolShares, func(s *Settings, e *Effective) (**Permille, *Permille) {
			return &s.Lease.Pressure.Above, &e.PressureAbove
		}),
	},
	{
		Key{Name: "lease.pressure.max",
			Text: "The longest lease time while the client's pool is nearly full. A value below " +
				"`lease.min` is treated as `lease.min`. Reserved addresses are not affected, and existing " +
				"leases are affected only when they are renewed. Without this key, pool usage does not " +
				"shorten lease times."},
		optional(spans, func(s *Settings, e *Effective) (**lease.Seconds, *lease.Seconds) {
			return &s.Lease.Pressure.Max, &e.PressureMax
		}),
	},
	{
		Key{Name: "t1", Default: "50%", Source: "RFC 2131 §4.4.5",
			Text: "The time after which a client renews its lease (option 58): a percentage of the lease " +
				"time, or a duration such as `15m`. For IPv6, a percentage refers to the preferred " +
				"lifetime. If the duration is `t2` or longer, the percentage that an outer level sets for " +
				"`t1` applies, or else the default. 0% < `t1` < `t2` < 100% must hold. If `t1` would be " +
				"too close to `t2`, it is replaced by half of `t2`. The minimum distance is 10 s, or a " +
				"third of `t2` if that is less."},
		timer(func(s *Settings, e *Effective) timerFields {
			return timerFields{&s.T1, &s.T1After, &e.T1, &e.T1After, new(Permille)}
		}),
	},
	{
		Key{Name: "t2", Default: "87.5%", Source: "RFC 2131 §4.4.5",
			Text: "The time after which a client whose renewals got no answer asks all servers (option " +
				"59), written like `t1`. For IPv6 the default is 80% of the preferred lifetime."},
		timer(func(s *Settings, e *Effective) timerFields {
			return timerFields{&s.T2, &s.T2After, &e.T2, &e.T2After, &e.T2IPv6}
		}),
	},
	{
		Key{Name: "timer-spread", Default: "0%", Source: "RFC 2131 §4.4.5",
			Text: "The maximum percentage by which a client's `t1` and `t2` are raised or lowered, so that " +
				"clients that were powered on together do not renew together. Each client always gets the " +
				"same offset."},
		optional(timerSpreads, func(s *Settings, e *Effective) (**Permille, *Permille) {
			return &s.TimerSpread, &e.TimerSpread
		}),
	},
	{
		Key{Name: "keep-expiry", Default: "off", Source: "RFC 2131 §4.3.1", Family: IPv4Only,
			Text: "If a client that has a lease starts over with a DISCOVER and requests no lease time, " +
				"give it the remaining time of its lease. At least a minute must remain. With `off`, " +
				"the client gets the default lease time again, as it would from other DHCP servers."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.KeepExpiry, &e.KeepExpiry }),
	},
	{
		Key{Name: "authoritative", Default: "on", Source: "RFC 2131 §4.3.2", Family: IPv4Only,
			Text: "Assume that the cluster knows all leases on the link, and send a DHCPNAK at once to a " +
				"client that requests a wrong address. With `off`, a rebooting or rebinding client that " +
				"the cluster does not know gets no answer."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.Authoritative, &e.Authoritative }),
	},
	{
		Key{Name: "echo-client-id", Default: "on", Source: "RFC 6842 §3", Family: IPv4Only,
			Text: "Return the client identifier to the client. Turn this off for clients that reject such " +
				"replies."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.EchoClientID, &e.EchoClientID }),
	},
	{
		Key{Name: "always-broadcast", Default: "off", Source: "RFC 2131 §4.1", Family: IPv4Only,
			Text: "Broadcast OFFERs and ACKs to clients that have no address yet, even if they did not ask " +
				"for a broadcast. This is for clients that cannot receive unicast before they have an " +
				"address, but do not set the broadcast bit."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.AlwaysBroadcast, &e.AlwaysBroadcast }),
	},
	{
		Key{Name: "adopt-unknown", Default: "off", Source: "RFC 2131 §4.3.2", Family: IPv4Only,
			Text: "If a client on an authoritative link rebinds an address for which the cluster has no " +
				"lease, give the client that address. The address must be free, and the client must be " +
				"allowed to use it. Use this when you replace another server without importing its leases. " +
				"With `off` the client has to start over."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.AdoptUnknown, &e.AdoptUnknown }),
	},
	{
		Key{Name: "nak-offlink-renew", Default: "off", Source: "RFC 2131 §4.1", Family: IPv4Only,
			Text: "If a renewal that came through a router is refused, send the DHCPNAK by unicast to the " +
				"refused address, because the node cannot broadcast on the client's link. With `off` no " +
				"DHCPNAK is sent until the client rebinds."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.NAKOffLinkRenew, &e.NAKOffLinkRenew }),
	},
	{
		Key{Name: "ipv6-only", Default: "off", Source: "RFC 8925 §3.3", Family: IPv4Only,
			Text: "Assign no IPv4 address to clients that can work without one, even if addresses are " +
				"free. Such clients request the option `v6-only-preferred`, which must be set at this " +
				"level or above. If that option is below 300, clients use 300."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.IPv6Only, &e.IPv6Only }),
	},
	{
		Key{Name: "rapid-commit", Default: "off", Source: "RFC 4039 §3",
			Text: "If a client asks for rapid commit, answer its DISCOVER with an ACK, without OFFER and REQUEST. " +
				"Use this only on links without another DHCP server, because each server would bind an address and " +
				"the client uses only one."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.RapidCommit, &e.RapidCommit }),
	},
	{
		Key{Name: "min-secs", Default: "0s", Source: "RFC 2131 §2", Family: IPv4Only,
			Text: "How long a client must have been trying, according to the `secs` field, before its " +
				"DISCOVER is answered. This is for links on which another server should answer first. With " +
				"a value above 0s, a client that always sends 0 in `secs` never gets an offer."},
		optional(triedFor, func(s *Settings, e *Effective) (**lease.Seconds, *lease.Seconds) {
			return &s.MinSecs, &e.MinSecs
		}),
	},
	{
		Key{Name: "probe.icmp", Source: "RFC 2131 §2.2", Family: IPv4Only,
			Text: "Probe with an ICMP echo request (RFC 792), which also works through routers. By default, a node " +
				"sends a brief ping instead, which quarantines nothing. Any key of `probe` turns that ping off, and " +
				"makes `off` the default. See docs/operations/conflicts.md."},
		probeICMP(),
	},
	{
		Key{Name: "probe.arp", Default: "off", Source: "RFC 2131 §2.2", Family: IPv4Only,
			Text: "Probe with an ARP request (RFC 826), on links where the node has an interface."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.Probe.ARP, &e.Probe.ARP }),
	},
	{
		Key{Name: "probe.timeout", Default: "200ms", Family: IPv4Only,
			Text: "How long to wait for an answer to a probe. With a timeout above 200ms, another node may " +
				"answer the client as well."},
		nonZero(probeTimes, func(s *Settings, e *Effective) (*uint32, *uint32) {
			return &s.Probe.TimeoutMillis, &e.Probe.TimeoutMillis
		}),
	},
	{
		Key{Name: "next-server", Source: "RFC 2131 §2", Family: IPv4Only,
			Text: "The server that has the boot file (field `siaddr`). The value `node` means the node that answers " +
				"the client. That node needs `boot.folder` in its node file. 0.0.0.0 cancels the value of an outer " +
				"level."},
		nextServer(),
	},
	{
		Key{Name: "server-name", Source: "RFC 2131 §2", Family: IPv4Only,
			Text: "The name of the server that has the boot file (field `sname`), at most 63 octets."},
		nonZero(words, func(s *Settings, e *Effective) (*string, *string) { return &s.ServerName, &e.ServerName }),
	},
	{
		Key{Name: "no-boot-file", Family: IPv4Only, Since: feature.BootFiles,
			Text: "Cancel the `boot-file-name` of the outer levels, for example for a machine that should " +
				"start from its disk. A `boot-file-name` at this level or an inner level still applies."},
		noBootFile(),
	},
	{
		Key{Name: "boot-file-name", Source: "RFC 2131 §2", Family: IPv4Only,
			Text: "The boot file (field `file`), at most 255 octets. A name of more than 127 octets is " +
				"also sent in option 67.\n" +
				"PXE and HTTP boot firmware gets these options without requesting them: 66 (the server " +
				"name), 67 (the boot file), and 43 and 60 if they are set. Option 60 with " +
				"PXEClient is sent only together with option 43, because UEFI would otherwise look for a " +
				"boot server on port 4011. A configuration is refused if it sets option 60 to PXEClient " +
				"and does not set option 43 anywhere."},
		nonZero(words, func(s *Settings, e *Effective) (*string, *string) { return &s.BootFile, &e.BootFile }),
	},
	{
		Key{Name: "option-overload", Default: "on", Source: "RFC 2132 §9.3", Family: IPv4Only,
			Text: "If options do not fit into the reply, put them into the fields `sname` and `file`. This is never " +
				"done for PXE or HTTP boot firmware."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) {
			return &s.OptionOverload, &e.Layout.OptionOverload
		}),
	},
	{
		Key{Name: "nul-terminate", Default: "off", Source: "RFC 2132 §2", Family: IPv4Only,
			Text: "End the texts of options 12, 15, 66 and 67 with a NUL. Some clients need this, contrary to the " +
				"RFC."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.NULTerminate, &e.Layout.NULTerminate }),
	},
	{
		Key{Name: "add-default-to-121", Default: "on", Source: "RFC 3442", Family: IPv4Only,
			Text: "Add a default route through the first address in `routers` to options 121 and 249, " +
				"unless they already contain a default route. Clients that use these options ignore " +
				"`routers`."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) {
			return &s.AddDefaultTo121, &e.Layout.AddDefaultTo121
		}),
	},
	{
		Key{Name: "min-reply-size", Default: "328", Source: "RFC 1542 §2.1", Family: IPv4Only,
			Text: "The smallest reply datagram in octets, including headers. Shorter replies are padded, but not " +
				"beyond the size that the client allows in option 57."},
		optional(replySizes, func(s *Settings, e *Effective) (**uint16, *uint16) {
			return &s.MinReplySize, &e.Layout.MinReplySize
		}),
	},
	{
		Key{Name: "max-reply-size", Default: "1500", Source: "RFC 2132 §9.10", Family: IPv4Only,
			Text: "The largest reply datagram in octets, including headers, even if the client allows more. A size " +
				"of 576 leaves 312 octets for options (RFC 2131 §2)."},
		optional(replySizes, func(s *Settings, e *Effective) (**uint16, *uint16) {
			return &s.MaxReplySize, &e.Layout.MaxReplySize
		}),
	},
	{
		Key{Name: "bootp.dynamic", Default: "off", Source: "RFC 1534 §2", Family: IPv4Only,
			Text: "Assign pool addresses to BOOTP clients. A BOOTP client with a reserved address does not " +
				"need this setting."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) { return &s.BOOTP.Dynamic, &e.BOOTP.Dynamic }),
	},
	{
		Key{Name: "bootp.lease", Default: "infinite", Family: IPv4Only,
			Text: "The lease time of a BOOTP client; `booking.factor` extends its booking. With " +
				"`infinite`, the address stays booked until you run `dhcpctl lease delete --force`. Set a " +
				"duration only if every device sends a new request within that time; otherwise two devices " +
				"can have the same address."},
		optional(bootpLeases, func(s *Settings, e *Effective) (**lease.Seconds, *lease.Seconds) {
			return &s.BOOTP.Lease, &e.BOOTP.Lease
		}),
	},
	{
		Key{Name: "bootp.files", Source: "RFC 951 §7.3", Family: IPv4Only,
			Text: "The paths of boot files that clients request by a generic name. Names and paths are " +
				"limited to 127 octets, and the mapping is inherited as a whole. A client that requests " +
				"another file gets `boot-file-name` or, if that is not set, the name that it sent."},
		structured("mapping", func(s *Settings) bool { return len(s.BOOTP.Files) > 0 },
			func(e *Effective, s *Settings) {
				if len(s.BOOTP.Files) > 0 {
					e.BOOTP.Files = s.BOOTP.Files
				}
			}),
	},
	{
		Key{Name: "bootp.strict-files", Default: "off", Source: "RFC 951 §7.3", Family: IPv4Only,
			Text: "Do not answer a client that requests an unknown boot file."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) {
			return &s.BOOTP.StrictFiles, &e.BOOTP.StrictFiles
		}),
	},
	{
		Key{Name: "bootp.always-options", Default: "off", Source: "RFC 1497", Family: IPv4Only,
			Text: "Send options even to BOOTP clients that sent no magic cookie. With `off`, the reply " +
				"repeats the vendor field of the request."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) {
			return &s.BOOTP.AlwaysOptions, &e.BOOTP.AlwaysOptions
		}),
	},
	{
		Key{Name: "bootp.short-requests", Default: "on", Source: "RFC 1542 §2.1", Family: IPv4Only,
			Text: "Answer BOOTP requests that are shorter than 300 octets. With `off`, such requests are " +
				"ignored, as the RFC requires."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) {
			return &s.BOOTP.ShortRequests, &e.BOOTP.ShortRequests
		}),
	},
	{
		Key{Name: "preference", Default: "255", Source: "RFC 9915 §18.3.9", Family: IPv6Only, Since: feature.IPv6,
			Text: "How strongly clients prefer this cluster to other servers. With 255, clients do not " +
				"wait for other servers. Use 0 if a second server should be preferred, for example during " +
				"a migration."},
		optional(preferences, func(s *Settings, e *Effective) (**uint8, *uint8) {
			return &s.Preference, &e.Preference
		}),
	},
	{
		Key{Name: "unicast", Default: "ignore", Source: "RFC 9915 §16", Family: IPv6Only, Since: feature.IPv6,
			Text: "Whether to answer clients that send by unicast to a node's address: `answer` or " +
				"`ignore`. Older DHCPv6 servers allowed clients to use unicast."},
		nonZero(oneOf(UnicastIgnore, UnicastAnswer), func(s *Settings, e *Effective) (*Unicast, *Unicast) {
			return &s.Unicast, &e.Unicast
		}),
	},
	{
		Key{Name: "ddns.domain", Source: "RFC 1034 §3.1", Levels: AtTop | InNetwork | InSubnet,
			Since: feature.Names,
			Text: "The domain in which client names can be resolved. Unless the domain is in one of the " +
				"`ddns-zones`, each node answers queries on port 53 for the domain and for the clients' " +
				"addresses. `off` cancels the domain of an outer level. See docs/operations/names.md. " +
				"Default: off."},
		optional(domains, func(s *Settings, e *Effective) (**string, *string) {
			return &s.DDNS.Domain, &e.NameDomain
		}),
	},
	{
		Key{Name: "ddns.generate", Levels: AtTop | InNetwork | InSubnet, Since: feature.GeneratedNames,
			Text: "The prefix of the names that clients without a name get in `ddns.domain`, and in their " +
				"replies. With `ip`, the client at 10.67.1.22 is called `ip-10-67-1-22`. Reserved names and " +
				"the names that clients send take precedence. `off` cancels the prefix of an outer level. " +
				"Default: off."},
		optional(namePrefixes, func(s *Settings, e *Effective) (**string, *string) {
			return &s.DDNS.Generate, &e.NamePrefix
		}),
	},
	{
		Key{Name: "ddns.transfer", Source: "RFC 5936", Levels: AtTop, Since: feature.Names,
			Text: "Addresses or prefixes of the secondary DNS servers that may transfer the zones that the " +
				"nodes serve. Servers that are listed by address are notified of changes."},
		value{
			field:   list(networks, func(s *Settings) *[]netip.Prefix { return &s.DDNS.Transfer }),
			inherit: func(*Effective, *Settings) {}, // It does not affect clients.
		},
	},
	{
		Key{Name: "identity.match", Default: "strict", Source: "RFC 2131 §4.2",
			Levels: AtTop | InNetwork | InSubnet,
			Text: "What two messages must have in common to be treated as coming from the same client.\n" +
				"`strict`: the client identifier or, without one, the hardware address.\n" +
				"`cid-then-mac`: like `strict`, but a client that sends an identifier in only some of its " +
				"messages is recognized by its hardware address. If hosts share a hardware address " +
				"(ipvlan, some bridges), all of them must send an identifier; otherwise two of them can " +
				"get the same address.\n" +
				"`mac`: only the hardware address. This is for links on which no two hosts share a " +
				"hardware address.\n" +
				"`distinct-by-mac`: both identifier and hardware address. Cloned machines with the same " +
				"identifier each get an address, and a machine with a new network card is a new client."},
		nonZero(matches, func(s *Settings, e *Effective) (*Match, *Match) {
			return &s.Identity.Match, &e.Identity.Match
		}),
	},
	{
		Key{Name: "identity.firmware-handover", Default: "on",
			Levels: AtTop | InNetwork | InSubnet,
			Text: "Pass the lease of a machine's PXE, HTTP boot or iPXE firmware on to its operating " +
				"system, if the operating system has no address of its own. In DHCPv6, also pass a reserved " +
				"address or prefix on to a new IAID with the same DUID and network card. Turn this off if " +
				"hosts that share a hardware address keep using their firmware's IP address without " +
				"requesting it again."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) {
			return &s.Identity.FirmwareHandover, &e.Identity.FirmwareHandover
		}),
	},
	{
		Key{Name: "identity.card-handover", Default: "off", Since: feature.FirmLeases,
			Levels: AtTop | InNetwork | InSubnet,
			Text: "Pass a reserved IPv6 address or prefix on to each operating system that starts on the " +
				"same network card, even if it has another DUID, for example from an installer to the " +
				"installed system. Such a lease can pass to another client before its booking ends. Leave " +
				"this off if guests or containers send from their host's hardware address, because they " +
				"would take the host's IPv6 address."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) {
			return &s.Identity.CardHandover, &e.Identity.CardHandover
		}),
	},
	{
		Key{Name: "identity.old-device-gone", Default: "off", Since: feature.OldDevices,
			Levels: AtTop | InNetwork | InSubnet,
			Text: "Assume that the former device is gone whenever a reserved address passes to another device. The " +
				"leader then releases the former device's lease, and deletes it as soon as every node has " +
				"applied the release. Use this where machines are rebuilt automatically. If the former " +
				"device still runs, both devices have the address. A lease from a pool is never deleted."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) {
			return &s.Identity.OldDeviceGone, &e.Identity.OldDeviceGone
		}),
	},
	{
		Key{Name: "identity.one-lease-per-client", Default: "off",
			Levels: AtTop | InNetwork | InSubnet,
			Text: "When a client is bound in a new subnet, release its addresses in other subnets. If the " +
				"subnets are on different links, both links need this setting. The old addresses stay " +
				"booked until their bookings end, except with `early-reuse`. With `early-reuse`, a device " +
				"that returns to its first link without sending a DHCP request may use an address that now " +
				"belongs to another client. Leave this off if the same identifier is used in two places at " +
				"once, for example by a host with two network cards, because each renewal would release " +
				"the other lease."},
		onOff(func(s *Settings, e *Effective) (**bool, *bool) {
			return &s.Identity.OneLease, &e.Identity.OneLease
		}),
	},
	{
		Key{Name: "options", Source: "RFC 2132", Family: IPv4Only,
			Text: "Options by name or code. docs/options.md lists all names, each with its type and an " +
				"example. Options are inherited one by one. Options that the server sets itself (lease " +
				"time, server identifier, message type …) are refused, and the error names the key to use " +
				"instead, if there is one.\n" +
				"A list of one element needs no brackets. A record is a mapping of its fields, or a list " +
				"in field order. Every option accepts raw octets: `hex:` followed by pairs of hex digits. " +
				"An option without a definition accepts only raw octets, or `text:` followed by a text.\n" +
				"Write sub-options as a mapping with their names or codes as keys. In option 43, put the " +
				"mapping under the name of its space; in option 125, under the enterprise number or the " +
				"name of the enterprise's space. Sub-options of the same space are inherited one by one; " +
				"raw octets are inherited as a whole.\n" +
				"If no address is free, `auto-config` tells clients that send `auto-config` themselves " +
				"whether to choose a link-local address (RFC 2563 §2.3). If `auto-config` is not set, " +
				"these clients get no answer. `v6-only-preferred` is sent only to clients that request it " +
				"(RFC 8925 §3.3).\nTo restrict a value to certain classes, write `{value: VALUE, classes: " +
				"[CLASS]}`. In a list of such values, the first match applies. If no value matches, the " +
				"option is inherited from the outer levels."},
		structured("mapping", func(s *Settings) bool { return len(s.Options) > 0 || len(s.Guarded) > 0 },
			func(e *Effective, s *Settings) {
				e.Options, e.guarded = overlay(e.Options, s.Options), guardedUnder(e.guarded, s)
			}),
	},
	{
		Key{Name: "always-send", Source: "RFC 2131 §4.3.1", Family: IPv4Only,
			Text: "Options, by name or code, that are sent even if the client did not request them. The " +
				"innermost level that lists an option here or in `never-send` takes precedence."},
		structured("list of options", func(s *Settings) bool { return len(s.AlwaysSend) > 0 },
			func(e *Effective, s *Settings) { e.send(s.AlwaysSend, true) }),
	},
	{
		Key{Name: "never-send", Source: "RFC 2131 §4.3.1", Family: IPv4Only,
			Text: "Options, by name or code, that are never sent, even if the client requests them. This is for " +
				"clients that do not accept an option."},
		structured("list of options", func(s *Settings) bool { return len(s.NeverSend) > 0 },
			func(e *Effective, s *Settings) { e.send(s.NeverSend, false) }),
	},
	{
		Key{Name: "options6", Source: "RFC 9915 §21", Family: IPv6Only, Since: feature.IPv6,
			Text: "DHCPv6 options by name or code, written like `options`. See docs/options.md. In " +
				"`vendor-opts`, a level or class replaces only the sub-options that it sets."},
		structured("mapping", func(s *Settings) bool { return len(s.Options6) > 0 || len(s.Guarded6) > 0 },
			func(e *Effective, s *Settings) { e.Options6 = e.Options6.under(s, e.wholeEnterprises) }),
	},
	{
		Key{Name: "always-send6", Source: "RFC 9915 §18.3", Family: IPv6Only, Since: feature.IPv6,
			Text: "DHCPv6 options that are sent even if the client did not request them. If the list has " +
				"`preference`, the preference is sent in every ADVERTISE, and in every " +
				"REPLY that has options. With `client-fqdn`, a client that sends no " +
				"name is still told its DNS name, or else the `hostname` of its reservation. At an inner " +
				"level, `never-send6` can cancel any listed option except these two."},
		structured("list of options", func(s *Settings) bool { return len(s.AlwaysSend6) > 0 },
			func(e *Effective, s *Settings) { e.Options6 = e.Options6.sending(s.AlwaysSend6, true) }),
	},
	{
		Key{Name: "never-send6", Source: "RFC 9915 §18.3", Family: IPv6Only, Since: feature.IPv6,
			Text: "DHCPv6 options that are never sent, even if the client requests them."},
		structured("list of options", func(s *Settings) bool { return len(s.NeverSend6) > 0 },
			func(e *Effective, s *Settings) { e.Options6 = e.Options6.sending(s.NeverSend6, false) }),
	},
	{
		Key{Name: "by-class", Levels: AtTop | InNetwork | InSubnet | InPool | InReservation,
			Since: feature.ByClass,
			Text: "Settings of this level for clients of certain classes. An entry can have any inherited " +
				"setting except `by-class` and `identity`. If several entries match a client and set the " +
				"same key, the first entry takes precedence. The entries override the general settings of " +
				"this level, and are overridden by inner levels."},
		structured("list of settings", func(s *Settings) bool { return len(s.ByClass) > 0 },
			func(*Effective, *Settings) {}), // It depends on the client: see resolved.
	},
}
