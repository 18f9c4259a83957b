option-spaces:
  - name: acme
    enterprise: 0
    options:
      - {name: vlan, code: 1, type: uint16}
      - {name: inner, code: 2, space: acme-inner, colour: blue}
  - {name: acme-inner, end: maybe, options: [{name: label, code: 1, type: text}]}
option-definitions:
  - {name: zones, code: 225, type: [uint8, ipv4-address], fields: [zone, server], repeat: on}
  - {name: block, code: 226, space: acne}
min-reply-size: small
max-reply-size: 2000
options:
  vendor-encapsulated-options:
    acme:
      vlam: 67
  vivso-suboptions: {acme: {vlan: 70000}}
  cablelabs-client-configuration: {kerberos-realm: a..b}
  zones: [{zone: 1}]
  ipx-compatibility: hex:00
  v4-dnr: [{priority: 1, name: dns.example.org, addresses: 10.67.0.53, params: {alpn: dot, prt: 1}}]
  slp-directory-agent: {mandatory: on, agents: []}

# problems:
# dhcp.yaml:3:17: option-spaces[0].enterprise: "0" is not an enterprise number: use 1 to 4294967295
# dhcp.yaml:6:51: option-spaces[0].options[1]: unknown key "colour": use one of name, code, type, fields, repeat, space
# dhcp.yaml:7:29: option-spaces[1].end: "maybe" is neither on nor off
# dhcp.yaml:10:37: option-definitions[1].space: unknown space acne (did you mean acme?): use one of acme, acme-inner, pxe, cablelabs, ccc, ipxe, mos-addresses, mos-names, nwip, relay-agent, or define it in option-spaces
# dhcp.yaml:11:17: min-reply-size: "small" is not a size: use 328 to 1500 octets
# dhcp.yaml:12:17: max-reply-size: 2000: must be between 328 and 1500 octets
# dhcp.yaml:15:5: options.vendor-encapsulated-options: unknown sub-option vlam of acme (did you mean vlan?): define it, or use its code
# dhcp.yaml:17:21: options.vivso-suboptions: space acme has no enterprise number: give it one, or write the number here
# dhcp.yaml:18:35: options.cablelabs-client-configuration: kerberos-realm: "a..b" is not a domain name: a label must have 1 to 63 octets
# dhcp.yaml:19:10: options.zones: field server missing: expected {zone uint8, server ipv4-address} list
# dhcp.yaml:20:3: options: option ipx-compatibility was never used and its code was returned to IANA (RFC 3679 §2): to send it anyway, use the code 110 and a value as hex:…
# dhcp.yaml:21:11: options.v4-dnr: params: unknown parameter prt: use alpn, no-default-alpn, port, dohpath or keyNUMBER
# dhcp.yaml:22:24: options.slp-directory-agent: field agents: an empty list
