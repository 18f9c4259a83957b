# The network of the table. The server has 2001:db8:67::2 on eth0.
lease: {default: 1h, min: 10m, max: 24h, preferred: 50%}
options6:
  dns-servers: 2001:db8:67::53
  domain-search: example.org
  sntp-servers: 2001:db8:67::123
  info-refresh-time: 7200
  solmax-rt: 7200
  inf-max-rt: 7200
subnets:
  # LAN: direct clients, both hosts and routers.
  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::1:0-2001:db8:67::ffff:ffff
      - {range: 2001:db8:1000::/36, length: 56, uplink: 0/64}
      - {range: 2001:db8:2000::/40, length: 60}
    reservations:
      - {duid: "00:03:00:01:02:67:ff:00:00:01", address: 2001:db8:67::101, prefix: 2001:db8:1fff:ff00::/56}
      - {hardware: 02:67:ff:00:00:02, address: 2001:db8:67::102}
  # Far: behind relay agents.
  - prefix: 2001:db8:68::/64
    options6: {domain-search: far.example.org}
    pools:
      - 2001:db8:68::1:0-2001:db8:68::ffff:ffff
      - {range: 2001:db8:4000::/40, length: 56}
    reservations:
      - {hardware: 02:67:ff:00:00:03, address: 2001:db8:68::103}
  # Closed: only clients with a reservation are served.
  - prefix: 2001:db8:69::/64
    reservations:
      - {duid: "00:03:00:01:02:67:ff:00:00:04", address: 2001:db8:69::104}
  # Quick: rapid commit.
  - prefix: 2001:db8:6a::/64
    rapid-commit: on
    pools:
      - 2001:db8:6a::1:0-2001:db8:6a::ffff:ffff
      - {range: 2001:db8:5000::/40, length: 56}
  # Hosts: addresses, and no prefix.
  - prefix: 2001:db8:6b::/64
    pools: [2001:db8:6b::1:0-2001:db8:6b::ffff:ffff]
  # Floor: two subnets on one link, the first without a pool.
  - prefix: 2001:db8:6c::/64
  - prefix: 2001:db8:6d::/64
    pools: [2001:db8:6d::1:0-2001:db8:6d::ffff:ffff]
  # Endless: infinite leases.
  - prefix: 2001:db8:6e::/64
    lease: {default: infinite, min: 10m, max: infinite}
    pools: [2001:db8:6e::1:0-2001:db8:6e::ffff:ffff]
shared-networks:
  - name: floor
    subnets: [2001:db8:6c::/64, 2001:db8:6d::/64]
