# The line is cut at several steps of a clean stop. The stopping node never takes over.
delay 10ms
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
arbiter down n1
stop n2
cut n1
lacks-quorum n2
reunite
lead n1
protected
arbiter down n2
stop n1
wait 30ms
cut n1
lacks-quorum n1
reunite
lead n1
protected
arbiter down n2
stop n1
wait 300ms
cut n1
lacks-quorum n1
reunite
lead n1
protected
stop n2
cut-when-alone n1
served
lacks-quorum n2
start n2
lacks-quorum n2
reunite
protected
