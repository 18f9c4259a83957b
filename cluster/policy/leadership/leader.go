package leadership

import (
	"cmp"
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
	doublingsMax   = 6
	// diskPause is the time after which a leader tries a handover for lack of disk space again.
	diskPause = 30 * time.Second
	// muchSlower is the factor by which a leader must be slower than a follower would be.
	muchSlower = 5
	// ledMemory is the time for which a former leader claims to be no faster than it was. So if all nodes
	// are slow leaders for a cause that no node measures, each of them is tried once.
	ledMemory = 10 * time.Minute
)

// asLeader is the part of a Judge that decides about handovers.
type asLeader struct {
	entry   time.Duration // the time of an entry when this node last led
	entryAt time.Time

	// outranked is the time since which another voter would be a better leader, and outserved the time since
	// which clients would notice the difference.
	outranked, outserved time.Time
	handedOver           time.Time // the last handover to a better leader
	handOvers            int       // in a row, each within handOverMemory of the one before

	leaves   Reason // of the last handover of any kind, which began at left
	left     time.Time
	leftTerm uint64
}

// rank says how good a leader a voter is. The first element that differs decides.
type rank [8]int

// The elements of a rank. A difference before hasMajority causes a handover at once. Clients notice a
// difference before notWitness.
const (
	serves = iota
	hasRoom
	hasMajority // it exchanges calls with a majority of the voters
	answering   // the number of members that it reaches and that can answer clients, itself included
	speed       // 1 if it would commit much faster than the leader, -1 if much slower
	notWitness
	notDrained
	links // the number of members that it reaches
)

// lacks returns the first element in which r differs from better, and the reason that it gives.
func (r rank) lacks(better rank) (element int, why Reason) {
	for element < links && r[element] == better[element] {
		element++
	}
	return element, [...]Reason{Troubled, DiskLow, CutOff, CutOff, Slow, Witness, Drained, LessLinked}[element]
}

// handOver returns the voters that should take over from this leader, best first. An equal rank never causes
// a handover, so the leadership rests while the faults stay the same.
func (j *Judge) handOver(f *Facts) ([]storage.NodeID, Reason) {
	if j.entry, j.entryAt = f.Commits.Entry, f.Now; j.entry < 2*f.Commits.Sync {
		j.entry = 0 // The disk explains the time, and is still measured when this node follows.
	}
	self := f.member(f.Self)
	if self.Troubled {
		return j.Successors(f), Troubled
	}
	if tried := j.leaves == DiskLow && j.leftTerm == f.Term; self.DiskLow &&
		(!tried || f.Now.Sub(j.left) > diskPause) {
		if roomy := slices.DeleteFunc(j.Successors(f), func(id storage.NodeID) bool {
			m := f.member(id)
			return m.Troubled || m.DiskLow || !m.Answers(f.Now)
		}); len(roomy) > 0 {
			return roomy, DiskLow
		}
	}
	if best, why := j.better(f); best != "" {
		return []storage.NodeID{best}, why
	}
	return nil, ""
}

// Successors returns the other voters, best first, for a leader that must go now. The
// measurements of a node need some seconds after its start, so here they count less than the roles.
func (j *Judge) Successors(f *Facts) (all []storage.NodeID) {
	ranks := map[storage.NodeID][]int{}
	for m := range f.others {
		if r := j.rankOf(f, m); m.Voter {
			all = append(all, m.ID)
			ranks[m.ID] = slices.Concat(r[:hasMajority], r[notWitness:links], r[hasMajority:notWitness], r[links:])
		}
	}
	slices.SortFunc(all, func(a, b storage.NodeID) int {
		return cmp.Or(slices.Compare(ranks[b], ranks[a]), cmp.Compare(f.member(b).Applied, f.member(a).Applied),
			cmp.Compare(a, b))
	})
	return all
}

