package storage

import (
	"maps"
)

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
