# Under without-quorum, the last node serves a reserved device that has never had a lease.
empty
found n1
join n2 n3
settle
apply dhcp.yaml
wait 10s
crash n1 n2
alarms quorum_lost node_not_responding
server
-- dhcp.yaml --
subnets:
  - prefix: 10.2.0.0/24
    without-quorum: {reservations: on}
    reservations: [{hardware: "00:67:00:02:00:00", address: 10.2.0.5}]
