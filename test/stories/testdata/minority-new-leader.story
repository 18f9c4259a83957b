# The last node returns when a member leads that it does not know.
empty
found n1
join n2 n3
settle
crash n1 n2
take-over n3
start n1
wait 15s
lead n1
start n2
settle
rejoined n1 n2
