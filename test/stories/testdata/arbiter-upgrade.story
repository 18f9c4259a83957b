# An arbiter decides only after finalize. The line is cut while the upgrade restarts a node.
level 10
use-arbiter
rivals
found n1
join n2
settle
lead n1
upgrade
stop n2
reunite
stop n1
cut n1
lacks-quorum n1
reunite
crash n1
lacks-quorum n2
reunite
no-take-over
finalize
protected
crash n1
served
wins n2
