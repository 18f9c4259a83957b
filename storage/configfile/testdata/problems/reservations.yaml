reservation-identifiers: [hardware, duid, circuit-id, circuit-id]
classes:
  - {name: port, template: hex(relay.circuit_id)}
subnets:
  - prefix: 10.67.0.0/24
    reservations:
      - {hardware: ["02:67:00:00:00:01", "02:67:00:00:00:01"], address: 10.67.0.9}
      - {circuit-id: 00:0g}
      - {circuit-id: text:ge-1, hardware: 02:67:00:00:00:02}
      - {circuit-id: [01, 02], address: 10.67.0.10, rarp: on}
      - {circuit-id: "02"}
      - {remote-id: text:switch-7}
      - {class: ["port:1", known], circuit-id: "03"}
      - {class: prot}
      - {class: not-pxe}
      - {hardware: 02:67:00:00:00:03, address: 10.67.0.11, one-device: on}
      - {circuit-id: "04", one-device: on}
      - {duid: 00:01}
reservations:
  - {hardware: 02:67:00:00:00:01, address: 10.67.0.9}
  - {hardware: ["02:67:00:00:00:01", "02:67:00:00:00:05"], address: 10.69.0.1}
  - {hardware: 02:67:00:00:00:04, address: 10.67.0.255}

# problems:
# dhcp.yaml:1:37: reservation-identifiers[1]: "duid": use class, circuit-id, remote-id, relay-id, client-id or hardware
# dhcp.yaml:1:55: reservation-identifiers[3]: circuit-id is listed twice: remove one
# dhcp.yaml:7:9: subnets[0].reservations[0]: hardware 02:67:00:00:00:01 is listed twice: remove one
# dhcp.yaml:8:22: subnets[0].reservations[1].circuit-id: "00:0g" is not an option 82 value: use pairs of hex digits, such as 00:04:00:0a, or text:NAME
# dhcp.yaml:9:9: subnets[0].reservations[2]: a reservation is for either a device (hardware, client-id) or a place (circuit-id, remote-id, relay-id, class): use two reservations, or a class whose test checks both
# dhcp.yaml:10:59: subnets[0].reservations[3].rarp: RARP maps an Ethernet address to an IPv4 address: set both hardware and address, or remove rarp
# dhcp.yaml:11:9: subnets[0].reservations[4]: circuit-id 02 already has a reservation on this link: subnets[0].reservations[3]; a client can have only one
# dhcp.yaml:12:21: subnets[0].reservations[5].remote-id: is not in reservation-identifiers: add it there, otherwise no client matches
# dhcp.yaml:13:17: subnets[0].reservations[6].class: cannot be combined with circuit-id, remote-id or relay-id: check those values in the test of the class
# dhcp.yaml:13:17: subnets[0].reservations[6].class: is not in reservation-identifiers: add it there, otherwise no client matches
# dhcp.yaml:13:28: subnets[0].reservations[6].class[1]: known cannot be used here, because having a reservation is what makes a client known
# dhcp.yaml:14:17: subnets[0].reservations[7].class: unknown class prot: define it under classes, or use one of known, unknown, bootp, pxe, pxe-bios, pxe-uefi-ia32, pxe-uefi-x64, pxe-uefi-arm64, http-client, ipxe, random-mac
# dhcp.yaml:14:17: subnets[0].reservations[7].class: is not in reservation-identifiers: add it there, otherwise no client matches
# dhcp.yaml:15:17: subnets[0].reservations[8].class: not-pxe: a reservation cannot exclude a class
# dhcp.yaml:15:17: subnets[0].reservations[8].class: is not in reservation-identifiers: add it there, otherwise no client matches
# dhcp.yaml:16:72: subnets[0].reservations[9].one-device: applies only to the address of a place or class: set address and one of circuit-id, remote-id, relay-id or class, or remove one-device
# dhcp.yaml:17:40: subnets[0].reservations[10].one-device: applies only to the address of a place or class: set address and one of circuit-id, remote-id, relay-id or class, or remove one-device
# dhcp.yaml:18:16: subnets[0].reservations[11].duid: 2 octets: a DUID has 3 to 130, without the ff and the IAID that precede it in option 61
# dhcp.yaml:18:16: subnets[0].reservations[11].duid: client-id is not in reservation-identifiers: add it there, otherwise no client matches
# dhcp.yaml:20:44: reservations[0].address: 10.67.0.9 is already the address of subnets[0].reservations[0]: an address can be reserved only once
# dhcp.yaml:21:5: reservations[1]: hardware 02:67:00:00:00:01 already has a global reservation: reservations[0]; a client can have only one
# dhcp.yaml:21:69: reservations[1].address: 10.69.0.1 is not in any subnet: add its subnet, or correct the address
# dhcp.yaml:22:44: reservations[2].address: 10.67.0.255 is the network or broadcast address of 10.67.0.0/24
