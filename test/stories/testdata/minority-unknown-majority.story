# The survivor knows none of the absent nodes. They stop when they return, and do not serve beside it.
empty
found n1
join n2 n3
settle
crash n3
join n4 n5
wait 10s
remove n1 n2
wait 5s
crash n4 n5
wipe n1 n2
start n3
take-over n3
open-pools n3
newcomer
wait 10s
start n4 n5
lacks-quorum n4 n5
stays-open n3
newcomer
