# An example with every key of the replicated configuration. `dhcpctl config validate` accepts this file.
#
# The comment above each key names its default. A key without a default is unset unless you set it, and its value
# here is only an example. There are no other keys: an unknown key is refused, with its line and column.
# docs/configuration.md has the same descriptions as tables; `make docs` generates both from storage/config.
#
# Durations need a unit: w, d, h, m or s. Several units are written in this order: 90s, 1h30m, 7d. Some keys also
# accept `infinite`. Percentages have at most one decimal. on, yes and true mean the same, and so do off, no and
# false.

# The part of the configuration that this text replaces. A part can have inherited settings, subnets, shared
# networks, classes and option definitions. Its settings and classes apply only to its own subnets. See
# docs/operations/parts.md. Default: main.
part: main

# ---- Inherited settings -----------------------------------------------------------------------------------
# You can set these keys here, or in a shared network, subnet, pool, class or reservation. The innermost level that
# sets a key wins, in this order: reservation, class, pool, subnet, shared network, part, main text. If a client is
# in two classes, the first class in the file wins.

# The lease time that clients get (option 51). A single time, as in `lease: 1h`, sets `default` and `max`, and
# lowers a longer `min`. An inner level can still set a longer time. (RFC 2131 §4.3.1)
#
# A client that requests a lease time gets that time, limited by `min` and `max`. `min` <= `default` <= `max` must
# hold at every level. If a level neither sets nor inherits `default` or `min`, the default of the missing key is
# adjusted to fit this rule: with `{max: 30m}`, `default` is 30m, too.
#
# default: The lease time for clients that do not request one. Allowed: at least 1s. Default: 1h. (RFC 2131 §4.3.1)
# min: The shortest lease time that a client can get by requesting one. Allowed: at least 1s. Default: 5m.
#   (RFC 2131 §4.3.1)
# max: The longest lease time that a client can get by requesting one. If no level sets this key, a client gets at
#   most the `lease.default` that applies to it. Allowed: at least 1s. (RFC 2131 §4.3.1)
# preferred: IPv6 only. The preferred lifetime, as a percentage of the lease time. New connections use the address
#   only during this time. Allowed: above 0%, at most 100%. Default: 62.5%. (RFC 9915 §21.6)
# pressure.above: The pool usage at which `lease.pressure.max` starts to apply. Allowed: above 0%, at most 100%.
#   Default: 80%.
# pressure.max: The longest lease time while the client's pool is nearly full. A value below `lease.min` is treated
#   as `lease.min`. Reserved addresses are not affected, and existing leases are affected only when they are
#   renewed. Without this key, pool usage does not shorten lease times.
lease:
  default: 1h
  min: 5m
  max: 1h                               # an example
  pressure: {above: 80%, max: 10m}      # max: an example

# The time after which a client renews its lease (option 58): a percentage of the lease time, or a duration such as
# `15m`. For IPv6, a percentage refers to the preferred lifetime. If the duration is `t2` or longer, the percentage
# that an outer level sets for `t1` applies, or else the default. 0% < `t1` < `t2` < 100% must hold. If `t1` would
# be too close to `t2`, it is replaced by half of `t2`. The minimum distance is 10 s, or a third of `t2` if that is
# less. Default: 50%. (RFC 2131 §4.4.5)
t1: 50%

# The time after which a client whose renewals got no answer asks all servers (option 59), written like `t1`. For
# IPv6 the default is 80% of the preferred lifetime. Default: 87.5%. (RFC 2131 §4.4.5)
t2: 87.5%

# The maximum percentage by which a client's `t1` and `t2` are raised or lowered, so that clients that were powered
# on together do not renew together. Each client always gets the same offset. Allowed: at most 10%. Default: 0%.
# (RFC 2131 §4.4.5)
timer-spread: 0%

# If a client that has a lease starts over with a DISCOVER and requests no lease time, give it the remaining time of
# its lease. At least a minute must remain. With `off`, the client gets the default lease time again, as it would
# from other DHCP servers. Default: off. (RFC 2131 §4.3.1)
keep-expiry: off

# Assume that the cluster knows all leases on the link, and send a DHCPNAK at once to a client that requests a wrong
# address. With `off`, a rebooting or rebinding client that the cluster does not know gets no answer. Default: on.
# (RFC 2131 §4.3.2)
authoritative: true

# If a client on an authoritative link rebinds an address for which the cluster has no lease, give the client that
# address. The address must be free, and the client must be allowed to use it. Use this when you replace another
# server without importing its leases. With `off` the client has to start over. Default: off. (RFC 2131 §4.3.2)
adopt-unknown: off

# If a renewal that came through a router is refused, send the DHCPNAK by unicast to the refused address, because
# the node cannot broadcast on the client's link. With `off` no DHCPNAK is sent until the client rebinds.
# Default: off. (RFC 2131 §4.1)
nak-offlink-renew: off

# Assign no IPv4 address to clients that can work without one, even if addresses are free. Such clients request the
# option `v6-only-preferred`, which must be set at this level or above. If that option is below 300, clients use
# 300. Default: off. (RFC 8925 §3.3)
ipv6-only: off

# If a client asks for rapid commit, answer its DISCOVER with an ACK, without OFFER and REQUEST. Use this only on
# links without another DHCP server, because each server would bind an address and the client uses only one.
# Default: off. (RFC 4039 §3)
rapid-commit: off

# How long a client must have been trying, according to the `secs` field, before its DISCOVER is answered. This is
# for links on which another server should answer first. With a value above 0s, a client that always sends 0 in
# `secs` never gets an offer. Allowed: at most 255s. Default: 0s. (RFC 2131 §2)
min-secs: 0s

