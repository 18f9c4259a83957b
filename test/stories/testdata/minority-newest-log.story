# Two of five take over. The command runs on the node with the older log, and the newer log continues.
office 36s
found n1
join n2 n3 n4 n5
settle
pause
crash n1
wait 5s
tenant
wait 2s
crash n2 n3 n4 n5
start n1 n2
take-over n1
reboots
start n3 n4 n5
settle
keeps-id n1 n2
rejoined n3 n4 n5
