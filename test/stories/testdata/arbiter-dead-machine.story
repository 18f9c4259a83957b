# Either machine dies or freezes. New clients are served within 10 s, and the machine rejoins unaided.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
tenant
crash n1
served
wins n2
renews
start n1
settle
protected
lead n2
tenant
kill n1
served
renews
start n1
settle
protected
tenant
freeze n2
served
wins n1
renews
mend
settle
protected
lead n1
tenant
freeze n2
served
renews
mend
settle
protected
reuse
