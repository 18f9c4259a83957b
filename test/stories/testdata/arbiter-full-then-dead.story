# A full disk ends the process of its node at about the time at which that node loses its vote.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
fill-disk n2
wait 300ms
kill n2
wait 1s
served
reunite
lead n1
protected
fill-disk n2
wait 600ms
kill n2
wait 1s
served
reunite
lead n1
protected
fill-disk n2
wait 900ms
kill n2
wait 1s
served
reunite
lead n1
protected
fill-disk n2
wait 1200ms
kill n2
wait 1s
served
reunite
lead n1
protected
