# The minute for asking begins at the last contact with the partner, not at the loss of the quorum.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
slow-disk 2s n1 n2
wait 90s
crash n2
slow-disk 0s n1
wait 5s
served
wins n1
