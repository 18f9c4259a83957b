# An image from the time after a take-over boots when the cluster is whole again. It can elect itself.
found n1
join n2
settle
wait 3s
crash n1
take-over n2
wait 3s
take-image n2
start n1
settle
wait 5s
boot-image spare
wait 6s
newcomer
wipe spare
settle
