---
# An example inventory. port67_address is the address at which the other nodes reach the node.
port67:
  hosts:
    n1.example.org: {port67_name: n1, port67_address: 10.67.0.2}
    n2.example.org: {port67_name: n2, port67_address: 10.67.0.3}
    n3.example.org: {port67_name: n3, port67_address: 10.67.0.4}
  vars:
    port67_interfaces: [eth0]
    port67_config: dhcp.yaml
