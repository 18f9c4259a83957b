package members_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/membership"
)

func TestGetStatus(t *testing.T) {
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, admintest.Sample(t)))
	st, err := client.GetStatus(admintest.Deadline(t), &adminv1.GetStatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if st.GetNodeName() != "n1" || st.GetLeaderName() != "n1" || !st.GetHasQuorum() || st.GetRevision() != 1 ||
		st.GetQuorumMargin() != "can lose 1 more node" || len(st.GetNodes()) != 3 || len(st.GetDigest()) != 64 {
		t.Errorf("got %v", st)
	}
	var roles []string
	for _, n := range st.GetNodes() {
		roles = append(roles, n.GetName()+" "+n.GetRole().String())
	}
	want := []string{"n1 NODE_ROLE_LEADER", "n2 NODE_ROLE_FOLLOWER", "n3 NODE_ROLE_FOLLOWER"}
	if diff := cmp.Diff(want, roles); diff != "" {
		t.Error(diff)
	}
}

// youngCluster is a cluster whose third node has just joined.
type youngCluster struct{ *admintest.Cluster }

func (c youngCluster) Status() membership.Status {
	st := c.Cluster.Status()
	st.FailureTolerance, st.Members[2].Voter = 0, false
	return st
}

func TestGetStatus_MarginOfYoungCluster(t *testing.T) {
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, youngCluster{admintest.Sample(t)}))
	st, err := client.GetStatus(admintest.Deadline(t), &adminv1.GetStatusRequest{})
	if want := "can lose no more nodes: n3 has no vote yet"; err != nil || st.GetQuorumMargin() != want {
		t.Errorf("%q, %v, want %q", st.GetQuorumMargin(), err, want)
	}
}

// justJoined is a cluster whose first node has not been contacted by a leader yet.
type justJoined struct{ *admintest.Cluster }

func (c justJoined) Status() membership.Status {
	st := c.Cluster.Status()
	st.FailureTolerance, st.AppliedIndex = -1, 0
	return st
}

func TestGetStatus_NewNodeDoesNotReportALostQuorum(t *testing.T) {
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, justJoined{admintest.Sample(t)}))
	st, err := client.GetStatus(admintest.Deadline(t), &adminv1.GetStatusRequest{})
	if want := "unknown: this new node"; err != nil || !strings.HasPrefix(st.GetQuorumMargin(), want) {
		t.Errorf("%q, %v, want %q", st.GetQuorumMargin(), err, want)
	}
}

// restartedAlone is a cluster whose first node has restarted without a quorum.
type restartedAlone struct{ *admintest.Cluster }

func (c restartedAlone) Status() membership.Status {
	st := c.Cluster.Status()
	st.FailureTolerance, st.Unapplied = -1, 7
	return st
}

func TestGetStatus_NodeThatAwaitsAQuorumIsNotServing(t *testing.T) {
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, restartedAlone{admintest.Sample(t)}))
	st, err := client.GetStatus(admintest.Deadline(t), &adminv1.GetStatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range st.GetNodes() {
		if awaits := n.GetTroubleKind() == adminv1.TroubleKind_TROUBLE_KIND_AWAITS_QUORUM; awaits != n.GetSelf() {
			t.Errorf("%s has the trouble %q; only the node that answers awaits a quorum", n.GetName(), n.GetTrouble())
		}
	}
}

func TestNodes_NamedByNameAndID(t *testing.T) {
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, admintest.Sample(t)))
	for name, c := range map[string]struct{ node, want string }{
		"name":               {"n2", "n2"},
		"id":                 {"31111111-0000-4000-8000-000000000003", "n3"},
		"beginning of an id": {"3111", "n3"},
		"nobody: oneself":    {"", "n1"},
	} {
		t.Run(name, func(t *testing.T) {
			resp, err := client.GetNode(admintest.Deadline(t), &adminv1.GetNodeRequest{Node: c.node})
			if err != nil || resp.GetNode().GetName() != c.want {
				t.Errorf("got %v, %v, want %s", resp, err, c.want)
			}
		})
	}
	_, err := client.GetNode(admintest.Deadline(t), &adminv1.GetNodeRequest{Node: "n9"})
	admintest.WantCode(t, err, codes.NotFound)
	page, err := client.ListNodes(admintest.Deadline(t), &adminv1.ListNodesRequest{PageSize: 2})
	if err != nil || len(page.GetNodes()) != 2 || page.GetNextPageToken() == "" {
		t.Errorf("got %v, %v, want a page of two", page, err)
	}
}

