# A node takes over from a partner with a slow disk, which gets its vote back only after the repair.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
slow-disk 2s n2
wait 5s
served
wins n1
votes-alone n1
served
reunite
lead n1
protected
slow-disk 2s n1
wait 10s
served
wins n2
votes-alone n2
reunite
protected
