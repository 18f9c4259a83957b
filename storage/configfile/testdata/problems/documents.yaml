lease: {min: 1s}
---
lease: {min: 1s}

# problems:
# dhcp.yaml:3:6: a second YAML document begins here: a configuration must be a single document
