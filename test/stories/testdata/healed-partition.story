# A server boots while its room is cut off. That says nothing about the servers of its relay agent.
empty
found n1
join n2 n3
settle
server
wait 1s
cut n3
wait 10s
server n3
server n3
alarms n1 n2 node_not_responding no_margin
mend
settle
wait 40s
alarms
