# Followers that see the leader's process end elect one of them without waiting for a timeout.
empty
found n1
join n2 n3
settle

lead n1
wait 2s
kill n1
replaced 100ms
elections 1
start n1
settle

# A silent machine gets the usual timeout, and its buckets do not wait for another one.
lead n2
wait 2s
crash n2
replaced 900ms
start n2
settle

# A firewall between the leader and one follower causes no election.
lead n3
wait 2s
reject n3 n1
wait 2s
elections 0
mend
settle

# Neither does the end of all connections, as at a change of the authority.
lead n3
wait 2s
drop-connections n3
wait 2s
elections 0

# A leader that only looks dead costs one election.
feign-death n3
wait 2s
elections 1
settle
newcomer
