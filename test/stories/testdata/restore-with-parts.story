# After the backup, a subnet is added to a part. It inherits the part's lease time, which is far longer than that
# of the main text. The restored cluster knows neither the subnet nor its leases, but must wait for them,
# although the subnet comes back with a short lease time.
empty
found n1
join n2 n3
settle
apply main.yaml
apply empty.yaml
wait 1s
back-up n2
apply filled.yaml
devices
wait 3s
crash n1 n2 n3
wipe n1 n2 n3
restore n1
wait 1s
apply short.yaml
devices
wait 8m
newcomer
-- main.yaml --
lease: {min: 10s, default: 10s, max: 10s}
booking: {grace: 10s + 1%, pause: 1s}
subnets: [{prefix: 10.3.0.0/24}]
-- empty.yaml --
part: racks
lease: {default: 2m, max: 2m}
-- filled.yaml --
part: racks
lease: {default: 2m, max: 2m}
subnets: [{prefix: 10.2.0.0/24, allocation: lowest, pools: [10.2.0.10-10.2.0.40]}]
-- short.yaml --
part: racks
subnets: [{prefix: 10.2.0.0/24, allocation: lowest, pools: [10.2.0.10-10.2.0.40]}]
