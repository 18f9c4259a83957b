# The leader replaces the ticket in the arbiter, and commits nothing. Either node can still win.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
arbiter lost-reply n1
warned n1
crash n1
served
wins n2
reunite
lead n1
protected
# Now the follower is dead before the leader commits.
crash-at-renewal n2
served
wins n1
reunite
protected
