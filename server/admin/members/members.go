package members

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/auditvalues"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

// refusalFunc returns why a change of the member id would be refused, or "". It judges by this node's view
// of the members, so the leader may still refuse the real change.
type refusalFunc func(members []membership.Member, id storage.NodeID) string

// act makes a change of several steps. It begins only while the caller waits, so that a quorum that returns
// later does not carry out what the caller has given up. It then goes on if the caller disconnects, because
// its audit record would otherwise call it failed although steps have taken effect.
func (s *Service) act(ctx context.Context, subject string, f func(context.Context) error) error {
	return s.Cluster.Act(ctx, subject, func() error {
		steps, cancel := context.WithTimeout(context.WithoutCancel(ctx), membershipTime)
		defer cancel()
		return f(steps)
	})
}

// change finds a node and calls f for it, or with validateOnly makes a dry run. It returns the node as it was
// before the change.
func (s *Service) change(ctx context.Context, name, what string, validateOnly bool,
	refusal refusalFunc, f func(context.Context, storage.NodeID) error,
) (*adminv1.Node, error) {
	n, err := s.node(name)
	if err != nil {
		return nil, err
	}
	if validateOnly {
		return n, s.dryRun(ctx, storage.NodeID(n.GetId()), refusal)
	}
	if err := s.act(ctx, "node "+cmp.Or(n.GetName(), n.GetId()),
		func(ctx context.Context) error { return f(ctx, storage.NodeID(n.GetId())) }); err != nil {
		return nil, err
	}
	s.NoteChange(ctx, n.GetName(), what)
	return n, nil
}

// dryRun returns the error that a change of a member would have. Every such change needs a quorum. refusal
// may be nil.
func (s *Service) dryRun(ctx context.Context, id storage.NodeID, refusal refusalFunc) error {
	if err := s.Barrier(ctx); err != nil || refusal == nil {
		return err
	}
	return s.judge(id, refusal)
}

// judge applies refusal to the current members, and returns its result as an error.
func (s *Service) judge(id storage.NodeID, refusal refusalFunc) error {
	members := slices.DeleteFunc(slices.Clone(s.Cluster.Status().Members),
		func(m membership.Member) bool { return m.Node.Removed })
	if why := refusal(members, id); why != "" {
		return fmt.Errorf("%w: %s", storage.ErrRefused, why)
	}
	return nil
}

// removalRefusal requires a quorum without the member id, and a successor if the member is the leader.
func removalRefusal(members []membership.Member, id storage.NodeID) string {
	return cmp.Or(membership.RemovalRefusal(members, id), handoverRefusal(members, id))
}

// handoverRefusal requires a successor if the member id is the leader and there are other voters.
func handoverRefusal(members []membership.Member, id storage.NodeID) string {
	if !slices.ContainsFunc(members, func(m membership.Member) bool { return m.Leader && m.Node.ID == id }) ||
		!slices.ContainsFunc(members, func(m membership.Member) bool { return m.Voter && !m.Leader }) {
		return ""
	}
	return transferRefusal(members, "")
}

// transferRefusal requires that the member id can lead. If id is empty, any follower is enough.
func transferRefusal(members []membership.Member, id storage.NodeID) string {
	const cannot = "leadership cannot be handed over: "
	var others []membership.Successor
	for i := range members {
		switch m := &members[i]; {
		case m.Node.ID == id && m.Leader:
			return ""
		case m.Node.ID == id && !m.Voter:
			return cannot + "node " + m.Node.Name + " is not a voter, so it cannot lead"
		case m.Voter && !m.Leader:
			others = append(others, membership.Successor{
				ID: m.Node.ID, Name: m.Node.Name, Answers: m.Alive, Trouble: m.Trouble, Findings: m.Findings,
			})
		}
	}
	why := membership.TransferRefusal(others, id)
	if why == "" || len(others) == 0 {
		return why
	}
	return cannot + why
}

