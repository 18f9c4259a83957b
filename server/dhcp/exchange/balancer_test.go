package exchange

import (
	"slices"
	"testing"
	"time"

	"port67/server/dhcp"
)

func TestBalancer_Handover(t *testing.T) {
	const ms = time.Millisecond
	type interval struct {
		messages       int
		own, followers time.Duration
	}
	busy, calm := interval{100, 30 * ms, 0}, interval{100, ms, 0}
	calmFor := func(n int) []interval { return append([]interval{busy}, slices.Repeat([]interval{calm}, n)...) }
	for name, c := range map[string]struct {
		intervals []interval
		want      dhcp.Handover
	}{
		"the leader keeps up":             {[]interval{calm, calm}, 0},
		"a pause with few clients":        {[]interval{{BalanceMessages - 1, 200 * ms, 0}}, 0},
		"the leader gets busy":            {[]interval{calm, busy}, 192},
		"it stays busy":                   {[]interval{busy, busy}, 192},
		"only followers are busy":         {[]interval{calm, {100, ms, 40 * ms}}, 0},
		"they still are":                  {append(calmFor(24), interval{100, ms, 40 * ms}, calm), 192},
		"it is calm for a moment":         {calmFor(24), 192},
		"it is calm for five seconds":     {calmFor(25), 0},
		"nearly no clients come any more": {[]interval{busy, {1, 0, 0}}, 0},
	} {
		b, now := NewBalancer("n1", BalanceInterval, BalanceMessages), time.Unix(1_000_000, 0)
		for _, i := range c.intervals {
			for range i.messages {
				b.Observe("n1", now.Add(-i.own), now)
			}
			b.Reported("n2", Load{Delay: i.followers}, now)
			now = now.Add(BalanceInterval)
		}
		b.Observe("n1", now, now)
		if got := b.Handover("n1", now); got != c.want || b.Load().Handover != c.want {
			t.Errorf("%s: handover %d, reported %d, want %d", name, got, b.Load().Handover, c.want)
		}
	}
}

// While the leader is busy, a queue at any node counts, until its report is outdated.
func TestBalancer_Queues(t *testing.T) {
	const outdated = reportIntervals * BalanceInterval
	for name, c := range map[string]struct {
		own, other, age time.Duration
		handover        dhcp.Handover
		want            bool
	}{
		"no queue":            {own: calmDelay, other: calmDelay, handover: 192},
		"at this node":        {own: busyDelay, handover: 192, want: true},
		"at another node":     {other: busyDelay, handover: 192, want: true},
		"an outdated report":  {other: busyDelay, age: outdated, handover: 192},
		"the leader keeps up": {other: busyDelay},
	} {
		b := NewBalancer("n1", BalanceInterval, 1)
		now := time.Unix(1_000_000, 0)
		b.Observe("n3", now.Add(-c.own), now)
		now = now.Add(BalanceInterval)
		b.Observe("n3", now, now)
		b.Reported("n2", Load{Delay: c.other}, now.Add(-c.age))
		b.Reported("n3", Load{Handover: c.handover}, now)
		if got := b.Queues("n3", now); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
		if b.Queues("n3", now.Add(outdated)) {
			t.Errorf("%s: a queue is still reported after the last message", name)
		}
	}
}

func TestBalancer_ShareFollowsTheNumberOfNodes(t *testing.T) {
	for nodes, want := range map[int]dhcp.Handover{2: 160, 3: 192, 5: 218} {
		b, now := NewBalancer("n1", BalanceInterval, 1), time.Unix(1_000_000, 0)
		b.SetServing(nodes)
		b.Observe("n1", now.Add(-time.Second), now)
		if b.Observe("n1", now, now.Add(BalanceInterval)); b.Load().Handover != want {
			t.Errorf("%d nodes: handover %d, want %d", nodes, b.Load().Handover, want)
		}
	}
}

