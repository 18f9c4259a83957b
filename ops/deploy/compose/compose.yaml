# Three nodes on one machine, each with its own address on the network of the interface ${LINK}. Use this
# file to try a cluster: it survives the loss of a node, but not of the machine. For one node on each of
# three machines, see host.yaml. To create and join a cluster, see docs/operations/containers.md.
name: port67

x-node: &node
  image: port67:${RELEASE:?set the release, such as RELEASE=1.2.3}
  restart: unless-stopped
  stop_grace_period: 1m # The node drains before it stops.
  read_only: true
  cap_drop: [ALL]
  # port67d has these as file capabilities; no-new-privileges would disable them.
  cap_add: [NET_BIND_SERVICE, NET_RAW, NET_ADMIN]
  tmpfs: [/run/port67]
  configs: [{source: dhcp, target: /etc/port67/dhcp.yaml}]

services:
  n1:
    <<: *node
    environment: {PORT67_NAME: n1, PORT67_PEER_LISTEN: "10.67.0.2:6701", PORT67_ADMIN_LISTEN: "10.67.0.2:6702"}
    networks: {link: {ipv4_address: 10.67.0.2}}
    volumes: ["n1:/var/lib/port67"]
  n2:
    <<: *node
    environment: {PORT67_NAME: n2, PORT67_PEER_LISTEN: "10.67.0.3:6701", PORT67_ADMIN_LISTEN: "10.67.0.3:6702"}
    networks: {link: {ipv4_address: 10.67.0.3}}
    volumes: ["n2:/var/lib/port67"]
  n3:
    <<: *node
    environment: {PORT67_NAME: n3, PORT67_PEER_LISTEN: "10.67.0.4:6701", PORT67_ADMIN_LISTEN: "10.67.0.4:6702"}
    networks: {link: {ipv4_address: 10.67.0.4}}
    volumes: ["n3:/var/lib/port67"]

networks:
  # Clients send broadcasts, which the engine's default bridge does not pass to the containers.
  link:
    driver: macvlan
    driver_opts: {parent: "${LINK:-eth0}"}
    ipam: {config: [{subnet: 10.67.0.0/16, gateway: 10.67.0.1}]}

volumes: {n1: {}, n2: {}, n3: {}}

configs:
  dhcp: {file: "${DHCP:-./dhcp.yaml}"}
