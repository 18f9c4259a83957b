# A leader that has just been cut off still makes offers, so the restarted node can see a client accept one.
# That sign must not keep the pools closed after the leader is back. It depends on timing, so it is repeated.
delay 2ms
found n1
join n2
settle
lead n2
wait 4s
cut n2
crash n1
start n1
take-over n1
mend
settle
newcomer
lead n2
wait 4s
cut n2
crash n1
start n1
take-over n1
mend
settle
newcomer
lead n2
wait 4s
cut n2
crash n1
start n1
take-over n1
mend
settle
newcomer
lead n2
wait 4s
cut n2
crash n1
start n1
take-over n1
mend
settle
newcomer
