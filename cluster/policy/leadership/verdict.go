package leadership

import (
	"time"

	"port67/storage"
)

// Reason says why a leader goes, in words that follow its name.
type Reason string

// The reasons for a change of leader.
const (
	Troubled     Reason = "cannot serve clients"
	DiskLow      Reason = "has a nearly full disk"
	CutOff       Reason = "reaches too few nodes"
	Slow         Reason = "commits much more slowly than another node would"
	Witness      Reason = "is a witness"
	Drained      Reason = "is drained"
	LessLinked   Reason = "reaches fewer members than another node"
	Rejected     Reason = "commits no commands for a majority"
	Asked        Reason = "was asked to hand over"
	Draining     Reason = "was drained, or is stopping"
	Unresponsive Reason = "is not responding"
	NoQuorum     Reason = "led until the quorum was lost"
)

// Verdict says what a node must do now.
type Verdict struct {
	// Reject is the leader whose Raft calls this node begins to refuse.
	Reject storage.NodeID
	// HandOver lists the nodes that may take over from this leader, best first.
	HandOver []storage.NodeID
	Reason   Reason // for Reject or HandOver
	// Stand is true if this node must begin an election now, because its leader's process has ended.
	Stand bool
	// Succeeded says whom this node has just replaced as leader, if the reason is known.
	Succeeded Change

	Probe  bool // propose a command without effect, to measure the commit path
	Urgent bool // tell the other members now
	Tell   Vitals
	// Silence is the time by which the leader may be silent for longer than usual, and Ballot the time that an
	// election of this node may take.
	Silence, Ballot time.Duration
}

// Change is the reason why a leader has gone, and the term of its successor.
type Change struct {
	Former storage.NodeID
	Reason Reason
	Term   uint64
}

// Judge holds the history on which one node's verdicts depend.
type Judge struct {
	// Patience is the time without a result after which a follower wants another leader. Slow is the duration
	// of an entry or a sync that clients notice.
	Patience, Slow time.Duration
	// Latest is the last value of Verdict.Succeeded that had a reason.
	Latest Change

	last time.Time // the previous verdict
	// from is the start of the time that counts against the leader: its election, the end of the last
	// rejection, or the end of a pause of this process.
	from   time.Time
	leader storage.NodeID // the last that was known
	term   uint64
	probed time.Time
	// apart is the time for which this node could call no majority, since it last had a working leader.
	apart time.Duration

	asFollower
	asLeader
}

// Decide judges the leader. A node calls it several times per second.
func (j *Judge) Decide(f *Facts) (v Verdict) {
	leads, allowance := f.Leader == f.Self, f.Allowance()
	if leads {
		v.Succeeded = j.succeeded(f)
	} else { // No other leader would be faster than the disks of its majority.
		v.Ballot, v.Silence = f.ballot(j.leader), f.starved()
		allowance += v.Ballot/2 + v.Silence
	}
	doubts := f.Commits.Failing > j.Patience/4+allowance
	j.observe(f, doubts)
	stalled := !leads && j.stalled(f, allowance)
	if leads {
		v.HandOver, v.Reason = j.handOver(f)
	} else if j.outranked, j.outserved = f.Now, f.Now; stalled {
		v.Reject, v.Reason = j.reject(f)
	}
	vacancy := j.vacancy(f)
	vacant := vacancy != Vacancy{}
	v.Stand = vacant && f.stands(vacancy)
	v.Probe, v.Urgent = j.probes(f), doubts || stalled || vacant
	v.Tell = j.vitals(f, doubts, stalled)
	v.Tell.Vacancy = vacancy
	return v
}

// Allowance returns the time that the leader's current entries need on the slowest supported link.
func (f *Facts) Allowance() time.Duration {
	if f.Leader == f.Self {
		return f.Sending
	}
	return f.member(f.Leader).last().Sending
}

