# The power fails after the claim is stored, and before the log has changed. The command then has no effect.
rivals
found n1
join n2 n3
settle
tenant
crash n1 n2
wait 6s
slow-disk 400ms n3
ask-take-over n3
wait 100ms
crash n3
mend
start n1 n2 n3
settle
keeps-id n1 n2 n3
stays-open n3
renews
