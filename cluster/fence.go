package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cluster/fence"
	"port67/cluster/members"
	"port67/cluster/policy"
	"port67/cluster/splitbrain"
	"port67/cluster/takeover"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// saveEvery is the interval at which a node writes its high-water marks and the list of members, if they have
// changed. Marks of votes are written at once.
const saveEvery = time.Second

// keyVoted is the key under which the Raft library stores the term of this node's last vote.
const keyVoted = "LastVoteTerm"

// startupCheck keeps this node from voting and serving clients until the other members confirm that it has
// lost no data. It also keeps their high-water marks, for their own checks. All fields are constant.
type startupCheck struct {
	*localNode
	*fence.Fence
	marks    *fence.HighWaterMarks // of the other members
	data     *dataFolder
	raft     *raftNode
	leader   *leaderTracker
	members  *members.Directory
	peers    *peers
	rejoiner *rejoiner
	taker    *takeover.Taker
	// removedBy is Node.removedBy.
	removedBy func(storage.NodeID)
}

// loadMarks reads the high-water marks of the other members from the data folder.
func (s *startupCheck) loadMarks() error {
	var content []byte
	if s.data.folder.Has(fileMarks) {
		var err error
		if content, err = s.data.folder.ReadFile(fileMarks); err != nil {
			return err
		}
	}
	marks, err := fence.NewHighWaterMarks(content)
	if err != nil { // Losing the marks matters only if another member has lost data as well.
		s.logger.Warn("file damaged and replaced by a new one; the other nodes send its content again",
			"file", s.data.folder.Path(fileMarks), "error", err, "remedy", "check the disk")
		marks, err = fence.NewHighWaterMarks(nil)
	}
	s.marks = marks
	return err
}

func (s *startupCheck) saveMarks() error {
	return s.marks.Save(func(b []byte) error { return s.data.folder.WriteFile(fileMarks, b) })
}

// noteAck records the log position that a member has acknowledged to this node as leader. It must not block.
func (s *startupCheck) noteAck(id storage.NodeID, term, index uint64) {
	s.marks.Raise(id, policy.LogPosition{Term: term, Index: index})
}

// noteVote records a vote for this node. The vote is counted only if the mark could be saved.
func (s *startupCheck) noteVote(id storage.NodeID, term uint64) error {
	s.marks.Raise(id, policy.LogPosition{Term: term, Voted: term})
	return s.saveMarks()
}

// confirm is the goroutine that asks the other members to confirm that this node has lost no data. If the
// node has lost data, it gives up its membership.
func (s *startupCheck) confirm(ctx context.Context) error {
	if s.data.damaged != nil {
		s.rejoiner.request(s.data.damaged)
		return nil
	}
	err := s.Confirm(ctx, fencedNode{s}, s.timing.StartupTimeout)
	var lost *fence.LostData
	if !errors.As(err, &lost) {
		return err
	}
	here, seen := lost.Here, lost.Remembered
	s.rejoiner.request(fmt.Errorf("data folder %s: the log ends at index %d of term %d, with the last vote in "+
		"term %d, but node %s remembers index %d of term %d and a vote in term %d: %w",
		s.data.folder.Dir(), here.Index,
		here.Term, here.Voted, s.members.Name(lost.Member), seen.Index, seen.Term, seen.Voted, errWentBack))
	return nil
}

// voters returns the voters that this node depends on. Until its fence opens, they include a node that gave
// up its vote for a clean stop. Every pair passes through that state, so an old image may well show it.
func (s *startupCheck) voters() map[storage.NodeID]bool {
	voters := s.members.Voters()
	if id := s.taker.Released(); id != "" && !s.IsOpen() && !s.members.ToldRemoved(id) {
		voters = maps.Clone(voters)
		voters[id] = true
	}
	return voters
}

// fencedNode implements fence.Node for this node.
type fencedNode struct{ *startupCheck }

// Position is part of fence.Node.
func (f fencedNode) Position() policy.LogPosition {
	voted, err := f.data.store.GetUint64([]byte(keyVoted))
	if err != nil {
		voted = 0 // This node has not voted yet.
	}
	return policy.LogPosition{Term: f.raft.CurrentTerm(), Index: f.raft.LastIndex(), Voted: voted}
}

