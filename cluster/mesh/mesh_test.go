package mesh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"port67/cluster/health"
	"port67/cluster/policy/leadership"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/test/testenv"
)

const round = 250 * time.Millisecond

// world describes three nodes, of which n1 leads. The zero world is healthy.
type world struct {
	blocked []string // calls that fail, as in "n2→n1"
	// answers reports whether the leader answers a follower at a time since the start; nil: always.
	answers func(follower storage.NodeID, at time.Duration) bool
	stuck   bool // the leader answers, and commits nothing
	asks    bool // n2 has a client at the start
	busy    bool
	sending time.Duration
	syncs   [3]time.Duration
	mtu     int           // calls to n1 with more padding fail; 0: no limit
	lossy   bool          // two of three calls from n2 to n1 wait for retransmissions
	writing time.Duration // the age of a write at n3
	far     time.Duration // the round trip to n3

	witness, drained, unfit storage.NodeID
	// cut reports whether the line between n1 and n2 is down at a time since the start; nil: never.
	cut func(at time.Duration) bool
	// restarts is true if n3 makes no calls from second 10 to 11.5, and the others cannot connect to it until 15.
	restarts bool
	moves    bool          // a handover changes the leader
	lasts    time.Duration // 0: two minutes
}

// trial is a running world.
type trial struct {
	world
	calls   atomic.Int64
	ballots sync.Map // the last argument of Stretch, by node
	nodes   map[storage.NodeID]*Mesh
	began   time.Time

	mu       sync.Mutex
	verdicts []string
	first    time.Duration // the time of the first verdict
	leader   storage.NodeID
	apart    time.Duration // the longest time for which n1 or n2 led while the line between them was down
}

type caller struct {
	peerv1.PeerClient
	t        *trial
	from, to storage.NodeID
}

func (c caller) Check(_ context.Context, v *peerv1.Vitals, _ ...grpc.CallOption) (*peerv1.Vitals, error) {
	if pass(time.Millisecond); c.t.lossy && c.to == "n1" && c.from == "n2" && len(v.GetPadding()) == 0 {
		pass(time.Duration(c.t.calls.Add(1)%3) * 2 * retransmitAfter)
	}
	if c.from == "n3" || c.to == "n3" {
		pass(c.t.far)
	}
	if c.t.fails(c.from, c.to) || c.to == "n1" && c.t.mtu > 0 && len(v.GetPadding()) > c.t.mtu {
		return nil, errors.New("blocked")
	}
	return proto.CloneOf(c.t.nodes[c.to].Check(c.from, v)), nil
}

func (t *trial) fails(from, to storage.NodeID) bool {
	if down := time.Since(t.began).Seconds() - 10; t.restarts && down >= 0 {
		return from == "n3" && down < 1.5 || to == "n3" && down < 5
	}
	return slices.Contains(t.blocked, fmt.Sprint(from, "→", to)) ||
		from != "n3" && to != "n3" && t.cut != nil && t.cut(time.Since(t.began))
}

func (t *trial) leads() storage.NodeID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leader
}

func (t *trial) handOver(why leadership.Reason, to []storage.NodeID) (storage.NodeID, error) {
	t.nodes[t.leads()].Announce(why, 2, to)
	t.note("hands over to " + string(to[0]))
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.moves {
		t.leader = to[0]
	}
	return to[0], nil
}

// watchLine measures for how long one end of the line between n1 and n2 leads while that line is down.
func (t *trial) watchLine(ctx context.Context) {
	for lasts := time.Duration(0); ctx.Err() == nil; pass(round) {
		if lasts += round; t.leads() == "n3" || !t.fails("n1", "n2") {
			lasts = 0
		}
		t.apart = max(t.apart, lasts)
	}
}

func (t *trial) note(verdict string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.verdicts = append(t.verdicts, verdict); len(t.verdicts) == 1 {
		t.first = time.Since(t.began)
	}
}

// commit proposes a command at a node.
func (t *trial) commit(from storage.NodeID) {
	asked := time.Now()
	t.nodes[from].o.Gauge.Asked(asked)
	if t.stuck || !t.reaches(from) {
		return
	}
	pass(t.syncs[0])
	t.nodes["n1"].o.Gauge.Led(t.syncs[0], true)
	for i, id := range []storage.NodeID{"n1", "n2", "n3"} {
		t.nodes[id].o.Gauge.Synced(t.syncs[i])
	}
	t.nodes[from].o.Gauge.Answered(asked, time.Now())
}

func (t *trial) reaches(from storage.NodeID) bool {
	return from == t.leads() || !t.fails(from, t.leads()) && (t.answers == nil || t.answers(from, time.Since(t.began)))
}

