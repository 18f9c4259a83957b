---
# A package file from make packages, for the hosts' distribution. If empty, the installed package is kept.
port67_package: ""
port67_name: "{{ inventory_hostname_short }}"
port67_address: "{{ ansible_facts.default_ipv4.address }}"
# If empty, the node serves all interfaces that are up and have an address.
port67_interfaces: []
# The initial configuration of a new cluster. An existing cluster ignores it: use dhcpctl config apply.
port67_config: dhcp.yaml
# The arbiter of two nodes, such as {folder: /mnt/port67/share/arbiter}. The role does not mount the share.
port67_arbiter: {}
# Additional keys of the node file, such as {metrics: {listen: "127.0.0.1:6703"}}.
port67_node: {}
# How long all nodes must have been healthy before the next node is restarted.
port67_steady: 30s
# Whether to restart a node on which a subnet depends.
port67_allow_subnet_outage: false
# The ports to open if firewalld is running. Port 53 is for DNS queries for client names.
port67_ports: >-
  {{ ['67/udp', '547/udp', '53/udp', '53/tcp', '6701/tcp']
     + (['69/udp', '6780/tcp'] if 'boot' in port67_node else []) }}
