# The winner stalls until a newer ticket is stored, which the other node wins. The old win is void.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
stall n2
arbiter down n1
cut n1
wait 7s
arbiter works n1
mend
settle
lead n1
wait 12s
cut n1
served
wins n1
wake n2
lacks-quorum n2
reunite
protected
