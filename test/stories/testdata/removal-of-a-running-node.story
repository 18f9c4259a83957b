# The leader crashes after it has drained the node. The next leader must complete the removal.
found n1
join n2 n3
settle
wait 2s
begin-removal n3
crash n1
start n1
settle
