# Nodes that start at the same moment must draw different election timeouts.
nodes 2, addresses 2, lease 90s, relays 0, chance 9325116
6m40.006s n2 crashes for 20s
6m40.006s follower crashes for 20s
7m30s     printer rebinds