// drain drains or undrains a node, and returns the node after the change.
func (s *Service) drain(ctx context.Context, name string, drained, validateOnly bool,
) (*adminv1.Node, error) {
	what, refusal := "undrain", refusalFunc(nil)
	if drained {
		what, refusal = "drain", handoverRefusal
	}
	set := func(ctx context.Context, id storage.NodeID) error {
		before, _ := s.node(string(id))
		if err := s.Members.Drain(ctx, id, drained); err != nil {
			return err
		}
		var diff access.Diff
		auditvalues.Switch(&diff, "node "+before.GetName(), "drained", before.GetDrained(), drained)
		api.NoteDiff(ctx, &diff)
		return nil
	}
	n, err := s.change(ctx, name, what, validateOnly, refusal, set)
	if err != nil || validateOnly {
		return n, err
	}
	return s.node(n.GetId())
}

// DrainNode moves a node's clients to the other nodes.
func (s *Service) DrainNode(ctx context.Context, req *adminv1.DrainNodeRequest,
) (*adminv1.DrainNodeResponse, error) {
	n, err := s.drain(ctx, req.GetNode(), true, req.GetValidateOnly())
	if err != nil {
		return nil, err
	}
	return &adminv1.DrainNodeResponse{Node: n, Warnings: s.warningsOfLoss(req.GetNode(), false)}, nil
}

// UndrainNode lets a drained node serve clients again.
func (s *Service) UndrainNode(ctx context.Context, req *adminv1.UndrainNodeRequest,
) (*adminv1.UndrainNodeResponse, error) {
	n, err := s.drain(ctx, req.GetNode(), false, req.GetValidateOnly())
	if err != nil {
		return nil, err
	}
	return &adminv1.UndrainNodeResponse{Node: n}, nil
}

// RemoveNode removes a member.
func (s *Service) RemoveNode(ctx context.Context, req *adminv1.RemoveNodeRequest,
) (*adminv1.RemoveNodeResponse, error) {
	warnings := s.warningsOfLoss(req.GetNode(), true)
	n, err := s.change(ctx, req.GetNode(), "remove node", req.GetValidateOnly(), removalRefusal,
		s.Members.RemoveNode)
	if err != nil {
		return nil, err
	}
	return &adminv1.RemoveNodeResponse{Node: n, Warnings: warnings}, nil
}

// TransferLeadership transfers leadership to another node.
func (s *Service) TransferLeadership(ctx context.Context, req *adminv1.TransferLeadershipRequest,
) (*adminv1.TransferLeadershipResponse, error) {
	if req.GetNode() != "" {
		_, err := s.change(ctx, req.GetNode(), "transfer leadership", req.GetValidateOnly(), transferRefusal,
			s.Members.Transfer)
		if err != nil {
			return nil, err
		}
	} else if !req.GetValidateOnly() {
		err := s.act(ctx, "node of the cluster's choice",
			func(ctx context.Context) error { return s.Members.Transfer(ctx, "") })
		if err != nil {
			return nil, err
		}
		s.NoteChange(ctx, "leader", "transfer leadership")
	} else if err := s.dryRun(ctx, "", transferRefusal); err != nil {
		return nil, err
	}
	resp := &adminv1.TransferLeadershipResponse{}
	for _, n := range alarms.NodesOf(s.Cluster.Status()) {
		if n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEADER {
			resp.Leader = n
		}
	}
	return resp, nil
}

// membershipChanges is the part of the cluster that adds, drains and removes members.
type membershipChanges interface {
	CreateToken(ctx context.Context, validFor time.Duration, makers ...string) (string, error)
	RemoveNode(ctx context.Context, id storage.NodeID) error
	Transfer(ctx context.Context, id storage.NodeID) error
	Drain(ctx context.Context, id storage.NodeID, drained bool) error
	TakeOver(ctx context.Context, req redundancy.TakeOverRequest) (redundancy.TakeOverResult, error)
}
