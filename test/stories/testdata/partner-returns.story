# Both machines lose power, one takes over, and the other returns intact. The pools must open.
found n1
join n2
settle
wait 2s
crash n1 n2
start n1
take-over n1
wait 4s
start n2
settle
newcomer
