# An example with every key of the replicated configuration. `dhcpctl config validate` accepts this file.
#
# The comment above each key names its default. A key without a default is unset unless you set it, and its value
# here is only an example. There are no other keys: an unknown key is refused, with its line and column.
# docs/configuration.md has the same descriptions as tables; `make docs` generates both from storage/config.
#
# Durations need a unit: w, d, h, m or s. Several units are written in this order: 90s, 1h30m, 7d. Some keys also
# accept `infinite`. Percentages have at most one decimal. on, yes and true mean the same, and so do off, no and
# false.

# ---- Inherited settings -----------------------------------------------------------------------------------
# You can set these keys here, or in a shared network, subnet, pool, class or reservation. The innermost level that
# sets a key wins, in this order: reservation, class, pool, subnet, shared network, top of the file. If a client is
# in two classes, the first class in the file wins.

# The lease time that clients get (option 51). A client that requests a lease time gets it, within `min` and `max`.
# `min` <= `default` <= `max` must hold at every level. If one of the three is not set at any level, it adapts to
# the others: with `{default: 8d}`, `max` is 8d, too. (RFC 2131 §4.3.1)
#
# default: The lease time for clients that do not request one. Allowed: at least 1s. Default: 1h. (RFC 2131 §4.3.1)
# min: The shortest lease time that a client can request. Allowed: at least 1s. Default: 5m. (RFC 2131 §4.3.1)
# max: The longest lease time that a client can request. Clients get an infinite lease only if this is `infinite`.
#   Allowed: at least 1s. Default: 24h. (RFC 2131 §4.3.1)
# preferred: IPv6 only. The preferred lifetime, as a percentage of the lease time. New connections use the address
#   only during this time. Allowed: above 0%, at most 100%. Default: 62.5%. (RFC 9915 §21.6)
# pressure.above: The pool usage at which `lease.pressure.max` starts to apply. Allowed: above 0%, at most 100%.
#   Default: 80%.
# pressure.max: The longest lease time while the client's pool is nearly full. Clients never get less than
#   `lease.min`. Reserved addresses and running leases are not affected. Without this key, lease times are not
#   shortened.
lease:
  default: 1h
  min: 5m
  max: 24h
  pressure: {above: 80%, max: 10m}      # max: an example

# When a client renews its lease (option 58): a percentage of the lease time, or a duration such as `15m`. If a
# lease is shorter than the duration, the percentage of the level above applies, or else the default. 0% < `t1` <
# `t2` < 100% must hold. Default: 50%. (RFC 2131 §4.4.5)
t1: 50%

# When a client whose renewals got no answer turns to any server (option 59), written like `t1`. For IPv6 the
# default is 80% of the preferred lifetime. Default: 87.5%. (RFC 2131 §4.4.5)
t2: 87.5%

# The maximum amount by which `t1` and `t2` vary between clients, so that clients that were powered on together do
# not renew together. Each client always gets the same offset. Allowed: at most 10%. Default: 0%. (RFC 2131 §4.4.5)
timer-spread: 0%

# If a client that has a lease restarts and requests no lease time, give it the remaining time of its lease, unless
# less than a minute remains. With `off` it gets the default lease time again, as from other servers. Default: off.
# (RFC 2131 §4.3.1)
keep-expiry: off

# The cluster knows all addresses of the link, so a client that requests an address that cannot be its own gets a
# DHCPNAK at once. With `off` it gets no answer. Default: on. (RFC 2131 §4.3.2)
authoritative: true

# If a client on an authoritative link rebinds an address for which the cluster has no lease, give it that address,
# provided that the address is free and open to the client. Use this when you replace another server without
# importing its leases. With `off` the client has to start over. Default: off. (RFC 2131 §4.3.2)
adopt-unknown: off

# If a renewal that came through a router is refused, send the DHCPNAK to the refused address, because the node
# cannot broadcast on the client's link. With `off` no DHCPNAK is sent until the client rebinds. Default: off.
# (RFC 2131 §4.1)
nak-offlink-renew: off

# Give no IPv4 address to clients that can do without one, even if addresses are free. Such clients request the
# option `v6-only-preferred`, which must be set at this level or above. Default: off. (RFC 8925 §3.3)
ipv6-only: off

# If a client asks for rapid commit, answer its DISCOVER with an ACK, without OFFER and REQUEST. Use this only on
# links without another DHCP server, because each server would bind an address and the client uses only one.
# Default: off. (RFC 4039 §3)
rapid-commit: off

# How long a client must have been trying, according to the `secs` field, before its DISCOVER is answered. This is
# for links on which another server should answer first. A client that always sends 0 never gets an answer. Allowed:
# at most 255s. Default: 0s. (RFC 2131 §2)
min-secs: 0s

