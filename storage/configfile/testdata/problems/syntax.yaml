subnets:
  - prefix: 10.67.0.0/16
   pools: []

# problems:
# dhcp.yaml:3:4: not valid YAML: value is not allowed in this context: check the indentation, colons and quotes here
