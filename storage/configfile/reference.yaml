# An example with every key of the replicated configuration.
#
# `dhcpctl config validate` accepts this file, and tests hold it to the program. Each value is the default, if its
# comment does not say otherwise. Other keys do not exist: a file that has one is refused, with line and column.
# docs/configuration.md lists all keys in tables, with their bounds.
#
# Spans of time have a unit: w, d, h, m or s. Several units are written in this order: 90s, 1h30m, 7d. Some keys
# also take `infinite`. Percentages have at most one decimal. on, yes and true mean the same, and so do off, no and
# false.

# ---- Inherited settings -----------------------------------------------------------------------------------
# They can stand here, in a shared network, in a subnet, in a pool, in a class and in a reservation. The innermost
# level that sets a key decides: reservation, class, pool, subnet, shared network, and last the top of the file. If
# a client is in two classes, the first one in the file decides. Options are inherited one by one.

# The lease time that clients are told (option 51, RFC 2131 §4.3.1). A client that asks for a lease time gets it,
# within min and max. A client that does not ask gets default. `infinite` is told only where max is infinite (RFC
# 2131 §3.3). min <= default <= max must hold at every level. Of these three, those that are set nowhere follow the
# others: with {default: 8d}, max is 8d, too.
#
# pressure shortens lease times while a pool is nearly full. From the use `above` on, no client of the pool is told
# more than `max`, but never less than lease.min. Reserved addresses are not affected, and running leases are kept.
# The default is 80% without a max, which shortens nothing.
lease:
  default: 1h
  min: 5m
  max: 24h
  pressure: {above: 80%, max: 10m}      # max: an example

# When a client renews its lease (t1), and when it turns to any server because it got no answer (t2), as parts of
# its lease time (options 58 and 59, RFC 2131 §4.4.5). 0% < t1 < t2 < 100% must hold. A span of time, as in 15m, is
# the same for all lease times. If a lease is shorter than this span, the percentage of the level above counts, or
# the default.
t1: 50%
t2: 87.5%

# By how much t1 and t2 differ between clients at most, so that clients that were switched on together do not renew
# together. Each client always has the same difference. At most 10%.
timer-spread: 0%

# on: a client that has a lease, and asks for no lease time when it starts anew, is told what is left of its lease
# (RFC 2131 §4.3.1). A rest of less than a minute counts as nothing. off: it gets the default lease time again, as
# from other servers.
keep-expiry: off

# on: this service knows all addresses of the link. A client that asks for an address that cannot be its own is
# denied it at once (DHCPNAK, RFC 2131 §4.3.2). off: it gets no answer.
authoritative: true

# on: a client that rebinds an address of an authoritative link, for which the cluster has no lease, gets this
# address if it is free and open to the client. Use it when you replace another server without its leases. off: the
# client has to start over (RFC 2131 §4.3.2).
adopt-unknown: off

# on: the denial of a renewal that came through a router is sent to the denied address. It should be broadcast on
# the client's link, which is not possible from here (RFC 2131 §4.1). off: it is not sent, and the client is denied
# when it rebinds.
nak-offlink-renew: off

# on: a client that can do without an IPv4 address gets none, even if addresses are free. Such a client asks for
# the option v6-only-preferred, which must be set here or at a level above (RFC 8925 §3.3).
ipv6-only: off

# on: a client that asks for it (option rapid-commit, RFC 4039) gets its address with DISCOVER and ACK, without
# OFFER and REQUEST. Only for links without another DHCP server: each server would bind an address, and the client
# uses one.
rapid-commit: off

# How long a client must have been trying, by the field secs of its DISCOVER, before it gets an answer here. For
# links on which another server should answer first. At most 255s. A client that always sends 0 never gets an
# answer.
min-secs: 0s

# Probe an address before it is offered to a client that did not have it (RFC 2131 §2.2, §3.1). icmp sends an echo
# request, also through routers (RFC 792). arp sends an ARP request (RFC 826), on links where the node has an
# interface. If another device answers, the address goes out of service, as after a DHCPDECLINE. Most addresses are
# probed before they are needed. For the others, a client waits for `timeout`: 10ms to 500ms. With more than 200ms,
# another node may answer as well. See docs/operations/conflicts.md.
probe:
  icmp: off
  arp: off
  timeout: 200ms

