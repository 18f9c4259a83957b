# A node rejoins a minority, which then loses against the old majority. The winner does not know the new
# member, so that node has no quorum, refuses a take-over, and names the steps that make it a member again.
empty
found n1
join n2 n3 n4 n5
settle
crash n1 n2 n3 n4
take-over n5
confirm n5
start n4
wait 15s
rejoined n4
cut n1 n2 n3
unplug n1 n2 n3
start n1 n2 n3
wait 5s
reconnect
wait 15s
rejoined n5
lacks-quorum n4
refuses n4
follow-advice n4
settle
