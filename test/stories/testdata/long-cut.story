# The leader loses its peers for longer than a booking, first beside a majority, and then the majority dies
# after the lone node has heard it serve.
empty
office 270s
found n1
join n2 n3
settle
lead n1
regulars
wait 150s
isolate n1
wait 10s
visitors
wait 560s
mend
settle
lead n2
regulars
wait 150s
isolate n2
wait 10s
visitors
wait 30s
crash-others
wait 560s
mend
start n1 n3
settle
newcomer
