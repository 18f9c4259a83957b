package storage

import "maps"

// The log stores the cause of each drain, so that a crash leaves nothing half done. The cause decides when
// the drain ends:
//
//   - A clean stop: the node runs again and has a quorum. A stop does not change a drain with another cause.
//   - "node drain", also while the node is stopped: an operator runs "node undrain".
//   - "cluster remove": the leader has removed the node from Raft's configuration, and has marked its record
//     as removed.
//
// A missing entry in Raft's configuration would not prove a removal, because a node that joins or is replaced
// also lacks that entry for a moment.

func (s *State) drainNode(c DrainNode) Result {
	i, known := s.findNode(c.ID)
	if !known || s.nodes[i].Removed {
		return refuse(NoSuchNode, "no member has the ID "+string(c.ID))
	}
	before := DrainState{Drained: s.nodes[i].Drained, Cause: s.drainCauses[c.ID]}
	after := before.After(DrainState{Drained: c.Drained, Cause: c.Cause})
	s.nodes[i].Drained = after.Drained || s.nodes[i].Witness
	s.setDrainCause(c.ID, after.Cause)
	s.settled.changed()
	return Result{}
}

// setDrainCause replaces the map, because copies of the state share it.
func (s *State) setDrainCause(id NodeID, cause DrainCause) {
	if s.drainCauses[id] == cause {
		return
	}
	causes := map[NodeID]DrainCause{}
	maps.Copy(causes, s.drainCauses)
	causes[id] = cause
	s.drainCauses = causes
}

// DrainCause returns why a member is drained, or zero if it is not drained. A removed member keeps its cause.
func (v View) DrainCause(id NodeID) DrainCause { return v.s.drainCauses[id] }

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