# Where no key of `probe` is set or inherited, a node pings a free address for 20 ms, and passes it over if another
# device answers. Setting any key of `probe` turns that default ping off, so with `{icmp: off}` nothing is checked.
# With `icmp` or `arp` on, an address at which another device answers is taken out of service, as after a
# DHCPDECLINE. See docs/operations/conflicts.md. (RFC 2131 §2.2, §3.1)
#
# icmp: Probe with an ICMP echo request (RFC 792), which also works through routers. By default, a node sends a
#   brief ping instead, which quarantines nothing. Any key of `probe` turns that ping off, and makes `off` the
#   default. See docs/operations/conflicts.md. (RFC 2131 §2.2)
# arp: Probe with an ARP request (RFC 826), on links where the node has an interface. Default: off. (RFC 2131 §2.2)
# timeout: How long to wait for an answer to a probe. With a timeout above 200ms, another node may answer the client
#   as well. Allowed: between 10ms and 500ms. Default: 200ms.
probe:
  icmp: on
  arp: off
  timeout: 200ms

# Return the client identifier to the client. Turn this off for clients that reject such replies. Default: on.
# (RFC 6842 §3)
echo-client-id: true

# Broadcast OFFERs and ACKs to clients that have no address yet, even if they did not ask for a broadcast. This is
# for clients that cannot receive unicast before they have an address, but do not set the broadcast bit.
# Default: off. (RFC 2131 §4.1)
always-broadcast: false

# Settings for BOOTP clients. BOOTP has no lease time and no renewal, so a client uses its address indefinitely.
# (RFC 951)
#
# dynamic: Assign pool addresses to BOOTP clients. A BOOTP client with a reserved address does not need this
#   setting. Default: off. (RFC 1534 §2)
# lease: The lease time of a BOOTP client; `booking.factor` extends its booking. With `infinite`, the address stays
#   booked until you run `dhcpctl lease delete --force`. Set a duration only if every device sends a new request
#   within that time; otherwise two devices can have the same address. Allowed: at least 1d. Default: infinite.
# files: The paths of boot files that clients request by a generic name. Names and paths are limited to 127 octets,
#   and the mapping is inherited as a whole. A client that requests another file gets `boot-file-name` or, if that
#   is not set, the name that it sent. (RFC 951 §7.3)
# strict-files: Do not answer a client that requests an unknown boot file. Default: off. (RFC 951 §7.3)
# always-options: Send options even to BOOTP clients that sent no magic cookie. With `off`, the reply repeats the
#   vendor field of the request. Default: off. (RFC 1497)
# short-requests: Answer BOOTP requests that are shorter than 300 octets. With `off`, such requests are ignored, as
#   the RFC requires. Default: on. (RFC 1542 §2.1)
bootp:
  dynamic: off
  lease: infinite
  files: {unix: /boot/vmunix}           # an example
  strict-files: off
  always-options: off
  short-requests: on

# The rules that decide whether two messages come from the same client. These settings apply to a whole link, so a
# subnet can set them only if it is not in a shared network.
#
# match: What two messages must have in common to be treated as coming from the same client. Levels: top, shared
#   network, subnet. Default: strict. (RFC 2131 §4.2)
#   `strict`: the client identifier or, without one, the hardware address.
#   `cid-then-mac`: like `strict`, but a client that sends an identifier in only some of its messages is recognized
#   by its hardware address. If hosts share a hardware address (ipvlan, some bridges), all of them must send an
#   identifier; otherwise two of them can get the same address.
#   `mac`: only the hardware address. This is for links on which no two hosts share a hardware address.
#   `distinct-by-mac`: both identifier and hardware address. Cloned machines with the same identifier each get an
#   address, and a machine with a new network card is a new client.
# firmware-handover: Pass the lease of a machine's PXE, HTTP boot or iPXE firmware on to its operating system, if
#   the operating system has no address of its own. In DHCPv6, also pass a reserved address or prefix on to a new
#   IAID with the same DUID and network card. Turn this off if hosts that share a hardware address keep using their
#   firmware's IP address without requesting it again. Levels: top, shared network, subnet. Default: on.
# card-handover: Pass a reserved IPv6 address or prefix on to each operating system that starts on the same network
#   card, even if it has another DUID, for example from an installer to the installed system. Such a lease can pass
#   to another client before its booking ends. Leave this off if guests or containers send from their host's
#   hardware address, because they would take the host's IPv6 address. Levels: top, shared network, subnet.
#   Default: off.
# old-device-gone: Assume that the former device is gone whenever a reserved address passes to another device. The
#   leader then releases the former device's lease, and deletes it as soon as every node has applied the release.
#   Use this where machines are rebuilt automatically. If the former device still runs, both devices have the
#   address. A lease from a pool is never deleted. Levels: top, shared network, subnet. Default: off.
# one-lease-per-client: When a client is bound in a new subnet, release its addresses in other subnets. If the
#   subnets are on different links, both links need this setting. The old addresses stay booked until their bookings
#   end, except with `early-reuse`. With `early-reuse`, a device that returns to its first link without sending a
#   DHCP request may use an address that now belongs to another client. Leave this off if the same identifier is
#   used in two places at once, for example by a host with two network cards, because each renewal would release the
#   other lease. Levels: top, shared network, subnet. Default: off.
identity: {match: strict, firmware-handover: on, card-handover: off, old-device-gone: off, one-lease-per-client: off}

# The DNS names of clients.
#
# domain: The domain in which client names can be resolved. Unless the domain is in one of the `ddns-zones`, each
#   node answers queries on port 53 for the domain and for the clients' addresses. `off` cancels the domain of an
#   outer level. See docs/operations/names.md. Default: off. Levels: top, shared network, subnet. (RFC 1034 §3.1)
# generate: The prefix of the names that clients without a name get in `ddns.domain`, and in their replies. With
#   `ip`, the client at 10.67.1.22 is called `ip-10-67-1-22`. Reserved names and the names that clients send take
#   precedence. `off` cancels the prefix of an outer level. Default: off. Levels: top, shared network, subnet.
# transfer: Addresses or prefixes of the secondary DNS servers that may transfer the zones that the nodes serve.
#   Servers that are listed by address are notified of changes. Levels: top. (RFC 5936)
ddns: {domain: dhcp.example.org, generate: ip, transfer: [10.67.0.53]}

