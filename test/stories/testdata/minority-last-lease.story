# The survivor fails right after its first lease, and is abandoned. A recovery must cover that lease later.
empty
found n1
join n2 n3
settle
newcomer
crash n1 n2
wait 10s
take-over n3
open-pools n3
wait 3100ms
newcomer
crash n3
start n1 n2
wait 10s
start n3
settle
rejoined n3
recovers n1
