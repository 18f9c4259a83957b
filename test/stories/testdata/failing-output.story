# Only n1 can see that it cannot write a file, but every node lists the alarm.
empty
found n1
join n2 n3
settle
block-file n1
devices
alarms output_failing
mend
alarms
