package members

import (
	"context"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/fanout"
	"port67/storage"
)

// Restarter checks the programs that are installed on the machines of members, and restarts members.
type Restarter interface {
	// InstalledProgram returns an error if the member would not come back after a restart.
	InstalledProgram(ctx context.Context, id storage.NodeID) (version string, level uint32, err error)
	RestartNode(ctx context.Context, id storage.NodeID, validateOnly bool) error
}

// ListPrograms returns the program that each member would run after a restart.
func (s *Service) ListPrograms(ctx context.Context, req *adminv1.ListProgramsRequest,
) (*adminv1.ListProgramsResponse, error) {
	nodes := alarms.NodesOf(s.Cluster.Status()) // A node that is not responding gets an entry with a problem.
	return &adminv1.ListProgramsResponse{Programs: fanout.Ask(ctx, nodes, api.ChangeTime, s.programOf)}, nil
}

// programOf asks a member for its installed program.
func (s *Service) programOf(ctx context.Context, n *adminv1.Node) *adminv1.Program {
	version, level, err := s.Restarter.InstalledProgram(ctx, storage.NodeID(n.GetId()))
	p := &adminv1.Program{NodeId: n.GetId(), NodeName: n.GetName(), Version: version, Level: level}
	if err != nil {
		p.Problem = err.Error()
	}
	return p
}

// RestartNode makes a node drain and exit, so that its service manager starts the installed program.
func (s *Service) RestartNode(ctx context.Context, req *adminv1.RestartNodeRequest,
) (*adminv1.RestartNodeResponse, error) {
	restart := func(ctx context.Context, id storage.NodeID) error {
		return s.Restarter.RestartNode(ctx, id, req.GetValidateOnly())
	}
	n, err := s.change(ctx, req.GetNode(), "restart node", req.GetValidateOnly(), nil, restart)
	if err == nil && req.GetValidateOnly() { // Only the leader can judge a restart.
		ctx, cancel := context.WithTimeout(ctx, membershipTime)
		defer cancel()
		err = restart(ctx, storage.NodeID(n.GetId()))
	}
	if err != nil {
		return nil, err
	}
	return &adminv1.RestartNodeResponse{Node: n}, nil
}