# Return the client identifier to the client (RFC 6842 §3). off is for clients that do not accept it.
echo-client-id: true

# Broadcast every OFFER and ACK, even if the client did not ask for it. For clients that receive no unicast before
# they have an address, and do not set the broadcast bit (RFC 2131 §4.1).
always-broadcast: false

# Clients that speak BOOTP (RFC 951), which has neither lease nor renewal.
#
# A BOOTP client with a reserved address always gets an answer. Others get an address of a pool if dynamic is on
# there. A BOOTP client is never told that its address has an end, and uses it for ever. Therefore the address
# stays its own until `dhcpctl lease delete --force`. With a `lease` of 1d or more it becomes free after this time:
# you then promise that no device runs longer without asking again. If one does, two devices have the same address.
#
# files: the paths of boot files that clients name in general terms (RFC 951 §7.3). Names and paths have at most
# 127 octets. The list is inherited as a whole. Default: none. A client that names another file is told
# boot-file-name or, without it, the name that it sent; with strict-files: on it gets no answer.
#
# always-options: on sends options also to clients that sent no magic cookie (RFC 1497). off returns what they
# sent.
# short-requests: off ignores requests of less than 300 octets, as RFC 1542 §2.1 demands.
bootp:
  dynamic: off
  lease: infinite
  files: {unix: /boot/vmunix}           # an example
  strict-files: off
  always-options: off
  short-requests: on

# Which messages come from the same client. This holds for a whole link: it can stand at the top, in a shared
# network, and in a subnet that is in no shared network.
#
# match: what two messages must have in common.
#   strict           the client identifier or, without one, the hardware address (RFC 2131 §4.2)
#   cid-then-mac     as strict; and a client that sends an identifier only sometimes is one client, by its
#                    hardware address. If hosts share a hardware address (ipvlan, some bridges), all of them must
#                    send an identifier. Otherwise two of them can get the same address.
#   mac              the hardware address alone. For links on which no two hosts share one.
#   distinct-by-mac  identifier and hardware address together. Cloned machines with one identifier get an address
#                    each. A machine with a new network card is a new client.
#
# firmware-handover: on gives the system that a machine boots the address of its PXE, HTTP boot or iPXE firmware,
# if the system has no address of its own. Set it to off if machines boot over the network, keep the address of
# their firmware without asking again, and share their hardware address with other hosts.
#
# one-lease-per-client: on releases the addresses that a client has in other subnets when it is bound in a new one.
# If these are on two links, both must have it on. The old addresses stay booked until their promise ends, except
# with early-reuse.
identity: {match: strict, firmware-handover: on, one-lease-per-client: off}

# ddns: domain is where the names of clients can be resolved. Each node answers questions about it at port 53, and
# about the addresses of these clients. off takes back that of a level above. Only globally, in shared networks and in
# subnets. Default: off.
#
# transfer are DNS servers, by address or prefix, that may transfer the zones of the nodes to be secondary servers.
# Those that are named by address are told of each change. Only globally. Default: none.
ddns: {domain: dhcp.example.org, transfer: [10.67.0.53]}

# Where firmware finds its boot file: the fields siaddr, sname and file of the message (RFC 2131 §2). next-server
# is an IPv4 address, and 0.0.0.0 takes back that of a level above. server-name has at most 63 octets,
# boot-file-name at most 255. A name of more than 127 octets goes into option 67 as well. Defaults: none.
#
# PXE and HTTP firmware also gets them as options 66 and 67, and options 43 and 60, without asking. Option 60 with
# PXEClient is sent only together with an option 43, because UEFI would otherwise look for a boot server at port
# 4011. A configuration that sets this option 60, but no option 43 at all, is refused.
next-server: 10.67.0.9
server-name: boot.example.org
boot-file-name: menu.ipxe

