event-receivers:
  - {name: ipam, url: "https://ipam.example.org/hook?from=dhcp", events: [lease, leases]}
  - {name: ipam, syslog: "udp://[2001:db8::514]:10514"}
  - {url: "https://user:word@ipam.example.org/"}
  - {name: a b, url: "ipam.example.org"}
  - {name: cloud, url: "http://169.254.169.254/latest"}
  - {name: cloud6, url: "http://[::ffff:169.254.169.254]/"}
  - {name: both, url: "https://ipam.example.org", syslog: "tls://siem.example.org"}
  - {name: none}
  - {name: swapped, url: "tls://siem.example.org", subnets: [10.67.0.0]}
  - {name: port, syslog: "tcp://siem.example.org:0", secret: x}
  - {name: bracket, syslog: "tcp://[siem]:601"}
# problems:
# dhcp.yaml:2:82: event-receivers[0].events[1]: "leases": use lease, renewal, import, reservation, node, config or alarm (did you mean lease?)
# dhcp.yaml:3:12: event-receivers[1].name: ipam is also the name of event-receivers[0]: use a unique name
# dhcp.yaml:4:5: event-receivers[2].name: missing: add the name that dhcpctl receiver uses for this receiver
# dhcp.yaml:4:11: event-receivers[2].url: the URL must not contain a user name or password: remove it, and run dhcpctl receiver key set NAME --authorization FILE
# dhcp.yaml:5:12: event-receivers[3].name: "a b": must be letters, digits, hyphens, underscores and dots
# dhcp.yaml:5:22: event-receivers[3].url: the URL does not begin with https:// or, for syslog, with tls://, tcp:// or udp://
# dhcp.yaml:6:24: event-receivers[4].url: 169.254.169.254 is a link-local or cloud metadata address, to which nodes do not connect: use another address
# dhcp.yaml:7:25: event-receivers[5].url: 169.254.169.254 is a link-local or cloud metadata address, to which nodes do not connect: use another address
# dhcp.yaml:8:59: event-receivers[6].syslog: cannot be combined with url: define two receivers
# dhcp.yaml:9:5: event-receivers[7]: neither url nor syslog is set: add a destination, such as url: https://ipam.example.org/dhcp
# dhcp.yaml:10:26: event-receivers[8].url: the URL must begin with https:// or http://
# dhcp.yaml:10:62: event-receivers[8].subnets[0]: "10.67.0.0" is not an IPv4 prefix: use a value such as 10.67.0.0/16
# dhcp.yaml:11:54: event-receivers[9]: unknown key "secret": use one of name, url, syslog, format, events, subnets
# dhcp.yaml:12:29: event-receivers[10].syslog: the text after :// is not a host: use an address, or a name such as ipam.example.org