# Probe an address before offering it to a client that did not have it. If another device answers, the address goes
# out of service, as after a DHCPDECLINE. Most addresses are probed before they are needed; for the others the
# client waits for `timeout`. See docs/operations/conflicts.md. (RFC 2131 §2.2, §3.1)
#
# icmp: Probe with an ICMP echo request (RFC 792), which also works through routers. Default: off. (RFC 2131 §2.2)
# arp: Probe with an ARP request (RFC 826), on links where the node has an interface. Default: off. (RFC 2131 §2.2)
# timeout: How long to wait for an answer to a probe. With more than 200ms, another node may answer the client as
#   well. Allowed: between 10ms and 500ms. Default: 200ms.
probe:
  icmp: off
  arp: off
  timeout: 200ms

# Return the client identifier to the client. Turn it off for clients that do not accept it. Default: on.
# (RFC 6842 §3)
echo-client-id: true

# Broadcast every OFFER and ACK, even if the client did not ask for it. This is for clients that cannot receive
# unicast before they have an address, but do not set the broadcast bit. Default: off. (RFC 2131 §4.1)
always-broadcast: false

# Settings for BOOTP clients. BOOTP has no lease time and no renewal, so a client uses its address indefinitely.
# (RFC 951)
#
# dynamic: Assign pool addresses to BOOTP clients. A BOOTP client with a reserved address is always answered.
#   Default: off. (RFC 1534 §2)
# lease: How long the address of a BOOTP client stays booked. With `infinite` it stays booked until you run
#   `dhcpctl lease delete --force`. Set a duration only if no device runs longer without asking again; otherwise two
#   devices can have the same address. Allowed: at least 1d. Default: infinite.
# files: The paths of boot files that clients request by a generic name. Names and paths have at most 127 octets,
#   and the mapping is inherited as a whole. A client that requests another file gets `boot-file-name` or, if that
#   is not set, the name that it sent. (RFC 951 §7.3)
# strict-files: Do not answer a client that requests an unknown boot file. Default: off. (RFC 951 §7.3)
# always-options: Send options even to BOOTP clients that sent no magic cookie. With `off` they get back what they
#   sent. Default: off. (RFC 1497)
# short-requests: Answer requests of less than 300 octets. With `off` they are ignored, as the RFC demands.
#   Default: on. (RFC 1542 §2.1)
bootp:
  dynamic: off
  lease: infinite
  files: {unix: /boot/vmunix}           # an example
  strict-files: off
  always-options: off
  short-requests: on

# Which messages come from the same client. These settings apply to a whole link, so a subnet can set them only if
# it is not in a shared network.
#
# match: What two messages must have in common to come from the same client. Levels: top, shared network, subnet.
#   Default: strict. (RFC 2131 §4.2)
#   `strict`: the client identifier or, without one, the hardware address.
#   `cid-then-mac`: like `strict`, but a client that sends an identifier only sometimes is recognized by its
#   hardware address. If hosts share a hardware address (ipvlan, some bridges), all of them must send an identifier;
#   otherwise two of them can get the same address.
#   `mac`: only the hardware address. This is for links on which no two hosts share one.
#   `distinct-by-mac`: both identifier and hardware address. Cloned machines with the same identifier each get an
#   address, and a machine with a new network card is a new client.
# firmware-handover: Give the operating system the address of the machine's PXE, HTTP boot or iPXE firmware, if the
#   system has no address of its own. Turn it off if machines boot over the network, keep their firmware's address
#   without asking again, and share their hardware address with other hosts. Levels: top, shared network, subnet.
#   Default: on.
# one-lease-per-client: When a client is bound in a new subnet, release its addresses in other subnets. If the
#   subnets are on two links, both links need this setting. The old addresses stay booked until their bookings end,
#   except with `early-reuse`. Levels: top, shared network, subnet. Default: off.
identity: {match: strict, firmware-handover: on, one-lease-per-client: off}

# The DNS names of clients.
#
# domain: The domain in which client names can be resolved. Each node answers queries on port 53 for this domain and
#   for the addresses of its clients. `off` cancels the domain of an outer level. See docs/operations/names.md.
#   Default: off. Levels: top, shared network, subnet. (RFC 1034 §3.1)
# transfer: DNS servers that may transfer the zones of the nodes to act as secondary servers, by address or prefix.
#   Servers that are listed by address are notified of each change. Levels: top. (RFC 5936)
ddns: {domain: dhcp.example.org, transfer: [10.67.0.53]}

# The server that has the boot file (field `siaddr`). 0.0.0.0 cancels the value of an outer level. (RFC 2131 §2)
next-server: 10.67.0.9

# The name of the server that has the boot file (field `sname`), at most 63 octets. (RFC 2131 §2)
server-name: boot.example.org

# The boot file (field `file`), at most 255 octets. A name of more than 127 octets is also sent in option 67.
# (RFC 2131 §2)
#
# PXE and HTTP boot firmware also gets the server name and boot file in options 66 and 67, and options 43 and 60,
# without requesting them. Option 60 with PXEClient is sent only together with option 43, because UEFI would
# otherwise look for a boot server on port 4011. A configuration that sets this option 60 but no option 43 at all is
# refused.
boot-file-name: menu.ipxe

