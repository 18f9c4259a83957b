# A node becomes a new member twice within minutes. The limit for nodes that lose data does not hold it up.
empty
found n1
join n2 n3
settle
newcomer
crash n2 n3
take-over n1
start n2 n3
settle
open-pools n1
newcomer
cut n3
take-over n3
mend
settle
stays-open n1
