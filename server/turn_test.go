package server

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/diag/explain"
	"port67/server/diag/lastseen"
)

// brokenBoot is a boot server that lacks its files.
type brokenBoot struct{}

func (brokenBoot) Broken() bool { return true }

// waitingClock is the clock of a watcher whose time passes during a wait.
type waitingClock struct{ *watcher }

func (c waitingClock) Wait(_ context.Context, d time.Duration, _ <-chan struct{}) {
	c.now = c.now.Add(d)
}

func turnLine(lines []explain.Line) string {
	if i := slices.IndexFunc(lines, func(l explain.Line) bool { return l.Topic == "turn" }); i >= 0 {
		return lines[i].Text
	}
	return ""
}

// The owner of a client's bucket is not first while there is a leader, whichever node that is.
func TestExplain6_Turn(t *testing.T) {
	w := newWatcher(t)
	const want = "n2 answers as the leader; n1 waits 500ms for n2, then n3, and answers if there is no reply by then"
	for client := range byte(12) {
		if got := turnLine(w.server.Explain6(t.Context(), w.solicit(2+client)).Lines()); got != want {
			t.Errorf("client %d: got %q", client, got)
		}
	}
}

// The leader n2 is skipped, also for the clients of its own buckets.
func TestExplain6_SaysThatTheLeaderIsSkipped(t *testing.T) {
	w := newWatcher(t)
	w.server.peers.Connected("n2", false)
	for client := range byte(12) {
		got := turnLine(w.server.Explain6(t.Context(), w.solicit(2+client)).Lines())
		if !strings.HasPrefix(got, "the leader n2 does not answer") || strings.Contains(got, "n2 answers") {
			t.Errorf("client %d: got %q", client, got)
		}
	}
}

func TestServe4_WithoutBootFilesAnswersFirmwareLast(t *testing.T) {
	w := newWatcher(t)
	w.leader, w.server.boot = "n1", brokenBoot{}
	firmware := func(xid string) Datagram { return w.datagram("DISCOVER vendor=PXEClient xid=" + xid) }
	const want = "n1 waits 500ms: it cannot deliver its boot files, so it lets the other nodes answer first"
	if got := turnLine(w.server.Explain4(t.Context(), firmware("2")).Lines()); got != want {
		t.Errorf("explain says %q", got)
	}
	for _, c := range []struct {
		in    Datagram
		waits bool
	}{{firmware("2"), true}, {w.datagram("DISCOVER xid=3 cid=aaaa"), false}} {
		w.waited = 0
		if o := w.serve(c.in); o != outcome.Offered || (w.waited == turn.Last) != c.waits {
			t.Errorf("%v after %v; waits: want %v", o, w.waited, c.waits)
		}
	}
	w.server.clock = waitingClock{w}
	for repeat := range 3 {
		w.now = w.now.Add(4 * time.Second)
		answered := firmware("4")
		w.notice("n2", answered)
		if o := w.serve(answered); o != outcome.HandledElsewhere {
			t.Errorf("message %d, which another node has answered, ends as %v", repeat, o)
		}
	}
}

func TestServe_RemembersWhyItWasItsTurn(t *testing.T) {
	for _, c := range []struct {
		in   func(*watcher) Datagram
		want turn.Reason
	}{
		{func(w *watcher) Datagram { return w.datagram("DISCOVER xid=2") }, turn.Behind},
		{func(w *watcher) Datagram { return w.datagram("DISCOVER xid=2 secs=4") }, turn.Behind},
		{func(w *watcher) Datagram {
			w.now = w.now.Add(4 * time.Second)
			return w.datagram("DISCOVER xid=1 cid=ffff")
		}, turn.Repeated},
		{func(w *watcher) Datagram { return w.solicit(2) }, turn.Behind},
	} {
		w := newWatcher(t)
		w.server.seen = lastseen.New(4)
		w.serve(c.in(w))
		var got []turn.Reason
		for m := range w.server.seen.All() {
			got = append(got, m.Turn)
		}
		if !slices.Equal(got, []turn.Reason{c.want}) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