# Put options into the fields `sname` and `file` if they do not fit otherwise. This is never done for boot firmware.
# Default: on. (RFC 2132 §9.3)
option-overload: on

# End the texts of options 12, 15, 66 and 67 with a NUL. Some clients need this, contrary to the RFC. Default: off.
# (RFC 2132 §2)
nul-terminate: off

# Add the first of `routers` to options 121 and 249 as the default route, if they have none. Clients that use these
# options ignore `routers`. Default: on. (RFC 3442)
add-default-to-121: on

# The smallest reply datagram in octets, including headers. Shorter replies are padded, but not beyond the size that
# the client allows in option 57. Allowed: between 328 and 1500. Default: 328. (RFC 1542 §2.1)
min-reply-size: 328

# The largest reply datagram in octets, including headers, even if the client allows more. A size of 576 leaves 312
# octets for options (RFC 2131 §2). Allowed: between 328 and 1500. Default: 1500. (RFC 2132 §9.10)
max-reply-size: 1500

# Options by name or code. docs/options.md lists all names, each with its type and an example. Options are inherited
# one by one. Options that the server sets itself (lease time, server identifier, message type …) are refused, and
# the error names the key to use instead. (RFC 2132)
#
# A list of one element needs no brackets. A record is a mapping of its fields, or a list in field order. Every
# option accepts raw octets: `hex:` followed by pairs of hex digits. An option without a definition accepts only raw
# octets, or `text:` followed by a text.
#
# Sub-options are a mapping by name or code. In option 43 they go under the name of their space, and in option 125
# under the enterprise number or its space. Sub-options of the same space are inherited one by one; raw octets are
# inherited as a whole.
#
# `auto-config` tells a client that gets no address whether to choose a link-local address (RFC 2563 §2.3). Without
# this option such a client gets no answer. `v6-only-preferred` is sent only to clients that request it
# (RFC 8925 §3.3).
#
# To restrict a value to certain classes, write `{value: VALUE, classes: [CLASS]}`. In a list of such values, the
# first match applies. If none matches, the level above decides.
#
# value: The value of the option. Required.
# classes: Classes whose clients get the value. Write `not-` before a class to exclude its clients. The last value
#   in a list may omit this key, and then applies to all other clients.
options:
  domain-name-servers: [10.67.0.53, 10.67.0.54]
  domain-name: example.org
  domain-search: [example.org, lab.example.org]                   # RFC 3397 §2
  ntp-servers: 10.67.0.1
  interface-mtu: 1500
  classless-static-route: [10.9.0.0/16 via 10.67.0.1]             # RFC 3442
  vendor-encapsulated-options: {acme: {vlan: 67, servers: [10.67.0.9]}}   # defined below; or hex:010203
  vivso-suboptions: {acme: {vlan: 67}, 4491: {2: hex:0a430009}}   # RFC 3925 §4
  v4-dnr: [{priority: 1, name: dot.example.org, addresses: 10.67.0.53, params: {alpn: dot}}] # RFC 9463
  acme-limits: {count: 10, servers: [10.67.0.1, 10.67.0.2]}       # defined below
  acme-zones: [{zone: 1, server: 10.67.0.1}, [2, 10.67.0.2]]
  boot-file-name:
    - {value: bios.0, classes: [pxe-bios]}
    - {value: "http://10.67.0.9/menu.ipxe", classes: [ipxe, phones]}
  242: hex:0a0b0c

# Options, by name or code, that are sent even if the client did not request them. The innermost level that lists an
# option here or in `never-send` decides. (RFC 2131 §4.3.1)
always-send: [interface-mtu]

# Options, by name or code, that are never sent, even if the client requests them. This is for clients that do not
# accept an option. (RFC 2131 §4.3.1)
never-send: [ntp-servers]

# Settings of this level for clients of certain classes. An entry can have any inherited setting except `by-class`
# and `identity`. The first entry that matches a client takes precedence. It overrides the general settings of this
# level, and inner levels override it. Levels: top, shared network, subnet, pool, reservation.
#
# classes: Classes whose clients get the settings. Write `not-` before a class to exclude its clients. Required.
by-class:
  - classes: [pxe-uefi-x64]
    next-server: 10.67.0.9
    boot-file-name: shim.efi
  - classes: [random-mac]
    lease: {default: 30m, max: 1h}

# ---- The whole cluster ------------------------------------------------------------------------------------
# These keys can be set only at the top of the file.

# The log books an address for longer than its lease time, so that a renewal within the booking need not wait for
# the log.
#
# factor: The length of a booking, as a multiple of the lease time. Allowed: between 1 and 10. Default: 2.
# grace: Grace period: how long other clients cannot get an address after its booking has ended. A duration, a
#   percentage of the booking, or both. It allows for clock errors. Allowed: from 10s to 24h, and from 1% to 100%.
#   Default: 120s + 1%.
# pause: How long a node may be paused without noticing it. This time is added to `booking.grace`. Allowed: at most
#   24h. Default: 60s.
booking:
  factor: 2
  grace: 120s + 1%
  pause: 60s

