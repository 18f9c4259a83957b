package main

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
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
	probes   atomic.Bool // the recovery was ended with probes
}

func (s *survivor) EndRecovery(_ context.Context, r *adminv1.EndRecoveryRequest,
) (*adminv1.EndRecoveryResponse, error) {
	s.probes.Store(r.GetProbe())
	return &adminv1.EndRecoveryResponse{}, nil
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
	return s.answer(t, "", flag, "--yes")
}

// answer runs cluster take-over with flags. The operator types the answers at a terminal, if there are any.
func (s *survivor) answer(t *testing.T, answers string, flags ...string) (output string, code int) {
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
	code = run(append([]string{"cluster", "take-over", "--socket", socket}, flags...), invocation.Terminal{
		In: iotest.OneByteReader(strings.NewReader(answers)), Out: &out, Err: &out, Interactive: answers != "",
		Getenv: func(string) string { return "" },
	})
	return out.String(), code
}

func TestTakeOver_ExplainsTheDoubtsOfTheArbiter(t *testing.T) {
	for want, verdict := range map[string]*adminv1.TakeOverResponse{
		"start n2 only with a connection to n1": {Doubt: "it won", AbsentMayHaveWon: true, AbsentHasWon: true},
		"waits for up to 62 s, until n2 can no longer take over automatically": {
			Doubt: "it is silent", AbsentMayHaveWon: true, Wait: durationpb.New(61500 * time.Millisecond),
		},
	} {
		node := &survivor{verdict: verdict}
		got, code := node.command(t, "--close-pools")
		if code != 0 || !strings.Contains(got, want) {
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

func TestTakeOver_P1_OnlyASecondAnswerOpensThePools(t *testing.T) {
	for _, c := range []struct {
		doubt, answers, flags string
		want                  bool
	}{
		{"a restart", "y\ny\n", "", true},
		{"a restart", "y\n\n", "", false},
		{"a restart", "y\ny\n", "--yes", false},
		{"a restart", "", "--yes --probe", true},
		{"a restart", "", "--dry-run --probe", false},
		{"", "y\ny\n", "--probe", false},
	} {
		node := &survivor{verdict: &adminv1.TakeOverResponse{Doubt: c.doubt}}
		out, code := node.answer(t, c.answers, strings.Fields(c.flags)...)
		if got := node.probes.Load(); code != 0 || got != c.want {
			t.Errorf("%+v: got exit code %d, and the pools open: %t\n%s", c, code, got, out)
		}
	}
}
