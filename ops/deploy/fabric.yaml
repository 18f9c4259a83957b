# The configuration of a cluster in an EVPN fabric with anycast gateways, for dhcpctl config apply.
# docs/operations/fabric.md describes the leaves and the daily jobs. If the assumption of a setting is false,
# two machines can have one address, so remove each setting that does not fit your site.
lease: 1h
options: {domain-name-servers: [10.67.0.53]}
options6: {dns-servers: ["2001:db8:67::53"]}
# The loopback addresses of all leaves. Assumes that machines cannot send from these addresses. Only for IPv4.
relay-trust: {agents: [10.255.0.0/24], others: drop}

subnets:
  # VLAN 10: short-lived machines.
  - prefix: 10.10.0.0/22
    name: ci
    pools: [10.10.0.10-10.10.3.250]
    options: {routers: [10.10.0.1]}
    # A released address is free at once. Assumes that releases are genuine and arrive in time.
    early-reuse: on
    # Clones of one image get different addresses. Assumes that each clone keeps a hardware address of its own.
    identity: {match: distinct-by-mac}
  - prefix: 2001:db8:10::/64
    pools: ["2001:db8:10::1:0/112"]
    identity: {match: distinct-by-mac}

  # VLAN 20: machines that programs rebuild. There is no pool, so a machine gets its reserved address or none.
  - prefix: 10.20.0.0/24
    name: vms
    options: {routers: [10.20.0.1]}
    # A reserved address passes to a new card. Assumes that the old machine is off before its reservation changes.
    identity: {old-device-gone: on}
  - prefix: 2001:db8:20::/64
    # card-handover passes a reserved address to a reinstalled system. Assumes that a card runs one system at a time.
    identity: {old-device-gone: on, card-handover: on}

  # VLAN 30: bare metal. The pool is for servers that have no reservation yet.
  - prefix: 10.30.0.0/24
    name: metal
    pools: [10.30.0.200-10.30.0.250]
    options: {routers: [10.30.0.1]}
    # A server moves to its reserved address when it renews. Assumes that the nodes have a route to the subnet.
    nak-offlink-renew: on
  - prefix: 2001:db8:30::/64
    # The installed system gets the address of its installer. Assumes that no guest sends from the server's card.
    identity: {card-handover: on}