# The server that has the boot file (field `siaddr`). The value `node` means the node that answers the client. That
# node needs `boot.folder` in its node file. 0.0.0.0 cancels the value of an outer level. (RFC 2131 §2)
next-server: 10.67.0.9

# The name of the server that has the boot file (field `sname`), at most 63 octets. (RFC 2131 §2)
server-name: boot.example.org

# The boot file (field `file`), at most 255 octets. A name of more than 127 octets is also sent in option 67.
# (RFC 2131 §2)
#
# PXE and HTTP boot firmware gets these options without requesting them: 66 (the server name), 67 (the boot file),
# and 43 and 60 if they are set. Option 60 with PXEClient is sent only together with option 43, because UEFI would
# otherwise look for a boot server on port 4011. A configuration is refused if it sets option 60 to PXEClient and
# does not set option 43 anywhere.
boot-file-name: menu.ipxe

# Cancel the `boot-file-name` of the outer levels, for example for a machine that should start from its disk. A
# `boot-file-name` at this level or an inner level still applies.
no-boot-file: off

# If options do not fit into the reply, put them into the fields `sname` and `file`. This is never done for PXE or
# HTTP boot firmware. Default: on. (RFC 2132 §9.3)
option-overload: on

# End the texts of options 12, 15, 66 and 67 with a NUL. Some clients need this, contrary to the RFC. Default: off.
# (RFC 2132 §2)
nul-terminate: off

# Add a default route through the first address in `routers` to options 121 and 249, unless they already contain a
# default route. Clients that use these options ignore `routers`. Default: on. (RFC 3442)
add-default-to-121: on

# The smallest reply datagram in octets, including headers. Shorter replies are padded, but not beyond the size that
# the client allows in option 57. Allowed: between 328 and 1500. Default: 328. (RFC 1542 §2.1)
min-reply-size: 328

# The largest reply datagram in octets, including headers, even if the client allows more. A size of 576 leaves 312
# octets for options (RFC 2131 §2). Allowed: between 328 and 1500. Default: 1500. (RFC 2132 §9.10)
max-reply-size: 1500

# Options by name or code. docs/options.md lists all names, each with its type and an example. Options are inherited
# one by one. Options that the server sets itself (lease time, server identifier, message type …) are refused, and
# the error names the key to use instead, if there is one. (RFC 2132)
#
# A list of one element needs no brackets. A record is a mapping of its fields, or a list in field order. Every
# option accepts raw octets: `hex:` followed by pairs of hex digits. An option without a definition accepts only raw
# octets, or `text:` followed by a text.
#
# Write sub-options as a mapping with their names or codes as keys. In option 43, put the mapping under the name of
# its space; in option 125, under the enterprise number or the name of the enterprise's space. Sub-options of the
# same space are inherited one by one; raw octets are inherited as a whole.
#
# If no address is free, `auto-config` tells clients that send `auto-config` themselves whether to choose a
# link-local address (RFC 2563 §2.3). If `auto-config` is not set, these clients get no answer. `v6-only-preferred`
# is sent only to clients that request it (RFC 8925 §3.3).
#
# To restrict a value to certain classes, write `{value: VALUE, classes: [CLASS]}`. In a list of such values, the
# first match applies. If no value matches, the option is inherited from the outer levels.
#
# value: The value of the option. Either this key or `template` is required.
# template: A value with placeholders in its texts, including the texts of sub-options. `{{node}}` is the address of
#   the node that answers. In `http://{{node}}`, it is that address with the port for boot files. `{{node}}` can
#   also stand for an address in an option, as in `{template: ["{{node}}", 10.0.0.9]}`. `{{address}}` and
#   `{{hardware}}` are the client's addresses. `{{address}}` has no value while the client's address differs from
#   its reserved address. `{{hostname}}`, `{{name}}` and `{{label.KEY}}` come only from the client's reservation,
#   and are percent-encoded if `://` comes before them in the same word. `{{{{` stands for two braces.
#   If a placeholder has no value, or if its value contains a control character, the next entry of the list applies.
#   After the last entry, the value of the outer level applies. So even a template without `classes` need not be the
#   last entry.
# classes: Classes whose clients get the value. Write `not-` before a class to exclude its clients. If you omit this
#   key from the last value in a list, that value applies to all other clients.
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
    - {template: "http://ztp.example.org/{{name}}.json", classes: ["label:os=sonic"]}
  242: hex:0a0b0c

# Options, by name or code, that are sent even if the client did not request them. The innermost level that lists an
# option here or in `never-send` takes precedence. (RFC 2131 §4.3.1)
always-send: [interface-mtu]

# Options, by name or code, that are never sent, even if the client requests them. This is for clients that do not
# accept an option. (RFC 2131 §4.3.1)
never-send: [ntp-servers]

# Settings of this level for clients of certain classes. An entry can have any inherited setting except `by-class`
# and `identity`. If several entries match a client and set the same key, the first entry takes precedence. The
# entries override the general settings of this level, and are overridden by inner levels. Levels: top, shared
# network, subnet, pool, reservation.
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

# The cluster normally books an address for longer than its lease time, so that a renewal within the booking need
# not wait for the Raft log.
#
# factor: The length of a booking, as a multiple of the lease time. As the usage of a pool rises from 60% to 85%,
#   the factor for that pool falls to 1. If you omit this key, the factor is at most 2, and a further limit applies
#   in pools that are more than a tenth full. In these pools, a booking is limited to the time for which the client
#   has had its address, but is at least the lease time. If you set this key, even to 2, new clients get the full
#   booking at once, so the pools need more addresses. A large factor is no substitute for long leases, because a
#   booking helps only while a node is running. Allowed: between 1 and 10.
# grace: The grace period: how long an address remains unavailable to other clients after its booking has ended.
#   Give a duration, a percentage of the booking, or both. The grace period allows for clock errors. Allowed: from
#   10s to 24h, and from 1% to 100%. Default: 120s + 1%.
# pause: The longest pause that a node might not notice, as when its virtual machine is suspended. This time is
#   added to `booking.grace`. Allowed: at most 24h. Default: 60s.
booking:
  factor: 2 # Omit this key to book newcomers only for their lease time.
  grace: 120s + 1%
  pause: 60s

