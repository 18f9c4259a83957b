package main

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
)

// survivor is a node that remembers the request with which it has taken over.
type survivor struct {
	adminv1.UnimplementedClusterServiceServer
	tookOver atomic.Pointer[adminv1.TakeOverRequest]
}

func (s *survivor) TakeOver(_ context.Context, r *adminv1.TakeOverRequest) (*adminv1.TakeOverResponse, error) {
	if !r.GetValidateOnly() {
		s.tookOver.Store(r)
	}
	return &adminv1.TakeOverResponse{Survivors: []string{"n1"}, Absent: []string{"n2"}}, nil
}

func TestTakeOver_P1_FlagsReachTheNode(t *testing.T) {
	for flag, want := range map[string]*adminv1.TakeOverRequest{
		"--close-pools":   {ClosePools: true},
		"--after-restart": {AfterRestart: true},
	} {
		socket, node, server := filepath.Join(t.TempDir(), "s"), &survivor{}, grpc.NewServer()
		l, err := net.Listen("unix", socket)
		if err != nil {
			t.Fatal(err)
		}
		adminv1.RegisterClusterServiceServer(server, node)
		go server.Serve(l)
		var out strings.Builder
		code := run([]string{"cluster", "take-over", flag, "--yes", "--socket", socket},
			invocation.Terminal{In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(string) string { return "" }})
		server.GracefulStop()
		if got := node.tookOver.Load(); code != 0 || !proto.Equal(got, want) {
			t.Errorf("%s: got exit code %d and the request %v, want 0 and %v\n%s", flag, code, got, want, &out)
		}
	}
}