// succeeded returns why this node leads, if it has just learned that. Raft elects only after a silence, or
// when the leader asks for it, and a leader tells its successor why it asks. That message may
// arrive late, or come from a node that has led too briefly to be seen.
func (j *Judge) succeeded(f *Facts) Change {
	c, rejected := Change{Term: f.Term}, j.accused == j.leader && f.Now.Sub(j.rejectedUntil) < Lasting
	for m := range f.others {
		said := m.within(Lasting, f.Now)
		if said.Leaves != "" && said.LeftTerm+1 == f.Term {
			c.Former, c.Reason = m.ID, said.Leaves
		}
		rejected = rejected || said.Rejected == j.leader
	}
	switch said := f.member(j.leader).Said; {
	case c.Reason != "", j.leader == "", j.leader == f.Self, j.wasPaused(f):
	case j.apart > j.Patience/4: // Then every leader would seem to have failed.
		c.Former, c.Reason = j.leader, NoQuorum
	case rejected:
		c.Former, c.Reason = j.leader, Rejected
	case said != nil && (said.Leaves == "" || said.LeftTerm < j.term):
		c.Former, c.Reason = j.leader, Unresponsive
	}
	if c.Reason == "" || c == j.Latest {
		return Change{}
	}
	j.Latest = c
	return c
}

// wasPaused reports whether the previous verdict is so long ago that this process was paused, or was applying
// a large entry, as the leader is.
func (j *Judge) wasPaused(f *Facts) bool { return f.Now.Sub(j.last) > j.Patience*3/4 }

// observe updates the history. It gives a leader its full time again after each change.
func (j *Judge) observe(f *Facts, doubts bool) {
	passed := f.Now.Sub(j.last)
	if !f.callsMajority() && !j.wasPaused(f) {
		j.apart += passed
	} else if f.Leader != "" && !doubts {
		j.apart = 0
	}
	switch {
	case j.wasPaused(f), f.Leader != "" && f.Leader != j.leader:
		j.from, j.doubted = f.Now, 0
	case f.Leader == "":
	case f.Term != j.term:
		j.from = f.Now
	case doubts && !f.Busy && f.Now.Sub(j.from) > j.Patience/4:
		j.doubted = min(j.doubted+passed, j.patience()+j.Patience/4)
	default:
		j.doubted = max(0, j.doubted-passed/4)
	}
	if j.last = f.Now; f.Leader != "" {
		j.leader, j.term = f.Leader, f.Term
	}
	if j.rejecting && !f.Now.Before(j.rejectedUntil) {
		j.rejecting, j.from, j.doubted = false, f.Now, 0
		j.struck, j.strikes = f.Now, min(j.strikes+1, strikesMax)
	}
	if f.Commits.Result.After(j.struck) {
		j.strikes = 0
	}
}

// probes reports whether the commit path has to be measured. An idle node has no results, so it measures as
// soon as any node suspects a fault.
func (j *Judge) probes(f *Facts) bool {
	suspects := f.Commits.Slowest > j.Slow || j.strikes > 0
	for m := range f.others {
		suspects = suspects || f.Leader != f.Self && m.within(Fresh, f.Now).Doubts
	}
	due := f.Commits.Waiting > j.Patience/4 ||
		suspects && f.Now.Sub(later(j.probed, f.Commits.Result)) >= CalmEvery
	if due {
		j.probed = f.Now
	}
	return due
}

// vitals returns what this node tells the other members.
func (j *Judge) vitals(f *Facts, doubts, stalled bool) Vitals {
	v := Vitals{
		Leader: f.Leader, Doubts: doubts, Stalled: stalled,
		Sync: f.Commits.Sync, AsLeader: j.entryAsLeader(f), Sending: f.Sending,
	}
	if j.rejecting {
		v.Rejected = j.accused
	}
	if f.Now.Sub(j.left) < Lasting {
		v.Leaves, v.LeftTerm = j.leaves, j.leftTerm
	}
	for m := range f.others {
		if m.Settled(f.Now) && f.Now.Sub(m.Heard()) < Fresh {
			v.Running = append(v.Running, m.ID)
		}
		if m.Settled(f.Now) && m.linked(f.Now) {
			v.Reaches = append(v.Reaches, m.ID)
		}
	}
	return v
}
