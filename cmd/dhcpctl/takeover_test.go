package main

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
)

// survivor is a node that remembers the request with which it has taken over.
type survivor struct {
	adminv1.UnimplementedClusterServiceServer
	verdict  *adminv1.TakeOverResponse
	deadline atomic.Int64 // the time that the last call was given
	tookOver atomic.Pointer[adminv1.TakeOverRequest]
}

func (s *survivor) TakeOver(ctx context.Context, r *adminv1.TakeOverRequest) (*adminv1.TakeOverResponse, error) {
	if !r.GetValidateOnly() {
		s.tookOver.Store(r)
	}
	end, _ := ctx.Deadline()
	s.deadline.Store(int64(time.Until(end)))
	resp := &adminv1.TakeOverResponse{Survivors: []string{"n1"}, Absent: []string{"n2"}}
	proto.Merge(resp, s.verdict)
	return resp, nil
}

// command runs cluster take-over with a flag and --yes.
func (s *survivor) command(t *testing.T, flag string) (output string, code int) {
	t.Helper()
	socket, server := filepath.Join(t.TempDir(), "s"), grpc.NewServer()
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	adminv1.RegisterClusterServiceServer(server, s)
	go server.Serve(l)
	defer server.GracefulStop()
	var out strings.Builder
	code = run([]string{"cluster", "take-over", flag, "--yes", "--socket", socket},
		invocation.Terminal{In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(string) string { return "" }})
	return out.String(), code
}

func TestTakeOver_ExplainsTheDoubtsOfTheArbiter(t *testing.T) {
	for want, verdict := range map[string]*adminv1.TakeOverResponse{
		"keep n2 switched off": {Doubt: "it won", AbsentMayHaveWon: true, AbsentHasWon: true},
		"waits for up to 62 s, until n2 can no longer take over automatically": {
			Doubt: "it is silent", AbsentMayHaveWon: true, Wait: durationpb.New(61500 * time.Millisecond),
		},
	} {
		node := &survivor{verdict: verdict}
		got, code := node.command(t, "--close-pools")
		if code != 0 || !strings.Contains(got, want) || strings.Contains(got, "the only cause is a restart") {
			t.Errorf("got exit code %d and\n%swant %q", code, got, want)
		}
		if given := time.Duration(node.deadline.Load()); given < 105*time.Second {
			t.Errorf("the call was given %v, want 75 s for the wait and 30 s for the take-over", given)
		}
		if got := takeOverQuestion(verdict); !strings.HasSuffix(got, "switched off?") {
			t.Errorf("got the question %q, want one whether the other node is switched off", got)
		}
	}
}

func TestTakeOver_P1_FlagsReachTheNode(t *testing.T) {
	for flag, want := range map[string]*adminv1.TakeOverRequest{
		"--close-pools":   {ClosePools: true},
		"--after-restart": {AfterRestart: true},
	} {
		node := &survivor{}
		out, code := node.command(t, flag)
		if got := node.tookOver.Load(); code != 0 || !proto.Equal(got, want) {
			t.Errorf("%s: got exit code %d and the request %v, want 0 and %v\n%s", flag, code, got, want, out)
		}
	}
}
