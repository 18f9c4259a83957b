relay-trust: {others: drop, direct: forgive}
relays:
  - {address: 10.68.0.1/24, reply-to: source}
  - {address: 10.68.0.0/24, reply-to: nowhere}
  - {address: 10.68.0.0/24, reply-port: 67}
  - {address: 10.69.0.1}
  - {reply-to: source}
  - {address: 10.70.0.1, return-relay-info: perhaps, port: 67}
subnets:
  - prefix: 10.68.0.0/24
    min-secs: 10m
    rapid-commit: maybe
# problems:
# dhcp.yaml:1:23: relay-trust.others: drop has no effect without agents: all relay agents are trusted unless you list some
# dhcp.yaml:1:37: relay-trust.direct: "forgive": use take, ignore or drop
# dhcp.yaml:3:15: relays[0].address: 10.68.0.1/24 has bits set outside its mask: write 10.68.0.0/24
# dhcp.yaml:4:39: relays[1].reply-to: "nowhere": use giaddr or source
# dhcp.yaml:5:15: relays[2].address: 10.68.0.0/24 is listed twice: remove one
# dhcp.yaml:5:41: relays[2].reply-port: "67": use server or source
# dhcp.yaml:6:5: relays[3]: no settings: set reply-to, reply-port, return-relay-info or link-selection
# dhcp.yaml:7:5: relays[4].address: is not an IPv4 address or prefix
# dhcp.yaml:8:45: relays[5].return-relay-info: "perhaps" is neither on nor off
# dhcp.yaml:8:54: relays[5]: unknown key "port": use one of address, reply-to, reply-port, return-relay-info, link-selection
# dhcp.yaml:11:15: subnets[0].min-secs: 10m: must be at most 255s
# dhcp.yaml:12:19: subnets[0].rapid-commit: "maybe" is neither on nor off
