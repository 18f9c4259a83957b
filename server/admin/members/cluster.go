package members

import (
	"context"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server"
	"port67/server/admin/accounts"
	"port67/server/admin/activity"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/reservations"
	"port67/server/diag/checks"
	"port67/storage"
	"port67/storage/force"
	"port67/storage/lease"
)

const (
	// membershipTime is the timeout for changes that need several rounds: drain, remove and transfer.
	membershipTime = 30 * time.Second
	// tokenTime and tokenTimeMax are the default and maximum lifetimes of a join token.
	tokenTime    = time.Hour
	tokenTimeMax = 7 * 24 * time.Hour
	// advanceMax is the largest step by which cluster time can be advanced. A larger value is probably a typo.
	advanceMax = 366 * 24 * time.Hour
)

// Service implements ClusterService.
type Service struct {
	adminv1.UnimplementedClusterServiceServer
	api.Backend
	Evaluator    *alarms.Evaluator
	Members      membershipChanges
	Examine      func() (Examination, error)
	Traffic      func() []Traffic
	Explainer    api.Explainer
	Activity     *activity.Recorder
	AskReport    AskReport
	Restarter    Restarter
	Certificates Certificates
	Site         func() (*tls.Certificate, error)

	expiry expiryCache
}

// GetStatus returns this node's view of the cluster. It needs no quorum.
func (s *Service) GetStatus(ctx context.Context, req *adminv1.GetStatusRequest,
) (*adminv1.GetStatusResponse, error) {
	st := s.Cluster.Status()
	resp := &adminv1.GetStatusResponse{
		ClusterId:        st.ClusterID,
		NodeId:           string(st.Self),
		LeaderId:         string(st.Leader),
		Term:             st.Term,
		CommitIndex:      st.CommitIndex,
		AppliedIndex:     st.AppliedIndex,
		Digest:           hex.EncodeToString(st.Digest[:]),
		Level:            st.Level,
		BucketEpoch:      st.BucketEpoch,
		Revision:         st.Revision,
		HasQuorum:        st.FailureTolerance >= 0 && st.Leader != "",
		FailureTolerance: int32(st.FailureTolerance),
		CanTakeOver:      alarms.CanTakeOver(&st), TakeOverDoubt: st.Doubt, TakeOverObstacle: st.Obstacle,
		OldNodes:     s.oldNodes(),
		ClusterClock: int64(st.Clock), ServedAlone: uint32(st.ServedWithoutQuorum),
		LevelOutlook: levelSupportOf(st).outlook(st.Level),
		LevelCommon:  levelSupportOf(st).common,
		Nodes:        alarms.NodesOf(st),
		Arbiter:      alarms.ArbiterOf(&st),
	}
	e := s.Evaluator.DHCP.Exchanges()
	resp.Exchanges, resp.Answers, resp.AnswerTime = e.Ended, e.Answered, durationpb.New(e.AnswerTime)
	ahead := s.Evaluator.Outlook(&st, alarms.FreshForOperators)
	resp.Losses, resp.UnjudgedSubnets = ahead.Losses(), ahead.Unjudged
	if st.Yields {
		resp.CleanStops = ahead.CleanStops()
	}
	margin := alarms.MarginWith(&st, resp.Losses)
	resp.QuorumMargin, resp.QuorumBrief, resp.QuorumSteady = margin.Text, margin.Brief, margin.Steady
	resp.Unserved = s.unservedInterfaces()
	resp.Impairments = alarms.ImpairmentsOf(slices.Concat(alarms.Impairments(s.Backend, e),
		ahead.Impairments(), s.Evaluator.BootImpairments()))
	resp.UnservedClients = alarms.UnservedClientsOf(s.Evaluator.UnservedReports())
	if req.GetRestoreWait() {
		resp.RestoreWait = storage.RestoreWait(s.Cluster.Read)
	}
	var reports map[storage.NodeID]*alarms.NodeReport
	if req.GetAllNodes() {
		var asked sync.WaitGroup // Both calls wait for a node that has just frozen.
		asked.Go(func() { resp.Problems = s.Evaluator.List() })
		reports = s.Evaluator.AskPeers(ctx, &st)
		asked.Wait()
		resp.Devices = s.countDevices(s.Evaluator.CountVictims(reports))
	}
	resp.UnservedClients = append(resp.UnservedClients, alarms.UnservedClientsIn(reports)...)
	resp.SharedAddresses = alarms.GroupShared(s.Evaluator.SharedAddresses(reports))
	resp.Recovery, resp.RecoveryEndTime, resp.RecoveryClosedPools = s.Recovery()
	resp.AddressLossTime, resp.AddressLoss = s.addressLoss(&st)
	if resp.GetCanTakeOver() {
		resp.RebuildCommands = []string{checks.TakeOverCommand}
	}
	for _, n := range resp.Nodes {
		if n.GetId() == resp.GetNodeId() {
			resp.NodeName = n.GetName()
		}
		if n.GetId() == resp.GetLeaderId() {
			resp.LeaderName = n.GetName()
		}
	}
	return resp, nil
}

