package policy

import "port67/storage"

// Startup is a starting node's view of the members that can confirm that its disk has lost nothing (safety.md
// P15).
type Startup struct {
	Self storage.NodeID
	// Members are the other members as far as this node knows.
	Members []storage.NodeID
	// LogEnd is the end of this node's log, and Voters are the voters according to that log. A node that has
	// just joined knows no voters.
	LogEnd LogPosition
	Voters map[storage.NodeID]bool
	// Answered holds the members that have answered with a mark that is not ahead of this node.
	Answered map[storage.NodeID]bool
	// LatestEnd is the highest log end among the answers, and LatestVoters are the voters according to that
	// log.
	LatestEnd    LogPosition
	LatestVoters map[storage.NodeID]bool
	// Late is true if members that have not answered yet are probably dead.
	Late bool
}

// voters returns the voters according to the latest log that this node knows of. Otherwise a node that was
// down while members were replaced would wait for the removed members forever.
func (s Startup) voters() map[storage.NodeID]bool {
	if s.LatestEnd.Ahead(s.LogEnd) {
		return s.LatestVoters
	}
	return s.Voters
}

// Silent returns the members that have not answered. The node asks them until all have, even after Confirmed.
func (s Startup) Silent() (silent []storage.NodeID) {
	for _, id := range s.Members {
		if !s.Answered[id] {
			silent = append(silent, id)
		}
	}
	return silent
}

// Confirmed reports whether the node may vote and serve. All other voters must have answered or, if Late is
// set, enough of them to form a majority with this node. It does not wait for members without a vote, because
// its knowledge of them may be outdated. A node that knows no voters waits for all members, and the only
// voter gives them time to answer, because no other node can know that it is outdated.
func (s Startup) Confirmed() bool {
	voters := s.voters()
	known := map[storage.NodeID]bool{s.Self: true}
	answered, others := 0, 0
	for _, id := range s.Members {
		known[id] = true
		if len(voters) > 0 && !voters[id] {
			continue
		}
		others++
		if s.Answered[id] {
			answered++
		}
	}
	for id := range voters { //lint:sorted they are counted
		if !known[id] { // It cannot be asked, but its vote counts.
			others++
		}
	}
	if others == 0 {
		return s.Late || len(s.Silent()) == 0
	}
	return answered == others || s.Late && answered >= (others+1)/2
}
