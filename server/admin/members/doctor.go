package members

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/subnets"
	"port67/server/diag/checks"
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
	ctx, cancel := context.WithTimeout(ctx, examineTime)
	defer cancel()
	var mu sync.Mutex
	var asked sync.WaitGroup
	ask := func(name string, examine func() (checks.Node, error)) {
		asked.Go(func() {
			n, err := examine()
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				f.NotAsked = append(f.NotAsked, "node "+name+": "+status.Convert(err).Message())
				return
			}
			f.Nodes = append(f.Nodes, n)
		})
	}
	ask(f.Here, func() (n checks.Node, err error) {
		if n.ExamineNodeResponse, err = s.Clusters.ExamineNode(ctx, &adminv1.ExamineNodeRequest{}); err != nil {
			return n, api.StatusOf(err)
		}
		foreign, err := s.Clusters.ListForeignServers(ctx, &adminv1.ListForeignServersRequest{})
		n.Foreign = foreign.GetServers()
		return n, err
	})
	for _, n := range s.Others.Members() {
		dead := slices.ContainsFunc(f.Status.GetNodes(), func(x *adminv1.Node) bool {
			return x.GetId() == string(n.ID) && !x.GetAlive()
		})
		if !dead { // A dead node is already reported as a finding.
			ask(n.Name, func() (checks.Node, error) {
				ctx, conn, err := s.Others.Dial(ctx, &n)
				if err != nil {
					return checks.Node{}, err
				}
				defer conn.Close()
				return checks.Ask(ctx, adminv1.NewClusterServiceClient(conn))
			})
		}
	}
	asked.Wait()
	slices.SortFunc(f.Nodes, func(a, b checks.Node) int {
		return strings.Compare(a.GetNodeName(), b.GetNodeName())
	})
	slices.Sort(f.NotAsked)
}