# The layout of replies, for clients that do not accept the usual one.
#
# option-overload: on puts options into the fields sname and file if they do not fit otherwise (RFC 2132 §9.3), but
# never for firmware that boots.
# nul-terminate: on ends the texts of options 12, 15, 66 and 67 with a NUL. Some clients need it, against RFC 2132
# §2.
# add-default-to-121: on adds the first of `routers` to options 121 and 249 as the default route, if they have
# none. Clients that use these options ignore `routers` (RFC 3442).
# min-reply-size, max-reply-size: the smallest and the largest datagram in octets, with headers, 328 to 1500.
# Shorter replies are padded, but not beyond the size that the client allows in option 57. A client cannot allow
# more than max-reply-size. 576 leaves 312 octets for options (RFC 2131 §2).
option-overload: on
nul-terminate: off
add-default-to-121: on
min-reply-size: 328
max-reply-size: 1500

# Options by name or number. docs/options.md has all names, with the type and an example of each. Default: none.
#
# A list of one element needs no brackets. A record is a mapping of its fields, or a list in their order. Every
# option takes
# octets: hex: and pairs of hex digits. An option without a definition takes only octets, or text: and a text.
# Options that the server sets itself (lease time, server identifier, message type …) are refused, and the message
# names the key to use instead.
#
# auto-config (RFC 2563 §2.3) tells a client for which there is no address whether to choose a link-local one.
# Without this option, such a client gets no answer. v6-only-preferred is sent only to clients that ask for it (RFC
# 8925 §3.3).
#
# Sub-options are a mapping by name or code. Option 43 has them below the name of their space, option 125 below the
# number of the enterprise or its space. Levels inherit sub-options one by one if their space is the same. Octets
# are inherited as a whole.
#
# A value can be for some classes only: {value: VALUE, classes: [CLASS]}. In a list of such values, the first one
# that fits the client counts. The last may have no classes: it is for all others. If none fits, the level above
# decides. classes is explained at pools.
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

# always-send: options that are sent even if the client did not ask for them. never-send: options that are never
# sent, even if the client asks for them, because it does not accept them. By name or number. The innermost level
# that names an option decides. Defaults: none.
always-send: [interface-mtu]
never-send: [ntp-servers]

# Settings of this level for the clients of some classes: any inherited setting. The first entry that fits a client
# counts. It counts before what this level sets for everybody, and after what levels further in set. It cannot
# stand in a class, nor in another by-class. Default: none.
by-class:
  - classes: [pxe-uefi-x64]
    next-server: 10.67.0.9
    boot-file-name: shim.efi
  - classes: [random-mac]
    lease: {default: 30m, max: 1h}

# ---- The whole cluster ------------------------------------------------------------------------------------
# These keys can stand only at the top of the file.

# How far ahead the log promises an address, so that a renewal need not wait for the log.
#
# factor: the promise in lease times, 1 to 10.
# grace: how long an address rests after its promise has ended, before another client gets it. It covers the error
# of all clocks. A span of time from 10s to 24h, a part of the promise from 1% on, or both.
# pause: how long a node may stand still without noticing it. This is added to the grace. At most 24h.
booking:
  factor: 2
  grace: 120s + 1%
  pause: 60s

# local: a node answers a renewal within the promise by itself. committed: every renewal waits for the log.
renewals: local

# on: a client that names an address which it had (INIT-REBOOT, RFC 2131 §4.3.2) is denied it on links that have no
# subnet here. Only for networks that no other server serves.
nak-unknown-links: off

# How long an address stays out of service after a client has found it in use (DHCPDECLINE, RFC 2131 §4.3.3). At
# most 366d. Reserved addresses, and those of clients that decline very many, are back after ten minutes.
decline:
  quarantine: 24h

# Other DHCP servers that are meant to be on your links, as during a migration, by the address in their option 54.
# At most 256. Default: none. All others are counted, reported in the log once an hour, and listed by `dhcpctl node
# foreign-servers`. See docs/operations/conflicts.md.
known-servers: [10.67.0.5]

