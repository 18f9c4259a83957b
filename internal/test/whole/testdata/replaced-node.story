# A node whose cluster was replaced by a restored one answers no client, in either protocol.
office 10m
found n1
pause
join n3
settle
tenant
back-up n1
crash n1 n3
restore n2
renews
start n1
wait 20s
silent n1
