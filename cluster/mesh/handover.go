package mesh

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"port67/cluster/policy/leadership"
	"port67/internal/ratelog"
	"port67/storage"
)

// handOver carries out a verdict against this leader.
func (m *Mesh) handOver(v leadership.Verdict) {
	to, err := m.o.HandOver(v.Reason, v.HandOver)
	because := "this node " + string(v.Reason)
	switch remedy := remedyFor(v.Reason); {
	case err != nil:
		if leftOut, due := m.warnings.Due(ratelog.Cause{Trouble: because}, time.Now()); due {
			m.o.Logger.Info("the leadership was not handed over", "although", because, "error", err,
				"left_out", leftOut)
		}
	case remedy == "":
		m.o.Logger.Info("another node takes over", "to", m.name(to), "because", because)
	default:
		m.o.Logger.Warn("another node takes over", "to", m.name(to), "because", because, "remedy", remedy)
	}
}

// remedyFor returns what an operator should do after a handover, or "" if clients noticed nothing.
func remedyFor(why leadership.Reason) string {
	switch why {
	case leadership.Troubled:
		return "dhcpctl cluster status names the cause"
	case leadership.DiskLow:
		return "free some space for the data folder, or enlarge its disk"
	case leadership.CutOff, leadership.Slow:
		return "check the disk and the network of this node"
	default:
		return ""
	}
}

// Successors returns the voters to which this leader can hand over when it is asked to, best first, and the
// reason that it gives.
func (m *Mesh) Successors() ([]storage.NodeID, leadership.Reason) {
	local := m.o.Local()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.complete(&local)
	return m.judge.Successors(&local.Facts), local.WhyAsked()
}

// Announce tells the possible successors why this leader goes, because this process may end before its next
// call. It waits only briefly, because the handover does not depend on it.
func (m *Mesh) Announce(why leadership.Reason, term uint64, to []storage.NodeID) {
	m.mu.Lock()
	m.judge.Leaves(why, term, time.Now())
	m.own = proto.CloneOf(m.own)
	m.own.Leaves, m.own.LeftTerm = proto.String(string(why)), term
	m.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), m.o.Slow/4)
	defer cancel()
	var calls sync.WaitGroup
	for _, id := range to {
		if !m.Heard(id).IsZero() {
			calls.Go(func() { m.exchange(ctx, id, 0) })
		}
	}
	calls.Wait()
}

// Because returns why this node became the leader of a term, such as "n1 is drained", or "" if it is unknown.
func (m *Mesh) Because(term uint64) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c := m.judge.Latest; c.Term == term && c.Reason != "" {
		return m.member(c.Former).Name + " " + string(c.Reason)
	}
	return ""
}
