# The copy of a machine takes over in a drill, and then gets a network. The serving nodes must keep running.
found n1
join n2
settle
wait 2s
take-image n2
cut spare
boot-image spare
take-over spare
newcomer
wait 3s
mend
wait 6s
newcomer
wipe spare
settle
