package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/transport"
)

// candidates records which other nodes are candidates together with this one (G25). The library grants a
// pre-vote to every candidate. So two nodes that miss the leader together both stand, and each votes for
// itself.
type candidates struct {
	mu    sync.Mutex
	terms map[raft.ServerID]uint64 // the term for which each node last asked while this node was a candidate
}

// observe is a raft.FilterFn that passes nothing on. The library calls it before it answers a pre-vote.
func (r *candidates) observe(o *raft.Observation) bool {
	if asked, ok := o.Data.(raft.RequestPreVoteRequest); ok && o.Raft.State() == raft.Candidate {
		r.note(raft.ServerID(asked.ID), asked.Term)
	}
	return false
}

func (r *candidates) note(id raft.ServerID, term uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.terms == nil {
		r.terms = map[raft.ServerID]uint64{}
	}
	r.terms[id] = term
}

// wait returns how long the node self waits between a successful pre-vote for term and the real vote. Without
// a rival it does not wait. Otherwise it waits one step, because the rival may already stand without knowing
// of this node, and another step for each rival with a lower ID. The wait is at most half of the election
// timeout, so a rival that cannot win only delays the election.
func (r *candidates) wait(self raft.ServerID, term uint64, electionTimeout time.Duration) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	step, wait := electionTimeout/6, time.Duration(0)
	for id, theirs := range r.terms {
		if theirs != term {
			continue
		}
		if wait = max(wait, step); id < self {
			wait += step
		}
	}
	return min(wait, electionTimeout/2)
}

// takingTurns is a transport that holds a granted pre-vote back while a rival has its turn. If the rival
// stands meanwhile, the library votes for it and ignores the late pre-vote.
type takingTurns struct {
	transport.Network
	node *raftNode
}

// RequestPreVote is part of raft.WithPreVote.
func (t takingTurns) RequestPreVote(id raft.ServerID, to raft.ServerAddress,
	args *raft.RequestPreVoteRequest, reply *raft.RequestPreVoteResponse,
) error {
	err := t.Network.RequestPreVote(id, to, args, reply)
	if library := t.node.started.Load(); err == nil && reply.Granted && library != nil {
		timeout := library.ReloadableConfig().ElectionTimeout
		time.Sleep(t.node.candidates.wait(raft.ServerID(args.ID), args.Term, timeout))
	}
	return err
}
