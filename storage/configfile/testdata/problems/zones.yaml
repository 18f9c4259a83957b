ddns-zones:
  - {zone: example.org, servers: [10.67.0.53], key: port67, conflict: oldest}
  - {zone: Example.org., servers: [ns1.example.org]}
  - {zone: 10.67.0.0/16}
  - {zone: 67.10.in-addr.arpa, servers: [10.67.0.53, 10.67.0.53:53, 0.0.0.0, "10.67.0.54:0"]}
  - {zone: 10.67.1.0/26, servers: [10.67.0.53]}
  - {zone: 0/26.1.67.10.in-addr.arpa, servers: [10.67.0.53]}
  - {zone: 64/26.1.67.10.in-addr.arpa, for: 10.67.1.65/26, servers: [10.67.0.53]}
  - {zone: 10.68.0.0/16, for: 10.68.0.0/16, servers: [10.67.0.53]}
  - {zone: 10.69.0.1, servers: [10.67.0.53]}
  - {zone: 10.70.0.1/16, servers: [10.67.0.53], ttl: 90d, dhcid: perhaps}
  - {zone: ex ample.org, servers: [10.67.0.53], key: "a key"}
  - {zone: example.com, secret: aGVsbG8=}
  - {servers: [10.67.0.53]}
# problems:
# dhcp.yaml:2:71: ddns-zones[0].conflict: "oldest": use newest, first or overwrite
# dhcp.yaml:3:12: ddns-zones[1].zone: example.org is also in ddns-zones[0]: remove one
# dhcp.yaml:3:36: ddns-zones[1].servers[0]: "ns1.example.org" is not a server: use an address such as 10.67.0.53, 10.67.0.53:5353, [2001:db8::53]:53 or ns1.example.org=10.67.0.53
# dhcp.yaml:4:5: ddns-zones[2].servers: missing: list the addresses of the DNS servers that accept updates for the zone, the primary first
# dhcp.yaml:5:12: ddns-zones[3].zone: 67.10.in-addr.arpa is also in ddns-zones[2]: remove one
# dhcp.yaml:5:54: ddns-zones[3].servers[1]: 10.67.0.53 is listed twice: remove one
# dhcp.yaml:5:69: ddns-zones[3].servers[2]: 0.0.0.0 is not a valid address for a server
# dhcp.yaml:5:78: ddns-zones[3].servers[3]: port 0 is not valid: omit the port to use 53
# dhcp.yaml:6:12: ddns-zones[4].zone: 10.67.1.0/26 is only part of a zone: use the zone that the DNS servers have, such as 10.67.1.0/24 or, with RFC 2317, {zone: 0/26.1.67.10.in-addr.arpa, for: 10.67.1.0/26}
# dhcp.yaml:7:5: ddns-zones[5].for: missing: the name 0/26.1.67.10.in-addr.arpa does not imply a range of addresses; add their prefix, as in {zone: 0/26.1.67.10.in-addr.arpa, for: 10.67.1.0/26}
# dhcp.yaml:8:45: ddns-zones[6].for: 10.67.1.65/26 has bits set outside its mask: write 10.67.1.64/26
# dhcp.yaml:9:31: ddns-zones[7].for: 10.68.0.0/16 already implies its addresses: remove this key
# dhcp.yaml:10:12: ddns-zones[8].zone: 10.69.0.1 is a single address: use a prefix such as 10.67.0.0/16, or the name of a zone
# dhcp.yaml:11:12: ddns-zones[9].zone: 10.70.0.1/16 has bits set outside its mask: write 10.70.0.0/16
# dhcp.yaml:11:54: ddns-zones[9].ttl: 2160h: must be at most 720h
# dhcp.yaml:11:66: ddns-zones[9].dhcid: "perhaps" is neither on nor off
# dhcp.yaml:12:12: ddns-zones[10].zone: "ex ample.org" is not a zone: use a domain such as example.org, or a prefix such as 10.67.0.0/16
# dhcp.yaml:12:54: ddns-zones[10].key: "a key": must be letters, digits, hyphens, underscores and dots
# dhcp.yaml:13:25: ddns-zones[11]: unknown key "secret": use one of zone, for, servers, key, conflict, dhcid, ttl
# dhcp.yaml:14:5: ddns-zones[12].zone: missing: add a domain such as example.org, or a prefix such as 10.67.0.0/16
