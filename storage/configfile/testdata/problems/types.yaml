lease: [1h]
options: [routers]
subnets:
  prefix: 10.67.0.0/16
shared-networks:
  - floor-3
  - name: [a]
    subnets: {}
always-send: {routers: true}
authoritative:
renewals: sometimes

# problems:
# dhcp.yaml:1:8: lease: expected a mapping of keys and values, found a list
# dhcp.yaml:2:10: options: expected a mapping of keys and values, found a list
# dhcp.yaml:4:3: subnets: expected a list, found a mapping
# dhcp.yaml:6:5: shared-networks[0]: expected a mapping of keys and values, found a single value
# dhcp.yaml:7:11: shared-networks[1].name: expected one value, found a list
# dhcp.yaml:8:14: shared-networks[1].subnets: expected a list, found a mapping
# dhcp.yaml:9:14: always-send: expected a list, found a mapping
# dhcp.yaml:10:15: authoritative: no value: add one, or remove the key
# dhcp.yaml:11:11: renewals: "sometimes": use local or committed
