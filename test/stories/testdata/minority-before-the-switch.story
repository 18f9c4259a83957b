# The absent nodes start before their switch, and form a majority. They rejoin, and a new recovery begins.
empty
found n1
join n2 n3
settle
newcomer
crash n1 n2
take-over n3
open-pools n3
newcomer
wait 60s
cut n3
unplug n1 n2
start n1 n2
wait 10s
stays-open n3
reconnect
settle
keeps-id n3
rejoined n1 n2
recovers n3
