# A node that is cut off must stop renewing before the majority gives the address to another client.
# This story fails with the planted bug "a cut-off node renews for ever".
nodes 3, addresses 2, lease 60s, relays 0, chance 8
10s       pc1 boots
39s       follower is cut off with pc1 and router1 for 7m24s
2m50s     pc3 boots
3m30s     pc4 boots
