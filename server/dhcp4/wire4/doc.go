// Package wire4 converts between the octets of a BOOTP or DHCPv4 message and the types of package dhcp4
// (RFC 951, RFC 2131 §2, RFC 2132, RFC 3396). It is lenient in what it accepts, because real clients are
// careless, and strict in what it sends, because real clients are fragile.
//
// Read parse.go, then encode.go. This file has the layout of the fixed header. request.go builds the messages
// of clients that do not really send them, for explanations and rehearsals.
//
// # The boot file option
//
// Intel's PXE 2.1 and some UEFI firmware read option 67 up to a NUL and ignore its length. A NUL inside the
// option violates RFC 2132 §2, and other clients include it in the name. A Pad option after option 67 serves
// both groups. However, older clients of Zephyr, U-Boot and the Raspberry Pi 4 misparse everything after a
// Pad.
//
// So option 67 is the last option except for option 82, and a Pad follows it. This departs from the client's
// requested order (RFC 2132 §9.8). Option 66 needs no Pad, because firmware uses siaddr. Sending option 67
// only on request, as Kea does, would break firmware that reads nothing else.
//
// This package is a codec.
package wire4

// Offsets in the fixed header of a message, in octets (RFC 2131 §2).
const (
	opAt     = 0
	hTypeAt  = 1
	hLenAt   = 2
	hopsAt   = 3
	xidAt    = 4
	secsAt   = 8
	flagsAt  = 10
	ciAddrAt = 12
	yiAddrAt = 16
	siAddrAt = 20
	giAddrAt = 24
	chAddrAt = 28
	snameAt  = 44
	fileAt   = 108
	vendAt   = 236 // the options, starting with the magic cookie

	headerLen = vendAt
	cookieLen = 4
	snameLen  = fileAt - snameAt
	fileLen   = vendAt - fileAt
	vendLen   = 64 // in BOOTP (RFC 951 §3)
)

// The values of op.
const (
	bootRequest = 1
	bootReply   = 2
)

// magicCookie precedes the options of a message (RFC 2131 §3).
const magicCookie = "\x63\x82\x53\x63"

// The bits of option 52, which mark the fields that carry options instead of a name (RFC 2132 §9.3).
const (
	overloadFile  = 1
	overloadSName = 2
)
