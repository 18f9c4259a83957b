# The alarms about a dead node end when it is back.
found n1
join n2 n3
settle
crash n3
alarms node_not_responding no_margin
start n3
alarms