// better returns a voter that has outranked this leader for long enough, if there is one.
func (j *Judge) better(f *Facts) (best storage.NodeID, why Reason) {
	own := f.rank(f.member(f.Self), func(m *Member) bool { return m.linked(f.Now) })
	top := own
	for m := range f.others {
		// If the cluster is busy, the load would follow the leadership, and it makes calls fail.
		if f.Busy || !m.Voter || m.Troubled || m.DiskLow || !m.Answers(f.Now) {
			continue
		}
		r := j.rankOf(f, m)
		if order := slices.Compare(r[:], top[:]); r[hasMajority] == 1 && (order > 0 || order == 0 && m.ID < best) {
			best, top = m.ID, r
		}
	}
	element, why := own.lacks(top)
	if best == "" {
		j.outranked = f.Now
	}
	if f.Now.Sub(j.handedOver) > handOverMemory {
		j.handOvers = 0
	}
	// The difference must last, because the measurements of the other nodes arrive a second late. A line that
	// keeps failing leaves the leadership with the node that reaches both ends, for longer each time.
	since, needed := j.outserved, j.Patience+CalmEvery
	if element >= notWitness {
		j.outserved, since, needed = f.Now, j.outranked, min(calmFor<<j.handOvers, calmMax)
	}
	if element < hasMajority || f.Now.Sub(later(since, j.from)) < needed ||
		f.Now.Sub(j.handedOver) < min(calmFor<<j.handOvers/2, pauseMax) {
		return "", ""
	}
	return best, why
}

// Leaves records that the leader of a term begins a handover.
func (j *Judge) Leaves(why Reason, term uint64, now time.Time) {
	switch j.leaves, j.leftTerm, j.left = why, term, now; why {
	case Troubled, DiskLow, Asked, Draining:
	default:
		j.handedOver, j.handOvers = now, min(j.handOvers+1, doublingsMax)
	}
}

// rank returns the rank of a voter that exchanges calls with the members for which reaches is true.
func (f *Facts) rank(voter *Member, reaches func(*Member) bool) (r rank) {
	r[serves], r[hasRoom] = oneIf(!voter.Troubled), oneIf(!voter.DiskLow)
	r[notWitness], r[notDrained] = oneIf(!voter.Witness), oneIf(!voter.Drained)
	linked := func(m *Member) bool { return m == voter || reaches(m) }
	for i := range f.Members {
		if m := &f.Members[i]; linked(m) {
			r[links]++
			r[answering] += oneIf(!m.Witness)
		}
	}
	r[hasMajority] = oneIf(f.isMajority(linked))
	return r
}

// WhyAsked returns the reason of a handover on request. A node that stops drains itself first.
func (f *Facts) WhyAsked() Reason {
	if self := f.member(f.Self); self.Drained && !self.Witness {
		return Draining
	}
	return Asked
}

// rankOf returns the rank of another voter.
func (j *Judge) rankOf(f *Facts, voter *Member) rank {
	said := voter.last()
	r := f.rank(voter, func(m *Member) bool { return slices.Contains(said.Reaches, m.ID) })
	switch entry, would := f.Commits.Entry, said.AsLeader; {
	case entry > j.Slow && would > 0 && would < entry/muchSlower:
		r[speed] = 1
	case would > j.Slow && entry < would/muchSlower:
		r[speed] = -1
	}
	return r
}

// entryAsLeader estimates the time of an entry if this node led: its own sync, and in parallel the round
// trips and syncs of the fastest majority. It returns 0 if this node cannot call a majority.
func (j *Judge) entryAsLeader(f *Facts) time.Duration {
	var acks []time.Duration
	for m := range f.others {
		if m.Voter && f.Now.Sub(m.Called) < Fresh {
			acks = append(acks, m.RoundTrip+m.last().Sync)
		}
	}
	needed, own := f.majority()-1, f.Commits.Sync
	if needed == 0 || len(acks) < needed {
		return 0
	}
	slices.Sort(acks)
	if f.Now.Sub(j.entryAt) < ledMemory {
		own = max(own, j.entry)
	}
	return max(own, acks[needed-1])
}
