package mesh

import (
	"context"
	"net"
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

func slackFor(sync time.Duration) time.Duration {
	if sync < syncMin {
		return 0
	}
	return voteSyncs * min(sync, syncMax)
}

// starved returns how much longer any node may be silent because the cluster is short of processor time. A
// leader that is silent for longer no longer counts as busy, so it is replaced about as soon as ever.
func (m *Mesh) starved() time.Duration {
	if m.local.Busy {
		return busySlack
	}
	return 0
}

// Slack returns how much longer than usual a member, or this node, may take to answer a Raft call.
func (m *Mesh) Slack(id storage.NodeID) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if id == m.o.Self {
		return slackFor(micros(m.own.GetSyncMicros()))
	}
	if p := m.peers[id]; p != nil && time.Since(p.heard()) < lasting {
		return slackFor(micros(p.vitals.GetSyncMicros())) + m.starved()
	}
	return 0
}

// ballot returns the time that this node needs to be elected by the fastest majority. The last leader does
// not count, because it would be absent.
func (m *Mesh) ballot(now time.Time) time.Duration {
	var syncs []time.Duration
	for id, p := range m.peers {
		if m.local.Voters[id] && id != m.judge.leader && now.Sub(p.heard()) < lasting {
			syncs = append(syncs, micros(p.vitals.GetSyncMicros()))
		}
	}
	slices.Sort(syncs)
	own, needed := slackFor(micros(m.own.GetSyncMicros())), min(len(m.local.Voters)/2, len(syncs))
	if needed == 0 {
		return own
	}
	return own + slackFor(syncs[needed-1])
}

// DialRaft is Dialer.Dial for connections whose deadlines are later by the member's Slack.
func (m *Mesh) DialRaft(ctx context.Context, addr, want, proto string) (net.Conn, error) {
	conn, err := m.o.Dialer.Dial(ctx, addr, want, proto)
	if err != nil {
		return nil, err
	}
	return slackConn{conn, m, storage.NodeID(want)}, nil
}

type slackConn struct {
	net.Conn
	mesh *Mesh
	to   storage.NodeID
}

// SetDeadline is part of net.Conn.
func (c slackConn) SetDeadline(t time.Time) error {
	if !t.IsZero() {
		t = t.Add(c.mesh.Slack(c.to))
	}
	return c.Conn.SetDeadline(t)
}
