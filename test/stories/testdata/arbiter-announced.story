# The status announces an automatic take-over only in the first minute, and not after a restart.
use-arbiter
rivals
found n1
join n2
settle
protected
arbiter down n1 n2
cut n1
wait 5s
asks n1 n2
crash n2
start n2
wait 5s
asks n1
asks-no-more n2
wait 55s
asks-no-more n1