// countDevices returns the numbers of leases and of waiting devices, or nil if they are unknown.
func (s *Service) countDevices(waiting int) *adminv1.DeviceCounts {
	if s.ErrUnapplied() != nil {
		return nil
	}
	c := &adminv1.DeviceCounts{Waiting: uint32(waiting)}
	s.Cluster.Read(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		c.WithIpv4, c.WithIpv6 = alarms.BoundAddresses(v)
		for _, p := range v.Config().AllPools() {
			if p.Length > 0 {
				c.WithIpv6 += v.PoolUsage(p).Bound
			}
		}
	})
	return c
}

// ListNodes returns the members, sorted by name. It needs no quorum.
func (s *Service) ListNodes(_ context.Context, req *adminv1.ListNodesRequest,
) (*adminv1.ListNodesResponse, error) {
	page, next, err := api.PageOf(alarms.NodesOf(s.Cluster.Status()), req.GetPageToken(), req.GetPageSize(),
		(*adminv1.Node).GetId)
	if err != nil {
		return nil, err
	}
	return &adminv1.ListNodesResponse{Nodes: page, NextPageToken: next}, nil
}

// GetNode returns one member. It needs no quorum.
func (s *Service) GetNode(_ context.Context, req *adminv1.GetNodeRequest) (*adminv1.GetNodeResponse, error) {
	name := req.GetNode()
	if name == "" {
		name = string(s.Cluster.Self())
	}
	n, err := s.node(name)
	if err != nil {
		return nil, err
	}
	return &adminv1.GetNodeResponse{Node: n}, nil
}

// ListForeignServers returns the other DHCP servers that a node has detected.
func (s *Service) ListForeignServers(ctx context.Context, req *adminv1.ListForeignServersRequest,
) (*adminv1.ListForeignServersResponse, error) {
	resp := &adminv1.ListForeignServersResponse{NodeName: string(s.Cluster.Self())}
	if finished, err := s.fromOther(ctx, req.GetNode(), peerv1.ReportRequest_FOREIGN_SERVERS, resp); finished {
		return resp, err
	}
	if n, err := s.node(resp.NodeName); err == nil {
		resp.NodeName = n.GetName()
	}
	list := s.Evaluator.DHCP.ForeignServers()
	for i := range list {
		f := &list[i]
		out := &adminv1.ForeignServer{
			Address: f.Addr.String(), Interface: f.Interface, LastReply: f.Word(), Heard: f.Heard,
			Named: f.Named, FirstSeen: timestamppb.New(f.First), LastSeen: timestamppb.New(f.Last),
			Known: f.Known, Stray: server.IsStray(f.Heard, f.Named),
			HardwareAddress: net.HardwareAddr(f.Hardware).String(), Node: resp.NodeName,
		}
		if f.Source.IsValid() {
			out.Source = f.Source.String()
		}
		if f.Offered.IsValid() && !f.Offered.IsUnspecified() {
			out.OfferedAddress = f.Offered.String()
		}
		resp.Servers = append(resp.Servers, out)
	}
	return resp, nil
}

