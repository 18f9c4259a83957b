subnets:
  - prefix: 10.67.0.0/16
    service-address: 10.67.9.5
    pools:
      - range: 10.67.9.0-10.67.9.50
      - 10.67.9.20-10.67.9.99
      - {range: 10.68.0.1-10.68.0.9, classes: [knwon]}
      - range: 10.67.10.0/33
    reservations:
      - address: 10.67.0.9
      - hardware: 02:67:00:00:00:01
        address: 10.68.0.9
        lease: {default: 48h, max: 24h}
      - hardware: 02:67:00:00:00:01
      - hardware: 02:67:00:00:00:0g
        hostname: -x-
        rarp: on
  - prefix: 10.68.0.1/16
  - prefix: 10.67.128.0/17
    exclude: 10.69.0.1
    relays: [10.67.0.300]
probe: {icmp: on, timeout: 2s}

# problems:
# dhcp.yaml:3:22: subnets[0].service-address: 10.67.9.5 lies in pools[0]: exclude it there
# dhcp.yaml:6:9: subnets[0].pools[1].range: 10.67.9.20-10.67.9.99 overlaps 10.67.9.0-10.67.9.50 of pools[0]: ranges must be disjoint
# dhcp.yaml:7:17: subnets[0].pools[2].range: 10.68.0.1-10.68.0.9 lies outside 10.67.0.0/16
# dhcp.yaml:7:48: subnets[0].pools[2].classes[0]: unknown class knwon (did you mean known?): define it under classes, or use one of known, unknown, bootp, pxe, pxe-bios, pxe-uefi-ia32, pxe-uefi-x64, pxe-uefi-arm64, http-client, ipxe, random-mac, with or without not-
# dhcp.yaml:8:16: subnets[0].pools[3].range: "10.67.10.0/33" is not a range of IPv4 addresses: use FIRST-LAST, an address or a prefix
# dhcp.yaml:10:9: subnets[0].reservations[0]: no identifier: add hardware or client-id for a device; circuit-id, remote-id or relay-id for a place; or class
# dhcp.yaml:12:18: subnets[0].reservations[1].address: 10.68.0.9 lies outside 10.67.0.0/16: move the reservation to subnets[1], 10.68.0.1/16
# dhcp.yaml:13:16: subnets[0].reservations[1].lease: min 5m, default 48h and max 24h are not in ascending order: set the values that do not fit; values that are not set here are inherited from the level above
# dhcp.yaml:14:9: subnets[0].reservations[2]: hardware 02:67:00:00:00:01 already has a reservation on this link: subnets[0].reservations[1]; a client can have only one
# dhcp.yaml:15:19: subnets[0].reservations[3].hardware: "02:67:00:00:00:0g" is not a hardware address: use the form 02:67:00:00:00:01
# dhcp.yaml:16:19: subnets[0].reservations[3].hostname: "-x-" is not a host name: a label must have 1 to 63 letters, digits or hyphens, and must not begin or end with a hyphen
# dhcp.yaml:17:15: subnets[0].reservations[3].rarp: RARP maps an Ethernet address to an IPv4 address: set both hardware and address, or remove rarp
# dhcp.yaml:18:13: subnets[1].prefix: 10.68.0.1/16 has bits set outside its mask: write 10.68.0.0/16
# dhcp.yaml:19:13: subnets[2].prefix: 10.67.128.0/17 overlaps 10.67.0.0/16 of subnets[0]: prefixes must be disjoint
# dhcp.yaml:20:14: subnets[2].exclude[0]: 10.69.0.1 lies outside 10.67.128.0/17
# dhcp.yaml:21:14: subnets[2].relays[0]: "10.67.0.300" is not an IPv4 address
# dhcp.yaml:22:28: probe.timeout: 2000ms: must be between 10ms and 500ms, because the client has to wait
