package mesh

import (
	"context"
	"net"
	"time"

	"port67/cluster/policy/leadership"
	"port67/storage"
)

// Slack returns how much longer than usual a member, or this node, may take to answer a Raft call.
func (m *Mesh) Slack(id storage.NodeID) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[id]; p != nil {
		return m.local.Slack(&p.Contact, time.Now())
	} else if id == m.o.Self {
		return leadership.SlackFor(m.local.Commits.Sync)
	}
	return 0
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
