# n2 misses the join of n4, and then starts together with the nodes that it knows. They name n4 as a voter, but
# cannot tell its address until they have applied their logs. n2 must complete its start-up check all the same.
delay 1ms
found n1
join n2 n3
settle
crash n2
join n4
wait 10s
crash n1 n3 n4
start n1 n2 n3 n4
settle
newcomer
