# The cut ends just after a take-over, so a heartbeat of the old term still arrives. n2 has nothing newer, and
# must continue. The order of the packets varies, so the story tries it four times.
delay 500µs
found n1
join n2
settle

wait 2.05s
cut n2
take-over n1
wait 109ms
mend
settle

wait 2.15s
cut n2
take-over n1
wait 50ms
mend
settle

wait 2.2s
cut n2
take-over n1
wait 50ms
mend
settle

wait 2.05s
cut n2
take-over n1
wait 50ms
mend
settle
newcomer