# `local`: a node answers a renewal within the booking on its own. `committed`: every renewal waits for the log.
# Default: local.
renewals: local

# Send a DHCPNAK to a rebooting client (INIT-REBOOT) on a link that has no subnet here. Use this only in networks
# without another DHCP server. Default: off. (RFC 2131 §4.3.2)
nak-unknown-links: off

# quarantine: How long an address stays out of service after a client reports that it is in use (DHCPDECLINE).
#   Reserved addresses, and addresses from clients that decline very many, return after ten minutes. Allowed: at
#   most 366d. Default: 24h. (RFC 2131 §4.3.3)
decline:
  quarantine: 24h

# Other DHCP servers that are expected on your links, for example during a migration, by the address in their option
# 54 (at most 256). They raise no alarm. All other servers are counted, logged once an hour, and listed by
# `dhcpctl node foreign-servers`. See docs/operations/conflicts.md.
known-servers: [10.67.0.5]

# Who may query leases. A DHCPLEASEQUERY is answered to the agent at `giaddr`. Bulk and active leasequery use TCP
# port 67, which is open only if there are requesters. (RFC 4388, RFC 6148, RFC 6926, RFC 7724)
#
# requesters: Relay agents and access concentrators that may send leasequeries: IPv4 addresses, or prefixes of at
#   least 8 bits. Leases reveal who is where, so list only agents that need them. Default: none.
#   (RFC 4388, RFC 6926)
# tls: Whether a connection switches to TLS when the requester sends DHCPTLS. `off` refuses TLS, `allow` accepts it,
#   and `require` answers no query without TLS. The node presents its certificate, which is signed by the cluster's
#   certificate authority. Default: off. (RFC 7724)
leasequery:
  requesters: [10.67.0.1, 10.68.0.0/30]
  tls: off

# Zones on your DNS servers into which the cluster writes client names with dynamic updates. `ddns.domain`
# determines a client's name, and the longest matching zone is used. The nodes themselves answer for domains outside
# these zones. (RFC 2136)
#
# zone: The name of the zone, or a prefix for a reverse zone: 10.67.0.0/16 means 67.10.in-addr.arpa. A prefix that
#   does not end on a label boundary means several zones. Required.
# for: The addresses whose reverse names are in the zone, if the zone's name does not imply them. (RFC 2317 §4)
# servers: DNS servers that accept updates for the zone: ADDRESS, ADDRESS:PORT or [IPv6]:PORT. For Active Directory
#   add the server's name, as in `dc1.ad.example.org=10.67.0.10`. The first server that answers gets the updates.
#   Required. (RFC 2136 §4)
# key: The name of the key that signs updates, as shown by `dhcpctl zone key list`. Add keys with
#   `dhcpctl zone key add`. Without a key, updates are not signed. Allowed: letters, digits, hyphens, underscores
#   and dots. (RFC 8945)
# conflict: Which existing names a client may take over. `newest`: names that any DHCP server has written. `first`:
#   only its own names. `overwrite`: all names, including names that people have entered. Default: newest.
#   (RFC 4703 §5.3)
# dhcid: Write a DHCID record with each name, so that DHCP servers know which client owns the name. Turn it off for
#   DNS servers that do not support this record type, such as Samba's. Default: on. (RFC 4701)
# ttl: How long resolvers may cache a name. Default: a third of the lease time, but at least 10m. Allowed: at most
#   720h. (RFC 4702 §5)
ddns-zones:
  - {zone: example.org, servers: [10.67.0.53, 10.67.0.54], key: port67, conflict: newest, dhcid: on, ttl: 10m}
  - {zone: 10.67.0.0/16, servers: [10.67.0.53], key: port67}
  - {zone: 0/26.1.68.10.in-addr.arpa, for: 10.68.1.0/26, servers: ["[2001:db8::53]:53"]}

# Receivers of events about leases, reservations, nodes, the configuration and alarms, such as an IPAM, a SIEM or a
# chat. The leader sends each event at least once and in order, by webhook or syslog. See docs/operations/events.md.
#
# name: The name of the receiver in `dhcpctl receiver` and in alarms. Required. Allowed: letters, digits, hyphens,
#   underscores and dots.
# url: The URL to which webhooks are sent. They are signed with the key that `dhcpctl receiver key set` creates.
#   (Standard Webhooks)
# syslog: The syslog server to send to, instead of `url`: `tls://HOST`, `tcp://HOST` or `udp://HOST`. Add `:PORT`
#   unless the port is 6514 for TLS, or 514 for TCP and UDP. (RFC 5424, RFC 5425)
# events: The kinds of events to send. `lease` covers all lease events except renewals; add `renewal` to get those.
#   Default: [lease, reservation, node, config, alarm].
# subnets: Send lease and reservation events only for these prefixes. Default: all.
event-receivers:
  - {name: ipam, url: "https://ipam.example.org/hooks/dhcp", events: [lease, reservation], subnets: [10.67.0.0/16]}
  - {name: siem, syslog: "tls://siem.example.org"}

