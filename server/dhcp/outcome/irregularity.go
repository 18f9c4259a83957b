package outcome

import "fmt"

// Irregularity is a defect of a message that does not keep the message from being served. The zero value
// means no defect.
type Irregularity uint8

// The irregularities.
const (
	// ServerInDiscover is a server identifier in a DISCOVER, whose client has not chosen a server yet. The
	// identifier is ignored (V4-114).
	ServerInDiscover Irregularity = iota + 1
	// SourceNotCIAddr is a renewal or rebinding whose source address differs from ciaddr. ciaddr takes
	// precedence, because NAT and hosts with several addresses can cause the difference (V4-153).
	SourceNotCIAddr
	// BrokenRelayInfo is relay agent information that is truncated, or whose link or server is not an
	// address. The broken part is ignored (V4-016), but echoed like the rest (V4-055).
	BrokenRelayInfo
	// DistrustedRelayInfo is relay agent information from an untrusted sender. It is ignored (RFC 3046 §5).
	DistrustedRelayInfo
	// ClonedClient is a client identifier that alternates between hardware addresses (V4-085).
	ClonedClient
)

// irregularities holds the keyword of each Irregularity. It never changes.
var irregularities = [...]string{
	ServerInDiscover:    "server_in_discover",
	SourceNotCIAddr:     "source_not_ciaddr",
	BrokenRelayInfo:     "broken_relay_info",
	DistrustedRelayInfo: "distrusted_relay_info",
	ClonedClient:        "cloned_client",
}

// String returns the keyword of i, in snake case.
func (i Irregularity) String() string {
	if i == 0 || int(i) >= len(irregularities) {
		return fmt.Sprintf("irregularity_%d", uint8(i))
	}
	return irregularities[i]
}

// Irregularities returns all irregularities in order.
func Irregularities() []Irregularity {
	all := make([]Irregularity, 0, len(irregularities)-1)
	for i := range len(irregularities) - 1 {
		all = append(all, Irregularity(i+1))
	}
	return all
}
