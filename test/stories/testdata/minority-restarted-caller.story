# The power fails on one of two survivors, while the other one takes over. It must not wait for absent nodes.
empty
found n1
join n2 n3 n4 n5
settle
crash n1
wait 5s
newcomer
crash n3 n4 n5
start n1
wait 6s
slow-disk 200ms n2
ask-take-over n1
wait 50ms
crash n1
start n1
wait 2s
mend
wait 10s
recovers n1
