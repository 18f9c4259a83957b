package outcome

// Limit identifies the rate limit that dropped a message. It is used as a metric label.
type Limit uint8

// The limits, in the order in which they are checked.
const (
	LimitClient Limit = iota + 1
	LimitCircuit
	LimitRelay
	LimitInterface
	LimitStranger
	LimitsEnd // one more than the last
)

// String returns the keyword of l.
func (l Limit) String() string {
	return [...]string{"", "client", "circuit", "relay", "interface", "stranger"}[l]
}

// Setting returns the key of l in the configuration.
func (l Limit) Setting() string {
	return "limits." + [...]string{
		"", "per-client", "discover-per-circuit", "discover-per-relay", "discover-per-interface", "strangers",
	}[l]
}

// Limits returns all limits in their order.
func Limits() []Limit {
	return []Limit{LimitClient, LimitCircuit, LimitRelay, LimitInterface, LimitStranger}
}
