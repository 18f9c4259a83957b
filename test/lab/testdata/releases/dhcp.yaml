# The site of the comparison. It has every key of the last release, if possible with a value that is not the default.
lease: {default: 4h, min: 5m, max: 24h, preferred: 75%, pressure: {above: 80%, max: 1h}}
t1: 40%
t2: 80%
authoritative: true
ddns: {domain: dhcp.example.org, transfer: [10.67.0.9]}
next-server: node
booking: {factor: 3, grace: 120s + 2%, pause: 90s}
renewals: local
nak-unknown-links: on
decline: {quarantine: 12h}
known-servers: [10.67.0.5]
server-duids: ["00:03:00:01:02:67:00:00:ff:ff"]
leasequery: {requesters: [10.67.0.9, 10.70.1.0/30], tls: allow}
options:
  domain-name-servers: [10.67.0.9,10.67.0.54]    # the second one is Jürgen's
  domain-name: example.org
  domain-search: [example.org, Lab.Example.org]
  ntp-servers: 10.67.0.1
  interface-mtu: 1500
  boot-file-name:
    - {classes: [ipxe], value: boot.ipxe}
    - {classes: [pxe-bios], value: undionly.kpxe}
    - {classes: [http-client], template: "http://{{node}}/EFI/Shim.efi"}
    - {classes: ["label:os=sonic"], template: "http://ztp.example.org/{{name}}.json"}
always-send: [interface-mtu]
options6:
  dns-servers: ["2001:db8:67::9"]
  domain-search: [example.org]
  sntp-servers: ["2001:db8:67::1"]
  bootfile-url: [{classes: [pxe-uefi-x64], template: "tftp://{{node}}/EFI/Shim.efi"}]
always-send6: [domain-search, client-fqdn]
by-class:
  - {classes: [pxe-uefi-x64], boot-file-name: EFI/Shim.efi}
boot-all-subnets: on
boot-scripts:
  boot.ipxe: |
    #!ipxe
    echo Starting {{name}}
    chain http://images.example.org/{{label.image}}.ipxe?host={{hostname}}
  grub/machine.cfg: |
    linux /linux hostname={{hostname}} url=http://images.example.org/{{label.image}}.cfg

ddns-zones:
  - {zone: annex.example.org, servers: [10.67.0.9], key: port67, conflict: first, dhcid: on, ttl: 10m}
  - {zone: 0/25.2.70.10.in-addr.arpa, for: 10.70.2.0/25, servers: ["10.67.0.9:53"], key: port67}
event-receivers:
  - {name: ipam, url: "http://127.0.0.1:8080/events", format: standard, events: [lease], subnets: [10.70.2.0/25]}
  - {name: siem, syslog: "udp://127.0.0.1:514", events: [renewal], subnets: [10.70.6.0/24]}
reservation-sources:
  - {name: netbox, url: "http://127.0.0.1:8080/netbox.csv", every: 24h, subnets: [10.67.0.0/16], max-removals: 1, start-paused: on}
  - {name: cmdb, columns: [address=host_ip, hardware=host_mac]}
  - {name: bmcs, columns: [address=bmc_ip, hardware=mac]}

relay-trust: {agents: [10.0.0.0/8], others: drop, direct: ignore}
relays:
  - {address: 10.70.2.1, reply-to: source, reply-port: source, return-relay-info: off, link-selection: off}
limits:
  discover-per-circuit: 100/s burst 100
  discover-per-relay: 500/s burst 5000
  discover-per-interface: 500/s burst 5000
  per-client: 100/s burst 100
  strangers: 200/s burst 1000
  bindings-per-circuit: 3
  bindings-per-remote-id: 20

option-definitions:
  - {name: acme-limits, code: 224, type: [uint8, ipv4-address list], fields: [count, servers]}
  - {name: acme-zones, code: 225, type: [uint8, ipv4-address], fields: [zone, server], repeat: on}
  - {name: acme-block, code: 226, space: acme}
option-spaces:
  - name: acme
    enterprise: 32473
    end: on
    options: [{name: vlan, code: 1, type: uint16}, {name: servers, code: 2, type: ipv4-address list}]

classes:
  - name: phones
    test: pkt.option("vendor-class-identifier").startsWith("acme-phone")
    options:
      tftp-server-name: 10.67.0.8
      vendor-encapsulated-options: {acme: {vlan: 67, servers: [10.67.0.9]}}
      vivso-suboptions: {acme: {vlan: 67}, 4491: {2: hex:0a430009}}
      v4-dnr: [{priority: 1, name: dot.example.org, addresses: 10.67.0.53, params: {alpn: dot}}]
      acme-limits: {count: 10, servers: [10.67.0.1, 10.67.0.2]}
      acme-zones: [{zone: 1, server: 10.67.0.1}, [2, 10.67.0.2]]
      242: "text:MCIPADD=10.67.0.8,10.67.0.7,MCPORT=1719,HTTPSRVR=10.67.0.8,L2Q=1,L2QVLAN=67,VLANTEST=60"
  - {name: port, template: hex(relay.circuit_id), limit: 1}
  - {name: stray, test: relay.circuit_id == b"lobby", ignore: on}
  - {name: banned, test: pkt.option("vendor-class-identifier") == "toy"}
