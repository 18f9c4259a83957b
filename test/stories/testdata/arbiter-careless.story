# The command of one node reports success for every swap. That node has noticed it, so it never wins.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
arbiter careless n2
warned n2
cut n1
wins n1
lacks-quorum n2
served
reunite
protected
