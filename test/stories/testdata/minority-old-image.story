# The survivor starts from an old image, twice. Each take-over begins a full recovery, above all lost indexes.
rivals
found n1
join n2 n3
settle
wait 2s
take-image n1
wait 30s
crash n1 n2 n3
boot-image n1
take-over n1
wait 80s
tenant
note-index n1
crash n1
boot-image n1
take-over n1
above n1
recovers n1
renews
wait 20s
start n2 n3
settle
# The marks that n2 and n3 had of n1 must not pass for a loss of data.
crash n1
start n1
settle
keeps-id n1
wait 60s
served
