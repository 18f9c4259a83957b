# What others call so has another name here.
subnets:
  - subnet: 10.67.0.0/24
    range: 10.67.0.100-10.67.0.199
    option-routers: 10.67.0.1
    default-lease-time: 600
  - prefix: 10.68.0.0/24
    reservations:
      - {mac: "02:67:00:00:00:01", ip: 10.68.0.20}
options: {ntp: 10.67.0.9}

# problems:
# dhcp.yaml:3:5: subnets[0]: unknown key "subnet": use prefix instead
# dhcp.yaml:4:5: subnets[0]: unknown key "range": use pools instead
# dhcp.yaml:5:5: subnets[0]: unknown key "option-routers": use options instead
# dhcp.yaml:6:5: subnets[0]: unknown key "default-lease-time": use lease instead
# dhcp.yaml:9:10: subnets[1].reservations[0]: unknown key "mac": use hardware instead
# dhcp.yaml:9:36: subnets[1].reservations[0]: unknown key "ip": use address instead
# dhcp.yaml:10:11: options: unknown option ntp (did you mean ntp-servers?): use its IANA name or its code
