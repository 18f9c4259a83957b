# The line heals after a win, before the take-over. The pair gets a new ticket, and survives the next failure.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
stall n1
cut n1
wait 7s
mend
settle
wake n1
protected
no-take-over
crash n1
served
wins n2
