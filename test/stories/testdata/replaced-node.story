# A node whose cluster was replaced by a restored one answers no client, in either protocol. The node keeps
# running, because it would not know its configuration after a restart without a quorum.
office 10m
found n1
pause
join n3
settle
tenant
back-up n1
crash n3
cut n1
wait 10s
restore n2
renews
mend
wait 60s
silent n1
