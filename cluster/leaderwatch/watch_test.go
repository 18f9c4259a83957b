package leaderwatch

import (
	"context"
	"sync"
	"syscall"
	"testing"
	"time"

	"port67/cluster/policy/leadership"
	"port67/storage"
	"port67/test/testenv"
)

const silence = 500 * time.Millisecond

// machine answers the dial with a number, which starts at 1.
type machine func(ctx context.Context, dial int) error

func accepts(context.Context, int) error { return nil }

func refuses(context.Context, int) error { return syscall.ECONNREFUSED }

func isOff(ctx context.Context, _ int) error {
	<-ctx.Done()
	return ctx.Err()
}

func closesItsPortLast(_ context.Context, dial int) error {
	if dial < 3 {
		return nil
	}
	return syscall.ECONNREFUSED
}

// follower has had its last contact with the leader n1 at heard, and has two connections from it.
type follower struct {
	*Watch
	mu    sync.Mutex
	heard time.Time
}

func startFollower(t *testing.T, leader machine) *follower {
	t.Helper()
	f := &follower{heard: time.Now()}
	dials := 0
	f.Watch = New(Options{
		Inbox: NewInbox(), Silence: silence, Found: func() {},
		Leader: func() Leader {
			f.mu.Lock()
			defer f.mu.Unlock()
			return Leader{ID: "n1", Term: 7, Heard: f.heard}
		},
		Dial: func(ctx context.Context, _ storage.NodeID) error {
			dials++
			return leader(ctx, dials)
		},
	})
	f.o.Inbox.count("n1", 2)
	go func() { _ = f.Run(t.Context()) }()
	return f
}

func describe(a leadership.Absence) string {
	switch {
	case a.Ended:
		return "ended"
	case a.Leader != "":
		return "absent"
	}
	return "present"
}

func TestWatch_TellsWhyTheLeaderIsSilent(t *testing.T) {
	for name, c := range map[string]struct {
		leader      machine
		closes      int    // connections
		soon, later string // after a tenth of the timeout, and after the timeout
	}{
		"its process ends":            {refuses, 2, "ended", "ended"},
		"its port is closed last":     {closesItsPortLast, 2, "ended", "ended"},
		"it closes its connections":   {accepts, 2, "present", "present"},
		"a firewall rejects calls":    {refuses, 1, "present", "absent"},
		"its machine is off":          {isOff, 0, "present", "absent"},
		"it gets no processor time":   {accepts, 0, "present", "present"},
		"it hangs up, and is cut off": {isOff, 2, "present", "absent"},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			f := startFollower(t, c.leader)
			f.o.Inbox.count("n1", -c.closes)
			<-time.After(silence / 10)
			soon := describe(f.Absence())
			<-time.After(silence)
			if later := describe(f.Absence()); soon != c.soon || later != c.later {
				t.Errorf("%s: got %s and then %s, want %s and then %s", name, soon, later, c.soon, c.later)
			}
			f.mu.Lock()
			f.heard = time.Now()
			f.mu.Unlock()
			if got := describe(f.Absence()); got != "present" {
				t.Errorf("%s: the leader is %s after its next call, want present", name, got)
			}
		})
	}
}
