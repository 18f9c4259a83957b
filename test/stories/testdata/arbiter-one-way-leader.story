# The leader cannot call the follower, which lacks an entry and can still call the leader.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
block n1 n2
served
wins n1
reunite
protected
