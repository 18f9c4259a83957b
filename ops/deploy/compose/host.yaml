# One node on the host network. Use the same file on every machine, with ADDRESS set to the machine's
# address. To create and join a cluster, see docs/operations/containers.md.
name: port67

services:
  port67:
    image: port67:${RELEASE:?set the release, such as RELEASE=1.2.3}
    restart: unless-stopped
    stop_grace_period: 1m # The node drains before it stops.
    network_mode: host
    read_only: true
    cap_drop: [ALL]
    # port67d has these as file capabilities; no-new-privileges would disable them.
    cap_add: [NET_BIND_SERVICE, NET_RAW, NET_ADMIN]
    environment:
      PORT67_PEER_LISTEN: ${ADDRESS:?which address has this machine? ADDRESS=10.67.0.2}:6701
      PORT67_ADMIN_LISTEN: ${ADDRESS}:6702
      PORT67_METRICS_LISTEN: 127.0.0.1:6703
      PORT67_INTERFACES: ${LINK:-eth0}
    tmpfs: [/run/port67]
    volumes: ["data:/var/lib/port67"]

volumes: {data: {}}