# With `local`, a node answers a renewal on its own if the booking still covers at least half of the lease time. If
# `booking.factor` is not set, the booking of a pool address must also cover the lease time minus one minute. With
# `committed`, every renewal waits for the Raft log. Default: local.
renewals: local

# Send a DHCPNAK to a rebooting client (INIT-REBOOT) on a link for which no subnet is configured. Use this only in
# networks without another DHCP server. Default: off. (RFC 2131 §4.3.2)
nak-unknown-links: off

# quarantine: How long an address stays out of service after a client reports that it is in use (DHCPDECLINE). The
#   quarantine lasts at most ten minutes if the address is reserved, or if too many addresses were declined within
#   an hour by the same client or in the same pool. Allowed: at most 366d. Default: 24h. (RFC 2131 §4.3.3)
decline:
  quarantine: 24h

# Other DHCP servers that are expected on your links, for example during a migration. List up to 256 servers, each
# by the address in its option 54. The listed servers raise no alarm. All other servers are counted, logged once an
# hour, and listed by `dhcpctl node foreign-servers`. See docs/operations/conflicts.md.
known-servers: [10.67.0.5]

# Settings for leasequery. The reply to a DHCPLEASEQUERY is sent to the agent at `giaddr`. Bulk and active
# leasequery use TCP port 67, which is open only if requesters are configured.
# (RFC 4388, RFC 6148, RFC 6926, RFC 7724)
#
# requesters: Relay agents and access concentrators that may send leasequeries: IPv4 addresses, or prefixes of at
#   least 8 bits. Leases reveal which device is connected where, so list only agents that need this information.
#   Default: none. (RFC 4388, RFC 6926)
# tls: Whether a connection switches to TLS when the requester sends DHCPTLS. `off` refuses TLS, `allow` accepts it,
#   and `require` refuses bulk and active leasequeries without TLS. Leasequeries over UDP are not affected. The node
#   presents its certificate, which is signed by the cluster's certificate authority. Default: off. (RFC 7724)
leasequery:
  requesters: [10.67.0.1, 10.68.0.0/30]
  tls: off

# Zones on your DNS servers into which the cluster writes client names with dynamic updates. `ddns.domain`
# determines a client's name, and the longest matching zone is used. The nodes themselves answer for domains outside
# these zones. (RFC 2136)
#
# zone: The name of the zone, or a prefix for a reverse zone: 10.67.0.0/16 means 67.10.in-addr.arpa. A prefix that
#   does not end on a label boundary covers several zones. Required.
# for: The addresses whose reverse names are in the zone, if the zone's name does not imply them. (RFC 2317 §4)
# servers: DNS servers that accept updates for the zone: ADDRESS, ADDRESS:PORT or [IPv6]:PORT. For Active Directory,
#   add the server's name, as in `dc1.ad.example.org=10.67.0.10`. The first server that answers gets the updates.
#   Required. (RFC 2136 §4)
# key: The name of the key that signs updates, as shown by `dhcpctl zone key list`. Add keys with
#   `dhcpctl zone key add`. Without a key, updates are not signed. Allowed: letters, digits, hyphens, underscores
#   and dots. (RFC 8945)
# conflict: Which existing names a client may take over. `newest`: names that any DHCP server has written. `first`:
#   only the client's own names. `overwrite`: names whose addresses are in pools or reserved, even if they were
#   entered manually. If `dhcid` is off, the values `newest` and `first` replace only records that the cluster has
#   written. Default: newest. (RFC 4703 §5.3)
# dhcid: Write a DHCID record with each name, so that DHCP servers know which client owns the name. Turn this off
#   for DNS servers that do not support this record type, such as Samba's. Default: on. (RFC 4701)
# ttl: How long resolvers may cache a name. The default is a third of the lease time, but at least 10m. For a name
#   without a lease or with an infinite lease, the default is 1h. Allowed: at most 720h. (RFC 4702 §5)
ddns-zones:
  - {zone: example.org, servers: [10.67.0.53, 10.67.0.54], key: port67, conflict: newest, dhcid: on, ttl: 10m}
  - {zone: 10.67.0.0/16, servers: [10.67.0.53], key: port67}
  - {zone: 0/26.1.68.10.in-addr.arpa, for: 10.68.1.0/26, servers: ["[2001:db8::53]:53"]}

# Systems, such as an IPAM, a SIEM or a chat service, that receive events about leases, reservations, nodes, the
# configuration and alarms. The leader sends the events in order, as webhooks or syslog messages. It retries after a
# failure, so an event can arrive more than once. See docs/operations/events.md.
#
# name: The name of the receiver in `dhcpctl receiver` and in alarms. Required. Allowed: letters, digits, hyphens,
#   underscores and dots.
# url: The URL to which webhooks are sent. Webhooks are signed with the key that `dhcpctl receiver key set` creates.
#   (Standard Webhooks)
# syslog: The syslog server to send to, instead of `url`: `tls://HOST`, `tcp://HOST` or `udp://HOST`. Add `:PORT`
#   unless the port is 6514 for TLS, or 514 for TCP and UDP. (RFC 5424, RFC 5425)
# format: The body of the webhooks. Use `text` for Slack, Mattermost and Google Chat, `discord` for Discord, and
#   `teams` for a workflow of Microsoft Teams. These three formats need no signing key. Default: standard.
# events: The kinds of events to send. `lease` covers all lease events except renewals and imported leases; add
#   `renewal` or `import` to include these. Default: [lease, reservation, node, config, alarm].
# subnets: Send lease and reservation events only for these prefixes. Default: all.
event-receivers:
  - {name: ipam, url: "https://ipam.example.org/hooks/dhcp", events: [lease, reservation], subnets: [10.67.0.0/16]}
  - {name: siem, syslog: "tls://siem.example.org"}
  - {name: chat, url: "https://chat.example.org/hooks/x7k2", format: text, events: [alarm]}

