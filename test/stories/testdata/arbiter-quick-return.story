# A process that is back after 2 s causes no take-over.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
kill n2
wait 2s
start n2
served
wait 6s
no-take-over
settle
lead n1
protected
kill n1
wait 2s
start n1
served
wait 6s
no-take-over
