package storage

// This file names the causes for which a node is drained (design/cluster.md#drains-and-removals).

// DrainCause determines what ends a drain. The numbers are stored.
type DrainCause uint8

const (
	// DrainByOperator is the cause of a drain that lasts until an operator ends it.
	DrainByOperator DrainCause = 0
	// DrainForStop is the cause of a drain that the node ends when it runs again.
	DrainForStop DrainCause = 1
	// DrainForRemoval is the cause of a drain that the leader ends by removing the node.
	DrainForRemoval DrainCause = 2
)

// DrainState is the drain of one node. Cause is zero if the node is not drained.
type DrainState struct {
	Drained bool
	Cause   DrainCause
}

// After returns the state after a command. A stop changes no other drain, and a second drain does not cancel
// a removal.
func (s DrainState) After(command DrainState) DrainState {
	switch {
	case s.Drained && s.Cause != DrainForStop && command.Cause == DrainForStop, s.Cause == DrainForRemoval &&
		command.Drained:
		return s
	case command.Drained:
		return command
	}
	return DrainState{}
}
