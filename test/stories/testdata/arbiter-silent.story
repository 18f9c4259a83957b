# A person takes over while the arbiter is silent. It returns for the other node, which no longer asks.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
arbiter down n1 n2
cut n1
wait 4s
try-take-over n1
recovers n1
arbiter works n2
lacks-quorum n2
reunite
served
protected
