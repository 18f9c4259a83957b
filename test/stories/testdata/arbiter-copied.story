# One machine sees a copy of the arbiter. A minute later, the status says so, and only one node can win.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
arbiter copied n2
wait 62s
warned n2
cut n1
wins n1
lacks-quorum n2
