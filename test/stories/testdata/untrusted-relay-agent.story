# A refused relay agent is more than a notice because devices wait behind it. The correction ends the alarm.
empty
found n1
join n2 n3
settle
server
apply wrong.yaml
devices
alarms relay_refused
apply right.yaml
alarms
-- wrong.yaml --
subnets: [{prefix: 10.2.0.0/24, pools: [10.2.0.10-10.2.0.99], relays: [10.2.0.2]}]
-- right.yaml --
subnets: [{prefix: 10.2.0.0/24, pools: [10.2.0.10-10.2.0.99], relays: [10.2.0.1]}]