# Who may ask for leases: with DHCPLEASEQUERY (RFC 4388, RFC 6148), which is answered to the agent at giaddr, and
# with bulk and active leasequery (RFC 6926, RFC 7724) over TCP port 67, which is open only if there are
# requesters.
#
# requesters: IPv4 addresses of relay agents and access concentrators, or prefixes of at least 8 bits. Default:
# nobody. Leases tell who is where, so name only agents that need them.
# tls: whether a connection changes to TLS when the requester sends DHCPTLS (RFC 7724). off refuses, allow accepts,
# require answers no query without TLS. The node shows its certificate, which the authority of the cluster has
# signed.
leasequery:
  requesters: [10.67.0.1, 10.68.0.0/30]
  tls: off

# Zones of DNS servers into which names of clients are written by dynamic updates (RFC 2136). Which name a client
# has follows from ddns.domain. The longest zone that fits a name counts. The nodes answer for domains in none of
# them. Default: none.
#
# zone: the name of a zone, or a prefix whose addresses have their names in it: 10.67.0.0/16 is 67.10.in-addr.arpa. A
# prefix that ends within a label stands for several zones.
# for: the addresses, if the name of the zone does not say so (RFC 2317).
# servers: the DNS servers that take updates. The first one that answers gets them. ADDRESS, ADDRESS:PORT or
# [IPv6]:PORT; for Active Directory with its name, as in dc1.ad.example.org=10.67.0.10.
# key: the key that signs updates (RFC 8945). `dhcpctl zone key add` brings it into the cluster. Default: none; then
# they are not signed.
# conflict: which names of others a client may get. newest (default): those that a DHCP server has written. first: only
# its own. overwrite: all, also those that people have written.
# dhcid: on (default) writes a DHCID record beside each name, by which DHCP servers know whose it is (RFC 4701). off is
# for DNS servers that do not know this type.
# ttl: how long resolvers may keep a name. Default: a third of the lease time, and at least 10m.
ddns-zones:
  - {zone: example.org, servers: [10.67.0.53, 10.67.0.54], key: port67, conflict: newest, dhcid: on, ttl: 10m}
  - {zone: 10.67.0.0/16, servers: [10.67.0.53], key: port67}
  - {zone: 0/26.1.68.10.in-addr.arpa, for: 10.68.1.0/26, servers: ["[2001:db8::53]:53"]}

# Who is told what happens to leases, reservations, nodes and the configuration, and which alarms there are. The leader
# sends it, each event at least once and in order: docs/operations/events.md. Default: nobody.
#
# name: how `dhcpctl receiver` calls it.
# url: where signed webhooks are sent. `dhcpctl receiver key set` makes the key for the signature.
# syslog: or where messages by RFC 5424 are sent: tls://HOST (port 6514), tcp://HOST or udp://HOST (port 514).
# events: lease, renewal, reservation, node, config, alarm. Default: [lease, reservation, node, config, alarm], that is
# all but renewals.
# subnets: prefixes of whose leases and reservations it is told. Default: all.
event-receivers:
  - {name: ipam, url: "https://ipam.example.org/hooks/dhcp", events: [lease, reservation], subnets: [10.67.0.0/16]}
  - {name: siem, syslog: "tls://siem.example.org"}

# Whose relay agent information (option 82, RFC 3046) is believed.
#
# agents: relay agents that are believed, by giaddr: addresses or prefixes. Default: all.
# others: what happens to messages of other relay agents. ignore serves them as if there were no option 82, drop
# does not answer them, take believes them.
# direct: the same for messages with option 82 that came through no relay agent. Switches with DHCP snooping send
# such messages, and need `take` to get the option back.
#
# A client can write any giaddr. This setting protects you only if the network keeps clients from sending to the
# servers directly.
relay-trust:
  agents: [10.0.0.0/8]
  others: ignore
  direct: take

# Relay agents that need another treatment than RFC 2131 §4.1 and RFC 3046 prescribe. The first entry that fits
# counts. Default: none.
#
# address: giaddr of the agents, or the address that they send from.
# reply-to: giaddr (default) or source, the address that the message came from. For agents whose giaddr cannot be
# reached, as behind address translation.
# reply-port: server (default), which is port 67, or source, the port that the message came from, even if the agent
# did not ask for it (RFC 8357). Address translation needs both.
# return-relay-info: on (default) returns option 82. off is for agents that would pass it on to clients.
# link-selection: on (default) follows sub-option 5 (RFC 3527). off is for agents that send it without need.
relays:
  - {address: 192.0.2.0/24, reply-to: source, reply-port: source}
  - {address: 10.68.0.1, return-relay-info: off, link-selection: off}

