# Two operators take over, one after the other. The side that was serving wins, and begins a new recovery.
empty
found n1
join n2 n3
settle
newcomer
crash n3
cut n1
take-over n1
open-pools n1
newcomer
wait 5s
unplug n1
take-over n2
open-pools n2
devices
wait 10s
reconnect
wait 15s
recovers n1
open-pools n1
start n3
settle
keeps-id n1
rejoined n2 n3
# The recovery of the meeting must not pass for that of a later take-over.
stays-open n1
crash n2 n3
take-over n1
recovers n1