# Inventories, such as NetBox, from whose tables the cluster takes reservations. Only the source can change these
# reservations. If you remove a source, its reservations stay as manual ones, and its credentials are deleted. Only
# administrators can change this list. See docs/operations/inventory.md.
#
# name: The name of the source in `dhcpctl source`, in alarms and in its reservations. Required. Allowed: letters,
#   digits, hyphens, underscores and dots.
# url: The URL from which the leader reads the table, with the token from `dhcpctl source key set`. The answer must
#   have the status 200 and arrive within 60 s. Its size is limited to 64 MiB, or to a sixteenth of the node's
#   memory if that is less. Redirects are not followed. Without this key, a job delivers the table with
#   `dhcpctl import csv --source`.
# subnets: The prefixes in which the source may reserve addresses. Rows with other addresses are refused, and the
#   source's earlier reservations outside these prefixes become manual ones. Default: all.
# every: The interval at which the leader reads `url`; the default is 1m. Without `url`, this key is the interval at
#   which your job delivers the table. Each delivery is then recorded in the Raft log, and an alarm is raised if a
#   table is 5 minutes late. Allowed: at most 31d.
# max-removals: The maximum number of reservations that the source may remove within 10 minutes. Moving a
#   reservation to another address or device counts as a removal. A reservation also counts as removed if it loses
#   its host name, or if it loses a label because the inventory's table no longer has the label's column. If a table
#   would remove more than this maximum or has no rows, only its additions are applied until a person accepts the
#   other changes. For labels that affect booting, see docs/operations/inventory.md. Default: 10% of the source's
#   reservations, and at least 10. Allowed: from 0 to 1000000.
# columns: The meaning of the table's columns, such as `address=host_ip`. See docs/operations/inventory.md. By
#   default, columns are recognized by their headings.
# start-paused: Pause the source when it is added or gets another `url`, so that you can check its table before
#   `dhcpctl source resume` puts the table in force. Default: off.
reservation-sources:
  - {name: netbox, url: "https://netbox.example.org/api/ipam/ip-addresses/?export=port67", subnets: [10.67.0.0/16]}
  - {name: cmdb, every: 1h, max-removals: 50, columns: [address=host_ip], start-paused: on}

# Settings that decide whose relay agent information (option 82) is trusted. A client can forge `giaddr`, so these
# settings protect you only if the network keeps clients from sending directly to the servers. (RFC 3046)
#
# agents: Relay agents whose option 82 is trusted, identified by `giaddr`. Default: all. (RFC 3046 §5)
# others: How to treat messages from other relay agents: `take` trusts option 82, `ignore` serves the message as if
#   it had no option 82, and `drop` does not answer. Default: ignore. (RFC 3046 §5)
# direct: How to treat messages with option 82 that did not come through a relay agent: `take`, `ignore` or `drop`.
#   Switches with DHCP snooping send such messages, and need `take` to get the option back. Default: take.
#   (RFC 3046 §5)
relay-trust:
  agents: [10.0.0.0/8]
  others: ignore
  direct: take

# Relay agents that need exceptions to the rules of RFC 2131 §4.1 and RFC 3046. The first matching entry applies.
#
# address: The `giaddr` or source address of the relay agents. Required.
# reply-to: The address to which replies are sent: `giaddr`, or the `source` address of the request. Use `source`
#   for agents whose `giaddr` is unreachable, for example behind NAT. Default: giaddr. (RFC 2131 §4.1)
# reply-port: The port to which replies are sent: `server` is port 67, unless the agent asks for replies to its
#   source port. `source` is always the source port of the request. Behind NAT, set both this key and `reply-to` to
#   `source`. Default: server. (RFC 8357)
# return-relay-info: Return option 82 in replies. Turn this off for agents that would pass the option on to clients.
#   Default: on. (RFC 3046 §2.2)
# link-selection: Follow the link selection sub-option (5) of option 82. Turn this off for agents that send the
#   sub-option unnecessarily. Default: on. (RFC 3527)
relays:
  - {address: 192.0.2.0/24, reply-to: source, reply-port: source}
  - {address: 10.68.0.1, return-relay-info: off, link-selection: off}