// play runs a world.
func play(w world) *trial {
	t := &trial{world: w, nodes: map[storage.NodeID]*Mesh{}, began: time.Now(), leader: "n1"}
	var local Local
	local.Term, local.Busy = 2, w.busy
	for _, id := range []storage.NodeID{"n1", "n2", "n3"} {
		local.Members = append(local.Members, leadership.Member{
			ID: id, Voter: true, Witness: id == w.witness, Drained: id == w.witness || id == w.drained, DiskLow: id == w.unfit,
		})
		local.Nodes = append(local.Nodes, storage.Node{
			ID: id, Name: string(id), PeerAddr: string(id) + ":6701",
		})
		gauge := new(health.CommitGauge)
		t.nodes[id] = New(Options{
			Self: id, Interval: round, Patience: 2 * time.Second, Slow: 300 * time.Millisecond,
			Gauge: gauge, Dialer: new(Dialer), Logger: slog.New(slog.DiscardHandler),
			Local: func() Local {
				if t.reaches(id) {
					gauge.Reached(time.Now())
				}
				l := local
				l.Members = slices.Clone(l.Members)
				if l.Leader = t.leads(); id == "n1" {
					l.Sending = w.sending
				}
				if id == "n3" {
					l.Writing = w.writing
				}
				return l
			},
			Client:   func(to storage.NodeID) (peerv1.PeerClient, error) { return caller{nil, t, id, to}, nil },
			Probe:    func(context.Context) { t.commit(id) },
			Rejected: func() { t.note(string(id) + " rejects") },
			HandOver: t.handOver,
			Stretch:  func(_, ballot time.Duration) { t.ballots.Store(id, ballot) },
		})
	}
	ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(w.lasts, 2*time.Minute))
	defer cancel()
	var wg sync.WaitGroup
	for _, m := range t.nodes {
		wg.Go(func() { _ = m.Run(ctx) })
	}
	wg.Go(func() { t.watchLine(ctx) })
	if w.asks {
		t.commit("n2")
	}
	wg.Wait()
	return t
}

func TestVerdicts_L1(t *testing.T) {
	const ms = time.Millisecond
	rarely := func(_ storage.NodeID, at time.Duration) bool { return at%(1500*ms) < 300*ms }
	both, toN2, toN3 := []string{"n2 rejects", "n3 rejects"}, []string{"hands over to n2"}, []string{"hands over to n3"}
	closed, line := []string{"n2→n1", "n3→n1"}, []string{"n2→n1", "n1→n2"}
	const settling = 4500 * time.Millisecond // A node counts as reached some seconds after the start.
	for name, tt := range map[string]struct {
		world
		want   []string // the distinct verdicts
		within time.Duration
	}{
		"healthy":                       {world: world{asks: true}},
		"nobody can call the leader":    {world{blocked: closed}, slices.Concat(toN2, both), 3 * time.Second},
		"only the witness reaches both": {world{blocked: line, witness: "n3"}, toN3, settling + 4*time.Second},
		"its disk is full":              {world: world{blocked: line, witness: "n3", unfit: "n3"}},
		"the witness is cut off":        {world: world{blocked: []string{"n3→n1", "n3→n2"}, witness: "n3"}},
		"a witness leads":               {world{witness: "n1", drained: "n2"}, toN3, settling + 11*time.Second},
		"a drained node leads":          {world{drained: "n1"}, toN2, settling + 11*time.Second},
		"a witness leads slow disks": {
			world: world{witness: "n1", asks: true, syncs: [3]time.Duration{2 * ms, 700 * ms, 700 * ms}},
		},
		"one node cannot call it":        {world{blocked: []string{"n2→n1"}}, toN3, settling + 4*time.Second},
		"one node cannot call anybody":   {world: world{blocked: []string{"n2→n1", "n2→n3"}}},
		"the others could not elect":     {world: world{blocked: []string{"n2→n1", "n3→n1", "n3→n2"}}},
		"stuck, and only n2 has clients": {world{stuck: true, asks: true}, both, 4 * time.Second},
		"a large entry is on its way":    {world: world{stuck: true, asks: true, sending: time.Hour}},
		"it answers rarely":              {world{answers: rarely}, both, 6 * time.Second},
		"it is only busy":                {world: world{answers: rarely, busy: true}},
		"its disk is slow": {
			world{asks: true, syncs: [3]time.Duration{400 * ms, 100 * ms, 100 * ms}}, nil, 0,
		},
		"its disk is much slower": {
			world{asks: true, syncs: [3]time.Duration{700 * ms, 2 * ms, 2 * ms}}, toN2, 10 * time.Second,
		},
		"all disks are slow": {world: world{asks: true, syncs: [3]time.Duration{400 * ms, 400 * ms, 400 * ms}}},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				r := play(tt.world)
				got := slices.Compact(slices.Sorted(slices.Values(r.verdicts)))
				if !slices.Equal(got, tt.want) || r.first > tt.within {
					t.Errorf("got %q after %v, want %q within %v", got, r.first, tt.want, tt.within)
				}
			})
		})
	}
}

