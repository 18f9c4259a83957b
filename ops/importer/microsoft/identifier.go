package microsoft

import (
	"encoding/hex"
	"strings"
)

// octetsOf parses octets such as 02-67-00-00-00-01 or 0x0267, with any of the common separators.
func octetsOf(text string) ([]byte, bool) {
	text = strings.TrimPrefix(strings.ToLower(text), "0x")
	octets, err := hex.DecodeString(strings.NewReplacer("-", "", ":", "", " ", "", ".", "").Replace(text))
	return octets, err == nil && len(octets) > 0 && len(octets) <= 254
}

// unknownType is the reason for an identifier whose first octet cannot be determined.
const unknownType = "type unknown: Windows omits the first octet of every identifier, and this " +
	"identifier is neither an Ethernet address nor an IAID with a DUID"
