# The follower cannot call the leader, which still has a quorum. Nobody takes over.
use-arbiter
rivals
empty # A growing log would end the take-over too.
found n1
join n2
settle
lead n1
protected
block n2 n1
wait 30s
served
no-take-over
mend
settle
protected
