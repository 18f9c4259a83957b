package mesh

import (
	"slices"
	"time"

	"port67/cluster/policy/leadership"
	"port67/storage"
)

// Mutual reports whether this node has just heard a member, and that member says that it hears this node.
// The contact must have lasted, so that an old message that arrives late does not count.
func (m *Mesh) Mutual(id storage.NodeID) (yes bool) {
	now := time.Now()
	m.with(id, func(p *peer) {
		hears := slices.Contains(p.vitals.GetRunning(), string(m.o.Self))
		yes = hears && p.Settled(now) && now.Sub(p.Heard()) < leadership.Fresh
	})
	return yes
}

// MayAnswerSoon reports whether a member calls this node, and this node's calls to the member have failed
// too briefly to tell a one-way cut from a connection that is being made.
func (m *Mesh) MayAnswerSoon(id storage.NodeID) (yes bool) {
	m.with(id, func(p *peer) { yes = p.MayAnswerSoon(time.Now()) })
	return yes
}

// Sync returns the usual duration of a write to the log of a member, or of this node. 0 means unknown.
func (m *Mesh) Sync(id storage.NodeID) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if id == m.o.Self {
		return m.local.Commits.Sync
	}
	if p := m.peers[id]; p != nil {
		return micros(p.vitals.GetSyncMicros())
	}
	return 0
}
