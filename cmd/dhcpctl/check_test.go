package main

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
)

// The fullest pool determines the state, and every pool has performance data.
func TestCheckPools(t *testing.T) {
	pool := func(name string, length uint32, used, size uint64) *adminv1.Pool {
		return &adminv1.Pool{Range: name, Length: length, Usage: &adminv1.Usage{Used: used, Size: size}}
	}
	for name, tt := range map[string]struct {
		pools []*adminv1.Pool
		level level
		text  string
		data  string
	}{
		"nothing near": {
			[]*adminv1.Pool{pool("10.67.1.0-10.67.1.99", 0, 79, 100), pool("2001:db8::/64", 0, 2, 1<<40)}, levelOK,
			"2 pools, the fullest is 10.67.1.0-10.67.1.99 with 79%",
			"'10.67.1.0-10.67.1.99'=79%;80;95;0;100 '2001:db8::/64'=0%;80;95;0;100",
		},
		"from the limit on": {
			[]*adminv1.Pool{pool("10.67.1.0-10.67.1.99", 0, 80, 100)}, levelWarning,
			"1 of 1 pool nearly full: 10.67.1.0-10.67.1.99 80%", "'10.67.1.0-10.67.1.99'=80%;80;95;0;100",
		},
		"prefixes": {
			[]*adminv1.Pool{pool("10.67.1.0-10.67.1.99", 0, 85, 100), pool("2001:db8:1000::/52", 56, 16, 16)}, levelCritical,
			"2 of 2 pools nearly full: 2001:db8:1000::/52 in /56 100%, 10.67.1.0-10.67.1.99 85%",
			"'10.67.1.0-10.67.1.99'=85%;80;95;0;100 '2001:db8:1000::/52 in /56'=100%;80;95;0;100",
		},
		"many": {
			[]*adminv1.Pool{pool("a", 0, 9, 10), pool("b", 0, 9, 10), pool("c", 0, 9, 10), pool("d", 0, 9, 10)}, levelWarning,
			"4 of 4 pools nearly full: a 90%, b 90%, c 90%, and 1 more", "",
		},
		"none": {nil, levelUnknown, "there are no pools: add them to the configuration", ""},
	} {
		l, err := parseLimits(usualWarning, usualCritical+"%")
		if err != nil {
			t.Fatal(err)
		}
		got := l.pools([]*adminv1.Subnet{{Pools: tt.pools}}, nil)
		data := strings.Join(got.data, " ")
		if got.level != tt.level || got.text != tt.text || tt.data != "" && data != tt.data {
			t.Errorf("%s: %v - %s | %s\nwant %v - %s | %s", name, got.level, got.text, data, tt.level, tt.text, tt.data)
		}
	}
}

func TestParseLimits_Wrong(t *testing.T) {
	for _, l := range [][2]string{{"0", "95"}, {"80", "101"}, {"80", "x"}, {"95", "80"}, {"-1", "5"}} {
		if got, err := parseLimits(l[0], l[1]); err == nil {
			t.Errorf("%v became %v", l, got)
		}
	}
}

// A pool is critical when its clients get no address, even if its usage is low.
func TestCheckPools_CountsWhatClientsGet(t *testing.T) {
	ranges := []string{"10.5.0.10-10.5.0.19"}
	subnet := &adminv1.Subnet{Pools: []*adminv1.Pool{{Range: ranges[0], Usage: &adminv1.Usage{Size: 10, Free: 10}}}}
	check := func(when string, st *adminv1.GetStatusResponse, want level) {
		if got := (thresholds{80, 95}).pools([]*adminv1.Subnet{subnet}, st); got.level != want {
			t.Errorf("%s: got %+v, want %v", when, got, want)
		}
	}
	check("free", nil, levelOK)
	check("on offer", &adminv1.GetStatusResponse{UnservedClients: []*adminv1.UnservedClients{{Pools: ranges}}}, levelCritical)
	subnet.Shortages = []*adminv1.Shortage{{Pools: ranges}}
	check("in recovery", nil, levelCritical)
}

// A warning that explains a critical alarm stands above it, but the check must say why it is critical.
func TestCheckCluster_NamesTheWorstAlarm(t *testing.T) {
	got := clusterResult(&adminv1.GetStatusResponse{Problems: &adminv1.ListAlarmsResponse{
		Severity: critical,
		Alarms: []*adminv1.Alarm{
			{Severity: warning, Details: "the disk is slow", Remedy: "replace the disk"},
			{Severity: critical, Details: "nothing is committed", Remedy: "replace the disk"},
		},
	}})
	if want := "nothing is committed: replace the disk (and 1 more: dhcpctl status)"; got.text != want {
		t.Errorf("got %q, want %q", got.text, want)
	}
}

// unjudged is a node that answers, but whose status has no verdict.
type unjudged struct {
	adminv1.UnimplementedClusterServiceServer
	adminv1.UnimplementedSubnetServiceServer
}

func (unjudged) GetStatus(context.Context, *adminv1.GetStatusRequest) (*adminv1.GetStatusResponse, error) {
	return &adminv1.GetStatusResponse{HasQuorum: true, Nodes: []*adminv1.Node{{Name: "n1", Alive: true}}}, nil
}

func (unjudged) ListSubnets(context.Context, *adminv1.ListSubnetsRequest) (*adminv1.ListSubnetsResponse, error) {
	pool := &adminv1.Pool{Range: "10.5.0.10-10.5.0.19", Usage: &adminv1.Usage{Size: 10, Free: 10}}
	return &adminv1.ListSubnetsResponse{Subnets: []*adminv1.Subnet{{Pools: []*adminv1.Pool{pool}}}}, nil
}

func TestCheck_NeverOKWithoutAVerdict(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	adminv1.RegisterClusterServiceServer(server, unjudged{})
	adminv1.RegisterSubnetServiceServer(server, unjudged{})
	go server.Serve(l)
	defer server.Stop()
	for _, c := range []struct {
		args   string
		code   int
		begins string
	}{
		{"status", invocation.ExitRefused, "dhcpctl: the node's status has no verdict"},
		{"status -o json", invocation.ExitRefused, "dhcpctl: the node's status has no verdict"},
		{"check cluster", int(levelUnknown), "DHCP UNKNOWN - the node's status has no verdict"},
		{"check pools", int(levelUnknown), "DHCP UNKNOWN - the node's status has no verdict"},
		{"cluster status", invocation.ExitDone, "leader "}, // It shows the nodes, and claims no verdict.
	} {
		var out strings.Builder
		code := run(append(strings.Fields(c.args), "--socket", socket),
			invocation.Terminal{Out: &out, Err: &out, Getenv: func(string) string { return "" }})
		if code != c.code || !strings.HasPrefix(out.String(), c.begins) {
			t.Errorf("%s: got exit code %d and %q, want %d and %q", c.args, code, &out, c.code, c.begins)
		}
	}
}
