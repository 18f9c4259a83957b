# All nodes lose each other, so the followers find the leader absent. If one of them wins after the repair, it must
# not take the buckets of the former leader. The winner varies, so the story tries it three times.
empty
found n1
join n2 n3
settle

lead n1
wait 2s
cut n1
cut n2
wait 10s
mend
keeps-buckets n1
settle

lead n1
wait 2s
cut n1
cut n2
wait 10.4s
mend
keeps-buckets n1
settle

lead n1
wait 2s
cut n1
cut n2
wait 10.8s
mend
keeps-buckets n1
settle
