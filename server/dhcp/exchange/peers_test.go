package exchange

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/turn"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/lease"
)

// testClock is a clock that the test controls. Wait advances the time, unless meanwhile does something first.
type testClock struct {
	now       time.Time
	meanwhile func(d time.Duration)
}

func (c *testClock) Now() time.Time { return c.now }

func (c *testClock) Wait(_ context.Context, d time.Duration, done <-chan struct{}) {
	if c.meanwhile != nil {
		c.meanwhile(d)
	}
	select {
	case <-done:
	default:
		c.now = c.now.Add(d)
	}
}

var (
	relayPath  = dhcp.Path{Link: "10.68.0.0/24", Relay: netip.MustParseAddr("10.68.0.1")}
	directPath = dhcp.Path{Link: "10.67.0.0/24", Relay: netip.IPv4Unspecified()}
)

// said returns a client's DISCOVER and the name of the exchange.
func said(k string, xid uint32) (lease.Key, *dhcp4.Query, dhcp.Exchange) {
	q := &dhcp4.Query{XID: xid, Type: dhcp4.Discover, GIAddr: netip.IPv4Unspecified()}
	key := lease.ClientIDKey([]byte(k))
	return key, q, dhcp.ExchangeOf("test", key, q.Type.Kind(), q.XID, q.GIAddr)
}

func newTestNeighbours() (*Peers, *testClock) {
	c := &testClock{now: time.Unix(1_000_000, 0)}
	return NewPeers(100, c), c
}

func TestNeighbours_Await(t *testing.T) {
	const wait = 2 * turn.Step
	ahead := []storage.NodeID{"n2", "n3"}
	for _, c := range []struct {
		name  string
		event func(n *Peers, c *testClock, x dhcp.Exchange)
		want  bool
		took  time.Duration
	}{
		{"nobody answers", func(*Peers, *testClock, dhcp.Exchange) {}, false, wait},
		{"the first answers", func(n *Peers, c *testClock, x dhcp.Exchange) {
			c.now = c.now.Add(time.Millisecond)
			n.AnsweredBy("n2", x)
		}, true, time.Millisecond},
		{"another exchange is answered", func(n *Peers, _ *testClock, x dhcp.Exchange) {
			x.XID++
			n.AnsweredBy("n2", x)
		}, false, wait},
		{"another client is answered", func(n *Peers, _ *testClock, x dhcp.Exchange) {
			x.Client++
			n.AnsweredBy("n2", x)
		}, false, wait},
	} {
		t.Run(c.name, func(t *testing.T) {
			n, clock := newTestNeighbours()
			_, _, x := said("c", 1)
			began := clock.now
			n.Note(x, began, directPath)
			clock.meanwhile = func(time.Duration) { c.event(n, clock, x) }
			if got := n.Await(t.Context(), x, began, directPath, ahead, 0); got != c.want {
				t.Errorf("handled %v, want %v", got, c.want)
			}
			if took := clock.now.Sub(began); took != c.took {
				t.Errorf("waited %v, want %v", took, c.took)
			}
		})
	}
}

// TestNeighbours_LateWord: one message counts at most once as a node's silence, even if another node answers
// after this node has stopped waiting.
func TestNeighbours_LateWord(t *testing.T) {
	n, clock := newTestNeighbours()
	_, _, x := said("c", 1)
	ahead := []storage.NodeID{"n2", "n3"}
	n.Note(x, clock.now, directPath)
	if n.Await(t.Context(), x, clock.now, directPath, ahead, 0) {
		t.Fatal("nobody has answered")
	}
	n.AnsweredBy("n3", x)
	if n.Silent(directPath, "n2") {
		t.Error("n2 is taken for deaf after one message")
	}
}

func TestNeighbours_WordThatComesBeforeTheMessage(t *testing.T) {
	n, clock := newTestNeighbours()
	_, _, x := said("c", 1)
	n.AnsweredBy("n2", x)
	heard := clock.now.Add(10 * time.Millisecond)
	clock.now = heard
	n.Note(x, heard, directPath)
	clock.meanwhile = func(time.Duration) { t.Error("waited for an answer that was given already") }
	if !n.Await(t.Context(), x, heard, directPath, []storage.NodeID{"n2"}, 0) {
		t.Error("answered twice")
	}
}