// Startup is part of fence.Node.
func (f fencedNode) Startup() policy.Startup {
	startup := policy.Startup{Self: f.id, LogEnd: f.raft.end(), Voters: f.withoutAbsent(f.voters())}
	for _, m := range f.members.Others() {
		startup.Members = append(startup.Members, m.ID)
	}
	return startup
}

// AskMember is part of fence.Node.
func (f fencedNode) AskMember(ctx context.Context, id storage.NodeID) (fence.Answer, error) {
	client, err := f.peers.ready(ctx, id)
	if err != nil {
		return fence.Answer{}, err
	}
	reply, err := client.Recall(ctx, &peerv1.HighWaterMarkRequest{Standing: f.taker.TakeOverStatus()})
	if err != nil {
		if status.Code(err) == codes.PermissionDenied {
			f.removedBy(id)
		}
		return fence.Answer{}, err
	}
	answer := fence.Answer{
		Mark:   fence.FromProto(reply.GetMark()),
		LogEnd: policy.LogPosition{Term: reply.GetLastTerm(), Index: reply.GetLastIndex()},
		Voters: map[storage.NodeID]bool{},
	}
	theirs := reply.GetStanding()
	f.taker.Meet(id, theirs, true) // Before the fence opens, in case this node is the only voter.
	if f.taker.Awaits(id, theirs) {
		answer.Mark = policy.LogPosition{} // It is from before the take-over, so the member itself judges it.
	}
	if f.taker.IsApart(id, theirs) {
		answer.LogEnd = policy.LogPosition{} // Its voters may be those of another history.
	}
	for _, id := range reply.GetVoters() {
		answer.Voters[storage.NodeID(id)] = true
	}
	answer.Voters = f.withoutAbsent(answer.Voters)
	return answer, nil
}

// withoutAbsent returns the voters that can confirm this node's data. Those that were absent when a minority
// took over never will, although the log may still list them.
func (f fencedNode) withoutAbsent(voters map[storage.NodeID]bool) map[storage.NodeID]bool {
	voters = maps.Clone(voters)
	if claim := f.taker.Claim(); claim.GetMinority() {
		for _, id := range claim.GetAbsent() {
			delete(voters, storage.NodeID(id))
		}
	}
	return voters
}

// Opened is part of fence.Node.
func (f fencedNode) Opened(answered, silent int) {
	f.logger.Info("the other nodes confirm that no data is lost", "asked", answered, "silent", silent)
	f.electAlone()
}

// Recall is part of peerv1.PeerServer: it returns the high-water mark of the caller.
func (s *service) Recall(ctx context.Context, in *peerv1.HighWaterMarkRequest,
) (*peerv1.HighWaterMarkReply, error) {
	id := callerOf(ctx)
	s.n.taker.Dismisses(id, splitbrain.Caller(ctx), in.GetStanding()) // The reply has the verdict.
	end := s.n.raft.end()
	reply := &peerv1.HighWaterMarkReply{
		Mark: fence.ToProto(id, s.n.fence.marks.Get(id)), LastTerm: end.Term, LastIndex: end.Index,
		Standing: s.n.taker.StatusFor(id),
	}
	for id := range s.n.members.Voters() {
		reply.Voters = append(reply.Voters, string(id))
	}
	return reply, nil
}

// electAlone makes a node that is the only voter elect itself at once. Otherwise the Raft library would first
// wait for a leader's heartbeats, and a single-node cluster would not answer for that long after each
// restart.
func (s *startupCheck) electAlone() {
	if voters := s.members.Voters(); len(voters) == 1 && voters[s.id] && !s.raft.held.Load() {
		s.raft.checkLeader()
	}
}

// unknownMember is called when a node connects that has a valid certificate but is not a known member. If
// this node believes that it is the only voter, its disk was rolled back to a time when it was alone: no node
// can join without the only voter, and no member gets a certificate before the entry that admits it is
// committed. The fence cannot detect this rollback, because it has no other member to ask. A minority that
// has taken over expects to lack members, and lets them judge its claim.
func (s *startupCheck) unknownMember(id storage.NodeID) {
	s.taker.NoteStranger(id)
	voters := s.members.Voters()
	if len(voters) == 1 && voters[s.id] && s.leader.current().ready && !s.taker.Claim().GetMinority() {
		s.halt(fmt.Errorf("data folder %s: lists no other node, but the member %s has connected: %w. %s",
			s.data.folder.Dir(), id, errWentBack, s.replaceRemedy(s.data.folder.Dir())))
	}
}
