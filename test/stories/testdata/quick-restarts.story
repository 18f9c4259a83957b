# A node stops again while it ends the drain of its last stop. It must not stay drained.
delay 4ms
found n1
join n2 n3
settle
stop n2
start n2
wait 20ms
stop n2
start n2
wait 32ms
stop n2
start n2
wait 44ms
stop n2
start n2
wait 56ms
stop n2
start n2
wait 68ms
stop n2
start n2
wait 80ms
stop n2
start n2
wait 92ms
stop n2
start n2
wait 104ms
stop n2
start n2
wait 116ms
stop n2
start n2
wait 128ms
settle
