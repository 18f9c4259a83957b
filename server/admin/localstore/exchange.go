package localstore

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/server/fanout"
	"port67/storage"
)

const (
	// savePause is the interval at which changed notes are saved. The other nodes are asked at every
	// copyEvery-th time.
	savePause = time.Second
	copyEvery = 5
	// askTime is the maximum time for which a node waits for the other nodes.
	askTime = time.Second
	// pageMax is the size in bytes after which a reply gets no further note.
	pageMax = 512 << 10
)

// Run saves and copies notes until ctx ends. It saves nothing while optional files must not grow.
func (s *Store) Run(ctx context.Context) error {
	for round := 0; wallclock.Sleep(ctx, savePause); round++ {
		if round%copyEvery == 0 {
			s.Exchange(ctx)
		}
		if !s.Cluster.DiskTight() {
			_ = s.save(false) // It logs its error.
		}
	}
	return nil
}

// Spread adds notes that a caller relies on. They are durable on this node and on all nodes that reply. The
// error is that of this node's disk, unless another node has the notes.
func (s *Store) Spread(ctx context.Context, notes ...*Note) error {
	s.Add(notes...)
	if err := s.Save(); s.Exchange(ctx, notes...) == 0 {
		return err
	}
	return nil
}

// Exchange gives notes to all running nodes, and copies the notes that have changed there. It returns the
// number of nodes that have replied.
func (s *Store) Exchange(ctx context.Context, notes ...*Note) (replied int) {
	exchange := func(ctx context.Context, id storage.NodeID) error { return s.exchangeWith(ctx, id, notes) }
	for _, err := range fanout.Ask(ctx, fanout.Peers(new(s.Cluster.Status())), askTime, exchange) {
		if err == nil {
			replied++
		}
	}
	return replied
}

func (s *Store) exchangeWith(ctx context.Context, id storage.NodeID, notes []*Note) error {
	for more := true; more; notes = nil {
		s.mu.Lock()
		last := s.peers[id]
		s.mu.Unlock()
		reply, err := s.Ask(ctx, id, &peerv1.ReportRequest{
			Kind: peerv1.ReportRequest_NOTES, Since: last.GetLatest(), Life: last.GetLife(), Notes: notes,
		})
		if err != nil {
			return err
		}
		s.Add(reply.GetNotes()...)
		s.mu.Lock()
		if s.peers == nil {
			s.peers = map[storage.NodeID]*peerv1.ReportReply{}
		}
		s.peers[id], more = &peerv1.ReportReply{Latest: reply.GetLatest(), Life: reply.GetLife()}, reply.GetMore()
		s.mu.Unlock()
	}
	return nil
}

// Report answers the Exchange of another node.
func (s *Store) Report(req *peerv1.ReportRequest) (*peerv1.ReportReply, error) {
	if s.Add(req.GetNotes()...); len(req.GetNotes()) > 0 {
		if err := s.Save(); err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	reply, size := &peerv1.ReportReply{Life: s.life}, 0
	if req.GetLife() == s.life {
		reply.Latest = req.GetSince()
	}
	for _, n := range s.after(reply.GetLatest()) {
		if reply.More = size > pageMax; reply.GetMore() {
			break
		}
		reply.Notes, reply.Latest, size = append(reply.Notes, n.Note), n.position, size+proto.Size(n.Note)
	}
	return reply, nil
}
