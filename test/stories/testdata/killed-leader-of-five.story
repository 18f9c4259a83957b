# Two rooms and a witness. Four followers agree on one candidate, and a node that is down does not hold them up.
empty
witness n5
found n1
join n2 n3 n4 n5
settle

lead n1
wait 2s
kill n1
replaced 100ms
elections 1
start n1
settle

# Two followers behind a firewall are no majority.
lead n2
wait 2s
reject n2 n3
reject n2 n4
wait 2s
elections 0
mend
settle

lead n3
wait 2s
crash n4
wait 3s
kill n3
replaced 100ms
elections 1
start n3 n4
settle
newcomer
