# A node returns when all members that it knows are gone. It must not take over beside the new members.
empty
found n1
join n2 n3
settle
crash n1 n2
take-over n3
start n1
wait 15s
join n4
wait 15s
crash n3
start n2
wait 15s
refuses n2
