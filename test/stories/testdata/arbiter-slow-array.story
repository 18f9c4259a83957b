# Both disks are on one slow array. Nobody takes over, neither at the beginning nor at the end of that.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
slow-disk 2s n1 n2
wait 40s
mend
wait 15s
no-take-over
served
slow-disk 8s n1 n2
wait 7s
mend
wait 15s
no-take-over
protected
