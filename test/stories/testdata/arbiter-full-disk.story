# A node with a full disk loses its vote, as the follower and as the leader, and gets it back later.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
fill-disk n2
served
votes-alone n1
served
mend
settle
lead n1
protected
fill-disk n1
votes-alone n2
served
# The node with room can still restart.
stop n2
start n2
votes-alone n2
served
mend
settle
protected
# With two full disks, both nodes keep their votes.
fill-disk n1 n2
wait 10s
settle
no-take-over