# Whose relay agent information (option 82) is trusted. A client can forge `giaddr`, so these settings protect you
# only if the network keeps clients from sending directly to the servers. (RFC 3046)
#
# agents: Relay agents whose option 82 is trusted, by `giaddr`. Default: all. (RFC 3046 §5)
# others: How to treat messages from other relay agents: `take` trusts option 82, `ignore` serves the message as if
#   it had no option 82, and `drop` does not answer. Default: ignore. (RFC 3046 §5)
# direct: How to treat messages with option 82 that did not pass a relay agent: `take`, `ignore` or `drop`. Switches
#   with DHCP snooping send such messages, and need `take` to get the option back. Default: take. (RFC 3046 §5)
relay-trust:
  agents: [10.0.0.0/8]
  others: ignore
  direct: take

# Relay agents that need different treatment than RFC 2131 §4.1 and RFC 3046 prescribe. The first matching entry
# applies.
#
# address: The `giaddr` or source address of the relay agents. Required.
# reply-to: The address to which replies are sent: `giaddr`, or the `source` address of the request. Use `source`
#   for agents whose `giaddr` is unreachable, for example behind NAT. Default: giaddr. (RFC 2131 §4.1)
# reply-port: The port to which replies are sent: `server` is port 67, and `source` is the source port of the
#   request, even if the agent did not ask for it. Behind NAT, set both this key and `reply-to` to `source`.
#   Default: server. (RFC 8357)
# return-relay-info: Return option 82. Turn it off for agents that would pass the option on to clients. Default: on.
#   (RFC 3046 §2.2)
# link-selection: Follow the link selection sub-option (5) of option 82. Turn it off for agents that send it
#   unnecessarily. Default: on. (RFC 3527)
relays:
  - {address: 192.0.2.0/24, reply-to: source, reply-port: source}
  - {address: 10.68.0.1, return-relay-info: off, link-selection: off}

# Limits that keep one client from denying service to the others. Messages above a rate are dropped. A rate is a
# number per second, and a burst that is allowed after an idle period. The burst defaults to the number per second;
# both are at most 1000000. `off` means no limit.
#
# Each node measures rates on its own. Dropped messages are counted as `rate_limited`, and per limit in
# `port67_rate_limited_total`. At most once a minute, the log names the client or agent with the most dropped
# messages.
#
# discover-per-circuit: The maximum rate of DISCOVER and INFORM messages per circuit-id of a relay agent
#   (RFC 3046 §3.1). If a circuit is a port, `10/s burst 20` is enough. A circuit can also be a whole network, so
#   this limit is off by default. Allowed: at most 1000000/s. Default: off.
# discover-per-relay: The maximum rate of DISCOVER and INFORM messages per relay agent. With the default, a DISCOVER
#   counts only until its client accepts the offer. Allowed: at most 1000000/s. Default: 5000/s burst 50000.
# discover-per-interface: The maximum rate of DISCOVER and INFORM messages per interface of a node, from clients
#   without a relay agent. With the default, a DISCOVER counts only until its client accepts the offer. Allowed: at
#   most 1000000/s. Default: 5000/s burst 50000.
# per-client: The maximum rate of all messages from one client on its circuit. No other rate applies to renewals.
#   Allowed: at most 1000000/s. Default: 1/s burst 5.
# strangers: The maximum rate, per relay agent or interface, of messages from unknown clients that cost a log entry:
#   REQUESTs for an address that this node did not offer and the client does not hold, DISCOVERs after this node has
#   used up its share of the addresses, and requests of BOOTP clients that get a pool address. Allowed: at most
#   1000000/s. Default: 100/s burst 1000.
# bindings-per-circuit: The maximum number of addresses per circuit, which is a circuit-id and its remote-id, if
#   any, on one link. The log counts addresses for all nodes. An address counts until its booking ends, even after a
#   release, except with `early-reuse`. A client that would exceed the limit is refused. No client loses its
#   address, and reserved addresses are always assigned. Allowed: at most 1000000. Default: off. (RFC 3046 §3.1)
# bindings-per-remote-id: The maximum number of addresses per remote-id, across all links. They are counted as for
#   `limits.bindings-per-circuit`. Allowed: at most 1000000. Default: off. (RFC 3046 §3.2)
limits:
  discover-per-circuit: off
  discover-per-relay: 5000/s burst 50000
  discover-per-interface: 5000/s burst 50000
  per-client: 1/s burst 5
  strangers: 100/s burst 1000
  bindings-per-circuit: off
  bindings-per-remote-id: off

