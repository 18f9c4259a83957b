package mesh

import (
	"cmp"
	"slices"
	"time"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

const (
	// fresh is the age up to which a member's measurements count in a judgement.
	fresh = calmEvery * 3 / 2
	// strikesMax limits the doubling of the patience to about a minute.
	strikesMax = 5
	// muchSlower is the factor by which a leader must be slower than a follower would be.
	muchSlower = 5
	// ledMemory is the time for which a former leader claims to be no faster than it was. So if all nodes
	// are slow leaders for a cause that no node measures, each of them is tried once.
	ledMemory = 10 * time.Minute
)

// judge holds the history on which verdicts depend.
type judge struct {
	last time.Time // the previous round
	// from is the start of the time that counts against the leader: its election, the end of the last
	// rejection, or the end of a pause of this process.
	from   time.Time
	leader storage.NodeID
	term   uint64
	// doubted is the time with doubts about this leader, minus a quarter of the time without. It exposes a
	// leader that fails often, but never for long.
	doubted time.Duration

	rejected      storage.NodeID
	rejectedUntil time.Time
	// strikes counts the rejections since the last result of a proposal. Each doubles the patience, because
	// another leader has evidently not helped.
	strikes int
	struck  time.Time

	probed  time.Time
	entry   time.Duration // the time of an entry when this node last led
	entryAt time.Time

	// outranked is the time since which another voter would be a better leader, and outserved the time since
	// which clients would notice the difference.
	outranked, outserved time.Time
	handedOver           time.Time
	handOvers            int // in a row, each within handOverMemory of the one before
}

// verdict is the result of a round.
type verdict struct {
	reject   storage.NodeID // the leader that this node has just begun to refuse
	handOver storage.NodeID // the node that should take over from this leader
	calm     bool           // clients would not notice that it does
	entry    time.Duration  // the usual time of this leader's entries
	ballot   time.Duration  // the time that an election of this node may take
	silence  time.Duration  // how much longer than usual the leader may be silent
	probe    bool           // the commit path has to be measured
	urgent   bool           // the other members need this node's measurements now
}

// decide judges the leader, and updates the measurements that this node publishes.
func (m *Mesh) decide(now time.Time) (v verdict) {
	j, leads, sending := &m.judge, m.local.Leader == m.o.Self, m.local.Sending
	if p := m.peers[m.local.Leader]; p != nil {
		sending = micros(p.vitals.GetSendingMicros())
	}
	r := m.o.Gauge.read(now, leads, sending)
	if m.local.Writing > calmEvery { // A write that hangs is never measured.
		r.sync = max(r.sync, m.local.Writing)
	}
	if !leads { // No other leader would be faster than the disks of its majority.
		v.ballot, v.silence = m.ballot(now), m.starved()
		sending += v.ballot/2 + v.silence
	}
	doubts := r.failing > m.o.Patience/4+sending
	j.observe(m.local, r, doubts, now, m.o.Patience)
	stalled := !leads && max(min(r.failing, now.Sub(j.from))-sending, j.doubted) >= m.o.Patience<<j.strikes
	if stalled && j.rejected == "" {
		if v.reject = m.accused(now); v.reject != "" {
			j.rejected, j.rejectedUntil = v.reject, now.Add(m.o.Patience)
		}
	}
	if leads {
		if j.entry, j.entryAt = r.entry, now; r.entry < 2*r.sync {
			j.entry = 0 // The disk explains the time, and is still measured when this node follows.
		}
		v.handOver, v.calm = m.successor(r.entry, now)
		v.entry = r.entry
	} else {
		j.outranked, j.outserved = now, now
	}
	// An idle node has no results, so it measures as soon as any node suspects a fault.
	suspects := r.slowest > m.o.Slow || j.strikes > 0
	for _, p := range m.peers {
		suspects = suspects || !leads && p.vitals.GetDoubts() && now.Sub(p.heard()) < fresh
	}
	v.probe = r.waiting > m.o.Patience/4 || suspects && now.Sub(later(j.probed, r.result)) >= calmEvery
	if v.urgent = doubts || stalled; v.probe {
		j.probed = now
	}
	m.own = &peerv1.Vitals{
		Leader: string(m.local.Leader), Doubts: doubts, Stalled: stalled, Rejected: string(j.rejected),
		SyncMicros: r.sync.Microseconds(), AsLeaderMicros: m.asLeader(r.sync, now).Microseconds(),
		SendingMicros: m.local.Sending.Microseconds(), Faults: m.faults(now), Standing: m.local.Standing,
		Claim: m.local.Standing.GetClaim(),
	}
	m.own.Running, m.own.Reaches = m.contacts(now)
	return v
}

// observe gives a leader its full time again after each change. A gap between two rounds means that this
// process was paused, or was applying a large entry, as the leader is.
func (j *judge) observe(local Local, r reading, doubts bool, now time.Time, patience time.Duration) {
	passed := now.Sub(j.last)
	switch j.last = now; {
	case passed > patience*3/4, local.Leader != "" && local.Leader != j.leader:
		j.from, j.doubted = now, 0
	case local.Leader == "":
	case local.Term != j.term:
		j.from = now
	case doubts && !local.Busy && now.Sub(j.from) > patience/4:
		j.doubted = min(j.doubted+passed, patience<<j.strikes+patience/4)
	default:
		j.doubted = max(0, j.doubted-passed/4)
	}
	if local.Leader != "" {
		j.leader, j.term = local.Leader, local.Term
	}
	if j.rejected != "" && !now.Before(j.rejectedUntil) {
		j.rejected, j.from, j.doubted = "", now, 0
		j.struck, j.strikes = now, min(j.strikes+1, strikesMax)
	}
	if r.result.After(j.struck) {
		j.strikes = 0
	}
}

// accused returns the leader that this stalled node must reject, if any. A rejection helps only if the
// stalled voters are a majority, and can call each other to elect one of them. A node that sees such a
// majority decides for the others.
func (m *Mesh) accused(now time.Time) storage.NodeID {
	leader := m.local.Leader
	for _, p := range m.peers { // The leader's calls may not reach this node.
		if v := p.vitals; leader == "" && v.GetStalled() && now.Sub(p.heard()) < fresh {
			leader = storage.NodeID(cmp.Or(v.GetRejected(), v.GetLeader()))
		}
	}
	if leader == m.o.Self || !m.local.Voters[m.o.Self] {
		return ""
	}
	agreed := 1
	for id, p := range m.peers {
		v := p.vitals
		switch {
		case id == leader || !m.local.Voters[id] || now.Sub(p.called) > fresh || now.Sub(p.calledBy) > fresh:
		case v.GetRejected() == string(leader):
			return leader
		case v.GetStalled() && (v.GetLeader() == "" || v.GetLeader() == string(leader)):
			agreed++
		}
	}
	if agreed > len(m.local.Voters)/2 {
		return leader
	}
	return ""
}

// asLeader estimates the time of an entry if this node led: its own sync, and in parallel the round trips
// and syncs of the fastest majority. It returns 0 if this node cannot call a majority. The disk of a node of
// an earlier release is assumed to be fast.
func (m *Mesh) asLeader(sync time.Duration, now time.Time) time.Duration {
	var acks []time.Duration
	for id, p := range m.peers {
		if m.local.Voters[id] && now.Sub(p.called) < fresh {
			acks = append(acks, p.roundTrips.median()+micros(p.vitals.GetSyncMicros()))
		}
	}
	needed := len(m.local.Voters) / 2
	if needed == 0 || len(acks) < needed {
		return 0
	}
	slices.Sort(acks)
	if now.Sub(m.judge.entryAt) < ledMemory {
		sync = max(sync, m.judge.entry)
	}
	return max(sync, acks[needed-1])
}

func micros(n int64) time.Duration { return time.Duration(n) * time.Microsecond }