func TestDrainAndUndrain(t *testing.T) {
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, admintest.Sample(t)))
	tried, err := client.DrainNode(admintest.Deadline(t), &adminv1.DrainNodeRequest{Node: "n3", ValidateOnly: true})
	if err != nil || tried.GetNode().GetDrained() {
		t.Fatalf("validate only: got %v, %v, want the node as it is", tried, err)
	}
	drained, err := client.DrainNode(admintest.Deadline(t), &adminv1.DrainNodeRequest{Node: "n3"})
	if err != nil || !drained.GetNode().GetDrained() {
		t.Fatalf("got %v, %v, want the node drained", drained, err)
	}
	back, err := client.UndrainNode(admintest.Deadline(t), &adminv1.UndrainNodeRequest{Node: "n3"})
	if err != nil || back.GetNode().GetDrained() {
		t.Errorf("got %v, %v, want the node back", back, err)
	}
}

func TestRemoveNode(t *testing.T) {
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, admintest.Sample(t)))
	for _, n := range []string{"n3", "n2"} {
		resp, err := client.RemoveNode(admintest.Deadline(t), &adminv1.RemoveNodeRequest{Node: n})
		if err != nil || resp.GetNode().GetName() != n {
			t.Fatalf("got %v, %v, want %s removed", resp, err, n)
		}
	}
	_, err := client.RemoveNode(admintest.Deadline(t), &adminv1.RemoveNodeRequest{Node: "n3"})
	admintest.WantCode(t, err, codes.NotFound)
	_, err = client.RemoveNode(admintest.Deadline(t), &adminv1.RemoveNodeRequest{Node: "n1"})
	s := admintest.WantCode(t, err, codes.FailedPrecondition)
	if s.Message() == "" || admintest.Detail[*errdetails.PreconditionFailure](s) == nil {
		t.Errorf("got %v, want the reason and the remedy", s)
	}
	_, err = client.RemoveNode(admintest.Deadline(t), &adminv1.RemoveNodeRequest{})
	admintest.WantCode(t, err, codes.InvalidArgument)
}

func TestTransferLeadership(t *testing.T) {
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, admintest.Sample(t)))
	for _, c := range []struct {
		req  *adminv1.TransferLeadershipRequest
		want string
	}{
		{&adminv1.TransferLeadershipRequest{Node: "n3", ValidateOnly: true}, "n1"},
		{&adminv1.TransferLeadershipRequest{Node: "n3"}, "n3"},
		{&adminv1.TransferLeadershipRequest{}, "n2"},
	} {
		resp, err := client.TransferLeadership(admintest.Deadline(t), c.req)
		if err != nil || resp.GetLeader().GetName() != c.want {
			t.Errorf("%v: got %v, %v, want %s to lead", c.req, resp, err, c.want)
		}
	}
}

func TestCreateToken(t *testing.T) {
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, admintest.Sample(t)))
	resp, err := client.CreateToken(admintest.Deadline(t), &adminv1.CreateTokenRequest{})
	if err != nil || resp.GetToken() != "token-valid-for-1h0m0s" || len(resp.GetJoinAddresses()) != 3 {
		t.Errorf("got %v, %v, want a token for an hour and where to use it", resp, err)
	}
	for _, valid := range []time.Duration{0, -time.Hour, 8 * 24 * time.Hour} {
		req := &adminv1.CreateTokenRequest{ValidFor: durationpb.New(valid)}
		_, err := client.CreateToken(admintest.Deadline(t), req)
		admintest.WantCode(t, err, codes.InvalidArgument)
	}
	resp, err = client.CreateToken(admintest.Deadline(t), &adminv1.CreateTokenRequest{ValidateOnly: true})
	if err != nil || resp.GetToken() != "" {
		t.Errorf("got %v, %v, want no token", resp, err)
	}
}

func TestAdvanceTime(t *testing.T) {
	c := admintest.Sample(t)
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, c))
	req := &adminv1.AdvanceTimeRequest{By: durationpb.New(12 * time.Hour), ValidateOnly: true}
	before := clock(c)
	resp, err := client.AdvanceTime(admintest.Deadline(t), req)
	if err != nil || resp.GetExpiredLeases() != 2 || clock(c) != before {
		t.Fatalf("got %v, %v, want two leases that would expire, and time where it was", resp, err)
	}
	req.ValidateOnly = false
	if resp, err = client.AdvanceTime(admintest.Deadline(t), req); err != nil || resp.GetExpiredLeases() != 2 {
		t.Fatalf("got %v, %v", resp, err)
	}
	if got := clock(c) - before; got != 12*3600 {
		t.Errorf("time moved by %d s, want 12 h", got)
	}
	for _, by := range []time.Duration{0, -time.Hour, 1500 * time.Millisecond, 400 * 24 * time.Hour} {
		_, err := client.AdvanceTime(admintest.Deadline(t), &adminv1.AdvanceTimeRequest{By: durationpb.New(by)})
		admintest.WantCode(t, err, codes.InvalidArgument)
	}
}

