# A copy of a dead node takes over, and meets the node that still renews leases.
found n1
join n2
settle
wait 3s
take-image n2
wait 5s
crash n2
wait 6s
cut spare
boot-image spare
take-over spare
mend
wait 6s
start n2
settle
newcomer
