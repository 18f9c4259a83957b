//go:build linux

package main

import (
	"cmp"
	"context"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/invocation"
	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
)

// upgradable is a cluster of three nodes that run v1, have v2 installed, and restart at once.
type upgradable struct {
	adminv1.UnimplementedClusterServiceServer
	adminv1.UnimplementedAlarmServiceServer
	lacksFiles string // the node that refuses its boot files with v2
	hangs      string // the node that never finishes stopping
	staysDown  string // the node that does not respond after its restart
	pair       bool   // n3 does not exist
	oldNode    string // the node that runs release 1.0.0
	level      uint32 // of v2; 0 stands for the newest level
	tolerance  int32
	losses     []*adminv1.Loss

	mu        sync.Mutex
	refusals  int // the number of requests that the leader still refuses
	restarted []string
}

func (u *upgradable) GetStatus(context.Context, *adminv1.GetStatusRequest) (*adminv1.GetStatusResponse, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	st := &adminv1.GetStatusResponse{HasQuorum: true, LeaderId: "n1", FailureTolerance: u.tolerance, Losses: u.losses}
	for _, name := range []string{"n1", "n2", "n3"} {
		n := &adminv1.Node{Id: name, Name: name, Alive: true, Buckets: 1, Version: "v1", Level: rollingLevel}
		if name == u.oldNode {
			n.Version, n.Level = "v1.0.0", rollingLevel-1
		}
		if slices.Contains(u.restarted, name) {
			n.Version = "v2"
			n.Alive = name != u.staysDown
		}
		st.Nodes = append(st.Nodes, n)
	}
	if u.pair {
		st.Nodes, st.CleanStops = st.Nodes[:2], []*adminv1.Loss{{Node: "n1"}, {Node: "n2"}}
	}
	return st, nil
}

func (u *upgradable) ListAlarms(context.Context, *adminv1.ListAlarmsRequest) (*adminv1.ListAlarmsResponse, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	resp := &adminv1.ListAlarmsResponse{}
	if slices.Contains(u.restarted, u.lacksFiles) {
		resp.Alarms = []*adminv1.Alarm{{Kind: "boot_files_missing", Subject: "node " + u.lacksFiles, Text: "mode 0640"}}
	}
	return resp, nil
}

func (u *upgradable) CompareNodes(context.Context, *adminv1.CompareNodesRequest) (*adminv1.CompareNodesResponse, error) {
	return &adminv1.CompareNodesResponse{}, nil
}

func (u *upgradable) ListPrograms(context.Context, *adminv1.ListProgramsRequest) (*adminv1.ListProgramsResponse, error) {
	return &adminv1.ListProgramsResponse{Programs: []*adminv1.Program{{Version: "v2", Level: cmp.Or(u.level, feature.Latest)}}}, nil
}

func (u *upgradable) RestartNode(_ context.Context, req *adminv1.RestartNodeRequest) (*adminv1.RestartNodeResponse, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.refusals > 0 {
		u.refusals--
		return nil, status.Error(codes.FailedPrecondition, "node n3 is stopping")
	}
	if slices.Contains(u.restarted, u.hangs) {
		return nil, status.Errorf(codes.FailedPrecondition, "node %s is stopping", u.hangs)
	}
	if !req.GetValidateOnly() {
		u.restarted = append(u.restarted, req.GetNode())
	}
	return &adminv1.RestartNodeResponse{Node: &adminv1.Node{Name: req.GetNode()}}, nil
}

