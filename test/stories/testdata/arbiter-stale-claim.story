# The log grows while the winner stalls. A claim with its old position would stop the other node.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
stall-late n1
cut n1
wait 7s
mend
settle
lead n1
served
cut n1
wait 7s
wake n1
served
reunite
protected
