# A copy has stopped, but stays switched on while the real machines lose power.
level 6
found n1
join n2
settle
wait 3s
take-image n2
cut spare
boot-image spare
take-over spare
wait 3s
mend
wait 5s
crash n1 n2
start n1
wait 6s
start n2
settle
newcomer
