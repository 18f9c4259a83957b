reservation-sources:
  - {name: netbox, url: "https://ada:word@netbox.example.org/"}
  - {name: netbox, url: "netbox.example.org", every: 0s}
  - {every: 40d, max-removals: 10%}
# problems:
# dhcp.yaml:2:25: reservation-sources[0].url: the URL must not contain a user name or password: remove it, and run dhcpctl source key set NAME
# dhcp.yaml:3:12: reservation-sources[1].name: netbox is also the name of reservation-sources[0]: use a unique name
# dhcp.yaml:3:25: reservation-sources[1].url: the URL must begin with https:// or http://
# dhcp.yaml:3:54: reservation-sources[1].every: must not be zero: use at least 1s, or omit the key to get the default
# dhcp.yaml:4:5: reservation-sources[2].name: missing: add the name that dhcpctl source uses for this source
# dhcp.yaml:4:13: reservation-sources[2].every: 960h: must be at most 31d
# dhcp.yaml:4:32: reservation-sources[2].max-removals: "10%": must be a number from 0 to 1000000
