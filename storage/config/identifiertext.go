package config

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"

	"port67/storage/lease"
	"port67/storage/option"
)

// Each parser in this file also reads the forms in which the product prints that identifier.

// ParseHardware reads a hardware address: pairs of hex digits, optionally separated by colons or hyphens, or
// Cisco's three groups. The word "ethernet" (as in dhcpd files) or the type octet 01 (as in client
// identifiers) may precede it, and so may hw:1: (as in client keys).
func ParseHardware(s string) ([]byte, error) {
	const ethernet, octets = 1, 6
	word := strings.TrimPrefix(strings.ToLower(strings.TrimSpace(s)), "ethernet ")
	b, err := option.ParseHex(strings.ReplaceAll(strings.TrimPrefix(word, "hw:1:"), ".", ""))
	if err != nil || len(b) == 0 {
		return nil, fmt.Errorf("%q is not a hardware address: use the form 02:67:00:00:00:01", s)
	}
	if len(b) == 1+octets && b[0] == ethernet {
		b = b[1:]
	}
	return b, nil
}

// ethernetLen is the length of an Ethernet address.
const ethernetLen = 6

// ParseCard reads the hardware address that names a device: an Ethernet address, or the GUID of an InfiniBand
// port. A GUID may be written as ibstat prints it, or as the whole address that ip link prints.
func ParseCard(s string) ([]byte, error) {
	b, err := parseAnyCard(s)
	if err != nil || len(b) != ethernetLen && len(b) != lease.GUIDLen {
		return nil, fmt.Errorf("%q is not a hardware address: use the form 02:67:00:00:00:01", s)
	}
	return b, nil
}

// parseAnyCard is ParseCard for an address of any length.
func parseAnyCard(s string) ([]byte, error) {
	b, err := ParseHardware(strings.TrimPrefix(s, "hw:32:"))
	// An InfiniBand address has flags, a queue pair and a subnet prefix in fe80::/9 before the GUID.
	if len(b) == lease.InfiniBandLen && b[4] == 0xfe && b[5] >= 0x80 {
		return b[len(b)-lease.GUIDLen:], nil
	}
	// Some IPv6 addresses, such as 2001:1db8::1234:5678, have as many digits as a GUID.
	if len(b) == lease.GUIDLen && strings.Contains(s, "::") {
		return nil, fmt.Errorf("%q is an IPv6 address, not a hardware address", s)
	}
	return b, err
}

// ParseGUID is ParseCard for a GUID only.
func ParseGUID(s string) (guid []byte, ok bool) {
	b, _ := ParseCard(s)
	return b, len(b) == lease.GUIDLen
}

// ParseAddress reads an IP address in a place that also accepts a hardware address. A GUID with colons has
// the syntax of an IPv6 address, but that address would be in the reserved prefix ::/8.
func ParseAddress(s string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(s)
	if err != nil {
		return a, false
	}
	if a.Is6() && a.As16()[0] == 0 {
		if _, isGUID := ParseGUID(s); isGUID {
			return netip.Addr{}, false
		}
	}
	return a, true
}

// ParseDUID reads a DUID: pairs of hex digits with an optional prefix hex:. A value that looks like a
// hardware address would match no client, so it is refused unless it has the prefix. The key of a client,
// such as duid:0003…/na:1, stands for its DUID.
func ParseDUID(s string) ([]byte, error) {
	if k, err := lease.ParseKey(s); err == nil && k.DUID() != "" {
		return []byte(k.DUID()), nil
	}
	digits, sure := strings.CutPrefix(s, "hex:")
	b, err := option.ParseHex(digits)
	switch {
	case err != nil || len(b) == 0:
		return nil, fmt.Errorf("%q is not a DUID: use pairs of hex digits, such as "+
			"00:03:00:01:02:67:00:00:00:01", s)
	case !sure && likeHardware(b):
		return nil, fmt.Errorf("%q is a hardware address, not a DUID: use the key hardware, or put hex: before "+
			"the value if the client really has this DUID", s)
	}
	return b, nil
}

// formatDUID formats a DUID in the syntax of ParseDUID.
func formatDUID(b []byte) string {
	if likeHardware(b) {
		return "hex:" + hex.EncodeToString(b)
	}
	return hex.EncodeToString(b)
}

// likeHardware reports whether a DUID has the length of an Ethernet address and none of the four defined DUID
// types (RFC 9915 §11).
func likeHardware(duid []byte) bool {
	return len(duid) == 6 && (duid[0] != 0 || duid[1] == 0 || duid[1] > 4)
}

// ParseRelayValue reads a sub-option of option 82: pairs of hex digits with an optional prefix hex:, or
// text:NAME. A name that does not resemble hex digits, such as ge-0/0/1, needs no prefix.
func ParseRelayValue(s string) ([]byte, error) {
	if name, ok := strings.CutPrefix(s, "text:"); ok && name != "" {
		return []byte(name), nil
	}
	b, err := option.ParseHex(strings.TrimPrefix(s, "hex:"))
	switch {
	case err == nil && len(b) > 0:
		return b, nil
	case isBareName(s):
		return []byte(s), nil
	}
	return nil, fmt.Errorf("%q is not an option 82 value: use pairs of hex digits, such as 00:04:00:0a, or "+
		"text:NAME", s)
}

// isBareName reports whether s cannot be hex digits with a typing mistake. The console has the same rule in
// relayValue.
func isBareName(s string) bool {
	others := 0
	for _, r := range s {
		if !strings.ContainsRune("0123456789abcdefABCDEF:-. ", r) {
			others++
		}
	}
	prefixed := strings.HasPrefix(s, "text:") || strings.HasPrefix(s, "hex:") || strings.HasPrefix(s, "0x")
	return (others > 1 || strings.Contains(s, "/")) && !prefixed && isPrintable(s) && s == strings.TrimSpace(s)
}

// FormatRelayValue returns a circuit ID or remote ID of the API, which is text or hex:…, in a form that
// ParseRelayValue reads as the same octets.
func FormatRelayValue(shown string) string {
	if shown == "" || strings.HasPrefix(shown, "hex:") || isBareName(shown) {
		return shown
	}
	return "text:" + shown
}

// ParseClientID reads option 61: pairs of hex digits, including the type octet, with an optional prefix hex:
// or id:; or text:NAME for a name after a type octet of zero (RFC 2132 §9.14).
func ParseClientID(s string) ([]byte, error) {
	if name, ok := strings.CutPrefix(s, "text:"); ok {
		return append([]byte{0}, name...), nil
	}
	if _, isGUID := ParseGUID(s); strings.HasPrefix(s, "hw:") && !strings.HasPrefix(s, "hw:1:") && !isGUID {
		return nil, fmt.Errorf("%q is not an Ethernet address, and the client sends no identifier: define a "+
			"class that tests pkt.hardware, and reserve the address for that class", s)
	}
	if strings.HasPrefix(s, "hw:") {
		return nil, fmt.Errorf("%q is the hardware address of a client without an identifier: "+
			"give it as hardware", s)
	}
	b, err := option.ParseHex(strings.TrimPrefix(strings.TrimPrefix(s, "id:"), "hex:"))
	if err != nil || len(b) == 0 {
		return nil, fmt.Errorf("%q is not a client identifier: use pairs of hex digits with the type octet "+
			"first, such as 01:02:67:00:00:00:01, or text:NAME", s)
	}
	return b, nil
}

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
