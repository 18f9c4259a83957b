identity: {match: both, one-lease-per-client: on}
classes:
  - {name: guests, test: "true", identity: {match: mac}}
shared-networks:
  - {name: floor-3, subnets: [10.67.0.0/24], identity: {match: cid-then-mac}}
subnets:
  - prefix: 10.67.0.0/24
    identity: {match: mac}
    pools: [{range: 10.67.0.10-10.67.0.19, identity: {firmware-handover: off}}]
    reservations: [{hardware: 02:67:00:00:00:01, address: 10.67.0.9, identity: {one-lease-per-client: on}}]
# problems:
# dhcp.yaml:1:19: identity.match: "both": use one of strict, cid-then-mac, mac, distinct-by-mac
# dhcp.yaml:3:44: classes[0].identity: client identity cannot differ by class: set it globally, for the shared network, or for a subnet outside shared networks
# dhcp.yaml:8:15: subnets[0].identity: client identity cannot differ within a shared network: set it globally, for the shared network, or for a subnet outside shared networks
# dhcp.yaml:9:54: subnets[0].pools[0].identity: client identity cannot differ by pool: set it globally, for the shared network, or for a subnet outside shared networks
