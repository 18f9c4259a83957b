package main

import (
	"encoding/binary"
	"fmt"
	"slices"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// arguments returns perfdhcp's arguments: those in wanted, and those for clients that no earlier run has
// used. DHCPv6 clients are routers that each request an address and a prefix, behind a relay agent at the
// host's address.
func (b *testbed) arguments(wanted ...string) []string {
	runs++
	args := []string{"-b", fmt.Sprintf("mac=02:%02x:00:00:00:00", runs%256)} // DUIDs are derived from it.
	if b.six {
		args = append(args, "-6", "-e", "address-and-prefix", "-A", "1", "-l", b.addr.String())
	} else {
		args = append(args, "-4")
	}
	return slices.Concat(args, []string{"-g", "single"}, wanted, b.target)
}

// runs counts the runs of perfdhcp, so that every run has clients of its own.
var runs int

// messageRole is the role of a message in an exchange.
type messageRole int

const (
	nothing  messageRole = iota
	asks                 // DISCOVER, REQUEST, SOLICIT
	offers               // OFFER, ADVERTISE
	confirms             // ACK, REPLY
	refuses              // NAK, or a REPLY without an address
)

// format describes a protocol for sampling.
type format struct {
	filter []bpf.Instruction
	size   int // the captured length of each message, including the IP and UDP headers
	client int // offset of the last four octets of the identifier in a message of a client
	read   func(b []byte) (xid uint32, is messageRole)
}

// formatOf returns the format of DHCPv4, or of DHCPv6 behind a relay agent. Its filter passes one exchange
// in sixteen if sparse is true, and otherwise all.
func formatOf(six, sparse bool) format {
	var mask uint32
	if sparse {
		mask = 15
	}
	if six {
		return format{filter6(mask << 1), size6, size6 - 4, read6}
	}
	return format{filter4(mask), size4, atDHCP + 28 + 2, read4}
}

// Offsets in a packet, from the start of the IP header.
const (
	atDHCP  = 20 + 8 // after the IPv4 and UDP headers
	size4   = atDHCP + atOptions + 3
	atRelay = 40 + 8 // after the IPv6 and UDP headers
	// atRelayed is the offset of the client's message in a relay message: after 34 octets and the header of
	// option 9 (RFC 9915 §9). perfdhcp's relay agents send no other option, and so get none back.
	atRelayed = atRelay + 34 + 4
	size6     = atRelayed + 4 + 4 + 14 // The first option of perfdhcp is a DUID of 14 octets.
)

func read4(b []byte) (xid uint32, is messageRole) {
	xid = binary.BigEndian.Uint32(b[atDHCP+4:])
	switch {
	case b[atDHCP+atOptions] != 53:
	case b[atDHCP] == 1: // BOOTREQUEST
		return xid, asks
	case b[atDHCP+atOptions+2] == 2:
		return xid, offers
	case b[atDHCP+atOptions+2] == 5:
		return xid, confirms
	}
	return xid, nothing
}

func read6(b []byte) (xid uint32, is messageRole) {
	xid = binary.BigEndian.Uint32(b[atRelayed:]) & 0xffffff
	switch {
	case b[atRelay] == 12: // RELAY-FORW
		return xid, asks
	case b[atRelayed] == 2:
		return xid, offers
	case b[atRelayed] == 7:
		return xid, confirms
	}
	return xid, nothing
}

// filter4 passes UDP datagrams over IPv4 from or to port 67 whose transaction id has none of the bits of
// mask.
func filter4(mask uint32) []bpf.Instruction {
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: 9, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: unix.IPPROTO_UDP, SkipTrue: 8},
		bpf.LoadMemShift{Off: 0}, // the length of the IP header
		bpf.LoadIndirect{Off: 0, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: 67, SkipTrue: 2},
		bpf.LoadIndirect{Off: 2, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: 67, SkipTrue: 3},
		bpf.LoadIndirect{Off: 8 + 4, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpBitsSet, Val: mask, SkipTrue: 1},
		bpf.RetConstant{Val: size4},
		bpf.RetConstant{Val: 0},
	}
}

// filter6 is like filter4, but for IPv6 and port 547, which a relay agent uses in both directions. The last
// bit of the transaction ID may be set, because perfdhcp increments the ID for each SOLICIT and each REQUEST,
// which often alternate.
func filter6(mask uint32) []bpf.Instruction {
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: 0, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: 6 << 4, SkipTrue: 6},
		bpf.LoadAbsolute{Off: 6, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: unix.IPPROTO_UDP, SkipTrue: 4},
		bpf.LoadAbsolute{Off: 40 + 2, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: 547, SkipTrue: 2},
		bpf.LoadAbsolute{Off: atRelayed, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpBitsNotSet, Val: mask, SkipTrue: 1},
		bpf.RetConstant{Val: 0},
		bpf.RetConstant{Val: size6},
	}
}
