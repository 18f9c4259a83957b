# A node serves beside the survivor, and later takes over itself. Its leases from before that must be covered.
empty
found n1
join n2 n3
settle
newcomer
cut n3
take-over n3
open-pools n3
unplug n1 n2
newcomer
wait 20s
crash n2
take-over n1
reconnect
wait 15s
rejoined n1
recovers n3
