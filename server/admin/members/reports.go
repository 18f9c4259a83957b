package members

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/api"
	"port67/storage"
)

// AskReport asks another node for data that only that node has. It uses the peer port, so it works for every
// caller, and for nodes without an admin port.
type AskReport func(context.Context, storage.NodeID, *peerv1.ReportRequest) (*peerv1.ReportReply, error)

// GetActivity returns the work of all nodes in the last hour, or the last day. It needs no quorum.
func (s *Service) GetActivity(_ context.Context, req *adminv1.GetActivityRequest,
) (*adminv1.GetActivityResponse, error) {
	if req.GetDay() {
		return s.Activity.Day(req.GetSince().AsTime()), nil
	}
	return s.Activity.Activity(req.GetSince().AsTime()), nil
}

// Report answers the AskReport of another node.
func (s *Service) Report(ctx context.Context, req *peerv1.ReportRequest) (*peerv1.ReportReply, error) {
	var resp proto.Message
	var err error
	switch req.GetKind() {
	case peerv1.ReportRequest_ACTIVITY:
		return s.Activity.Report(req.GetSince()), nil
	case peerv1.ReportRequest_NOTES:
		if len(req.GetNotes()) > 0 {
			defer s.Evaluator.Reconsider()
		}
		return s.Evaluator.Memory.Report(req)
	case peerv1.ReportRequest_EXAMINATION:
		resp, err = s.ExamineNode(ctx, nil)
	case peerv1.ReportRequest_TRAFFIC:
		resp, err = s.GetTraffic(ctx, nil)
	case peerv1.ReportRequest_FOREIGN_SERVERS:
		resp, err = s.ListForeignServers(ctx, nil)
	case peerv1.ReportRequest_BOOT_FETCHES:
		resp = &adminv1.Device{BootFetches: s.Evaluator.BootFetches(req.GetAddresses())}
	default:
		err = status.Error(codes.Unimplemented, "unknown kind of report")
	}
	if err != nil {
		return nil, api.StatusOf(err)
	}
	encoded, err := proto.Marshal(resp)
	return &peerv1.ReportReply{Response: encoded}, err
}

// reportTime is the time for which a node waits for the report of another node.
const reportTime = 5 * time.Second

// fromOther fills resp with the report of the node with a name, unless the name is empty or that of this
// node. It reports whether the request is finished.
func (s *Service) fromOther(ctx context.Context, name string, kind peerv1.ReportRequest_Kind,
	resp proto.Message,
) (finished bool, _ error) {
	if name == "" {
		return false, nil
	}
	n, err := s.node(name)
	if err != nil || n.GetSelf() {
		return err != nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	reply, err := s.AskReport(ctx, storage.NodeID(n.GetId()), &peerv1.ReportRequest{Kind: kind})
	switch subject := "node " + n.GetName(); status.Code(err) {
	case codes.OK:
		return true, proto.Unmarshal(reply.GetResponse(), resp)
	case codes.Unavailable, codes.DeadlineExceeded:
		return true, api.ErrState("NODE", subject, "not responding to "+s.SelfName()+
			": check that the node runs, or connect to it directly")
	default:
		return true, api.ErrState("NODE", subject, status.Convert(err).Message())
	}
}
