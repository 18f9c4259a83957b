# A person wins the ticket before the other node asks, so that node does not take over.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
arbiter down n1
cut n1
quick-take-over n2
arbiter works n1
served
lacks-quorum n1
reunite
protected
