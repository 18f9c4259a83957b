# The survivor is set back to the time when it was alone. The members that it does not know must stop it.
empty
found n1
join n2 n3
settle
crash n1 n2
take-over n3
open-pools n3
newcomer
take-image n3
start n1 n2
settle
wait 20s
crash n3
wait 5s
boot-image n3
wait 5s
lacks-quorum n3
