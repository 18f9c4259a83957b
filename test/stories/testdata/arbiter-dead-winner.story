# The winner dies, and a person takes over on the loser. A recovery protects the leases of the winner.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
cut n1
served
wins n1
tenant
wipe n1
quick-take-over n2
recovers n2
renews
reunite
served
protected
