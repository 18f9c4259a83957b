# A client has got its lease in the last minute. The log proves that lease, so the client can reboot.
office 90s
found n1
join n2
settle
pause
tenant
wait 2s
crash n1 n2
start n1
take-over n1
recovers n1
reboots
