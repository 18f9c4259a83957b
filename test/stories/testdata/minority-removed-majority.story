# The operator removes a majority that is only cut off. A recovery covers its leases when it has stopped.
empty
found n1
join n2 n3
settle
lead n1
newcomer
cut n3
take-over n3
open-pools n3
remove n1 n2
wait 10s
stays-open n3
mend
wait 5s
recovers n3