func TestNeighbours_WordAboutTheMessageBeforeDoesNotCount(t *testing.T) {
	n, clock := newTestNeighbours()
	_, _, x := said("c", 1)
	n.Note(x, clock.now, directPath)
	n.AnsweredBy("n2", x)
	clock.now = clock.now.Add(4 * time.Second) // The client has not received the answer of n2, which has since died.
	n.Note(x, clock.now, directPath)
	if n.Await(t.Context(), x, clock.now, directPath, []storage.NodeID{"n2"}, 0) {
		t.Error("a retransmission is taken for answered")
	}
}

func TestNeighbours_Retransmissions(t *testing.T) {
	for _, c := range []struct {
		name   string
		before func(n *Peers, clock *testClock, x dhcp.Exchange)
		want   bool
	}{
		{"nothing before", func(*Peers, *testClock, dhcp.Exchange) {}, false},
		{"heard before, nobody answered", func(n *Peers, c *testClock, x dhcp.Exchange) {
			n.Note(x, c.now, directPath)
			c.now = c.now.Add(4 * time.Second)
		}, true},
		{"heard before with another transaction, nobody answered",
			func(n *Peers, c *testClock, x dhcp.Exchange) {
				x.XID--
				n.Note(x, c.now, directPath)
				c.now = c.now.Add(4 * time.Second)
			}, true},
		{"this node answered", func(n *Peers, c *testClock, x dhcp.Exchange) {
			n.Note(x, c.now, directPath)
			n.Answered(x)
		}, false},
		{"another node answered", func(n *Peers, c *testClock, x dhcp.Exchange) {
			n.Note(x, c.now, directPath)
			n.AnsweredBy("n2", x)
		}, false},
		{"answered twice, and the answers do not arrive", func(n *Peers, c *testClock, x dhcp.Exchange) {
			for range 2 {
				n.Note(x, c.now, directPath)
				n.AnsweredBy("n2", x)
				c.now = c.now.Add(4 * time.Second)
			}
		}, true},
		{"answered, and repeated seconds later", func(n *Peers, c *testClock, x dhcp.Exchange) {
			n.Note(x, c.now, directPath)
			n.AnsweredBy("n2", x)
			c.now = c.now.Add(turn.RepeatedAfter)
		}, true},
		{"long ago", func(n *Peers, c *testClock, x dhcp.Exchange) {
			n.Note(x, c.now, directPath)
			c.now = c.now.Add(retryWindow + 1)
		}, false},
		{"another message type", func(n *Peers, c *testClock, x dhcp.Exchange) {
			x.Kind = dhcp4.Request.Kind()
			n.Note(x, c.now, directPath)
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			n, clock := newTestNeighbours()
			_, _, x := said("c", 7)
			c.before(n, clock, x)
			if got := n.Unanswered(x); got != c.want {
				t.Errorf("unanswered %v, want %v", got, c.want)
			}
		})
	}
}

// waitInVain makes client i of a path wait for n2 without an answer.
func waitInVain(t *testing.T, n *Peers, clock *testClock, p dhcp.Path, i string) {
	t.Helper()
	_, _, x := said(i, 1)
	n.Note(x, clock.now, p)
	if n.Await(t.Context(), x, clock.now, p, []storage.NodeID{"n2"}, 0) {
		t.Fatal("handled by nobody")
	}
}

func TestNeighbours_WhoHearsWhichRelay(t *testing.T) {
	n, clock := newTestNeighbours()
	waitInVain(t, n, clock, relayPath, "a")
	if n.Silent(relayPath, "n2") {
		t.Error("deaf after one miss")
	}
	waitInVain(t, n, clock, relayPath, "b")
	if !n.Silent(relayPath, "n2") {
		t.Error("not deaf after two misses: a relay with one address costs every client the wait")
	}
	if n.Silent(directPath, "n2") || n.Silent(relayPath, "n3") {
		t.Error("deaf elsewhere, or another node is")
	}
	_, _, elsewhere := said("z", 1)
	n.AnsweredBy("n2", elsewhere)
	if !n.Silent(relayPath, "n2") {
		t.Error("ECMP: the word about a message that did not come here is no sign that n2 hears ours")
	}
	_, _, both := said("c", 1)
	n.Note(both, clock.now, relayPath)
	n.AnsweredBy("n2", both)
	if n.Silent(relayPath, "n2") {
		t.Error("deaf although it has answered what this node heard too")
	}
}

