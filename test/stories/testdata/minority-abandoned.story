# The survivor fails again, and the other nodes serve for longer. It must not undo their changes.
empty
found n1
join n2 n3
settle
newcomer
crash n1 n2 n3
start n3
take-over n3
crash n3
start n1 n2
wait 20s
newcomer
start n3
settle
keeps-id n1 n2
rejoined n3
stays-open n1