# Definitions of options that are not in docs/options.md.
#
# name: The name of the option. Required.
# code: The option code, 1 to 254. Codes from 224 up are free for private use (RFC 3942 §4). Vendors use 128 to 135,
#   150, 160 and 175 to 177 in different ways, so you can define these, too. Required.
# type: The type of each field of the value. The last field may repeat, as in `ipv4-address list`. The types are
#   hex, empty, ipv4-address, ipv6-address, bool, uint8, uint16, uint32, uint64, int8, int16, int32, text,
#   domain-name, ipv4-address-pair, classless-route, uri, counted-text, ipv4-address-group, name-or-address and
#   sip-servers.
# fields: The names of the fields.
# repeat: Whether the whole record repeats. Default: off.
# space: The space whose sub-options make up the value. Use it instead of `type`.
option-definitions:
  - name: acme-limits
    code: 224
    type: [uint8, ipv4-address list]
    fields: [count, servers]
  - name: acme-zones
    code: 225
    type: [uint8, ipv4-address]
    fields: [zone, server]
    repeat: on
  - name: acme-block
    code: 226
    space: acme

# Spaces of sub-options that are not in docs/options.md: for a vendor in option 43, for an enterprise in option 125,
# or for an option or sub-option that is defined with `space`. Sub-options can contain one further level of
# sub-options. (RFC 2132 §8.4, RFC 3925 §4)
#
# name: The name of the space. Required.
# enterprise: The IANA enterprise number, for option 125. (RFC 3925 §4)
# end: Close option 43 with an End sub-option. Some boot ROMs need it. Default: off. (RFC 2132 §8.4)
# options: The sub-options, with the keys of `option-definitions`.
option-spaces:
  - name: acme
    enterprise: 32473
    end: off
    options:
      - {name: vlan, code: 1, type: uint16}
      - {name: servers, code: 2, type: ipv4-address list}
      - {name: inner, code: 3, space: acme-inner}
  - name: acme-inner
    options:
      - {name: label, code: 1, type: text}

# Classes of clients. They control which clients may use shared networks, subnets, pools and options, and can have
# their own settings.
#
# These classes are built in: `known` (clients with a reservation on the link), `unknown`, `bootp`, `pxe`,
# `pxe-bios`, `pxe-uefi-ia32`, `pxe-uefi-x64`, `pxe-uefi-arm64`, `http-client`, `ipxe`, `random-mac`.
#
# name: The name of the class. To give one value of the template `NAME` its own settings, list `NAME:VALUE` without
#   an expression. Required.
# test: A CEL expression that is true for the clients of the class. It can refer to classes above it with
#   `member("NAME")`. See docs/operations/classes.md.
# template: A CEL expression that yields a text for each client. The client is then in this class and in the class
#   `NAME:VALUE`. A value has at most 64 printable ASCII characters; an empty value yields no class.
# ignore: Do not answer the clients of the class. Default: off.
# limit: The maximum number of addresses that the clients of the class may hold together, counted like
#   `limits.bindings-per-circuit`. For a template the limit applies to each value, and a value can have its own
#   limit. Allowed: at most 1000000. Default: off.
classes:
  - name: phones
    test: pkt.option("vendor-class-identifier").startsWith("acme-phone")
    options: {tftp-server-name: 10.67.0.8}  # and all other inherited settings
  - name: port
    template: hex(relay.circuit_id)
    limit: 2
  - name: port:0004000a
    lease: {max: 2h}
    limit: 4
  - name: stray
    test: member("random-mac") && relay.circuit_id == b"lobby"
    ignore: on

# Classes whose clients are not answered, as if the class had `ignore: on`.
deny: [port:lobby 7]

# Send a DHCPNAK, instead of no answer, when a client of a class in `deny` or with `ignore` reboots or rebinds. The
# client still gets no answer while its last address is booked for it. Default: off.
nak-denied: off

# ---- Links, subnets and pools -----------------------------------------------------------------------------

# Links that have several subnets. A client on such a link can get an address from any of its subnets. A subnet that
# is in no shared network is a link of its own.
#
# name: The name of the link in output, logs and metrics. Required.
# subnets: The prefixes of the subnets on this link. Required.
# classes: Classes whose clients can get an address here. Write `not-` before a class to exclude its clients,
#   regardless of their other classes. In subnets and shared networks this also applies to reserved addresses.
#   Default: all clients.
# from: The time from which new clients get addresses here, with a time zone. The clock of the answering node
#   decides.
# until: The time until which new clients get addresses here, with a time zone. No client gets a lease that lasts
#   beyond it.
# reservations-global, reservations-in-subnet: See the top-level keys.
shared-networks:
  - name: floor-3
    subnets: [10.67.0.0/16, 10.68.0.0/22]
    classes: [not-stray]
    lease: {max: 12h}                     # and all other inherited settings

