# The election of a take-over does not wait for the slow disk of the absent node.
use-arbiter
rivals
found n1
join n2
settle
lead n2
protected
slow-disk 1500ms n1
wait 1s
served
wins n2