// If a node is dead, or the relay agent does not send to it, other nodes wait for it for at most one round
// trip.
func TestPeers_NobodyWaitsForWhoHasNotHeard(t *testing.T) {
	ahead := []storage.NodeID{"n2", "n3"}
	for name, c := range map[string]struct {
		event func(n *Peers, x dhcp.Exchange)
		want  time.Duration
	}{
		"neither has heard": {func(n *Peers, x dhcp.Exchange) {
			n.HeardBy("n2", x, false)
			n.HeardBy("n3", x, false)
		}, 0},
		"one is dead, the other has not heard": {func(n *Peers, x dhcp.Exchange) {
			n.Connected("n2", false)
			n.HeardBy("n3", x, false)
		}, 0},
		"one has heard": {func(n *Peers, x dhcp.Exchange) {
			n.HeardBy("n2", x, false)
			n.HeardBy("n3", x, true)
		}, 2 * turn.Step},
		"a word about another message": {func(n *Peers, x dhcp.Exchange) {
			x.XID++
			n.HeardBy("n2", x, false)
			n.HeardBy("n3", x, false)
		}, 2 * turn.Step},
	} {
		n, clock := newTestNeighbours()
		_, _, x := said("c", 1)
		began := clock.now
		n.Note(x, began, relayPath)
		if got := n.ToAsk(relayPath, ahead); !slices.Equal(got, ahead) {
			t.Errorf("%s: asked %v, want %v", name, got, ahead)
		}
		if got := n.ToAsk(relayPath, ahead); len(got) > 0 {
			t.Errorf("%s: %v are asked again", name, got)
		}
		clock.meanwhile = func(time.Duration) { c.event(n, x) }
		if n.Await(t.Context(), x, began, relayPath, ahead, 0) {
			t.Errorf("%s: handled by nobody", name)
		}
		if took := clock.now.Sub(began); took != c.want {
			t.Errorf("%s: waited %v, want %v", name, took, c.want)
		}
	}
}

// A node that comes back is waited for again. A busy node is waited for longer as long as it does answer,
// because other nodes would only repeat its work.
func TestPeers_WhoIsLate(t *testing.T) {
	n, c := newTestNeighbours()
	ahead, ctx := []storage.NodeID{"n2"}, context.Background()
	took := func(name string, xid uint32) time.Duration {
		_, _, x := said(name, xid)
		began := c.now
		n.Note(x, c.now, relayPath)
		n.Await(ctx, x, c.now, relayPath, ahead, 0)
		return c.now.Sub(began)
	}
	answer := func(name string, after time.Duration) {
		_, _, x := said(name, 1)
		n.Note(x, c.now, relayPath)
		c.now = c.now.Add(after)
		n.AnsweredBy("n2", x)
	}
	for i, step := range []struct{ after, want time.Duration }{
		{30 * time.Millisecond, turn.Step},
		{700 * time.Millisecond, turn.Step + 700*time.Millisecond},
		{5 * time.Second, turn.Step + lateMax},
	} {
		answer("a", step.after)
		if busy := step.want > turn.Step; n.Busy("n2") != busy {
			t.Errorf("answered after %v: busy is %v", step.after, !busy)
		}
		if got := took("b", uint32(i)); got != step.want {
			t.Errorf("answered after %v: the next waits %v, want %v", step.after, got, step.want)
		}
		answer("a", 0) // The node receives messages on this path.
	}
	answer("a", 700*time.Millisecond)
	// Otherwise all nodes would take over the clients of a busy node whenever its notices are late.
	if c.now = c.now.Add(turn.Step + 700*time.Millisecond); !n.Busy("n2") {
		t.Error("its notices are as late as its answers, and it no longer counts as busy")
	}
	c.now = c.now.Add(1)
	if got := took("c", 1); got != turn.Step {
		t.Errorf("it has said nothing for a while: the next waits %v, want %v", got, turn.Step)
	}
}

