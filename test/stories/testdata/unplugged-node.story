# A node on which clients cannot reach the service address tells the other nodes.
empty
found n1
join n2 n3
settle
apply dhcp.yaml
unplug n3
alarms node_trouble
mend
alarms
-- dhcp.yaml --
subnets: [{prefix: 192.0.2.0/24, service-address: 192.0.2.67}]
