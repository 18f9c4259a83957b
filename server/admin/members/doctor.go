package members

import (
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/subnets"
	"port67/server/diag/checks"
	"port67/server/fanout"
	"port67/storage"
	"port67/storage/access"
)

// examineTime is the timeout for examining the machines of all nodes.
const examineTime = 5 * time.Second

// Doctor implements DoctorService.
type Doctor struct {
	adminv1.UnimplementedDoctorServiceServer
	api.Backend
	Clusters *Service
	Subnets  *subnets.Service
	Others   api.PeerDialer
}

// ListFindings examines this node's view of the cluster and, on request, the machine of each node.
func (s *Doctor) ListFindings(ctx context.Context, req *adminv1.ListFindingsRequest,
) (*adminv1.ListFindingsResponse, error) {
	f := checks.Facts{Now: time.Now(), Here: s.SelfName()}
	if req.GetOnlyAlarms() {
		f.Status = &adminv1.GetStatusResponse{Problems: s.Clusters.Evaluator.ListFor(req.GetAlarmSubnets())}
		alarms := slices.DeleteFunc(checks.Examine(&f), func(x checks.Finding) bool { return x.Alarm == nil })
		return findingList(alarms), nil
	}
	var err error
	f.Status, err = s.Clusters.GetStatus(ctx, &adminv1.GetStatusRequest{AllNodes: true, RestoreWait: true})
	if err != nil {
		return nil, err
	}
	for page := (&adminv1.ListSubnetsRequest{Stale: true, PageSize: api.PageSizeMax, LeaseAdvice: true}); ; {
		list, err := s.Subnets.ListSubnets(ctx, page)
		if err != nil {
			return nil, err
		}
		f.Subnets = append(f.Subnets, list.GetSubnets()...)
		if page.PageToken = list.GetNextPageToken(); page.GetPageToken() == "" {
			break
		}
	}
	if req.GetNodes() {
		if c := api.CallerOf(ctx); c.Role < access.Operator {
			return nil, api.ErrDenied("ListFindings: %s has the role %s, but examining nodes needs %s", c.Name,
				c.Role, access.Operator)
		}
		s.examineAll(ctx, &f)
	}
	return findingList(checks.Examine(&f)), nil
}

// findingList converts findings for the API.
func findingList(all []checks.Finding) *adminv1.ListFindingsResponse {
	resp := &adminv1.ListFindingsResponse{}
	for _, x := range all {
		resp.Findings = append(resp.Findings, &adminv1.Finding{
			Check: x.Check, Verdict: adminv1.Verdict(x.Verdict) + adminv1.Verdict_VERDICT_OK, Text: x.Text,
			Remedy: x.Remedy, Subnets: x.Subnets, Outcome: x.Outcome, LinkAddress: x.LinkAddress,
			SuggestedPrefix: x.SuggestedPrefix, Alarm: x.Alarm, BootFiles: x.BootFiles,
		})
	}
	return resp
}

// examineAll asks this node and all other live nodes to examine their machines.
func (s *Doctor) examineAll(ctx context.Context, f *checks.Facts) {
	nodes := slices.DeleteFunc(s.Others.Members(), func(n storage.Node) bool {
		return slices.ContainsFunc(f.Status.GetNodes(), func(x *adminv1.Node) bool {
			return x.GetId() == string(n.ID) && !x.GetAlive() // Such a node is already reported as a finding.
		})
	})
	nodes = append(nodes, storage.Node{ID: s.Cluster.Self(), Name: f.Here})
	type result struct {
		node checks.Node
		err  error
	}
	results := fanout.Ask(ctx, nodes, examineTime, func(ctx context.Context, n storage.Node) result {
		node, err := s.examine(ctx, &n)
		return result{node, err}
	})
	for i, r := range results {
		if r.err != nil {
			f.NotAsked = append(f.NotAsked, "node "+nodes[i].Name+": "+status.Convert(r.err).Message())
		} else {
			f.Nodes = append(f.Nodes, r.node)
		}
	}
	slices.SortFunc(f.Nodes, func(a, b checks.Node) int {
		return strings.Compare(a.GetNodeName(), b.GetNodeName())
	})
	slices.Sort(f.NotAsked)
}

// examine asks one node to examine its machine. It calls another node on the admin port, so that the node
// authorizes the caller itself.
func (s *Doctor) examine(ctx context.Context, n *storage.Node) (checks.Node, error) {
	if n.ID == s.Cluster.Self() {
		machine, err := s.Clusters.ExamineNode(ctx, &adminv1.ExamineNodeRequest{})
		if err != nil {
			return checks.Node{}, api.StatusOf(err)
		}
		foreign, err := s.Clusters.ListForeignServers(ctx, &adminv1.ListForeignServersRequest{})
		return checks.Node{ExamineNodeResponse: machine, Foreign: foreign.GetServers()}, err
	}
	ctx, conn, err := s.Others.Dial(ctx, n)
	if err != nil {
		return checks.Node{}, err
	}
	defer conn.Close()
	return checks.Ask(ctx, adminv1.NewClusterServiceClient(conn))
}