# The subnets to serve. Their prefixes must not overlap. Without subnets, no client is answered.
#
# prefix: The prefix of the subnet. Required.
subnets:
  - prefix: 10.67.0.0/16

    # A descriptive name, such as `Office, second floor`. Allowed: at most 255 octets on one line.
    name: Office

    # A free-text note for other administrators. Allowed: at most 4096 octets.
    note: The lift to the second floor is on this subnet.

    # The `subnet-id` by which programs written for Kea know the subnet. `dhcpctl import kea` writes the IDs that
    # Kea used. By default the ID is derived from the prefix, and never changes. Allowed: from 1 to 4294967294.
    kea-id: 7

    # The only relay agents (`giaddr`) whose messages belong to this subnet. If an agent's address is in no subnet,
    # its clients belong to the first subnet that lists the agent and admits their classes. Default: all.
    relays: [10.67.0.1]

    # Node interfaces whose clients belong to this subnet, even if the node has no address of the subnet there. If
    # several subnets list an interface, a client belongs to the first one that admits its classes. But a client
    # that has a reserved address, or requests its previous address, belongs to the subnet of that address. By
    # default, clients belong to the subnet of the node's address.
    interfaces: [eth0]

    # The server identifier (option 54) that all nodes use for this subnet, and to which clients send renewals. It
    # must be an address of the prefix outside all pools. The cluster assigns it to one of the nodes that have
    # another address in the subnet, and moves it if that node stops responding. If the subnet is behind relay
    # agents and no node has an address in it, you must add the address to every node (anycast). By default, every
    # node uses its own address. (RFC 2132 §9.7)
    service-address: 10.67.0.67

    # Make a released address available to other clients at once. Use this only on links where every DHCPRELEASE is
    # genuine and arrives in time, because a release can be forged, late or repeated. With `off` the address stays
    # with its client until the booking ends. Default: off.
    early-reuse: off

    # The order in which free addresses are assigned. `spread` distributes clients over the pools, and `lowest`
    # assigns the lowest address first. Default: spread.
    allocation: spread

    # Address ranges for clients. A pool that has only a range can be written as just that range.
    #
    # range: The addresses of the pool: FIRST-LAST, a single address or a prefix. Clients never get the network
    #   address, the broadcast address or an address of a node, but you must exclude the addresses of relay agents
    #   and routers. Required.
    # length: IPv6 only. Delegate prefixes of this length to routers. The range must be one prefix outside all
    #   subnets; if subnets lie inside it, list them in `exclude`. Without this key the pool assigns addresses, all
    #   from one /64. Allowed: from 1 to 127. (RFC 9915 §6.3)
    # limit: IPv6 only. The maximum number of concurrent leases in the pool, so that forged clients cannot fill the
    #   memory. A pool with `length` has no limit unless you set this key. Allowed: from 1 to 4294967295.
    #   Default: 262144.
    # uplink: IPv6 only. The part of each delegated prefix that numbers the router's upstream link, as
    #   NUMBER/LENGTH. `0/64` is the first /64. (RFC 6603)
    # name, note: See subnets.
    # classes, from, until: See shared-networks.
    pools:
      - range: 10.67.1.0-10.67.199.255
        name: Visitors
        note: For phones and laptops that nobody has registered.
        classes: [not-known]
        from: 2026-12-01T08:00:00+01:00
        until: 2030-01-01T00:00:00Z
        options: {log-servers: [10.67.0.8]}   # and all other inherited settings
      - 10.67.200.0-10.67.255.250

    # Addresses in the pools that are never assigned.
    exclude: [10.67.1.0-10.67.1.9, 10.67.2.67]

    # Addresses and settings for individual clients. A reservation is for a device, a place or a class.
    #
    # A device is matched by any of `hardware`, `client-id` and `duid`. All its identifiers are one client with one
    # lease.
    #
    # A place is matched by `circuit-id`, `remote-id` and `relay-id` in option 82. All keys that you set must match;
    # if a key has a list, one of its values must match.
    #
    # Each device at a place or in a class is a separate client. A new device gets the address once the previous
    # device can no longer use it.
    #
    # hardware: The Ethernet address of the device, or a list if it has several network cards.
    # client-id: The client identifier of the device (option 61): `text:NAME`, or pairs of hex digits with the type
    #   octet first. (RFC 2132 §9.14)
    # duid: The DUID of the device, which matches all its interfaces. In DHCPv4 the DUID is part of the client
    #   identifier. (RFC 4361 §6.1)
    # circuit-id: The circuit-id that the relay agent sends for the place in option 82: pairs of hex digits, or
    #   `text:NAME`. (RFC 3046 §3.1)
    # remote-id: The remote-id of the place, written like `circuit-id`. (RFC 3046 §3.2)
    # relay-id: The relay-id of the place, written like `circuit-id`. (RFC 6925 §4)
    # class: The class, or template value, whose clients get the reservation. With a list, any of the classes
    #   matches.
    # address: The reserved address, inside or outside a pool. Without it, the client gets only the reservation's
    #   settings.
    # prefix: IPv6 only. The prefix to delegate to the client, which is a router. It must lie in a pool with
    #   `length` on the link. (RFC 9915 §6.3)
    # hostname: The host name that the client gets (option 12). Give one name, or one for each entry of `hardware`
    #   and then of `client-id`, as in `[laptop, laptop-dock]`. (RFC 2132 §3.14)
    # rarp: Also answer RARP requests for this Ethernet address. Nodes with an interface on the link send the
    #   answers, and need CAP_NET_RAW. Requires `hardware` and `address`. RARP has no leases: the device keeps the
    #   address until you remove the reservation and switch the device off. Default: off. (RFC 903)
    # one-device: Only one device is ever connected at this place, so a new device gets the address at once. If the
    #   old device is still connected, both have the same address. Default: off.
    reservations:
      - hardware: 02:67:00:00:00:01
        address: 10.67.0.100
        hostname: printer
        rarp: on
        options: {routers: [10.67.0.1]}       # and all other inherited settings
      - client-id: text:scanner
        address: 10.67.0.101
      - client-id: 01:02:67:00:00:00:03
      - duid: 00:02:00:00:ab:11:67:67:67:67:67:67:67:67
        address: 10.67.0.103
      - hardware: [02:67:00:00:00:04, 02:67:00:00:00:05]
        address: 10.67.0.104
      - circuit-id: 00:04:00:0a
        remote-id: text:switch-7
        address: 10.67.0.105
        one-device: on
      - relay-id: text:hall-3
        options: {routers: [10.67.0.3]}
      - class: port:0004000b
        address: 10.67.0.106

  - prefix: 10.68.0.0/22

    # Classes whose clients can get an address here. Write `not-` before a class to exclude its clients, regardless
    # of their other classes. In subnets and shared networks this also applies to reserved addresses. Default: all
    # clients.
    classes: [phones, pxe]
    pools: [10.68.0.10-10.68.3.250]