func TestPeers_Overtaken(t *testing.T) {
	n, c := newTestNeighbours()
	_, _, x := said("a", 1)
	_, _, next := said("a", 2)
	heard := c.now
	check := func(when string, x dhcp.Exchange, want bool) {
		t.Helper()
		if got := n.Overtaken(x, heard); got != want {
			t.Errorf("%s: %v, want %v", when, got, want)
		}
	}
	c.now = c.now.Add(time.Second)
	check("nobody has answered", x, false)
	n.AnsweredBy("n2", x)
	check("n2 has answered", x, true)
	check("n2 has answered another message", next, false)
	for range unheardAfter + 1 { // The client keeps retransmitting.
		heard = c.now
		n.Note(x, heard, relayPath)
		c.now = c.now.Add(lateFrom - 1)
		check("it has not waited", x, false)
		n.AnsweredBy("n2", x)
		c.now = c.now.Add(time.Second)
	}
	check("the answers do not arrive", x, false)
}

func TestPeers_Connected(t *testing.T) {
	n, _ := newTestNeighbours()
	n.Connected("n2", false)
	if !n.Silent(directPath, "n2") || n.Silent(directPath, "n3") {
		t.Error("not n2 alone is gone")
	}
	if n.Connected("n2", true); n.Silent(directPath, "n2") {
		t.Error("n2 is back, and nobody waits for it")
	}
}

func TestNeighbours_ThirdLearnsWhomTheSecondReplaced(t *testing.T) {
	n, clock := newTestNeighbours()
	ahead := []storage.NodeID{"n2", "n3"}
	for _, k := range []string{"a", "b"} {
		_, _, x := said(k, 1)
		heard := clock.now
		n.Note(x, heard, relayPath)
		clock.meanwhile = func(time.Duration) {
			clock.now = clock.now.Add(turn.Step + time.Millisecond)
			n.AnsweredBy("n3", x)
		}
		if !n.Await(t.Context(), x, heard, relayPath, ahead, 0) {
			t.Fatal("n3's answer went unnoticed")
		}
	}
	if !n.Silent(relayPath, "n2") || n.Silent(relayPath, "n3") {
		t.Errorf("n2 deaf %v, n3 deaf %v; want n2 alone", n.Silent(relayPath, "n2"), n.Silent(relayPath, "n3"))
	}
}

func TestNeighbours_BoundedUnderAFlood(t *testing.T) {
	n, clock := newTestNeighbours()
	for i := range uint32(2 * peerPathsMax) {
		x := dhcp.Exchange{Client: uint64(i), XID: i, Kind: dhcp4.Discover.Kind()}
		p := dhcp.Path{Link: "10.68.0.0/24", Relay: netip.AddrFrom4([4]byte{10, 68, byte(i >> 8), byte(i)})}
		n.Note(x, clock.now, p)
		n.Await(t.Context(), x, clock.now, p, []storage.NodeID{"n2"}, 0)
		n.AnsweredBy("n2", dhcp.Exchange{Client: uint64(i) << 32, XID: i})
	}
	if len(n.messages) > 100 || n.misses.Len() > peerPathsMax || len(n.waits) > 0 {
		t.Errorf("%d sets of talks, %d ears, %d waits", len(n.messages), n.misses.Len(), len(n.waits))
	}
}

// The notice about a repeat can arrive before this node has read the repeat. If the pause of the client counted
// as a delay, the other node would seem busy, and this node would not help the client.
func TestPeers_EarlyNoticeAboutARepeatIsNoDelay(t *testing.T) {
	n, clock := newTestNeighbours()
	_, _, x := said("c", 7)
	n.Note(x, clock.now, directPath)
	clock.now = clock.now.Add(time.Millisecond)
	n.AnsweredBy("n2", x)
	clock.now = clock.now.Add(4 * time.Second)
	n.AnsweredBy("n2", x)
	if n.Busy("n2") {
		t.Error("n2 has answered both messages at once, but counts as busy")
	}
}
