# An operator's drain outlasts the start, even if the stop has drained the node before.
found n1
join n2 n3
settle
stop n2
wait 1s
drain n2
start n2
wait 2s
settle