# Rates above which messages are dropped, so that no client takes the service from the others. A rate is a number
# for each second, and a burst that may come at once after a silence. Without a burst, it is the number for a
# second. Both are at most 1000000. off is no limit. Each node counts for itself. Dropped messages are counted as
# rate_limited, and by limit in port67_rate_limited_total. At most once a minute, the log names the client or agent
# whose messages are dropped most.
#
# discover-per-circuit, discover-per-relay, discover-per-interface: DISCOVER and INFORM, but no renewals. A circuit
# is a circuit-id of a relay agent (RFC 3046 §3.1). If it names a port, 10/s burst 20 is enough. It can also name a
# whole network, so this limit is off by default. The interface counts clients without a relay agent.
# per-client: all messages of one client on its circuit.
# strangers: messages of unknown clients that cost an entry of the log, by relay agent or interface. These are
# REQUESTs for an address that this node did not offer and the client does not hold, DISCOVERs when this node has
# used up its part of the addresses, and BOOTP clients that get an address of a pool.
#
# bindings-per-circuit, bindings-per-remote-id: how many addresses may be held together, 1 to 1000000, or off. The
# log counts them for all nodes. An address counts until its promise ends, even if it was released, except with
# early-reuse. A client that would get one more is refused. No client loses an address, and reserved addresses are
# always given. A circuit is a circuit-id, with its remote-id if there is one, on one link. A remote-id is the same
# on all links (RFC 3046 §3.2).
limits:
  discover-per-circuit: off
  discover-per-relay: 5000/s burst 50000
  discover-per-interface: 5000/s burst 50000
  per-client: 1/s burst 5
  strangers: 100/s burst 1000
  bindings-per-circuit: off
  bindings-per-remote-id: off

# Options that docs/options.md does not have. Default: none.
#
# code: 1 to 254. The codes from 224 on are free for private use (RFC 3942 §4). Makers use 128 to 135, 150, 160 and
# 175 to 177 in different ways, so these can be defined, too.
# type: one word for each field of the value. The last one may repeat: `TYPE list`. The types are hex, empty,
# ipv4-address, ipv6-address, bool, uint8, uint16, uint32, uint64, int8, int16, int32, text, domain-name,
# ipv4-address-pair, classless-route, uri, counted-text, ipv4-address-group, name-or-address, sip-servers.
# fields: names for the fields.
# repeat: on if the record as a whole repeats. Default: off.
# space: in place of a type, the space whose sub-options are the value.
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

# Spaces of sub-options that docs/options.md does not have: of a vendor in option 43 (RFC 2132 §8.4), of an
# enterprise in option 125 (RFC 3925 §4), or of an option or sub-option that is defined with `space`. Sub-options
# can contain sub-options, but no deeper. Default: none.
#
# enterprise: the number that IANA gave to the enterprise. Default: none.
# end: on closes option 43 with an End sub-option, which some boot ROMs need. Default: off.
# options: the sub-options, with the keys of option-definitions.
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

# Classes of clients. They decide who may use shared networks, subnets, pools and options, and can have settings of
# their own. Default: none.
#
# test: an expression that is true for the clients of the class.
# template: an expression that makes a text of each client. The client is then in the class, and in the class
# NAME:VALUE. A value has at most 64 printable ASCII characters, and an empty one makes no class. To give a value
# settings of its own, list NAME:VALUE without an expression.
# ignore: on does not answer the clients of the class. Default: off.
# limit: how many addresses the clients of the class may hold together; of a template, those of each value. A value
# can have another limit. It is counted like limits.bindings-per-circuit. Default: off.
#
# Expressions are CEL; docs/operations/classes.md has their words. An expression can refer to classes above it:
# member("NAME").
#
# These classes exist without a definition: known (clients with a reservation on the link), unknown, bootp, pxe,
# pxe-bios, pxe-uefi-ia32, pxe-uefi-x64, pxe-uefi-arm64, http-client, ipxe, random-mac.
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

