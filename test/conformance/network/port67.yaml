# Port67's configuration for the network of the conformance table. The other three files in this folder
# configure the same network for the other servers.
lease: {default: 1h, min: 10m, max: 24h}
leasequery: {requesters: [10.67.0.1]}
options:
  domain-name-servers: [10.67.0.53]
  domain-name: example.org
  classless-static-route: [10.9.0.0/16 via 10.67.0.1]
classes:
  - name: phones
    test: pkt.option("vendor-class-identifier") == "acme-phone"
    options: {domain-name: phones.example.org, vendor-encapsulated-options: "hex:0102000a"}
  - name: pagers
    test: pkt.option("vendor-class-identifier") == "acme-pager"
    options: {vendor-encapsulated-options: "text:5A1D;B2"}
  - name: staff
    test: pkt.option("user-class") == "staff" || "staff" in pkt.option("user-class")
    options: {domain-name: staff.example.org}
  # Media terminal adapters with two lines. A PacketCable device lists its capabilities in option 60, as hex
  # digits.
  - name: adapters
    test: pkt.option("vendor-class-identifier").matches("^pktc1\\.0:05..0101..020102")
    options: {domain-name: two-lines.example.org}
  - name: room
    test: relay.circuit_id == b"room7"
    options: {domain-name: room7.example.org}
  - name: stray
    test: pkt.option("vendor-class-identifier") == "stray"
    ignore: on