# Limits that keep one client from denying service to the others. Messages that exceed a rate limit are dropped. A
# rate limit consists of a number of messages per second and a burst, which is the number of messages allowed at
# once after an idle period. The burst defaults to the number per second, and neither number may exceed 1000000.
# `off` means no limit.
#
# Each node measures rates on its own. Dropped messages have the outcome `rate_limited`, and are counted per limit
# in `port67_rate_limited_total`. At most once per minute, the node logs the sender with the most dropped messages
# for each limit.
#
# discover-per-circuit: The maximum rate of DISCOVER and INFORM messages per circuit-id of a relay agent
#   (RFC 3046 §3.1). If each circuit is a switch port, `10/s burst 20` is enough. A circuit can also be a whole
#   network, so this limit is off by default. The limit is checked before `relay-trust`, so it uses option 82 even
#   from untrusted senders. Allowed: at most 1000000/s. Default: off.
# discover-per-relay: The maximum rate of DISCOVER and INFORM messages per relay agent. If this key is not set, a
#   DISCOVER counts towards the limit only until its client accepts the offer. Allowed: at most 1000000/s.
#   Default: 5000/s burst 50000.
# discover-per-interface: The maximum rate of DISCOVER and INFORM messages per interface of a node, from clients
#   without a relay agent. If this key is not set, a DISCOVER counts towards the limit only until its client accepts
#   the offer. Allowed: at most 1000000/s. Default: 5000/s burst 50000.
# per-client: The maximum rate of all messages from one client on its circuit. No other rate limit applies to a
#   client that renews its own lease. Allowed: at most 1000000/s. Default: 1/s burst 5.
# strangers: The maximum rate, per relay agent or interface, of messages that come from unknown clients and need an
#   entry in the Raft log. These include REQUESTs for an address that was not offered to the client and that the
#   client does not hold, and BOOTP requests for a pool address. DISCOVERs need a log entry only with rapid commit,
#   or after this node has used up its share of the free addresses. Allowed: at most 1000000/s. Default: 100/s burst
#   1000.
# bindings-per-circuit: The maximum number of addresses per circuit. A circuit is identified by its link, its
#   circuit-id and, if present, its remote-id. The limit applies to the whole cluster, not to each node. An address
#   counts towards the limit until its booking ends, even after a release, except with `early-reuse`. A client that
#   would exceed the limit is refused. The limit does not apply to reserved addresses, or to an address that is
#   still booked for the client. After you set the limit, counting the existing leases takes a few seconds per
#   100,000 leases. If you replace a pool, the bookings in the old pool can still count, so use a higher limit until
#   those bookings have ended. If several relay agents on a link use the same circuit-ids, configure the agents to
#   send a remote-id. Allowed: at most 1000000. Default: off. (RFC 3046 §3.1)
# bindings-per-remote-id: The maximum number of addresses per remote-id, across all links. The addresses are counted
#   in the same way as for `limits.bindings-per-circuit`. Allowed: at most 1000000. Default: off. (RFC 3046 §3.2)
limits:
  discover-per-circuit: off
  discover-per-relay: 5000/s burst 50000
  discover-per-interface: 5000/s burst 50000
  per-client: 1/s burst 5
  strangers: 100/s burst 1000
  bindings-per-circuit: off
  bindings-per-remote-id: off

# Definitions of your own options. A definition can also replace most of the options in docs/options.md.
#
# name: The name of the option. Required.
# code: The option code, 1 to 254. Codes from 224 up are free for private use (RFC 3942 §4). Vendors use 128 to 135,
#   150, 160 and 175 to 177 in different ways, so you can also define these codes. Required.
# type: The type of each field of the value. The last field may repeat, as in `ipv4-address list`. The types are
#   hex, empty, ipv4-address, ipv6-address, bool, uint8, uint16, uint32, uint64, int8, int16, int32, text,
#   domain-name, ipv4-address-pair, classless-route, uri, counted-text, ipv4-address-group, name-or-address and
#   sip-servers.
# fields: The names of the fields.
# repeat: Whether the whole record repeats. Default: off.
# space: The space whose sub-options make up the value. Use this key instead of `type`.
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
# end: Close option 43 with an End sub-option. Some boot ROMs require this. Default: off. (RFC 2132 §8.4)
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

# Texts that the nodes serve over TFTP and HTTP, by file name. A script can contain the placeholders of an option's
# `template`. If a placeholder has no value for a machine, the machine gets "not found". A script hides a file of
# the same name in `boot.folder`. Each script can have 64 KiB, and all together 1 MiB. Scripts are not secret. See
# docs/operations/netboot.md.
boot-scripts:
  boot.ipxe: |
    #!ipxe
    chain http://images.example.org/{{label.image}}.ipxe?host={{hostname}}

# Serve boot files and scripts to all subnets. Otherwise the nodes serve these files only to subnets whose settings
# can name a node as the boot server. Use this key if clients learn the boot server in another way, such as from a
# proxy DHCP server. Default: off.
boot-all-subnets: off

# Classes of clients. Classes control which clients may use shared networks, subnets, pools and options, and can
# have their own settings.
#
# These classes are built in: `known` (clients with a reservation on the link), `unknown`, `bootp`, `pxe`,
# `pxe-bios`, `pxe-uefi-ia32`, `pxe-uefi-x64`, `pxe-uefi-arm64`, `http-client`, `ipxe`, `random-mac`. The class
# `label:KEY=VALUE` contains the clients whose reservation has that label, unless you define a class with the name
# `label`.
#
# name: The name of the class. To give one value of the template `NAME` its own settings, add a class named
#   `NAME:VALUE` without an expression. Required.
# test: A CEL expression that is true for the clients of the class. Use `member("NAME")` to refer to a class that is
#   defined earlier. See docs/operations/classes.md. An expression can be at most 4096 bytes long. `member("known")`
#   is false for a client whose reservation names a class.
# template: A CEL expression that yields a text for each client. The client is then in this class and in the class
#   `NAME:VALUE`. A value may consist of at most 64 printable ASCII characters; an empty value yields no class.
# ignore: Do not answer the clients of the class. Their RELEASE and DECLINE messages are still accepted.
#   Default: off.
# limit: The maximum number of addresses that the clients of the class may hold together, counted like
#   `limits.bindings-per-circuit`. For a template the limit applies to each value, and a value can have its own
#   limit. After you set the limit, an existing lease is counted the next time that a message from its client is
#   written to the Raft log. Allowed: at most 1000000. Default: off.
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

# Classes whose clients are not answered, as if each class had `ignore: on`.
deny: [port:lobby 7]

# Send a DHCPNAK, instead of no answer, to a rebooting or rebinding client whose class is listed in `deny` or has
# `ignore: on`. The DHCPNAK is sent only after the client's last address has become free for other clients.
# Default: off.
nak-denied: off

# ---- Links, subnets and pools -----------------------------------------------------------------------------

