# A node whose disk was set back is built again as a new member, and leaves no alarm.
empty
found n1
join n2 n3
settle
take-image n3
devices
wait 20s
crash n3
start n3
settle
wait 10s
wipe n3
boot-image n3
wait 30s
settle
ready
alarms