func TestUpgradeRun(t *testing.T) {
	const upgrade, brief, allow = "cluster upgrade run --steady 0s", " --within 1ms", " --allow-subnet-outage"
	alone := []*adminv1.Loss{
		{Node: "n2", Subnets: []string{"dock"}, Text: "dock gets no answer"},
		{Node: "n3", Subnets: []string{"yard"}, Text: "yard gets no answer"},
	}
	only := []*adminv1.Loss{{Node: "n2", Subnets: []string{"dock"}, QuorumLost: true, Text: "no new leases anywhere"}}
	for _, c := range []struct {
		name, args      string
		cluster         *upgradable
		code            int
		restarted, says string
	}{
		{"the leader refuses for a while", upgrade, &upgradable{tolerance: 1, refusals: 4}, 0, "n2 n3 n1", "n3 is stopping"},
		{"the leader keeps refusing", upgrade + brief, &upgradable{tolerance: 1, refusals: 99}, 1, "", "stopped now: node n3 is stopping"},
		{"a dry run asks the leader", upgrade + " --dry-run", &upgradable{tolerance: 1, refusals: 1}, 0, "", "would wait: node n3 is"},
		{"subnets depend on nodes", upgrade + brief, &upgradable{tolerance: 1, losses: alone}, 1, "", "dock gets|yard gets|" + allow},
		{"their outage is allowed", upgrade + allow, &upgradable{tolerance: 1, losses: alone}, 0, "n2 n3 n1", "warning: while node n3 is stopped, yard"},
		{"wait allows it, too", "cluster upgrade wait --steady 0s" + allow, &upgradable{tolerance: 1, losses: alone}, 0, "", ""},
		{"a single restart warns", "node restart n2", &upgradable{tolerance: 1, losses: alone}, 0, "n2", "while node n2 is stopped, dock"},
		{"a node loses its boot files", upgrade, &upgradable{tolerance: 1, lacksFiles: "n2"}, 1, "n2", "node n2: mode 0640"},
		{"a repeated run continues", upgrade, &upgradable{tolerance: 1, lacksFiles: "n2", restarted: []string{"n2"}}, 0, "n2 n3 n1", ""},
		{
			"all nodes restart although one runs the release", "node restart --all --steady 0s",
			&upgradable{tolerance: 1, restarted: []string{"n2"}}, 0, "n2 n2 n3 n1", "all nodes were restarted",
		},
		{"the last node never stops", "node restart --all --steady 0s --within 2s", &upgradable{tolerance: 1, hangs: "n1"}, 1, "n2 n3 n1", "n1 is stopping"},
		{"a restarting node needs no start", upgrade + brief, &upgradable{tolerance: 1, staysDown: "n2"}, 1, "n2", "waiting: node n2: not responding yet after its restart\n"},
		{"a node is too old", upgrade, &upgradable{tolerance: 1, oldNode: "n3"}, 1, "", "but n3 runs v1.0.0.|install 1.2.0|systemctl stop port67"},
		{"the dry run says so", upgrade + " --dry-run", &upgradable{tolerance: 1, oldNode: "n1"}, 1, "", "but n1 runs v1.0.0."},
		{"so does restart --all", "node restart --all --steady 0s", &upgradable{tolerance: 1, oldNode: "n2"}, 1, "", "but n2 runs v1.0.0."},
		{"the installed release is too old", upgrade, &upgradable{tolerance: 1, level: rollingLevel - 1}, 1, "", "no node was restarted|install 1.2.0 or later"},
		{"a pair goes back to 1.2.0", upgrade, &upgradable{pair: true, level: rollingLevel}, 0, "n2 n1", ""},
		{"the quorum still counts", upgrade + brief + allow, &upgradable{losses: alone}, 1, "", "cannot tolerate the loss"},
		{"so does the only serving node", upgrade + brief + allow, &upgradable{tolerance: 1, losses: only}, 1, "", "no new leases anywhere"},
	} {
		socket := filepath.Join(t.TempDir(), "s")
		l, err := net.Listen("unix", socket)
		if err != nil {
			t.Fatal(err)
		}
		server := grpc.NewServer()
		adminv1.RegisterClusterServiceServer(server, c.cluster)
		adminv1.RegisterAlarmServiceServer(server, c.cluster)
		go server.Serve(l)
		var out strings.Builder
		code := run(append(strings.Fields(c.args), "--socket", socket),
			invocation.Terminal{In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(string) string { return "" }})
		server.GracefulStop()
		if got := strings.Join(c.cluster.restarted, " "); code != c.code || got != c.restarted {
			t.Errorf("%s: exit code %d, restarted %q; want %d, %q\n%s", c.name, code, got, c.code, c.restarted, &out)
		}
		for want := range strings.SplitSeq(c.says, "|") {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: want %q in:\n%s", c.name, want, &out)
			}
		}
	}
}

func TestObstacles_AStartingNodeDoesNotKnowWhoHasClients(t *testing.T) {
	for quorum, want := range map[bool]string{false: "no leader", true: "node n2: has no clients yet"} {
		got := new(steadiness).obstaclesIn(&adminv1.GetStatusResponse{
			HasQuorum: quorum, QuorumMargin: "no leader", Nodes: []*adminv1.Node{{Name: "n2", Alive: true}},
		})
		if !slices.Equal(got, []string{want}) {
			t.Errorf("quorum %t: got %q, want only %q", quorum, got, want)
		}
	}
}
