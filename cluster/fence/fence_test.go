package fence

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"port67/cluster/policy"
	"port67/storage"
	"port67/test/testenv"
)

const timeout = 500 * time.Millisecond

// fake is a node n1 whose members answer after a while, or never.
type fake struct {
	here    policy.LogPosition
	voters  map[storage.NodeID]bool
	members []storage.NodeID
	answers map[storage.NodeID]reply
	opened  int
	silent  int
}

// reply is a member's answer, and the time after the start of the test from which it can answer.
type reply struct {
	after time.Duration
	Answer
}

func (f *fake) Position() policy.LogPosition { return f.here }

func (f *fake) Startup() policy.Startup {
	return policy.Startup{Self: "n1", Members: f.members, LogEnd: f.here, Voters: f.voters}
}

func (f *fake) AskMember(ctx context.Context, id storage.NodeID) (Answer, error) {
	r, ok := f.answers[id]
	if !ok {
		<-ctx.Done()
		return Answer{}, ctx.Err()
	}
	<-time.After(r.after) // Virtual time.
	return r.Answer, nil
}

func (f *fake) Opened(_, silent int) { f.opened, f.silent = f.opened+1, silent }

func ids(of ...storage.NodeID) map[storage.NodeID]bool {
	out := map[storage.NodeID]bool{}
	for _, id := range of {
		out[id] = true
	}
	return out
}

// three returns n1 of a cluster with three members.
func three(answers map[storage.NodeID]reply) *fake {
	return &fake{
		here: policy.LogPosition{Term: 3, Index: 50, Voted: 3}, voters: ids("n1", "n2", "n3"),
		members: []storage.NodeID{"n2", "n3"}, answers: answers,
	}
}

func TestConfirm_WhenItOpens_P15(t *testing.T) {
	seen := Answer{Mark: policy.LogPosition{Term: 3, Index: 50, Voted: 3}}
	later := Answer{LogEnd: policy.LogPosition{Term: 9, Index: 90}, Voters: ids("n1", "n2")}
	grown := Answer{LogEnd: later.LogEnd, Voters: ids("n1", "n2", "n3", "n4")}
	for _, c := range []struct {
		name   string
		node   *fake
		opens  time.Duration // after the start, at the latest; 0: never
		closed time.Duration // the fence is still closed at this time
	}{
		{"alone", &fake{voters: ids("n1")}, time.Millisecond, 0},
		{"all answer", three(map[storage.NodeID]reply{"n2": {0, seen}, "n3": {100 * time.Millisecond, seen}}), 101 * time.Millisecond, 99 * time.Millisecond},
		{"one is dead", three(map[storage.NodeID]reply{"n2": {0, seen}}), timeout + 2*askEvery, timeout - time.Millisecond},
		{"all others are dead", three(nil), 0, time.Hour},
		{"the silent one has no vote any more", three(map[storage.NodeID]reply{"n2": {0, later}}), time.Millisecond, 0},
		{"a new voter is unknown", three(map[storage.NodeID]reply{"n2": {0, grown}, "n3": {0, grown}}), timeout + 2*askEvery, timeout - time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				f, done := New(), make(chan error, 1)
				go func() { done <- f.Confirm(ctx, c.node, timeout) }()
				<-time.After(c.closed) // Virtual time.
				synctest.Wait()
				if c.closed > 0 && f.IsOpen() {
					t.Errorf("open after %v", c.closed)
				}
				<-time.After(c.opens - min(c.opens, c.closed)) // Virtual time.
				synctest.Wait()
				if c.opens > 0 && !f.IsOpen() {
					t.Errorf("closed after %v", c.opens)
				}
				if f.IsOpen() && c.node.opened != 1 {
					t.Errorf("the node was told %d times", c.node.opened)
				}
				cancel()
				if err := <-done; err != nil && !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
			})
		})
	}
}

// In this test, a member has a higher mark than the node's position, and answers after the fence has opened.
func TestConfirm_LostData_P15(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		lost := Answer{Mark: policy.LogPosition{Term: 3, Index: 51}}
		node := three(map[storage.NodeID]reply{"n2": {}, "n3": {100 * time.Millisecond, lost}})
		f := New()
		err := f.Confirm(t.Context(), node, timeout)
		var got *LostData
		if !errors.As(err, &got) || got.Member != "n3" || got.Remembered != lost.Mark || got.Here != node.here {
			t.Errorf("%v, want that n3 remembers more", err)
		}
		if f.IsOpen() {
			t.Error("open, and the node has lost data")
		}
	})
}

func TestHighWaterMarks_KeepTheHighestAndOutliveARestart_P15(t *testing.T) {
	var disk []byte
	writes := 0
	write := func(b []byte) error { disk, writes = b, writes+1; return nil }
	m, err := NewHighWaterMarks(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, seen := range []policy.LogPosition{
		{Term: 2, Index: 90, Voted: 2}, {Term: 3, Index: 10}, {Term: 3, Index: 9}, {Term: 2, Index: 99, Voted: 1},
	} {
		m.Raise("n2", seen)
	}
	m.Raise("n3", policy.LogPosition{Term: 1, Index: 1, Voted: 1})
	m.Forget("n3")
	if err := m.Save(func([]byte) error { return errors.New("disk full") }); err == nil {
		t.Error("no error though nothing was written")
	}
	for range 2 {
		if err := m.Save(write); err != nil {
			t.Fatal(err)
		}
	}
	if writes != 1 {
		t.Errorf("written %d times, want once: nothing changed in between", writes)
	}
	again, err := NewHighWaterMarks(disk)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := again.Get("n2"), (policy.LogPosition{Term: 3, Index: 10, Voted: 2}); got != want {
		t.Errorf("mark %+v, want %+v", got, want)
	}
	if got := again.Get("n3"); got != (policy.LogPosition{}) {
		t.Errorf("mark %+v of a node that was forgotten", got)
	}
	if _, err := NewHighWaterMarks([]byte("\xff\xff")); err == nil {
		t.Error("no error for a damaged file")
	}
}
