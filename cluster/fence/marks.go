package fence

import (
	"sync"

	"google.golang.org/protobuf/proto"

	"port67/cluster/policy"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// HighWaterMarks are the highest log positions that this node has seen of the other members. In memory they
// are exact. On the disk they may be older, except for votes: a vote for this node only counts once its mark
// is saved.
type HighWaterMarks struct {
	saving sync.Mutex // held during a save, so that an older content does not replace a newer one

	mu      sync.Mutex
	marks   map[storage.NodeID]policy.LogPosition
	changed bool // since the last save
}

// NewHighWaterMarks returns the marks that Save has written, or none if content is empty.
func NewHighWaterMarks(content []byte) (*HighWaterMarks, error) {
	m := &HighWaterMarks{marks: map[storage.NodeID]policy.LogPosition{}}
	var saved peerv1.HighWaterMarks
	if err := proto.Unmarshal(content, &saved); err != nil {
		return nil, err
	}
	for _, t := range saved.GetMarks() {
		m.marks[storage.NodeID(t.GetId())] = FromProto(t)
	}
	return m, nil
}

// Get returns the mark of a member, or zero if there is none.
func (m *HighWaterMarks) Get(id storage.NodeID) policy.LogPosition {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.marks[id]
}

// Raise records a position that a member has reached. A mark never decreases.
func (m *HighWaterMarks) Raise(id storage.NodeID, seen policy.LogPosition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if old := m.marks[id]; seen.Ahead(old) {
		m.marks[id] = old.Merge(seen)
		m.changed = true
	}
}

// Forget drops the mark of a node that is no longer a member.
func (m *HighWaterMarks) Forget(id storage.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, ok := m.marks[id]; ok {
		delete(m.marks, id)
		m.changed = true
	}
}

// Save passes the marks to write if they have changed since the last successful Save.
func (m *HighWaterMarks) Save(write func(content []byte) error) error {
	m.saving.Lock()
	defer m.saving.Unlock()
	m.mu.Lock()
	var all peerv1.HighWaterMarks
	for id, p := range m.marks {
		all.Marks = append(all.Marks, ToProto(id, p))
	}
	changed := m.changed
	m.changed = false
	m.mu.Unlock()
	if !changed {
		return nil
	}
	b, err := proto.Marshal(&all)
	if err == nil {
		err = write(b)
	}
	if err != nil {
		m.mu.Lock()
		m.changed = true
		m.mu.Unlock()
	}
	return err
}

// ToProto returns a member's position as nodes send and store it.
func ToProto(id storage.NodeID, p policy.LogPosition) *peerv1.HighWaterMark {
	return &peerv1.HighWaterMark{Id: string(id), Term: p.Term, Index: p.Index, Voted: p.Voted}
}

// FromProto is the reverse of ToProto.
func FromProto(t *peerv1.HighWaterMark) policy.LogPosition {
	return policy.LogPosition{Term: t.GetTerm(), Index: t.GetIndex(), Voted: t.GetVoted()}
}
