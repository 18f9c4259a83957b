# The majority is only cut off. It wins, and a recovery covers the leases of the survivor.
empty
found n1
join n2 n3
settle
newcomer
unplug n1 n2
cut n3
take-over n3
open-pools n3
devices
devices
devices
wait 10s
reconnect
settle
rejoined n3
keeps-id n1 n2
mend
devices
devices
devices
wait 10s
recovers n1
