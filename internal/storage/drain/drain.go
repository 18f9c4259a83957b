// Package drain names the causes for which a node is drained (design/cluster.md#drains-and-removals).
//
// This package is pure.
package drain

// Cause determines what ends a drain. The numbers are stored.
type Cause uint8

const (
	// Operator is the cause of a drain that lasts until an operator ends it.
	Operator Cause = 0
	// Stop is the cause of a drain that the node ends when it runs again.
	Stop Cause = 1
	// Removal is the cause of a drain that the leader ends by removing the node.
	Removal Cause = 2
)

// State is the drain of one node. Cause is zero if the node is not drained.
type State struct {
	Drained bool
	Cause   Cause
}

// After returns the state after a command. A stop changes no other drain, and a second drain does not cancel
// a removal.
func (s State) After(command State) State {
	switch {
	case s.Drained && s.Cause != Stop && command.Cause == Stop, s.Cause == Removal && command.Drained:
		return s
	case command.Drained:
		return command
	}
	return State{}
}
