# The survivor restarts, and serves again.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
crash n1
served
wins n2
tenant
crash n2
start n2
served
renews
reunite
protected
