package mesh

import (
	"maps"
	"slices"
	"time"

	"port67/storage"
)

const (
	// calmFor is the time for which a voter must outrank the leader if clients notice no difference. It is
	// also the pause after a handover. Each further handover doubles both, up to calmMax and pauseMax.
	calmFor  = 10 * time.Second
	calmMax  = 10 * time.Minute
	pauseMax = time.Minute
	// handOverMemory is the time after which a handover no longer counts.
	handOverMemory = 15 * time.Minute
)

// rank says how good a leader a voter is. The first element that differs decides.
type rank [6]int

// The elements of a rank. Clients notice a difference in those before notWitness.
const (
	hasMajority = iota // it exchanges calls with a majority of the voters
	answering          // the number of members that it reaches and that can answer clients, itself included
	speed              // 1 if it would commit much faster than the leader, -1 if much slower
	notWitness
	notDrained
	links // the number of members that it reaches
)

// rankOf returns the rank of a voter that exchanges calls with the members for which reaches is true.
func (m *Mesh) rankOf(id storage.NodeID, reaches func(storage.NodeID) bool) (r rank) {
	votes := 0
	for _, n := range m.local.Members {
		if n.ID == id {
			r[notWitness], r[notDrained] = oneIf(!n.Witness), oneIf(!n.Drained)
		}
		if n.ID == id || reaches(n.ID) {
			r[links]++
			r[answering] += oneIf(!n.Witness)
			votes += oneIf(m.local.Voters[n.ID])
		}
	}
	r[hasMajority] = oneIf(votes > len(m.local.Voters)/2)
	return r
}

// rankOfPeer returns the rank of another voter. entry is the time of this leader's entries, and stranded is
// true if this leader has no majority.
func (m *Mesh) rankOfPeer(id storage.NodeID, entry time.Duration, stranded bool, now time.Time) rank {
	v := m.peers[id].vitals
	r := m.rankOf(id, func(other storage.NodeID) bool {
		p := m.peers[other]
		switch {
		case slices.Contains(v.GetReaches(), string(other)):
			return true
		case p == nil:
			return false
		case v == nil: // A node of an earlier release reports nothing, so it is only a last resort.
			return stranded && p.answers(now)
		}
		return p.vitals == nil && p.linked(now) // Such a node calls only its leader.
	})
	switch would := micros(v.GetAsLeaderMicros()); {
	case entry > m.o.Slow && would > 0 && would < entry/muchSlower:
		r[speed] = 1
	case would > m.o.Slow && entry < would/muchSlower:
		r[speed] = -1
	}
	return r
}

// successor returns the voter that should take over from this leader, whose entries take the time entry. An
// equal rank never causes a handover, so the leadership rests while the faults stay the same. calm is true if
// clients notice no difference.
func (m *Mesh) successor(entry time.Duration, now time.Time) (best storage.NodeID, calm bool) {
	own := m.rankOf(m.o.Self, func(id storage.NodeID) bool {
		return m.peers[id] != nil && m.peers[id].linked(now)
	})
	top := own
	for _, id := range slices.Sorted(maps.Keys(m.peers)) {
		// The load would follow the leadership, and it makes calls fail.
		if m.local.Busy || !m.local.Voters[id] || m.local.Unfit[id] || !m.peers[id].answers(now) {
			continue
		}
		r := m.rankOfPeer(id, entry, own[hasMajority] == 0, now)
		if r[hasMajority] == 1 && slices.Compare(r[:], top[:]) > 0 {
			best, top = id, r
		}
	}
	j := &m.judge
	if calm = slices.Equal(top[:notWitness], own[:notWitness]); calm {
		j.outserved = now
	}
	if best == "" {
		j.outranked = now
	}
	if now.Sub(j.handedOver) > handOverMemory {
		j.handOvers = 0
	}
	// The difference must last, because the measurements of the other nodes arrive a second late. A line that
	// keeps failing leaves the leadership with the node that reaches both ends, for longer each time.
	since, needed := j.outserved, m.o.Patience+calmEvery
	if calm {
		since, needed = j.outranked, min(calmFor<<j.handOvers, calmMax)
	}
	if now.Sub(later(since, j.from)) < needed || now.Sub(j.handedOver) < min(calmFor<<j.handOvers/2, pauseMax) {
		return "", calm
	}
	return best, calm
}

func (j *judge) noteHandOver(now time.Time) {
	const doublingsMax = 6
	j.handedOver, j.handOvers = now, min(j.handOvers+1, doublingsMax)
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}
