package failover

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	adminv1 "port67/proto/admin/v1"
	"port67/test/testenv"
)

func none() *emptypb.Empty { return &emptypb.Empty{} }

// run runs a subtest in virtual time.
func run(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { testenv.Bubble(t, test) })
}

func TestPrefer_FirstCall(t *testing.T) {
	for name, c := range map[string]struct {
		nodes         []condition
		want          string
		timeout, wait time.Duration
	}{
		"healthy":                    {[]condition{quorate, quorate, quorate}, "a", time.Hour, 0},
		"cut off":                    {[]condition{cutOff, quorate, quorate}, "b", time.Hour, 0},
		"two cut off":                {[]condition{cutOff, cutOff, quorate}, "c", time.Hour, 0},
		"cut off beside a hung node": {[]condition{cutOff, silent, quorate}, "c", time.Hour, time.Second},
		"hung":                       {[]condition{silent, quorate, quorate}, "b", time.Hour, 3 * time.Second},
		"never finds the leader":     {[]condition{electing, quorate, quorate}, "b", time.Hour, 2 * time.Second},
		"all elect":                  {[]condition{electing, electing, electing}, "a", time.Hour, 0},
		"no majority":                {[]condition{cutOff, cutOff, cutOff}, "a", time.Hour, 0},
		"alone":                      {[]condition{cutOff, silent, silent}, "a", time.Hour, time.Second},
		"alone, in a hurry":          {[]condition{cutOff, silent, silent}, "a", time.Second, time.Second / 4},
		"hung, in a hurry":           {[]condition{silent, quorate}, "b", time.Second, time.Second / 4},
	} {
		run(t, name, func(t *testing.T) {
			s := newSite(t, c.nodes...)
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			began := time.Now()
			got, err := s.call(ctx, change, none())
			if waited := time.Since(began); got != c.want || err != nil || waited > c.wait {
				t.Errorf("answered by %q with %v after %v, want %s within %v", got, err, waited, c.want, c.wait)
			}
		})
	}
}

// A single node is never asked. Of several nodes, a healthy first one is asked once for many calls, and a
// refusal of the credentials is not provoked twice.
func TestPrefer_AddedCalls(t *testing.T) {
	for name, c := range map[string]struct {
		nodes []condition
		calls int
		want  string
		code  codes.Code
	}{
		"one address": {[]condition{cutOff}, 1, "CreateReservation", codes.OK},
		"healthy":     {[]condition{quorate, quorate}, 2, "ListNodes CreateReservation CreateReservation", codes.OK},
		"wrong token": {[]condition{refusing, refusing}, 1, "ListNodes", codes.Unauthenticated},
	} {
		run(t, name, func(t *testing.T) {
			s := newSite(t, c.nodes...)
			var calls sync.WaitGroup
			for range c.calls {
				calls.Go(func() {
					if _, err := s.call(t.Context(), change, none()); status.Code(err) != c.code {
						t.Errorf("got %v, want %v", err, c.code)
					}
				})
			}
			calls.Wait()
			got := ""
			for _, n := range s.nodes {
				got += n.received()
			}
			if got != c.want {
				t.Errorf("the nodes have received %q, want %q", got, c.want)
			}
		})
	}
}

func TestPrefer_LoginNeedsNoValidToken(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		newSite(t, refusing, refusing).want("a", adminv1.AccessService_Login_FullMethodName, none())
	})
}

// A connection moves only when it must, and then stays.
func TestPrefer_ChoosesAgain(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		s := newSite(t, quorate, quorate, quorate)
		for _, step := range []struct {
			node      int
			condition condition
			want      string
		}{{0, quorate, "a"}, {0, cutOff, "b"}, {0, quorate, "b"}, {0, cutOff, "b"}, {1, cutOff, "c"}, {2, cutOff, "c"}} {
			s.nodes[step.node].become(step.condition)
			<-time.After(choiceTime)
			s.want(step.want, change, none())
		}
		s.nodes[2].server.Stop()
		synctest.Wait()
		s.want("a", change, none())
	})
}

