# The leader removes its partner, which never learns that. The removed node must not take over.
delay 10ms
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
drain n2
wait 1s
ask-removal n2
cut-when-alone n1
lacks-quorum n2
served
mend
remove n2
settle
wipe n2
reunite
lead n1
protected
# The line is cut before the partner loses its vote.
begin-removal n2
cut n1
lacks-quorum n2
mend
remove n2
settle
served
