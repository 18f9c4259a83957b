# The survivor dies before its partner votes again. The partner only renews.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
crash n2
served
wins n1
start n2
wait 2s
tenant
wait 200ms
crash n1
renews
lacks-quorum n2
reunite
served
