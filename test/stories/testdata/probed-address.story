# With probes, no client gets an address that was set by hand.
empty
found n1
settle
apply dhcp.yaml
squatter 10.2.0.10
wait 2s
newcomer
newcomer
-- dhcp.yaml --
probe: {icmp: on}
subnets:
  - {prefix: 10.2.0.0/24, allocation: lowest, pools: [10.2.0.10-10.2.0.99]}
