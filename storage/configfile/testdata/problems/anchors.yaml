options: &o {log-servers: 10.0.0.1}
subnets:
  - prefix: 10.67.0.0/16
    options: *o
    server-name: !!str x

# problems:
# dhcp.yaml:1:10: options: anchors and aliases are not supported: write the value out, or set it once at an outer level so that the inner levels inherit it
# dhcp.yaml:4:14: subnets[0].options: anchors and aliases are not supported: write the value out, or set it once at an outer level so that the inner levels inherit it
# dhcp.yaml:5:18: subnets[0].server-name: tags are not supported: remove the tag
