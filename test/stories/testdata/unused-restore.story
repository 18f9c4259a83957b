# A restore that has served no client gets a network. The serving nodes must keep running.
found n1
join n2 n3
settle
back-up n2
cut spare
crash n1 n2 n3
wait 1s
restore spare
wait 4s
start n1 n2 n3
settle
newcomer
mend
wait 6s
newcomer
wipe spare
settle
