# Only one node reaches the arbiter. That node wins, although the leader asks first.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
arbiter down n1
cut n1
served
wins n2
arbiter works n1
lacks-quorum n1
reunite
lead n2
protected
arbiter empty n2
cut n1
served
wins n1
lacks-quorum n2
reunite
protected