# Global reservations, for clients on any link. They have the same keys as reservations in subnets, and an address
# from any subnet or no address. A client on a different link than its address gets only the reservation's settings.
# A reservation in a subnet of the client's link takes precedence.
reservations:
  - hardware: 02:67:00:00:01:01
    hostname: badge-reader
  - client-id: text:laptop-7
    address: 10.68.0.5

# The identifiers by which reservations are matched, most important first. If two reservations match a client, the
# one with the earlier identifier applies. A place with several identifiers ranks as the first of them, and before a
# place with fewer. Identifiers that are not listed are ignored, and no reservation may use them. Default: [class,
# circuit-id, remote-id, relay-id, client-id, hardware].
reservation-identifiers: [class, circuit-id, remote-id, relay-id, client-id, hardware]

# Whether the reservations at the top of the file apply. They apply on a link if they apply in one of its subnets.
# This key can be set at the top, in shared networks and in subnets; the innermost level decides. Default: on.
reservations-global: on

# Whether the reservations in subnets apply. It can be set at the same levels as `reservations-global`. If a
# reservation does not apply, its address is still not assigned to any other client. Default: on.
reservations-in-subnet: on

# ---- IPv6 -------------------------------------------------------------------------------------------------
# IPv4 and IPv6 subnets are in the same list, and can be in the same shared network. Most keys mean the same for
# both. The cluster must be at feature level 3, as every new cluster is. This subnet serves hosts from its first
# pool and routers from its second:
#
# - {prefix: 2001:db8:67::/64, pools: [2001:db8:67::/64, {range: 2001:db8:1000::/36, length: 56}]}
#
# The commented-out example at the end uses all keys that only IPv6 has.

# preference: IPv6 only. How strongly clients prefer this cluster to other servers. With 255 they do not wait for
#   other servers. Use 0 if a second server should be preferred, for example during a migration. Allowed: from 0 to
#   255. Default: 255. (RFC 9915 §18.3.9)
# unicast: IPv6 only. Whether to answer clients that send to a node's own address, as older servers allowed:
#   `answer` or `ignore`. Default: ignore. (RFC 9915 §16)
# options6: IPv6 only. DHCPv6 options by name or code, written like `options`. See docs/options.md. (RFC 9915 §21)
# always-send6: IPv6 only. DHCPv6 options that are sent even if the client did not request them. (RFC 9915 §18.3)
# never-send6: IPv6 only. DHCPv6 options that are never sent, even if the client requests them. (RFC 9915 §18.3)
# server-duids: IPv6 only. DUIDs of the servers that this cluster replaces, so that their clients can still reach
#   it. New clients get the first DUID. Default: the cluster's own DUID. (RFC 9915 §11)
#
#     lease: {preferred: 62.5%}
#     preference: 255
#     unicast: ignore
#     options6:
#       dns-servers: ["2001:db8:67::53"]
#       domain-search: [example.org]
#       ntp-server: [{address: "2001:db8::123"}, {name: ntp.example.org}]
#       bootfile-url:
#         - {value: "tftp://[2001:db8::9]/boot.efi", classes: [pxe-uefi-x64]}
#     always-send6: [solmax-rt]
#     never-send6: [sntp-servers]
#     server-duids: [00:04:67:67:67:67:67:67:67:67:67:67:67:67:67:67:67:67]
#     subnets:
#       - prefix: 2001:db8:67::/64
#         relays: [2001:db8:67::1]
#         pools:
#           - 2001:db8:67::/64
#           - {range: 2001:db8:1000::/36, length: 56, uplink: 0/64, limit: 1000}
#         reservations:
#           - duid: 00:04:67:67:67:67:67:67:67:67:67:67:67:67:67:67:67:67
#             address: 2001:db8:67::100
#             prefix: 2001:db8:1000:ff00::/56
