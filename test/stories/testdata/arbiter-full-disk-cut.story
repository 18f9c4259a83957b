# The line breaks before a full node learns that it has lost its vote. That node cannot win.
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
reunite
lead n1
protected
# The same without an answer of the arbiter.
arbiter down n1
fill-disk n2
cut-when-alone n1
served
lacks-quorum n2
