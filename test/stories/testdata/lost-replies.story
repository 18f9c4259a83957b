# Devices keep asking because no reply reaches them.
empty
found n1
join n2 n3
settle
server
lose-replies n1 n2 n3
devices
alarms offers_lost
mend
alarms
