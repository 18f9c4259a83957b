# Every key of the node file but arbiter. TestUnit_EveryKey runs a node with this file under the packaged unit.
name: n1
data: /var/lib/port67
interfaces: [eth0]
room: east
witness: off
peer: {listen: "10.67.0.2:6701", advertise: "10.67.0.2:6701", round-trip: 80ms}
admin:
  listen: 10.67.0.2:443
  socket: /run/port67/admin.sock
  group: netops
  tls-certificate: /etc/port67/site.crt
  tls-key: /etc/port67/site.key
  names: [n1.example.org]
metrics: {listen: "127.0.0.1:6703", profiles: on}
kea: {listen: "127.0.0.1:8000", tls: off}
boot: {folder: /srv/boot, rate: 100Mbit/s, tftp-block-size: 1368, tftp-single-port: on}
history: {size: 1GiB, clients: 1000}
lease-log: {folder: /var/log/port67, size: 1GiB, keep: 180d}
traces: {endpoint: "http://127.0.0.1:6703", share: 100%} # This port answers, but it is not a collector.
ready-file: /run/port67/ready
allow-slow-disk: on
log: {level: debug, format: json}
sign-in:
  issuer: https://127.0.0.1:8443
  client-id: port67
  secret-file: /etc/port67/sign-in.secret
  url: https://dhcp.example.org
  accounts: [netops=operators]
  claim: memberOf
  person: preferred_username
  scopes: [groups]
