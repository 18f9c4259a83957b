# A newcomer is booked only for its lease time, so its renewal needs the log. Without a quorum, it gets the rest
# of its booking.
office 10m
found n1
join n2
settle
crowd
tenant
wait 70s
renews
crash n2
wait 70s
renews
reboots