// Nobody takes a client from an overloaded node, unless that node falls silent or misses the client's path.
func TestPeers_OverloadedNodeKeepsItsClients(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Peers, *time.Time)
		want   Progress
	}{
		"overloaded":       {func(*Peers, *time.Time) {}, Answered},
		"no longer heard":  {func(_ *Peers, now *time.Time) { *now = now.Add(swampedFor) }, Due},
		"its process ends": {func(n *Peers, _ *time.Time) { n.Connected("n2", false) }, Due},
		"misses the path": {func(n *Peers, _ *time.Time) {
			n.misses.Put(peerPath{n.path(relayPath), n.node("n2")}, silentAfter)
		}, Due},
	} {
		n, clock := newTestNeighbours()
		_, _, x := said("client", 1)
		heard := clock.now.Add(-3 * time.Second)
		n.Queued("n2", swampedFrom)
		for range stormFrom {
			n.leaveTo("n2")
		}
		c.change(n, &clock.now)
		if a, b := n.StandBy(x, heard, relayPath, "n2"), n.Progress(x, heard, relayPath, "n2", clock.now); a != c.want ||
			b != c.want {
			t.Errorf("%s: got %d at once and %d later, want %d", name, a, b, c.want)
		}
	}
}

// A goroutine that has read the clock may run much later on a busy node. The leader must not take this for a
// step of the clock, because it would take all clients back at the moment of highest load.
func TestBalancer_TimesOutOfOrder(t *testing.T) {
	for before, want := range map[time.Duration]dhcp.Handover{90 * time.Millisecond: 192, time.Hour: 0} {
		b, now := NewBalancer("n1", BalanceInterval, 1), time.Unix(1_000_000, 0)
		b.Observe("n1", now.Add(-time.Second), now)
		now = now.Add(BalanceInterval)
		b.Observe("n1", now, now)
		b.Observe("n1", now.Add(-before), now.Add(-before))
		if got := b.Load().Handover; got != want || b.Handover("n1", now.Add(-before)) != want {
			t.Errorf("handover %d after a time from %v ago, want %d", got, before, want)
		}
	}
}

func TestBalancer_FollowerUsesTheLeadersRecentReport(t *testing.T) {
	b, now := NewBalancer("n1", BalanceInterval, 1), time.Unix(1_000_000, 0)
	b.Observe("n2", now.Add(-time.Second), now)
	now = now.Add(BalanceInterval)
	b.Observe("n2", now, now)
	if got := b.Load(); got != (Load{Delay: time.Second}) {
		t.Errorf("a busy follower reports %+v, want its delay and no handover", got)
	}
	b.Reported("n2", Load{Handover: 160}, now)
	got := []dhcp.Handover{b.Handover("n2", now), b.Handover("n3", now), b.Handover("n2", now.Add(time.Second))}
	if want := []dhcp.Handover{160, 0, 0}; !slices.Equal(got, want) {
		t.Errorf("handover of the leader, of the next leader, and a second later: %v, want %v", got, want)
	}
}

// An OFFER that comes at once must not hide that ACKs are late, or all nodes would propose the same REQUESTs.
func TestPeers_PromptOfferAfterALateACK(t *testing.T) {
	n, clock := newTestNeighbours()
	for i, waited := range []time.Duration{200 * time.Millisecond, 0} {
		_, _, x := said(string(rune('a'+i))+"client", 1)
		n.Note(x, clock.now.Add(-waited), relayPath)
		n.AnsweredBy("n2", x)
	}
	if !n.Busy("n2") {
		t.Error("n2 does not count as busy")
	}
}

func TestBacklog_Age(t *testing.T) {
	var b Backlog
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	b.Enter(at(1))
	b.Enter(at(2))
	b.Enter(at(3))
	got := []time.Duration{b.Age(at(5))}
	for began := range int64(3) {
		b.Leave(at(began + 1))
		got = append(got, b.Age(at(5)))
	}
	if want := []time.Duration{4 * time.Second, 4 * time.Second, 3 * time.Second, 0}; !slices.Equal(got, want) {
		t.Errorf("ages %v, want %v", got, want)
	}
}