// clock returns cluster time.
func clock(c *admintest.Cluster) (now lease.Instant) {
	c.Read(func(v storage.View) { now = v.Clock() })
	return now
}

func TestErrors_BecomeCodes(t *testing.T) {
	for name, c := range map[string]struct {
		err    error
		code   codes.Code
		reason string
		text   string
	}{
		"no leader":  {storage.ErrNoLeader, codes.Unavailable, "NO_QUORUM", storage.ErrNoLeader.Error()},
		"too slow":   {context.DeadlineExceeded, codes.Unavailable, "NO_QUORUM", ""},
		"overloaded": {wrapped("%w: disk full", storage.ErrOverloaded), codes.ResourceExhausted, "OVERLOADED", ""},
		"unknown":    {storage.ErrUnknown, codes.DeadlineExceeded, "OUTCOME_UNKNOWN", ""},
		"refused":    {wrapped("n2: %w", storage.ErrRefused), codes.FailedPrecondition, "", "n2: refused"},
		"anything else": {
			errors.New("secret detail"), codes.Internal, "", "internal error: the node's log has the details",
		},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := admintest.Sample(t)
			client := adminv1.NewClusterServiceClient(admintest.Connect(t, cluster))
			cluster.Fail(c.err)
			_, err := client.DrainNode(admintest.Deadline(t), &adminv1.DrainNodeRequest{Node: "n2"})
			s := admintest.WantCode(t, err, c.code)
			if r := admintest.Detail[*errdetails.ErrorInfo](s).GetReason(); r != c.reason {
				t.Errorf("reason %q, want %q", r, c.reason)
			}
			if c.text != "" && s.Message() != c.text {
				t.Errorf("text %q, want %q", s.Message(), c.text)
			}
		})
	}
}

// wrapped wraps err with a format string.
func wrapped(format string, err error) error { return fmt.Errorf(format, err) }

func TestPanic_IsInternalAndTheServerGoesOn(t *testing.T) {
	cluster := admintest.Sample(t)
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, cluster))
	cluster.Before(func() { panic("defect") })
	_, err := client.DrainNode(admintest.Deadline(t), &adminv1.DrainNodeRequest{Node: "n2"})
	admintest.WantCode(t, err, codes.Internal)
	if _, err := client.DrainNode(admintest.Deadline(t), &adminv1.DrainNodeRequest{Node: "n2"}); err != nil {
		t.Error(err)
	}
}

// leaderless is a cluster whose proposals wait for a leader, as those of a real node do.
type leaderless struct {
	*admintest.Cluster
	waiting chan context.Context
}

func (c leaderless) Propose(ctx context.Context, _ storage.Command) (storage.Result, error) {
	c.waiting <- ctx
	<-ctx.Done()
	return storage.Result{}, storage.ErrNoLeader
}

func TestRemoveNode_DoesNotWaitForAQuorumLongerThanItsCaller(t *testing.T) {
	c := leaderless{admintest.Sample(t), make(chan context.Context, 9)}
	client := adminv1.NewClusterServiceClient(admintest.ConnectWith(t, admin.Options{Cluster: c}))
	ctx, giveUp := context.WithCancel(t.Context())
	go func() { _, _ = client.RemoveNode(ctx, &adminv1.RemoveNodeRequest{Node: "n3"}) }()
	proposal := <-c.waiting
	giveUp()
	select {
	case <-proposal.Done():
	case <-time.After(5 * time.Second):
		t.Error("the removal still waits for a quorum")
	}
}

func TestGetStatus_P16_WhatHoldsTheLevelBack(t *testing.T) {
	c := admintest.Sample(t)
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, c))
	outlook := func() string {
		st, err := client.GetStatus(admintest.Deadline(t), &adminv1.GetStatusRequest{})
		if err != nil {
			t.Fatal(err)
		}
		return st.GetLevelOutlook()
	}
	const next = storage.Level + 1
	held := fmt.Sprintf("held back at level %d of %d by ", storage.Level, next)
	for _, step := range []struct{ upgraded, want string }{
		{"", fmt.Sprint("this is the highest level that the nodes support: ", storage.Level)},
		{"n2", held + "n1 (1.0.0), n3 (1.0.0): "},
		{"n1", held + "n3 (1.0.0): "},
		{"n3", fmt.Sprintf("every node supports level %d; until you run `dhcpctl cluster upgrade finalize`, ", next)},
	} {
		c.Upgrade(step.upgraded)
		if got := outlook(); !strings.HasPrefix(got, step.want) {
			t.Errorf("after %q: %q, want %q…", step.upgraded, got, step.want)
		}
	}
}