// GetTraffic returns the counts of messages that a node has received since it started.
func (s *Service) GetTraffic(ctx context.Context, req *adminv1.GetTrafficRequest,
) (*adminv1.GetTrafficResponse, error) {
	resp := &adminv1.GetTrafficResponse{NodeName: s.SelfName()}
	if finished, err := s.fromOther(ctx, req.GetNode(), peerv1.ReportRequest_TRAFFIC, resp); finished {
		return resp, err
	}
	for _, t := range s.Traffic() {
		resp.Traffic = append(resp.Traffic, &adminv1.Traffic{
			Type: t.Type, Outcome: t.Outcome, Messages: t.Messages,
		})
	}
	return resp, nil
}

// ExamineNode returns the condition of a node's machine.
func (s *Service) ExamineNode(ctx context.Context, req *adminv1.ExamineNodeRequest,
) (*adminv1.ExamineNodeResponse, error) {
	resp := &adminv1.ExamineNodeResponse{}
	if finished, err := s.fromOther(ctx, req.GetNode(), peerv1.ReportRequest_EXAMINATION, resp); finished {
		return resp, err
	}
	resp = s.Describe()
	resp.UnservedClients = alarms.UnservedClientsOf(s.Evaluator.UnservedReports())
	resp.OmittedOptions = alarms.ImpairmentsOf(s.Evaluator.OmittedOptions())
	resp.Boot = s.Evaluator.BootFolder()
	resp.RefusedValues = append(s.Evaluator.RefusedValues(), reservations.Findings(s.Cluster.Read)...)
	resp.ReplacingAuthority = len(s.authorities()) > 1
	x, err := s.Examine()
	if err != nil {
		return nil, api.ErrState("DISK", "node", err.Error())
	}
	resp.DataFolder, resp.FreeBytes, resp.TotalBytes = x.DataFolder, x.FreeBytes, x.TotalBytes
	resp.SyncTime = durationpb.New(x.SyncTime)
	resp.CertificateExpireTime, resp.Time = timestamppb.New(x.CertificateExpires), timestamppb.New(x.Time)
	return resp, nil
}

// Describe returns the part of the examination that costs little: the interfaces and the site's certificate.
func (s *Service) Describe() *adminv1.ExamineNodeResponse {
	resp := &adminv1.ExamineNodeResponse{
		NodeName: s.SelfName(), Time: timestamppb.Now(), Interfaces: s.unservedInterfaces(),
	}
	for _, in := range s.Explainer.Served() {
		if slices.ContainsFunc(resp.Interfaces, func(i *adminv1.ServedInterface) bool {
			return i.GetName() == in.Interface
		}) {
			continue
		}
		served := &adminv1.ServedInterface{Name: in.Interface}
		for _, p := range slices.Concat(in.Prefixes, in.Prefixes6) {
			served.Prefixes = append(served.Prefixes, p.String())
		}
		resp.Interfaces = append(resp.Interfaces, served)
	}
	s.describeUplinks(resp)
	s.describeSite(resp)
	return resp
}

// unservedInterfaces returns the interfaces on which this node should serve clients but does not, sorted by
// name.
func (s *Service) unservedInterfaces() []*adminv1.ServedInterface {
	why := s.Evaluator.DHCP.Unserved()
	var out []*adminv1.ServedInterface
	for _, name := range slices.Sorted(maps.Keys(why)) {
		out = append(out, &adminv1.ServedInterface{Name: name, Trouble: why[name]})
	}
	return out
}

// node finds a member by name, ID, or the beginning of its ID.
func (s *Service) node(name string) (*adminv1.Node, error) {
	if name == "" {
		return nil, api.ErrField("node", "missing: give the name or ID of a node")
	}
	var exact, begun []*adminv1.Node
	names := make([]string, 0)
	for _, n := range alarms.NodesOf(s.Cluster.Status()) {
		switch {
		case n.GetName() == name, n.GetId() == name:
			exact = append(exact, n)
		case len(name) >= api.IDLenMin && strings.HasPrefix(n.GetId(), name):
			begun = append(begun, n)
		}
		names = append(names, n.GetName())
	}
	if len(exact) == 0 {
		exact = begun
	}
	switch len(exact) {
	case 0:
		return nil, api.ErrNotFound("node", name, "not found; the cluster has "+strings.Join(names, ", "))
	case 1:
		return exact[0], nil
	}
	return nil, api.ErrField("node", "%q is ambiguous: give the ID, one of %s", name, nodeIDs(exact))
}

