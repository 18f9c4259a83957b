# The follower has been unable to call the leader for long, and then the leader dies.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
block n2 n1
wait 90s
crash n1
served
wins n2
