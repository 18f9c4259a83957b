# The simulated site of port67d dev. Change this text to see how the devices react.
lease: 10m
options:
  domain-name: example.org
  domain-name-servers: [192.0.2.53]
options6: {dns-servers: ["2001:db8::53"]}
ddns: {domain: dhcp.example.org}
subnets:
  - prefix: 10.10.0.0/24
    name: Office
    pools: [10.10.0.100-10.10.0.199]
    options: {routers: [10.10.0.1]}
    by-class:
      - {classes: [pxe], next-server: 192.0.2.69, boot-file-name: ipxe.efi}
    reservations:
      - {hardware: "02:67:00:1c:2b:01", address: 10.10.0.10, hostname: printer}
  - prefix: 10.20.0.0/24
    name: Phones
    pools: [10.20.0.10-10.20.0.49]
    options: {routers: [10.20.0.1]}
  - prefix: 10.30.0.0/23
    name: Guests
    pools: [10.30.0.10-10.30.1.250]
    options: {routers: [10.30.0.1]}
  - prefix: 10.40.0.0/24
    name: Lab
    note: The pool is too small for the devices of the planted faults. Enlarge it, and they get an address.
    pools: [10.40.0.10-10.40.0.13]
    options: {routers: [10.40.0.1]}
  - prefix: 10.50.0.0/24
    name: Warehouse
    note: The pool is closed on purpose. Remove its end date, and the scanners of the planted faults get an address.
    pools:
      - {range: 10.50.0.10-10.50.0.99, until: 2025-01-01T00:00:00Z}
    options: {routers: [10.50.0.1]}
  - prefix: 10.64.0.0/16
    name: Campus
    note: The devices that you switch on in the console are here.
    lease: 1h
    pools: [10.64.1.0-10.64.255.250]
    options: {routers: [10.64.0.1]}
  - prefix: 2001:db8:10::/64
    name: Office IPv6
    pools: [2001:db8:10::1000-2001:db8:10::1fff]
  - prefix: 2001:db8:64::/64
    name: Campus IPv6
    note: The routers of the dormitories get an address and a delegated prefix.
    pools:
      - 2001:db8:64::1000-2001:db8:64::1fff
      - {range: 2001:db8:6400::/48, length: 56}
  - prefix: 192.0.2.0/24
    name: Servers
    note: The nodes are here. This subnet needs no pool.
  # The relay agent 10.99.0.1 has no subnet on purpose. Add 10.99.0.0/24, and the cameras get an address.