// nodeIDs joins the IDs of nodes.
func nodeIDs(nodes []*adminv1.Node) string {
	ids := make([]string, len(nodes))
	for i, n := range nodes {
		ids[i] = n.GetId()
	}
	return strings.Join(ids, ", ")
}

// CreateToken returns a token with which one node can join.
func (s *Service) CreateToken(ctx context.Context, req *adminv1.CreateTokenRequest,
) (*adminv1.CreateTokenResponse, error) {
	valid := tokenTime
	if req.GetValidFor() != nil {
		valid = req.GetValidFor().AsDuration()
	}
	if valid < time.Second || valid > tokenTimeMax {
		return nil, api.ErrField("valid_for", "%v is not between 1s and %v", valid, tokenTimeMax)
	}
	expires := time.Now().Add(valid).Truncate(time.Second)
	resp := &adminv1.CreateTokenResponse{ExpireTime: timestamppb.New(expires)}
	for _, n := range alarms.NodesOf(s.Cluster.Status()) {
		if n.GetAlive() && n.GetPeerAddress() != "" {
			resp.JoinAddresses = append(resp.JoinAddresses, n.GetPeerAddress())
		}
	}
	if req.GetValidateOnly() {
		return resp, s.Barrier(ctx) // A token needs a quorum.
	}
	ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
	defer cancel()
	var makers []string
	if s.Cluster.Level() >= feature.Makers {
		makers = accounts.BehindCaller(ctx)
	}
	var token string
	err := s.Cluster.Act(ctx, "token for a node, for "+valid.String(), func() (err error) {
		token, err = s.Members.CreateToken(ctx, valid, makers...)
		return err
	})
	if err != nil {
		return nil, err
	}
	resp.Token = token
	s.NoteChange(ctx, "token", "create token valid for "+valid.String())
	return resp, nil
}

// AdvanceTime moves cluster time forward.
func (s *Service) AdvanceTime(ctx context.Context, req *adminv1.AdvanceTimeRequest,
) (*adminv1.AdvanceTimeResponse, error) {
	by := req.GetBy().AsDuration()
	if by < time.Second || by%time.Second != 0 || by > advanceMax {
		return nil, api.ErrField("by", "%v: must be whole seconds between 1s and %v", by, advanceMax)
	}
	if err := s.Barrier(ctx); err != nil {
		return nil, err
	}
	resp := &adminv1.AdvanceTimeResponse{}
	now := s.Clock()
	then := now.Add(lease.Seconds(by / time.Second))
	for l := range s.Walk(ctx, netip.Prefix{}, netip.Addr{}) {
		if l.StatusAt(now) == lease.Bound && l.StatusAt(then) != lease.Bound {
			resp.ExpiredLeases++
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	all, r := api.EveryMember{Backend: s.Backend, Subject: fmt.Sprintf("cluster time, by %v", by)},
		storage.Result{}
	var err error
	if req.GetValidateOnly() {
		err = force.CheckAlive(all)
	} else {
		cmd := storage.AdvanceTime{By: lease.Seconds(by / time.Second), Author: api.AuthorOf(ctx)}
		r, err = force.Advance(ctx, all, cmd)
	}
	if err := all.Outcome(r, err, "would keep renewing leases with the old time"); err != nil {
		return nil, err
	}
	return resp, nil
}

// describeUplinks sets the routed addresses of the interfaces in resp, and adds the uplinks that serve only
// relay agents.
func (s *Service) describeUplinks(resp *adminv1.ExamineNodeResponse) {
	uplinks := s.Explainer.Uplinks()
	for _, name := range slices.Sorted(maps.Keys(uplinks)) {
		named := func(i *adminv1.ServedInterface) bool { return i.GetName() == name }
		at := slices.IndexFunc(resp.Interfaces, named)
		if at < 0 {
			at, resp.Interfaces = len(resp.Interfaces), append(resp.Interfaces, &adminv1.ServedInterface{Name: name})
		}
		for _, a := range slices.Compact(slices.SortedFunc(slices.Values(uplinks[name]), netip.Addr.Compare)) {
			resp.Interfaces[at].RoutedAddresses = append(resp.Interfaces[at].RoutedAddresses, a.String())
		}
	}
}