# Links that have several subnets. A client on such a link can get an address from any of its subnets. A subnet that
# is in no shared network is a link of its own.
#
# name: The name of the link in command output and logs. Required.
# subnets: The prefixes of the subnets on this link. Required.
# classes: Classes whose clients can get an address here. Write `not-` before a class to exclude its clients,
#   regardless of their other classes. In subnets and shared networks, the restriction also applies to reserved
#   addresses. Default: all clients.
# from: The date and time, including a time zone, from which clients can get addresses here. The answering node
#   compares this time with its own system clock.
# until: The date and time, including a time zone, until which clients can get addresses here. After that time,
#   existing clients can keep their addresses until their bookings end. A client that restarts gives up its address
#   earlier, if it can get another address.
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

    # The `subnet-id` by which programs written for Kea identify the subnet. `dhcpctl import kea` writes the IDs
    # that Kea used. By default the ID is derived from the prefix alone, so it does not change when other subnets
    # are added or removed. Allowed: from 1 to 4294967294.
    kea-id: 7

    # The relay agents (`giaddr`) that may forward messages for this subnet. If an agent's address is in no subnet,
    # a client behind that agent belongs to the first subnet that lists the agent and admits the client's classes.
    # By default, all relay agents are allowed.
    relays: [10.67.0.1]

    # Node interfaces whose clients belong to this subnet, even if the interface has no address in the subnet. If
    # several subnets list an interface, a client belongs to the first subnet that admits the client's classes.
    # However, a client that has a reserved address, or requests its previous address, belongs to the subnet of that
    # address. By default, clients belong to the subnet that contains the interface's address. If the node has no
    # address in the subnet, clients send their renewals through a router. Clients that cannot reach the node
    # through a router get no answer until they rebind.
    interfaces: [eth0]

    # The server identifier (option 54) that all nodes use for this subnet, and to which clients send renewals. The
    # address must be in the subnet's prefix, and either outside all pools or listed in `exclude`. The cluster
    # assigns the address to one of the nodes that have another address in the subnet, and moves it if that node
    # stops responding. If the subnet is behind relay agents and no node has an address in it, you must add the
    # address to every node (anycast). By default, every node uses its own address. (RFC 2132 §9.7)
    service-address: 10.67.0.67

    # Make a released address available to other clients at once. Use this only on links where every DHCPRELEASE is
    # genuine and arrives in time, because a release can be forged, late or repeated. With `off`, other clients
    # cannot get the address until its booking and the grace period have ended. Turning this on affects only later
    # bookings: existing bookings are not cut short. Default: off.
    early-reuse: off

    # The order in which free addresses are assigned. `spread` distributes clients across the addresses of a pool,
    # and `lowest` assigns a pool's lower addresses first. IPv4 addresses that end in .0 or .255 come last.
    # Default: spread.
    allocation: spread

    # What a node serves while it has no quorum, in addition to renewing leases within their bookings. See
    # docs/operations/power-cut.md.
    #
    # reservations: Let a node without a quorum give reserved devices their addresses, even after a restart. The
    #   price: if you change or remove such a reservation, another device has to wait for the address. First, every
    #   node must have applied the change or have been removed. Then `without-quorum.lease` and the grace period
    #   must pass. Default: off.
    # lease: The lease time that a node without a quorum grants to a reserved device, unless the device's usual
    #   lease time is shorter. Allowed: between 5m and 1d. Default: 10m.
    without-quorum: {reservations: off, lease: 10m}

    # Address ranges for clients. A pool that has only a range can be written as just that range.
    #
    # range: The addresses of the pool: FIRST-LAST, a single address or a prefix. Clients never get the network
    #   address, the broadcast address or an address of a node, but you must exclude the addresses of relay agents
    #   and routers. Required.
    # length: IPv6 only. Delegate prefixes of this length to routers. The range must be one prefix outside all
    #   subnets; if that prefix does contain subnets, list them in `exclude`. Without this key, the pool assigns
    #   addresses, and its range must lie within one /64. Allowed: from 1 to 127. (RFC 9915 §6.3)
    # limit: IPv6 only. The maximum number of concurrent leases in the pool, so that forged clients cannot fill the
    #   memory. A pool with `length` has no limit unless you set this key. Allowed: from 1 to 4294967295.
    #   Default: 262144.
    # uplink: IPv6 only. The part of each delegated prefix that is used for the router's upstream link, written as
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

    # Addresses that the pools never assign. An excluded address can still be reserved for a client.
    exclude: [10.67.1.0-10.67.1.9, 10.67.2.67]

    # Addresses and settings for individual clients. A reservation is for a device, a class, or a place such as a
    # switch port.
    #
    # A device is matched by any of `hardware`, `client-id` and `duid`. All identifiers of a device are treated as
    # one client with one lease.
    #
    # A place is matched by `circuit-id`, `remote-id` and `relay-id` in option 82. All keys that you set must match;
    # if a key has a list, one of its values must match.
    #
    # Each device at a place or in a class is a separate client. A new device gets the address once the previous
    # device can no longer use it.
    #
    # hardware: The Ethernet address of the device, as in `02:67:00:00:00:01`, or the GUID of its InfiniBand port,
    #   as `ibstat` or `ip link` prints it. Give a list if the device has several network cards.
    # client-id: The client identifier of the device (option 61): `text:NAME`, or pairs of hex digits with the type
    #   octet first. A name matches with and without a type octet of zero. (RFC 2132 §9.14)
    # duid: The DUID of the device, as pairs of hex digits. The reservation then matches all interfaces of the
    #   device. In DHCPv4, the DUID is part of the client identifier. (RFC 4361 §6.1)
    # circuit-id: The circuit-id that the relay agent sends in option 82, usually for a switch port: pairs of hex
    #   digits, or `text:NAME`. (RFC 3046 §3.1)
    # remote-id: The remote-id that the relay agent sends in option 82, usually for a switch or modem: pairs of hex
    #   digits, or `text:NAME`. (RFC 3046 §3.2)
    # relay-id: The relay-id by which the relay agent identifies itself in option 82: pairs of hex digits, or
    #   `text:NAME`. (RFC 6925 §4)
    # class: The class, or template value, whose clients get the reservation. If you give a list, a client must be
    #   in at least one of the classes.
    # address: The reserved address, inside or outside a pool. Without this key, the client gets a pool address,
    #   together with the reservation's settings.
    # prefix: IPv6 only. The IPv6 prefix to delegate to a router. The prefix must lie in one of the link's pools
    #   that have `length`. (RFC 9915 §6.3)
    # hostname: The host name of the client. DHCPv4 clients get it in option 12 if they request that option. Give
    #   one name, or a list such as `[laptop, laptop-dock]`. A list has one name for each entry of `hardware`,
    #   followed by one for each entry of `client-id`. (RFC 2132 §3.14)
    # rarp: Also answer RARP requests for the device's Ethernet address. Nodes with an interface on the link send
    #   the answers, and need CAP_NET_RAW. This key requires `hardware` and `address`. RARP has no leases: the
    #   device keeps the address until you remove the reservation and switch the device off. Default: off. (RFC 903)
    # one-device: Assume that only one device at a time is connected at the switch port or other place, and give the
    #   address to a new device at once. If the old device still runs, even at another port, both devices have the
    #   address. Turning this on affects only later bookings: existing bookings are not cut short. Default: off.
    # user-context: The JSON object that a program has stored with the host through Kea's API. It does not affect
    #   clients. Allowed: a JSON object in quotes.
    # keep: Keep this reservation even if you apply a file that lacks it. Such a file removes the reservation only
    #   if its first line names a revision that had the reservation, which shows that you deleted it. The cluster
    #   sets `keep` if a command or a program adds a reservation to the configuration. Default: off.
    reservations:
      - hardware: 02:67:00:00:00:01
        address: 10.67.0.100
        hostname: printer
        user-context: '{"asset":7}'
        keep: on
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
    # of their other classes. In subnets and shared networks, the restriction also applies to reserved addresses.
    # Default: all clients.
    classes: [phones, pxe]
    pools: [10.68.0.10-10.68.3.250]

    # The server identifier (option 54) if this subnet reaches the nodes through NAT or a load balancer. No node
    # adds this address to an interface, so the network must forward packets for UDP port 67 of this address to the
    # nodes. (RFC 2132 §9.7)
    server-identifier: 192.0.2.67

