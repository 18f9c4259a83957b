# A witness has a newer log than the other survivor, so it leads until that node votes again.
rivals
witness n3
found n1
join n2 n3 n4 n5
settle
crash n1
wait 5s
tenant
crash n2 n4 n5
start n1
take-over n1
renews
start n2 n4 n5
settle
wait 80s
served