// The feature level rises only on request, and only if every member supports the new level.
func TestFinalizeUpgrade_P16(t *testing.T) {
	const former = storage.Level - 1
	cluster := admintest.SampleAt(t, former)
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, cluster))
	level := func() uint32 {
		t.Helper()
		st, err := client.GetStatus(admintest.Deadline(t), &adminv1.GetStatusRequest{})
		if err != nil {
			t.Fatal(err)
		}
		return st.GetLevel()
	}
	refused := func(req *adminv1.FinalizeUpgradeRequest, why string) {
		t.Helper()
		_, err := client.FinalizeUpgrade(admintest.Deadline(t), req)
		if s := admintest.WantCode(t, err, codes.FailedPrecondition); !strings.Contains(s.Message(), why) {
			t.Errorf("%v: got %q, want %q", req, s.Message(), why)
		}
	}
	refused(&adminv1.FinalizeUpgradeRequest{}, "nothing to finalize")
	for _, name := range []string{"n1", "n2"} {
		cluster.Upgrade(name)
		refused(&adminv1.FinalizeUpgradeRequest{}, "n3 (1.0.0)")
		refused(&adminv1.FinalizeUpgradeRequest{Level: storage.Level}, "n3 (1.0.0)")
	}
	cluster.Upgrade("n3")
	if _, err := client.FinalizeUpgrade(admintest.Deadline(t), &adminv1.FinalizeUpgradeRequest{ValidateOnly: true}); err != nil {
		t.Error(err)
	}
	if got := level(); got != former {
		t.Fatalf("level %d before anybody has raised it, want %d", got, former)
	}
	for _, want := range []uint32{former, storage.Level} { // Repeating the call changes nothing.
		resp, err := client.FinalizeUpgrade(admintest.Deadline(t), &adminv1.FinalizeUpgradeRequest{Level: storage.Level})
		if err != nil || resp.GetPreviousLevel() != want || resp.GetLevel() != storage.Level || level() != storage.Level {
			t.Errorf("got %v, %v, level %d; want %d in force", resp, err, level(), storage.Level)
		}
	}
	refused(&adminv1.FinalizeUpgradeRequest{Level: former}, "cannot be lowered")
	cluster.Lose(storage.ErrNoLeader)
	_, err := client.FinalizeUpgrade(admintest.Deadline(t), &adminv1.FinalizeUpgradeRequest{})
	admintest.WantCode(t, err, codes.Unavailable)
}

// besideTheOld is a restored cluster that has found a running node of its predecessor.
type besideTheOld struct{ *admintest.Cluster }

func (c besideTheOld) Status() membership.Status {
	st := c.Cluster.Status()
	st.Predecessor = "node old1 answers"
	return st
}

func TestPredecessor_P1_IsAnAlarmAndKeepsTheRecovery(t *testing.T) {
	c := besideTheOld{admintest.Sample(t)}
	if alarms := admintest.Unstarted(t, admin.Options{Cluster: c}).EventSource().Alarms(); alarms["predecessor"] != "node old1 answers" {
		t.Errorf("the alarms are %q, want the old node", alarms)
	}
	_, err := adminv1.NewClusterServiceClient(admintest.Connect(t, c)).EndRecovery(admintest.Deadline(t), &adminv1.EndRecoveryRequest{})
	if err == nil || !strings.Contains(err.Error(), "node old1 answers") {
		t.Errorf("recovery end: %v, want a refusal that names the old node", err)
	}
}

// A node that is not responding may well have applied the entry, and waiting does not help.
func TestCompareNodes_ANodeThatIsNotResponding(t *testing.T) {
	c := admintest.Sample(t)
	client := adminv1.NewClusterServiceClient(admintest.Connect(t, c))
	c.Lose(storage.ErrNoLeader)
	resp, err := client.CompareNodes(admintest.Deadline(t), &adminv1.CompareNodesRequest{})
	const want = "node n3: it is not responding"
	if got := strings.Join(resp.GetDifferences(), "\n"); err != nil || !strings.Contains(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
