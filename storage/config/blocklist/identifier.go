package blocklist

import (
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"

	"port67/storage/config"
)

// prefixLenMax is the maximum number of octets of a vendor prefix: one less than an Ethernet address has.
const prefixLenMax = 5

// Identifier is a hardware address, a DUID or a vendor prefix, as raw octets. A vendor prefix stands for all
// hardware addresses that begin with it.
type Identifier struct {
	IsDUID   bool
	IsPrefix bool
	Value    string
}

// String returns id as dhcpctl block accepts it.
func (id Identifier) String() string {
	switch {
	case id.IsDUID:
		return "duid:" + hex.EncodeToString([]byte(id.Value))
	case id.IsPrefix:
		return config.FormatHardware([]byte(id.Value)) + ":*"
	}
	return config.FormatHardware([]byte(id.Value))
}

// OfCard returns the identifiers that match a hardware address: the address itself, and then its vendor
// prefixes, the longest first.
func OfCard(hardware string) []Identifier {
	ids := append(make([]Identifier, 0, 1+prefixLenMax), Identifier{Value: hardware})
	for n := min(len(hardware)-1, prefixLenMax); n > 0; n-- {
		ids = append(ids, Identifier{IsPrefix: true, Value: hardware[:n]})
	}
	return ids
}

// IsPattern reports whether text is meant as a vendor prefix, because it consists of hex digits,
// separators and at least one *.
func IsPattern(text string) bool {
	return strings.Contains(text, "*") && strings.Trim(text, "0123456789abcdefABCDEF:-. *") == ""
}

// prefixForm matches whole octets, followed by one * or by one for each missing octet.
var prefixForm = regexp.MustCompile(`^((?:[[:xdigit:]]{2}[-:. ]?)+)\*(?:[-:. ]?\*)*$`)

// ParsePrefix reads a vendor prefix such as b8:27:eb:*, B8-27-EB-*-*-* or B827EB*.
func ParsePrefix(text string) (Identifier, error) {
	if match := prefixForm.FindStringSubmatch(text); match != nil {
		if octets, err := config.ParseHardware(match[1]); err == nil && len(octets) <= prefixLenMax {
			return Identifier{IsPrefix: true, Value: string(octets)}, nil
		}
	}
	return Identifier{}, fmt.Errorf("%.80q is not a vendor prefix: write 1 to %d pairs of hex digits and a *, "+
		"as in b8:27:eb:*", text, prefixLenMax)
}

// comparison returns the part of a test that is true for id.
func (id Identifier) comparison() string {
	switch {
	case id.IsDUID:
		return "hex(pkt6.duid) == '" + hex.EncodeToString([]byte(id.Value)) + "'"
	case id.IsPrefix:
		return "pkt.hardware.startsWith('" + config.FormatHardware([]byte(id.Value)) + ":')"
	}
	return "pkt.hardware == '" + config.FormatHardware([]byte(id.Value)) + "'"
}

// identifierOf is the inverse of Identifier.comparison.
func identifierOf(comparison string) (Identifier, bool) {
	subject, rest, _ := strings.Cut(comparison, "'")
	digits, _, _ := strings.Cut(rest, "'")
	octets, err := hex.DecodeString(strings.ReplaceAll(digits, ":", ""))
	id := Identifier{
		IsDUID:   strings.HasPrefix(subject, "hex"),
		IsPrefix: subject == "pkt.hardware.startsWith(",
		Value:    string(octets),
	}
	hasLength := len(octets) > 0 && (!id.IsPrefix || len(octets) <= prefixLenMax)
	return id, err == nil && hasLength && id.comparison() == comparison
}
