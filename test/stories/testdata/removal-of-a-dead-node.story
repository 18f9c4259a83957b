# The leader crashes when the node has just left Raft's configuration.
found n1
join n2 n3
settle
crash n3
wait 2s
begin-removal n3
wait 1ms
crash n1
start n1
settle