// An election gets the time that the disks of the candidate and of its fastest majority need.
func TestBallot_G23(t *testing.T) {
	const ms = time.Millisecond
	for syncs, want := range map[[3]time.Duration]time.Duration{
		{2 * ms, 2 * ms, 2 * ms}: 0, {200 * ms, 2 * ms, 2 * ms}: 0,
		{2 * ms, 2 * ms, 400 * ms}: 3200 * ms, {400 * ms, 400 * ms, 400 * ms}: 6400 * ms,
	} {
		testenv.Bubble(t, func(t *testing.T) {
			r := play(world{asks: true, syncs: syncs, lasts: 20 * time.Second})
			leader, _ := r.ballots.Load(storage.NodeID("n1"))
			if got, _ := r.ballots.Load(storage.NodeID("n2")); got != want || leader != time.Duration(0) {
				t.Errorf("syncs of %v: %v for n2 and %v for the leader, want %v and 0", syncs, got, leader, want)
			}
		})
	}
}

// If no leader commits, elections become rare.
func TestVerdicts_DoNotFlap(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		if r := play(world{stuck: true, asks: true}); len(r.verdicts) > 2*5 {
			t.Errorf("%d rejections by two nodes in two minutes, want at most five each", len(r.verdicts))
		} else if stuck := r.nodes["n2"].o.Gauge.Progress(time.Now()).Stuck; stuck < time.Minute {
			t.Errorf("n2 is stuck for %v, want two minutes", stuck)
		}
	})
}

// However often the line between two rooms fails, both rooms are served again within 20 s, and handovers are few.
func TestVerdicts_FlappingLine(t *testing.T) {
	for seconds, most := range map[time.Duration]int{5: 1, 15: 3, 30: 5, 60: 7, 600: 1} {
		testenv.Bubble(t, func(t *testing.T) {
			period := seconds * time.Second
			r := play(world{
				witness: "n3", moves: true, lasts: 10 * time.Minute,
				cut: func(at time.Duration) bool { return at > 10*time.Second && (at-10*time.Second)/period%2 == 0 },
			})
			if len(r.verdicts) == 0 || len(r.verdicts) > most || r.apart > 10*time.Second {
				t.Errorf("down for %v at a time: a room waits for %v, with %q; want 10 s, and 1 to %d handovers", period,
					r.apart, r.verdicts, most)
			}
		})
	}
}

// The ends of a line that is down have no measurements of each other, and learn from n3 that the other runs.
func TestCauses_LineDown(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		for id, m := range play(world{blocked: []string{"n2→n1", "n1→n2"}}).nodes {
			if got, apart := m.Causes(), m.Apart(); len(got) == 0 || fmt.Sprint(apart) != "map[n1:[n2] n2:[n1]]" {
				t.Errorf("%s: got %v with the ends %v, want a cause, and n1 and n2", id, got, apart)
			}
		}
	})
}

func TestCauses_Distance(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		if got := play(world{far: 30 * time.Millisecond}).nodes["n1"].Causes(); len(got) > 0 {
			t.Errorf("30 ms: got %v, want no cause", got)
		}
		got := play(world{far: 80 * time.Millisecond}).nodes["n1"].Causes()
		if len(got) != 1 || !got[0].Far || !strings.HasPrefix(got[0].Remedy, "set peer.round-trip: 80ms ") {
			t.Errorf("80 ms: got %v, want the setting as the remedy", got)
		}
	})
}

func TestCauses_OnEveryNode(t *testing.T) {
	for _, tt := range []struct {
		world
		want  string
		apart int // the number of nodes at the ends of failing calls
	}{
		{world{}, "[]", 0},
		{world{blocked: []string{"n2→n1", "n3→n1"}}, "[n2 and n3 cannot call n1 on port 6701]", 3},
		{world{blocked: []string{"n2→n3"}}, "[n2 cannot call n3 on port 6701]", 2},
		{world{mtu: 1500}, "[large packets from n2 and n3 to n1 are lost]", 3},
		{
			world{mtu: 1500, lossy: true},
			"[large packets from n3 to n1 are lost many calls from n2 to n1 are slow or fail]", 3,
		},
		{world{writing: 4 * time.Second}, "[the disk of n3 takes 4000 ms for a sync]", 0},
		{
			world{asks: true, syncs: [3]time.Duration{2: 700 * time.Millisecond}},
			"[the disk of n3 takes 700 ms for a sync]", 0,
		},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			for id, m := range play(tt.world).nodes {
				var texts []string
				for _, c := range m.Causes() {
					texts = append(texts, c.Text)
				}
				apart := len(m.Apart())
				if got := fmt.Sprint(texts); got != tt.want || apart != tt.apart {
					t.Errorf("%s: got %s and %d nodes apart, want %s and %d", id, got, apart, tt.want, tt.apart)
				}
			}
		})
	}
}

// pass lets virtual time pass.
func pass(d time.Duration) { <-time.After(d) }

func TestCauses_AQuickRestartBlamesNoFirewall(t *testing.T) {
	for lasts := 12 * time.Second; lasts < 18*time.Second; lasts += round {
		testenv.Bubble(t, func(t *testing.T) {
			if got := play(world{restarts: true, lasts: lasts}).nodes["n1"].Causes(); len(got) > 0 {
				t.Errorf("after %v: got %v, want no cause", lasts, got)
			}
		})
	}
}