deny: [banned]
nak-denied: on

shared-networks:
  - name: 3rd_floor.West
    subnets: [10.70.3.0/24, 10.70.4.0/24]
    classes: [not-stray]
    from: 2020-01-01T08:00:00+01:00
    until: 2099-01-01T00:00:00Z
    reservations-global: off
    reservations-in-subnet: on

subnets:
  - prefix: 10.67.0.0/16
    name: Büro & "Lab"
    note: Ask Zoë <zoe@example.org> first; see ticket #12
    kea-id: 7
    interfaces: [eth0]
    service-address: 10.67.0.67
    allocation: lowest
    without-quorum: {reservations: on, lease: 15m}
    options: {routers: 10.67.0.1, classless-static-route: [10.9.0.0/16 via 10.67.0.1]}
    add-default-to-121: on
    pools:
      - range: 10.67.1.0-10.67.1.99
        name: Visitors, 1st floor
        note: For laptops that nobody has registered.
        classes: [not-known]
        from: 2020-01-01T08:00:00+01:00
        until: 2099-01-01T00:00:00Z
        options: {log-servers: [10.67.0.8]}
      - 10.67.1.128/25
    exclude: [10.67.1.0-10.67.1.9, 10.67.1.67]
    reservations:
      - {hardware: 02-67-00-00-00-01, address: 10.67.2.1, hostname: Printer, user-context: '{"asset":7}', rarp: off}
      - {client-id: "text:scanner", address: 10.67.2.2}
      - {duid: "00:03:00:01:02:67:00:00:00:03", address: 10.67.2.3, keep: on}
      - {hardware: [0267.0000.0004, "02:67:00:00:00:05"], address: 10.67.2.4}

  - prefix: 10.70.1.0/24
    name: Access
    relays: [10.70.1.1, 10.70.9.1]
    timer-spread: 5%
    rapid-commit: on
    adopt-unknown: on
    nak-offlink-renew: on
    identity: {match: cid-then-mac, firmware-handover: on, one-lease-per-client: on, old-device-gone: on}
    options: {routers: 10.70.1.1}
    pools: [10.70.1.100-10.70.1.199]
    reservations:
      - {circuit-id: "text:Gi1/0/7", remote-id: "text:switch 7", address: 10.70.1.7, one-device: on}
      - {relay-id: "text:hall-3", options: {routers: [10.70.1.3]}}
      - {class: "port:0004000b", address: 10.70.1.11}

  - prefix: 10.70.2.0/25
    name: Annex (old)
    ddns: {domain: annex.example.org}
    allocation: lowest
    server-identifier: 10.67.0.2
    keep-expiry: on
    echo-client-id: off
    always-broadcast: on
    nul-terminate: on
    option-overload: off
    min-reply-size: 400
    max-reply-size: 576
    server-name: boot.example.org
    never-send: [ntp-servers]
    bootp: {dynamic: on, lease: 30d, files: {unix: /boot/vmunix}, strict-files: on, always-options: on, short-requests: off}
    pools: [10.70.2.10-10.70.2.99]

  - {prefix: 10.70.3.0/24, classes: [phones], no-boot-file: on, pools: [10.70.3.10-10.70.3.99]}
  - {prefix: 10.70.4.0/24, ipv6-only: on, options: {v6-only-preferred: 1800}, from: 2020-01-01T00:00:00Z, until: 2099-01-01T00:00:00Z, pools: [10.70.4.10-10.70.4.99]}
  - {prefix: 10.70.5.0/29, name: too small, lease: 2h, early-reuse: on, reservations-global: off, reservations-in-subnet: off, pools: [10.70.5.2]}
  # Probes run in the background, so their results would depend on timing.
  - {prefix: 10.70.6.0/24, min-secs: 10s, probe: {icmp: off, arp: off, timeout: 50ms}, pools: [10.70.6.10-10.70.6.99]}

  - prefix: 2001:db8:67::/64
    preference: 200
    unicast: answer
    pools:
      - 2001:db8:67::1000-2001:db8:67::1fff
      - {range: "2001:DB8:6700::/40", length: 56, limit: 100, uplink: 1/64}
    reservations:
      - {duid: "00:03:00:01:02:67:00:00:00:61", address: "2001:db8:67::61", hostname: nas}
      - {duid: "00:03:00:01:02:67:00:00:00:62", prefix: "2001:db8:6700:6200::/56"}
  - {prefix: "2001:db8:70::/64", interface-ids: ["text:vlan 70"], identity: {card-handover: on}, rapid-commit: on, never-send6: [sntp-servers], pools: ["2001:db8:70::/64"]}

reservations:
  - {hardware: "02:67:00:00:00:06", hostname: badge-reader}
  # The next client sometimes gets the address that this one releases. Previews would then omit an unreserved device.
  - {duid: "00:03:00:01:02:67:00:00:00:64", hostname: blade}
reservation-identifiers: [class, circuit-id, remote-id, relay-id, hardware, client-id]
reservations-global: on
reservations-in-subnet: on
