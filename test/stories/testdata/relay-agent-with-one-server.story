# A relay agent that sends to only one node is a warning, until it sends to all nodes.
empty
found n1
join n2 n3
settle
wait 5s
devices n3
alarms link_at_risk
devices
alarms
