package leadership

import (
	"slices"
	"time"

	"port67/storage"
)

const (
	// voteSyncs is the number of syncs that a vote costs, on the candidate and again on the voter. It includes
	// a write that is already running.
	voteSyncs = 8
	// The timeouts allow for syncs from syncMin. A node with a write of more than syncMax stays silent anyway.
	syncMin, syncMax = 15 * time.Millisecond, time.Second
	// busySlack allows for a garbage collection under a tight limit of processor time.
	busySlack = 2 * time.Second
)

// SlackFor returns how much longer than usual a node with such syncs may take to answer a Raft call.
func SlackFor(sync time.Duration) time.Duration {
	if sync < syncMin {
		return 0
	}
	return voteSyncs * min(sync, syncMax)
}

// Slack returns how much longer than usual another member may take to answer a Raft call.
func (f *Facts) Slack(c *Contact, now time.Time) time.Duration {
	if now.Sub(c.Heard()) >= Lasting {
		return 0
	}
	return SlackFor(c.last().Sync) + f.starved()
}

// starved returns how much longer any node may be silent because the cluster is short of processor time. A
// leader that is silent for longer no longer counts as busy. An absent leader gets no extra time, because a
// lack of processor time does not explain its absence.
func (f *Facts) starved() time.Duration {
	if f.Busy && !f.leaderAbsent() {
		return busySlack
	}
	return 0
}

// ballot returns the time that this node needs to be elected by the fastest majority. The last leader does
// not count, because it would be absent.
func (f *Facts) ballot(lastLeader storage.NodeID) time.Duration {
	var syncs []time.Duration
	for m := range f.others {
		if m.Voter && m.ID != lastLeader && f.Now.Sub(m.Heard()) < Lasting {
			syncs = append(syncs, m.last().Sync)
		}
	}
	slices.Sort(syncs)
	own, needed := SlackFor(f.Commits.Sync), min(f.majority()-1, len(syncs))
	if needed == 0 {
		return own
	}
	return own + SlackFor(syncs[needed-1])
}