# deny: classes whose clients are not answered, as if they had ignore: on. Default: none.
# nak-denied: on denies such a client its address (DHCPNAK) when it reboots or rebinds. While its last address is
# booked for it, it gets no answer in any case.
deny: [port:lobby 7]
nak-denied: off

# ---- Links, subnets and pools -----------------------------------------------------------------------------

# Links with several subnets. A client there can get an address of any of them. The name is for people, logs and
# metrics. A subnet that is in no shared network is a link by itself. classes, from and until are explained at
# pools. Default: none.
shared-networks:
  - name: floor-3
    subnets: [10.67.0.0/16, 10.68.0.0/22]
    classes: [not-stray]
    lease: {max: 12h}                     # and all other inherited settings

# The subnets that are served. Their prefixes may not overlap. Default: none; then no client gets an answer.
subnets:
  - prefix: 10.67.0.0/16

    # What people call the subnet, and what they should know of it. Pools have both keys, too. Default: none.
    name: Office
    note: The lift to the second floor is on this subnet.

    # The number by which programs made for Kea know the subnet, its subnet-id. dhcpctl import kea writes those that
    # Kea had. Default: one that follows from the prefix, and never changes.
    kea-id: 7

    # The only relay agents (giaddr) whose messages belong to this subnet. Default: all. If the address of an agent
    # is in no subnet, its clients are in the first subnet that names the agent and is open to their classes.
    relays: [10.67.0.1]

    # Interfaces of nodes whose clients are in this subnet, even if the node has no address of it there. If several
    # subnets name an interface, a client is in the first one that is open to its classes. But if it has a reserved
    # address, or names one that it had, it is in the subnet of this address. Default: none; then clients are in
    # the subnet of the node's address.
    interfaces: [eth0]

    # The server identifier (option 54) of all nodes for this subnet, to which clients send renewals. It is an
    # address of the prefix that is in no pool. The cluster gives it to one of the nodes that have another address
    # of the subnet, and moves it when this node is silent. If the subnet is behind relay agents, where no node has
    # an address, you have to give it to every node (anycast). Default: every node uses its own address.
    service-address: 10.67.0.67

    # on: a released address is free for other clients at once. Only for links on which every DHCPRELEASE is true
    # and arrives in time: it can be forged, late or repeated. off: it stays with its client until its promise
    # ends.
    early-reuse: off

    # The order in which free addresses are given. spread: over the pools, by client. lowest: the lowest address
    # first.
    allocation: spread

    # Ranges of addresses for clients.
    #
    # range: FIRST-LAST, a single address or a prefix. The network address and the broadcast address are not given
    # to clients, nor are addresses that nodes of the cluster have. You have to exclude the addresses of relay
    # agents and routers. A pool that has no other key can be written as its range alone.
    # classes: who may use the pool: clients in any of these classes. A class with not- before it keeps its clients
    # out, whatever other classes they are in. Default: everybody.
    # from, until: when new clients get addresses, with a time zone, by the clock of the node that answers. Nobody
    # is told a lease time beyond `until`. Default: always.
    pools:
      - range: 10.67.1.0-10.67.199.255
        name: Visitors
        note: For phones and laptops that nobody has registered.
        classes: [not-known]
        from: 2026-12-01T08:00:00+01:00
        until: 2030-01-01T00:00:00Z
        options: {log-servers: [10.67.0.8]}   # and all other inherited settings
      - 10.67.200.0-10.67.255.250

    # Addresses of the pools that are given to nobody. Default: none.
    exclude: [10.67.1.0-10.67.1.9, 10.67.2.67]

    # Addresses and settings for single clients. Default: none. A reservation is for a device, for a place, or for
    # a class.
    #
    # A device is known by any of these keys. All its identifiers together are one client, which has one lease.
    #   hardware     its Ethernet address. A host with several network cards has a list.
    #   client-id    its client identifier (option 61): text:NAME, or pairs of hex digits, the type first
    #   duid         the DUID in its client identifier (RFC 4361), for all its interfaces
    #
    # A place is known by what the relay agent says in option 82: pairs of hex digits, or text:NAME. All keys that
    # are given must fit. If a key has a list, one of its values must fit.
    #   circuit-id   RFC 3046 §3.1
    #   remote-id    RFC 3046 §3.2
    #   relay-id     RFC 6925 §4
    #
    # class: the clients of a class, or of a value of one with a template. If it is a list, of any of them.
    #
    # address: an address of the prefix, in a pool or not. Without it, the client has only the settings of the
    # reservation. If several devices come to a place or into a class, each is a client by itself. A new one gets
    # the address when the one before it can no longer use it.
    # one-device: on says that the device before is gone when a new one comes. The new one gets the address at
    # once. If both are there, both have the same address. Default: off.
    # hostname: the name that the client is told (option 12). One name, or one for each of hardware and then of
    # client-id: [laptop, laptop-dock].
    # rarp: on also tells the address by RARP (RFC 903) to everybody who asks for that of the Ethernet address,
    # from nodes that have an interface on the link. Needs hardware, address, and CAP_NET_RAW for the nodes. RARP
    # has no leases: the device has the address until you remove the reservation and switch the device off.
    # Default: off.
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

    # Who gets an address of the subnet, even a reserved one. See pools. Default: everybody.
    classes: [phones, pxe]
    pools: [10.68.0.10-10.68.3.250]

