# The absent nodes return with leases that the survivor lacks. They rejoin, and the recovery goes on.
rivals
found n1
join n2 n3
settle
crash n3
wait 20s
tenant
note-index n1
crash n1 n2
start n3
take-over n3
above n3
recovers n3
start n1 n2
settle
rejoined n1 n2
keeps-id n3
renews
wait 5s
recovers n3
wait 70s
served
# After another power cut, the status counts only the present members.
crash n1 n2 n3
start n3
wait 5s
counts-members n3