# Global reservations, for clients on any link. They have the same keys as reservations in subnets. The address is
# optional, and can be in any subnet. If the reserved address is not on the client's link, the client gets only the
# reservation's settings. A reservation in a subnet of the client's link takes precedence.
reservations:
  - hardware: 02:67:00:00:01:01
    hostname: badge-reader
  - client-id: text:laptop-7
    address: 10.68.0.5

# The identifiers by which reservations are matched, most important first. If two reservations match a client, the
# one with the earlier identifier applies. A reservation for a switch port or other place (option 82) can have
# several identifiers, and ranks by the one that is listed first. At equal rank, the reservation with more
# identifiers takes precedence. Identifiers that are not listed are ignored, and no reservation in the file may use
# them. Reservations outside the file can still use an unlisted identifier, but they have the lowest precedence. If
# an address or a device is reserved both in and outside the file, the file takes precedence. Default: [class,
# circuit-id, remote-id, relay-id, client-id, hardware].
reservation-identifiers: [class, circuit-id, remote-id, relay-id, client-id, hardware]

# Whether the reservations at the top of the file apply. If they are enabled for one subnet of a link, they apply on
# the whole link. This key can be set at the top, in shared networks and in subnets; the innermost level takes
# precedence. Default: on.
reservations-global: on

# Whether the reservations in subnets apply. This key can be set at the same levels as `reservations-global`. Even
# if a reservation does not apply, its address is not assigned to any other client. Default: on.
reservations-in-subnet: on

# ---- IPv6 -------------------------------------------------------------------------------------------------
# IPv4 and IPv6 subnets are in the same list, and can be in the same shared network. Most keys mean the same for
# both. This subnet serves hosts from its first pool and routers from its second:
#
# - {prefix: 2001:db8:67::/64, pools: [2001:db8:67::/64, {range: 2001:db8:1000::/36, length: 56}]}
#
# The commented-out example at the end uses all keys that only IPv6 has.

# preference: IPv6 only. How strongly clients prefer this cluster to other servers. With 255, clients do not wait
#   for other servers. Use 0 if a second server should be preferred, for example during a migration. Allowed: from 0
#   to 255. Default: 255. (RFC 9915 §18.3.9)
# unicast: IPv6 only. Whether to answer clients that send by unicast to a node's address: `answer` or `ignore`.
#   Older DHCPv6 servers allowed clients to use unicast. Default: ignore. (RFC 9915 §16)
# options6: IPv6 only. DHCPv6 options by name or code, written like `options`. See docs/options.md. In
#   `vendor-opts`, a level or class replaces only the sub-options that it sets. (RFC 9915 §21)
# always-send6: IPv6 only. DHCPv6 options that are sent even if the client did not request them. If the list has
#   `preference`, the preference is sent in every ADVERTISE, and in every REPLY that has options. With
#   `client-fqdn`, a client that sends no name is still told its DNS name, or else the `hostname` of its
#   reservation. At an inner level, `never-send6` can cancel any listed option except these two. (RFC 9915 §18.3)
# never-send6: IPv6 only. DHCPv6 options that are never sent, even if the client requests them. (RFC 9915 §18.3)
# server-duids: IPv6 only. DUIDs of the servers that this cluster replaces, so that the cluster answers messages
#   that are addressed to those servers. New clients get the first DUID. Default: the cluster's own DUID.
#   (RFC 9915 §11)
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
#         interface-ids: [text:port-7]
#         pools:
#           - 2001:db8:67::/64
#           - {range: 2001:db8:1000::/36, length: 56, uplink: 0/64, limit: 1000}
#         reservations:
#           - duid: 00:04:67:67:67:67:67:67:67:67:67:67:67:67:67:67:67:67
#             address: 2001:db8:67::100
#             prefix: 2001:db8:1000:ff00::/56
