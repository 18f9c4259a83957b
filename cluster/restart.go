package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership/redundancy"
)

// Program is the program that a node would run after a restart.
type Program interface {
	// Check returns the version and the highest feature level of the program. An error says why the node
	// would not come back.
	Check(ctx context.Context) (version string, level uint32, err error)
	// Restart makes the node drain and exit. It does not wait.
	Restart()
}

// stoppingWait is the time in which a member must say whether it is stopping.
const stoppingWait = 2 * time.Second

// restarts holds a node's part in planned restarts. The leader stores no permits: before each restart it asks
// all members whether they are stopping, so the next leader comes to the same result.
type restarts struct {
	program  Program
	stopping atomic.Bool
	deciding sync.Mutex // held by the leader from its questions until the chosen node is stopping
	// undraining is true while this node ends its last drain. The next drain waits, so that it comes later.
	undraining atomic.Bool
}

// InstalledProgram checks the program that a member would run after a restart.
func (n *Node) InstalledProgram(ctx context.Context, id storage.NodeID) (string, uint32, error) {
	reply, err := n.askProgram(ctx, id, &peerv1.ProgramRequest{Check: true})
	if reply.GetProblem() != "" {
		err = errors.New(reply.GetProblem())
	}
	return reply.GetVersion(), reply.GetLevel(), err
}

func (n *Node) askProgram(ctx context.Context, id storage.NodeID, in *peerv1.ProgramRequest,
) (reply *peerv1.ProgramReply, err error) {
	if id == n.id {
		return n.ownProgram(ctx, in), nil
	}
	client, err := n.peers.ready(ctx, id)
	if err == nil {
		reply, err = client.Program(ctx, in)
	}
	if err != nil {
		return nil, errors.New("not responding; unless it is restarting, start it or remove it")
	}
	return reply, nil
}

// Program is part of peerv1.PeerServer.
func (s *service) Program(ctx context.Context, in *peerv1.ProgramRequest) (*peerv1.ProgramReply, error) {
	if in.GetRestart() && callerOf(ctx) != s.n.leader.current().id {
		return &peerv1.ProgramReply{Problem: "the leader has changed: try again"}, nil
	}
	return s.n.ownProgram(ctx, in), nil
}

func (n *Node) ownProgram(ctx context.Context, in *peerv1.ProgramRequest) *peerv1.ProgramReply {
	r := &n.restarts
	reply := &peerv1.ProgramReply{Stopping: r.stopping.Load()}
	switch {
	case r.program == nil:
		reply.Problem = "it cannot restart itself"
	case in.GetRestart():
		if !r.stopping.Swap(true) { // A second signal would end the drain.
			r.program.Restart()
		}
	case in.GetCheck():
		var err error
		reply.Version, reply.Level, err = r.program.Check(ctx)
		if level := n.replica.level(); err != nil {
			reply.Problem = err.Error()
		} else if level > reply.GetLevel() {
			reply.Problem = fmt.Sprintf("the installed release %s does not support the cluster's feature level %d: "+
				"install a newer release", reply.GetVersion(), level)
		}
	}
	return reply
}

// RestartNode makes a member drain and exit, if its installed program has no problem and the leader finds
// that the cluster can spare the member.
func (n *Node) RestartNode(ctx context.Context, id storage.NodeID, validateOnly bool) error {
	return n.peers.callLeader(ctx,
		func() error { return n.restartHere(ctx, id, validateOnly) },
		func(leader peerv1.PeerClient) error {
			_, err := leader.Restart(ctx, &peerv1.RestartRequest{Id: string(id), ValidateOnly: validateOnly})
			return err
		})
}

// Restart is part of peerv1.PeerServer.
func (s *service) Restart(ctx context.Context, in *peerv1.RestartRequest) (*peerv1.RestartReply, error) {
	err := s.n.restartHere(ctx, storage.NodeID(in.GetId()), in.GetValidateOnly())
	return &peerv1.RestartReply{}, toStatus(err)
}

// restartHere implements RestartNode on the leader.
func (n *Node) restartHere(ctx context.Context, id storage.NodeID, validateOnly bool) error {
	refuse := func(why any) error {
		node, _ := n.members.Get(id)
		return fmt.Errorf("%w: node %s was not restarted: %v", storage.ErrRefused, node.Name, why)
	}
	if _, _, err := n.InstalledProgram(ctx, id); err != nil {
		return refuse(err)
	}
	n.restarts.deciding.Lock()
	defer n.restarts.deciding.Unlock()
	why := n.restartRefusal(ctx, id)
	switch {
	case !n.leader.current().ready:
		return errNotLeader
	case why != "":
		return refuse(why)
	case validateOnly:
		return nil
	}
	reply, err := n.askProgram(ctx, id, &peerv1.ProgramRequest{Restart: true})
	if err != nil {
		return storage.ErrUnknown
	}
	if reply.GetProblem() != "" {
		return refuse(reply.GetProblem())
	}
	return nil
}

// restartRefusal returns why the cluster cannot spare the member id now, or "".
func (n *Node) restartRefusal(ctx context.Context, id storage.NodeID) string {
	ctx, cancel := context.WithTimeout(ctx, stoppingWait)
	defer cancel()
	st := n.Status()
	for i := range st.Members {
		m := &st.Members[i]
		if m.Node.Removed {
			continue
		}
		reply, err := n.askProgram(ctx, m.Node.ID, &peerv1.ProgramRequest{})
		switch name := "node " + m.Node.Name; {
		case err != nil:
			return name + ": " + err.Error()
		case reply.GetStopping():
			return name + " is stopping; wait until it is back"
		case m.Node.ID != id && (!m.Condition().Sound() || m.Buckets == 0 && !m.Node.Drained):
			return name + " does not serve clients yet; wait until it does"
		}
	}
	site := redundancy.SiteOf(st.Members)
	i := site.Index(id)
	if st.Yields && i >= 0 {
		site = site.Yielded(i)
	}
	if spared := st.Yields && i >= 0 && site.Answering&^redundancy.Only(i) != 0; st.FailureTolerance < 1 &&
		!spared {
		return "the cluster cannot tolerate the loss of a node; at a quiet time, run systemctl restart port67 there"
	}
	if i >= 0 && site.FullDisks(0) == 0 && site.FullDisks(redundancy.Only(i)) != 0 {
		return "without it, too few disks have room for new leases; dhcpctl status names the full disks"
	}
	return ""
}
