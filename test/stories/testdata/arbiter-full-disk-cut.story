# The line breaks before a full node learns that it has lost its vote. A person takes over there.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
fill-disk n2
cut-when-alone n1
served
lacks-quorum n2
crash n1
take-over n2
recovers n2
