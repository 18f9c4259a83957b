# A node that starts without its partner does not ask: neither the loser, nor a node after a power cut.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
cut n1
wins n1
kill n2
start n2
lacks-quorum n2
reunite
protected
wait 2s
crash n1 n2
start n2
lacks-quorum n2
# The node remembers that the ticket is committed, so a person who wins it does not wait.
quick-take-over n2
recovers n2
reunite
served