subnets:
  # LAN: direct clients and reservations. BOOTP clients without a reservation also get an address.
  - prefix: 10.67.0.0/16
    pools: [10.67.16.0-10.67.255.250]
    bootp: {dynamic: on, files: {unix: /boot/vmunix}}
    options: {routers: [10.67.0.1], ntp-servers: [10.67.0.42]}
    reservations:
      - {hardware: "02:67:ff:00:00:01", address: 10.67.9.1, hostname: printer}
      - {hardware: "02:67:ff:00:00:02", address: 10.67.9.2}
      - {hardware: "02:67:ff:00:00:03", address: 10.67.9.3}
      - {hardware: "02:67:ff:00:00:04", address: 10.67.9.4, always-broadcast: on}
      - {hardware: "02:67:ff:00:00:05", address: 10.67.9.5, hostname: terminal}
      - {hardware: "02:67:ff:00:00:06", address: 10.67.9.6}
      - {hardware: "02:67:ff:01:00:01", address: 10.67.9.17, rarp: on}
      - {hardware: "02:67:ff:01:00:02", address: 10.67.9.18, rarp: on}
      - {hardware: "02:67:ff:01:00:03", address: 10.67.9.19, rarp: on}
      - {hardware: "02:67:ff:01:00:04", address: 10.67.9.20, rarp: on}
      - {hardware: "02:67:ff:01:00:05", address: 10.67.9.21, rarp: on}
      - {hardware: "02:67:ff:01:00:06", address: 10.67.9.22, rarp: on}
      - {hardware: "02:67:ff:01:00:07", address: 10.67.9.23, rarp: on}
      - {hardware: "02:67:ff:01:00:08", address: 10.67.9.24, rarp: on}
      - {hardware: "02:67:ff:01:00:09", address: 10.67.9.25, rarp: on}
      - {hardware: "02:67:ff:01:00:0a", address: 10.67.9.26, rarp: on}
      - {hardware: "02:67:ff:01:00:0b", address: 10.67.9.27, rarp: on}
      - {hardware: "02:67:ff:01:00:0c", address: 10.67.9.28, rarp: on}
      - {hardware: "02:67:ff:01:00:0d", address: 10.67.9.29, rarp: on}
      - {hardware: "02:67:ff:01:00:0e", address: 10.67.9.30, rarp: on}
      - {hardware: "02:67:ff:01:00:0f", address: 10.67.9.31, rarp: on}
      - {hardware: "02:67:ff:01:00:10", address: 10.67.9.32, rarp: on}
      - {hardware: "02:67:ff:01:00:11", address: 10.67.9.33, rarp: on}
      - {hardware: "02:67:ff:01:00:12", address: 10.67.9.34, rarp: on}
  # Far: behind a relay.
  - prefix: 10.68.0.0/24
    pools: [10.68.0.100-10.68.0.250]
    options: {routers: [10.68.0.1]}
    reservations:
      - {hardware: "02:67:ff:01:01:01", address: 10.68.0.60, rarp: on}
  # Floor: two subnets on one link, the first with one address.
  - prefix: 10.69.0.0/24
    pools: [10.69.0.100]
  - prefix: 10.70.0.0/24
    pools: [10.70.0.100-10.70.0.250]
  # Quiet: not authoritative.
  - prefix: 10.71.0.0/24
    authoritative: false
    pools: [10.71.0.100-10.71.0.250]
  # Closed: only clients with a reservation are served.
  - prefix: 10.72.0.0/24
    options: {auto-config: 1}
    reservations:
      - {hardware: "02:67:ff:00:72:01", address: 10.72.0.50}
  # Rich: more options than a reply of 576 octets holds.
  - prefix: 10.73.0.0/24
    pools: [10.73.0.100-10.73.0.250]
    bootp: {dynamic: on}
    reservations:
      - {hardware: "02:67:ff:00:73:01", address: 10.73.0.50}
    options:
      routers: [10.73.0.1]
      14: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
      17: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
      18: cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc
      40: dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd
      47: eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee
      64: ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff
  # Boot: with a boot file.
  - prefix: 10.74.0.0/24
    pools: [10.74.0.100-10.74.0.250]
    bootp: {dynamic: on}
    next-server: 10.74.0.9
    server-name: boot.example.org
    boot-file-name: menu.ipxe
    options:
      routers: [10.74.0.1]
      14: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
      17: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
      18: cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc
      40: dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd
      47: eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee
      64: ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff
  # Endless: infinite leases.
  - prefix: 10.75.0.0/24
    pools: [10.75.0.100-10.75.0.250]
    lease: {default: infinite, min: 10m, max: infinite}
  # Levels: the same option at every level.
  - prefix: 10.76.0.0/24
    options: {domain-name: subnet.example.org, ntp-servers: [10.76.0.42]}
    pools:
      - range: 10.76.0.100-10.76.0.250
        options: {domain-name: pool.example.org}
    reservations:
      - {hardware: "02:67:ff:00:76:01", address: 10.76.0.50, options: {domain-name: host.example.org}}
  # Forced: one option that is always sent, and one that is never sent.
  - prefix: 10.77.0.0/24
    pools: [10.77.0.100-10.77.0.250]
    options: {ntp-servers: [10.77.0.42]}
    always-send: [ntp-servers]
    never-send: [domain-name]
  # Strict: BOOTP with the opposite of every default.
  - prefix: 10.78.0.0/24
    pools: [10.78.0.100-10.78.0.250]
    bootp:
      {dynamic: on, always-options: on, strict-files: on, short-requests: off, files: {unix: /boot/vmunix}}
  # Parted: one pool for BOOTP, one for DHCP.
  - prefix: 10.79.0.0/24
    pools:
      - {range: 10.79.0.100-10.79.0.149, classes: [bootp], bootp: {dynamic: on}}
      - {range: 10.79.0.150-10.79.0.250, classes: [not-bootp]}
  # Cable: the options that media terminal adapters and Windows request.
  - prefix: 10.80.0.0/24
    pools: [10.80.0.100-10.80.0.250]
    options:
      web-proxy-auto-discovery: http://10.80.0.9/wpad.dat
      cablelabs-client-configuration:
        primary-dhcp-server: 10.80.0.2
        provisioning-server: prov.example.org
        kerberos-realm: EXAMPLE.ORG
  # Six: for clients that can work without IPv4.
  - prefix: 10.81.0.0/24
    pools: [10.81.0.100-10.81.0.250]
    ipv6-only: on
    options: {v6-only-preferred: 1800}
  # Firmware: a boot file for each kind of firmware.
  - prefix: 10.82.0.0/24
    pools: [10.82.0.100-10.82.0.250]
    next-server: 10.82.0.9
    options:
      boot-file-name:
        - {value: menu.ipxe, classes: [ipxe]}
        - {value: "http://10.82.0.9/boot.efi", classes: [http-client]}
        - {value: ipxe-x64.efi, classes: [pxe-uefi-x64]}
        - {value: ipxe-arm64.efi, classes: [pxe-uefi-arm64]}
        - {value: undionly.kpxe, classes: [pxe-bios]}
  # Quick: rapid commit.
  - prefix: 10.83.0.0/24
    pools: [10.83.0.100-10.83.0.250]
    rapid-commit: on
  # Patient: for clients that have been trying for a while.
  - prefix: 10.84.0.0/24
    pools: [10.84.0.100-10.84.0.250]
    min-secs: 5s
shared-networks:
  - name: floor
    subnets: [10.69.0.0/24, 10.70.0.0/24]
