# The line of a pair breaks before a full node learns that it has lost its vote. A person takes over there.
empty # Clients would give a sign too.
found n1
join n2
settle
lead n1
fill-disk n2
cut-when-alone n1
lacks-quorum n2
crash n1
take-over n2
recovers n2
