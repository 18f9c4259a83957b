# The line is cut, and then flaps. One node wins, and the loser keeps renewing.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
tenant
wait 1s # The follower learns that the leases are committed.
cut n1
served
wins n1
unplug n1
renews
lacks-quorum n2
mend
settle
protected
cut n1
wait 2s
mend
wait 1s
cut n1
wait 3500ms
mend
wait 500ms
cut n1
wait 8s
mend
settle
protected
# Both ask at once.
arbiter hung n1 n2
cut n1
wait 6s
arbiter works n1 n2
served
wait 10s
mend
settle
protected
reuse
