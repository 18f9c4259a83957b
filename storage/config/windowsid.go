package config

import "encoding/binary"

// WindowsIdentifier restores option 61 as the client sends it. Windows omits the first octet, the type, which
// is 1 before an Ethernet address and ff before the IAID and DUID that Linux clients send (RFC 4361 §6.1).
func WindowsIdentifier(shown []byte) ([]byte, bool) {
	switch {
	case len(shown) == 6:
		return append([]byte{1}, shown...), true
	case len(shown) > 4 && isDUID(shown[4:]):
		return append([]byte{0xff}, shown...), true
	}
	return nil, false
}

// isDUID reports whether b is a DUID-LLT, DUID-EN, DUID-LL or DUID-UUID (RFC 8415 §11, RFC 6355).
func isDUID(b []byte) bool {
	if len(b) < 4 {
		return false
	}
	ethernet := binary.BigEndian.Uint16(b[2:]) == 1
	switch binary.BigEndian.Uint16(b) {
	case 1:
		return len(b) == 14 && ethernet
	case 2:
		return len(b) > 6
	case 3:
		return len(b) == 10 && ethernet
	case 4:
		return len(b) == 18
	}
	return false
}
