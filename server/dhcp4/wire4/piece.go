package wire4

import (
	"encoding/binary"

	"port67/storage/option/opt4"
)

// cutter returns the length of the next piece of an option's value. The piece starts at the offset at, and
// has at most room octets. The result is 0 if no piece can be placed in so little room.
type cutter func(code uint8, value []byte, at, room int) int

// anywhere is the cutter that fills each piece.
func anywhere(_ uint8, value []byte, at, room int) int { return min(len(value)-at, room, pieceMax) }

// betweenRecords is the cutter that ends each piece with a whole record. RFC 3396 §7 allows a cut anywhere,
// but some clients, such as systemd-networkd, read each piece alone. Only a record that is longer than a
// piece is cut.
func betweenRecords(code uint8, value []byte, at, room int) int {
	most := anywhere(code, value, at, room)
	if at+most == len(value) {
		return most
	}
	for begin := 0; ; {
		n := recordLen(code, value[begin:])
		switch {
		case begin+n <= at+most:
			begin += n
		case begin > at:
			return begin - at
		case begin < at || n > pieceMax:
			return most
		default:
			return 0
		}
	}
}

// recordLen returns the length of the first record in rest, which is not empty. It is 1 if the option has no
// records, or if this one is malformed.
func recordLen(code uint8, rest []byte) (n int) {
	after := func(head int) int { // a head whose last octet is the length of the data
		if len(rest) < head {
			return 1
		}
		return head + int(rest[head-1])
	}
	switch code {
	case opt4.Routes, opt4.MSRoutes:
		n = 1 + (int(rest[0])+7)/8 + 4
	case opt4.VendorOptions, opt4.RelayInfo:
		n = after(2)
	case opt4.UserClass:
		n = after(1)
	case opt4.EnterpriseClasses, opt4.EnterpriseOptions:
		n = after(5)
	case opt4.BootstrapURIs, opt4.Resolvers:
		if len(rest) >= 2 {
			n = 2 + int(binary.BigEndian.Uint16(rest))
		}
	case opt4.SearchList, opt4.ControllerNames, opt4.ServiceDomains:
		n = nameLen(rest)
	default:
		// The length of a list of numbers, addresses or pairs of addresses is a multiple of their size.
		for n = 8; len(rest)%n != 0; {
			n /= 2
		}
	}
	if n == 0 || n > len(rest) {
		return 1
	}
	return n
}

// nameLen returns the length of the domain name at the start of b. A name ends with the root label or with a
// pointer (RFC 1035 §4.1.4).
func nameLen(b []byte) (n int) {
	const pointer = 0xc0
	for ; n < len(b) && b[n] != 0; n += 1 + int(b[n]) {
		if b[n] >= pointer {
			return n + 2
		}
	}
	return n + 1
}

// optionLen returns the size of an option, including the headers of all its pieces.
func optionLen(code uint8, value []byte) int {
	if len(value) <= pieceMax {
		return 2 + len(value)
	}
	size := len(value)
	for at := 0; at < len(value); size += 2 {
		at += betweenRecords(code, value, at, pieceMax)
	}
	return size
}

// appendOption appends an option, in as many pieces as it needs (RFC 3396 §5).
func appendOption(buf []byte, code uint8, value []byte) []byte {
	at := 0
	for len(value)-at > pieceMax {
		n := betweenRecords(code, value, at, pieceMax)
		buf = append(append(buf, code, uint8(n)), value[at:at+n]...)
		at += n
	}
	return append(append(buf, code, uint8(len(value)-at)), value[at:]...)
}
