# The node of a pair that stopped first takes over. The other node returns with a newer configuration.
empty
found n1
join n2
settle
stop n1
wait 5s
apply new.yaml
stop n2
wait 5s
start n1
wait 5s
ask-take-over n1
wait 5s
withholds n1
open-pools n1
start n2
settle
rejoined n2
stays-open n1
alarms changes_set_aside no_margin
-- new.yaml --
subnets:
  - {prefix: 10.2.0.0/24, pools: [10.2.0.10-10.2.0.200]}
