# Newcomers renew their addresses and prefixes while all disks are too full for new leases.
office 140s
found n1
pause
join n2 n3
settle
lodger
fill-disk n1 n2 n3
wait 80s
extends
