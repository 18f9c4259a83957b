options6: {domain-name-servers: "2001:db8::53", routers: fe80::1}
subnets:
  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:68::/64
      - {range: 2001:db8:1000::/56, length: 48}
    reservations:
      - {duid: "02:67:00:00:00:03", address: 2001:db8:67::103}
      - {duid: "hex:02:67:00:00:00:03", address: 2001:db8:67::102}
      - {hardware: "02:67:00:00:00:03", address: 2001:db8:67::104/64}
      - {hardware: "02:67:00:00:00:04", prefix: "2001:db8:67::104"}

# problems:
# dhcp.yaml:1:12: options6: option domain-name-servers is for IPv4 only: use dns-servers
# dhcp.yaml:1:49: options6: option routers is for IPv4 only: clients learn it from router advertisements
# dhcp.yaml:5:9: subnets[0].pools[0].range: 2001:db8:68::/64 lies outside 2001:db8:67::/64; to delegate prefixes from it, set length
# dhcp.yaml:6:45: subnets[0].pools[1].length: 48: no prefix of that length fits into 2001:db8:1000::/56
# dhcp.yaml:8:16: subnets[0].reservations[0].duid: "02:67:00:00:00:03" is a hardware address, not a DUID: use the key hardware, or put hex: before the value if the client really has this DUID
# dhcp.yaml:10:50: subnets[0].reservations[2].address: "2001:db8:67::104/64" is not an IPv6 address: use a value such as 2001:db8:67::100
# dhcp.yaml:11:49: subnets[0].reservations[3].prefix: "2001:db8:67::104" is not an IPv6 prefix: use a value such as 2001:db8:67::/64
