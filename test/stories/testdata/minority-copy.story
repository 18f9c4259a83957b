# The image of one of three nodes takes over in a drill, and then gets a network. Nothing changes.
found n1
join n2 n3
settle
wait 2s
take-image n3
cut spare
boot-image spare
take-over spare
wait 10s
mend
wait 15s
settle
keeps-id n1 n2 n3
stays-open n1
newcomer
# The copy must not replace the real node while that node is down either.
crash n3
wait 15s
start n3
settle
keeps-id n3
