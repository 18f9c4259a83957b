# With default settings, a ping keeps clients off addresses in use, and takes nothing from any client.
empty
found n1
join n2 n3
settle
apply dhcp.yaml
squatter 10.6.0.10
squatter 10.6.0.11
squatter 10.6.0.12
squatter 10.6.0.13
squatter 10.6.0.14
squatter 10.6.0.15
wait 2s
clones
new-cards
second-card
clone6
echoes
alarms
-- dhcp.yaml --
subnets:
  - {prefix: 10.6.0.0/24, allocation: lowest, pools: [10.6.0.10-10.6.0.99]}
  - {prefix: 10.7.0.0/24, pools: [10.7.0.10-10.7.0.15]}
  - {prefix: "2001:db8:6::/64", pools: ["2001:db8:6::/120"]}