// The node loses its quorum after it was chosen. Only a read is repeated, but the next change moves too.
func TestPrefer_RepeatsOnlyReads(t *testing.T) {
	for name, c := range map[string]struct {
		method string
		err    error
		want   string
	}{
		"read":                      {read, ErrLeft, "b"},
		"change without a quorum":   {change, ErrLeft, "a"},
		"change of unknown outcome": {change, status.Error(codes.DeadlineExceeded, "unknown"), "a"},
	} {
		run(t, name, func(t *testing.T) {
			s := newSite(t, quorate, quorate)
			s.want("a", read, none())
			s.nodes[0].err = c.err
			s.nodes[0].become(cutOff)
			got, err := s.call(t.Context(), c.method, none())
			if got != c.want || (err == nil) != (c.want == "b") {
				t.Errorf("answered by %q with %v, want %s", got, err, c.want)
			}
			if other := s.nodes[1].received(); strings.Contains(other, "Create") {
				t.Errorf("the second node has received %s", other)
			}
			s.want("b", change, none())
		})
	}
}

func TestPrefer_RunningChangeFinishes(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		s := newSite(t, quorate, quorate)
		s.nodes[0].delay = 10 * time.Second
		var running sync.WaitGroup
		running.Go(func() { s.want("a", change, none()) })
		<-time.After(choiceTime)
		s.nodes[0].become(cutOff)
		s.want("b", change, none())
		running.Wait()
	})
}

func TestPrefer_WatchLeavesACutOffNode(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		s := newSite(t, quorate, quorate)
		watch, finite := s.open("a", events, none()), s.open("a", backup, none())
		s.nodes[0].become(cutOff)
		began := time.Now()
		select {
		case err := <-watch:
			if !errors.Is(err, ErrLeft) || status.Code(err) != codes.Unavailable || time.Since(began) > watchPause {
				t.Errorf("the watch ends with %v after %v", err, time.Since(began))
			}
		case <-time.After(time.Minute):
			t.Error("the watch stays")
		}
		s.open("b", events, none())
		<-time.After(3 * watchPause)
		if len(finite) > 0 {
			t.Errorf("the backup ends with %v", <-finite)
		}
	})
}

func TestPrefer_WatchStays(t *testing.T) {
	for name, c := range map[string]struct {
		own, other condition
		lasts      time.Duration
		asked      int // the maximum number of calls that the other node gets
	}{
		"election":              {electing, quorate, 1500 * time.Millisecond, 20},
		"stall":                 {silent, quorate, 10 * time.Second, 20},
		"no majority":           {cutOff, cutOff, 10 * time.Second, 6},
		"token refused by them": {cutOff, refusing, 10 * time.Second, 1},
	} {
		run(t, name, func(t *testing.T) {
			s := newSite(t, quorate, c.other)
			watch := s.open("a", events, none())
			<-time.After(watchPause - time.Millisecond)
			s.nodes[0].become(c.own)
			<-time.After(c.lasts)
			s.nodes[0].become(quorate)
			<-time.After(3 * watchPause)
			if len(watch) > 0 {
				t.Errorf("the watch ends with %v", <-watch)
			}
			if asked := len(strings.Fields(s.nodes[1].received())); asked == 0 || asked > c.asked {
				t.Errorf("the other node was asked %d times, want 1 to %d", asked, c.asked)
			}
			s.want("a", change, none())
		})
	}
}

func TestAboutOneNode(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		s := newSite(t, cutOff, quorate)
		s.want("b", read, &adminv1.ListLeasesRequest{})
		s.want("b", read, &adminv1.ListLeasesRequest{Stale: true, PageToken: "2"})
		s.want("a", read, &adminv1.ListLeasesRequest{Stale: true})
		s.want("a", read, &adminv1.ListLeasesRequest{Stale: true, PageToken: "2"})
		s.want("b", adminv1.ClusterService_TakeOver_FullMethodName, none())
		s.want("a", adminv1.ExplainService_Explain_FullMethodName, none())
		s.want("a", adminv1.ClusterService_GetNode_FullMethodName, &adminv1.GetNodeRequest{})
		s.want("b", adminv1.ClusterService_GetNode_FullMethodName, &adminv1.GetNodeRequest{Node: "a"})
		s.want("a", "/grpc.health.v1.Health/Check", none())
		s.open("a", backup, &adminv1.CreateBackupRequest{Stale: true})
		s.open("b", backup, &adminv1.CreateBackupRequest{})
	})
}
