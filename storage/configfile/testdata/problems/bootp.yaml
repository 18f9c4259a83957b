bootp:
  dynamic: perhaps
  lease: 23h
  files:
    "": /boot/nothing
    unix: [a, b]
subnets:
  - prefix: 10.67.0.0/24
    bootp: on
    pools:
      - range: 10.67.0.10-10.67.0.20
        bootp: {lease: 1w, strict-file: on}

# problems:
# dhcp.yaml:2:12: bootp.dynamic: "perhaps" is neither on nor off
# dhcp.yaml:3:10: bootp.lease: 23h: must be at least 1d, because a BOOTP client does not know that its lease ends and keeps using the address
# dhcp.yaml:5:5: bootp.files[0]: "": "/boot/nothing": both a name and a path are required
# dhcp.yaml:6:11: bootp.files.unix: expected one value, found a list
# dhcp.yaml:9:12: subnets[0].bootp: expected a mapping of keys and values, found a single value
# dhcp.yaml:12:28: subnets[0].pools[0].bootp: unknown key "strict-file" (did you mean strict-files?)
