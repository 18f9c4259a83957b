- a

# problems:
# dhcp.yaml:1:1: expected a mapping of keys and values, found a list