# Reservations for clients on any link. They have the same keys as in subnets, and the address of any subnet or
# none. If the client is on another link than its address, it has only the settings of the reservation. A
# reservation in a subnet of the client's link counts before them. Default: none.
reservations:
  - hardware: 02:67:00:00:01:01
    hostname: badge-reader
  - client-id: text:laptop-7
    address: 10.68.0.5

# The order in which identifiers count. If two reservations fit a client, it has that of the first identifier in
# this list. A place that is named by several identifiers has the rank of the first of them, and counts before a
# place that is named by fewer. Identifiers that are missing here are not looked at, and no reservation may use
# them.
reservation-identifiers: [class, circuit-id, remote-id, relay-id, client-id, hardware]

# Which reservations count. Both keys can also stand in shared networks and subnets, and the innermost level
# decides. reservations-global: those at the top of the file. They count on a link if they count in one of its
# subnets. reservations-in-subnet: those in subnets. If reservations do not count, their addresses are still given
# to nobody.
reservations-global: on
reservations-in-subnet: on

# ---- IPv6 -------------------------------------------------------------------------------------------------
# Subnets of both versions of IP stand in one list, and can be in one shared network. Most keys mean the same for
# both. The cluster has to be at feature level 3, as a new one is. To serve hosts, and with the second pool routers:
#
# - {prefix: 2001:db8:67::/64, pools: [2001:db8:67::/64, {range: 2001:db8:1000::/36, length: 56}]}
#
# length: the pool delegates prefixes of this length to routers (RFC 9915 §6.3). Its range is one prefix, which lies
# outside all subnets. If subnets lie inside, name them in exclude. Default: none; then the pool has addresses, all
# of one /64.
# limit: how many leases the pool has at a time, so that made-up clients cannot fill the memory. Default: 262144
# for addresses, none for prefixes.
# uplink: the part of each delegated prefix that is for the link between the router and us (RFC 6603), as
# NUMBER/LENGTH. 0/64 is the first /64. Default: none.
# prefix: the prefix that a reservation promises to a router. It lies in a pool with length on the link. Default:
# none.
#
# preferred: the part of the lease time in which new connections use an address. Default: 62.5%.
# preference: how much clients prefer this service to other servers, 0 to 255. With 255 they do not wait for other
# servers. Use 0 where a second server is to be preferred, as during a migration. Default: 255.
# unicast: answer also answers clients that send to the address of a node, as older servers allowed. Default: ignore.
# options6, always-send6, never-send6: as options, always-send and never-send, with the names and numbers of DHCPv6.
# server-duids: DUIDs of the servers that this one replaces, so that their clients find it. New clients are told the
# first one. Default: the cluster has its own.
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
