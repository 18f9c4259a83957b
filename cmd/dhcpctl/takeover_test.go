package main

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
)

// earlierSurvivor is a node of 0.5.0, which does not know the field close_pools.
type earlierSurvivor struct {
	adminv1.UnimplementedClusterServiceServer
	tookOver atomic.Bool
}

func (s *earlierSurvivor) TakeOver(_ context.Context, r *adminv1.TakeOverRequest) (*adminv1.TakeOverResponse, error) {
	s.tookOver.Store(!r.GetValidateOnly())
	return &adminv1.TakeOverResponse{Survivors: []string{"n1"}, Absent: []string{"n2"}}, nil
}

func TestTakeOver_P1_ANodeThatCannotCloseThePools(t *testing.T) {
	for flag, want := range map[string]int{"--close-pools": 1, "--after-restart": 0} {
		socket, node, server := filepath.Join(t.TempDir(), "s"), &earlierSurvivor{}, grpc.NewServer()
		l, err := net.Listen("unix", socket)
		if err != nil {
			t.Fatal(err)
		}
		adminv1.RegisterClusterServiceServer(server, node)
		go server.Serve(l)
		var out strings.Builder
		code := run([]string{"cluster", "take-over", flag, "--yes", "--socket", socket},
			terminal{in: strings.NewReader(""), out: &out, err: &out, getenv: func(string) string { return "" }})
		server.GracefulStop()
		if code != want || node.tookOver.Load() != (want == 0) {
			t.Errorf("%s: exit code %d, want %d; took over: %v\n%s", flag, code, want, node.tookOver.Load(), &out)
		}
	}
}
