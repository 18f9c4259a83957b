package takeover

import (
	"context"
	"errors"
	"time"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
)

// fakeNode is one of two nodes, without a quorum. Its log ends at index 40.
type fakeNode struct {
	halted bool
	mark   uint64           // the position at which it has last seen its partner
	theirs *peerv1.Standing // the status of its partner
}

func (*fakeNode) Voters() map[storage.NodeID]bool { return nil }
func (*fakeNode) Configuration() string           { return "" }
func (*fakeNode) Committed(uint64) (uint64, bool) { return 40, true }
func (*fakeNode) Terms() (term, logTerm uint64)   { return 9, 8 }
func (*fakeNode) Ticket() string                  { return "" }
func (*fakeNode) Level() uint32                   { return storage.Level }

func (*fakeNode) Leader() storage.NodeID                                  { return "" }
func (*fakeNode) Leads() bool                                             { return false }
func (*fakeNode) InTouch() bool                                           { return false }
func (*fakeNode) Follows(storage.NodeID) bool                             { return false }
func (*fakeNode) Demote(context.Context, storage.NodeID) error            { return nil }
func (*fakeNode) Isolate(context.Context, uint64, []storage.NodeID) error { return nil }
func (*fakeNode) Cover(context.Context, string, int64) bool               { return false }
func (*fakeNode) EndRecovery(context.Context, uint64, []string) bool      { return false }

func (*fakeNode) Get(id storage.NodeID) (storage.Node, bool) { return storage.Node{ID: id}, true }
func (*fakeNode) Others() []storage.Node                     { return nil }

func (*fakeNode) Judged(context.Context) ([]membership.Member, error) {
	return []membership.Member{
		{Node: storage.Node{ID: "n1", Name: "n1"}, Voter: true, Alive: true},
		{Node: storage.Node{ID: "n2", Name: "n2"}, Voter: true},
	}, nil
}

func (n *fakeNode) TakeOverStatus(storage.NodeID) (*peerv1.Standing, bool) { return n.theirs, true }
func (*fakeNode) Calls(storage.NodeID) bool                                { return false }
func (*fakeNode) Recheck()                                                 {}

func (*fakeNode) Ask(context.Context, storage.NodeID, *peerv1.TakeOverRequest) (*peerv1.TakeOverClaim, error) {
	return nil, errors.New("not responding")
}

func (*fakeNode) Position() *peerv1.HighWaterMark     { return &peerv1.HighWaterMark{Id: "n1", Index: 40} }
func (n *fakeNode) Lost(p *peerv1.HighWaterMark) bool { return p.GetIndex() < n.mark }
func (*fakeNode) Open()                               {}

func (n *fakeNode) Serving() bool       { return !n.halted }
func (*fakeNode) Now() time.Time        { return time.Now() }
func (*fakeNode) Record()               {}
func (*fakeNode) Served() int64         { return 0 }
func (*fakeNode) Seconds(int64) int64   { return 0 }
func (*fakeNode) Doubt(bool) string     { return "" }
func (*fakeNode) ServedElsewhere() bool { return false }
func (*fakeNode) Halt(error)            {}
func (*fakeNode) Rejoin(error)          {}
