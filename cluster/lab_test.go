package cluster

import (
	"context"
	"errors"
	"flag"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/test/testenv"
)

// TestMain keeps the data folders of a short run in memory, because the syncs of a disk would cost a third of
// its processor time. make ci plays the same tests on the disk.
func TestMain(m *testing.M) {
	flag.Parse()
	if dir := testenv.RAMDisk(); dir != "" && testing.Short() {
		_ = os.Setenv("TMPDIR", dir) // The name and the value are valid.
	}
	m.Run()
}

// patience is the time that a test waits for something that must happen eventually. It is not a limit of the
// product.
const patience = 30 * time.Second

// quick returns a timing that keeps tests short.
func quick() Timing {
	return Timing{
		ElectionTimeout: 500 * time.Millisecond, // All nodes share a few busy processors.
		ReportInterval:  50 * time.Millisecond, ContactTimeout: 800 * time.Millisecond, StableAfter: 50 * time.Millisecond,
		PromoteAfter: 100 * time.Millisecond, Checkpoint: 300 * time.Millisecond, Extend: 5 * time.Millisecond, StartupTimeout: 500 * time.Millisecond,
		DiskTest: time.Nanosecond, // One sync is enough, because members allow a slow disk.
	}
}

// eventually waits until happened is true.
func eventually(t *testing.T, what string, happened func() bool) {
	t.Helper()
	deadline := time.NewTimer(patience)
	defer deadline.Stop()
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for !happened() {
		select {
		case <-ticker.C:
		case <-deadline.C:
			t.Fatalf("%s: not within %v", what, patience)
		}
	}
}

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// member is one node of a test's cluster, running or not.
type member struct {
	t       *testing.T
	dir     string
	info    NodeInfo
	options Options
	listen  net.Listener
	opened  func() // called between Open and Run; may be nil

	*Node
	stop context.CancelFunc
	done chan error
	heard
}

// heard collects the exchanges that other nodes have reported.
type heard struct {
	mu   sync.Mutex
	list []AnswerNotice
}

func (h *heard) all() []AnswerNotice {
	h.mu.Lock()
	defer h.mu.Unlock()
	return append([]AnswerNotice(nil), h.list...)
}

// newMember prepares a folder and a port for a node.
func newMember(t *testing.T, name string) *member {
	t.Helper()
	listen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listen.Close() })
	return &member{
		t: t, dir: filepath.Join(t.TempDir(), name), listen: listen,
		info: NodeInfo{
			Name: name, PeerListen: listen.Addr().String(), Version: "test",
			Addresses: []netip.Addr{netip.MustParseAddr("10.67.0.2")},
		},
	}
}

// testLog writes to the output of a test until the test ends. A goroutine that a hung disk has blocked may
// log later, which package testing does not allow.
type testLog struct {
	mu sync.Mutex
	to io.Writer
}

func newTestLog(t *testing.T) *testLog {
	l := &testLog{to: t.Output()}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.to = io.Discard
	})
	return l
}

func (l *testLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.to.Write(p)
}

// start opens and runs the node; it is stopped when the test ends, if not before.
func (m *member) start() {
	m.t.Helper()
	o := m.options
	o.Dir, o.Node, o.AllowSlowDisk, o.Listen = m.dir, m.info, true, m.peerPort
	if o.Timing == (Timing{}) {
		o.Timing = quick()
	}
	if testing.Verbose() {
		o.Logger = slog.New(slog.NewTextHandler(newTestLog(m.t), nil))
	}
	o.OnHandled = func(_ storage.NodeID, h AnswerNotice) {
		m.heard.mu.Lock()
		defer m.heard.mu.Unlock()
		m.heard.list = append(m.heard.list, h)
	}
	node, err := Open(o)
	if err != nil {
		m.t.Fatal(err)
	}
	if m.opened != nil {
		m.opened()
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.Node, m.stop, m.done = node, cancel, make(chan error, 1)
	go func() { m.done <- node.Run(ctx) }()
	m.t.Cleanup(func() { m.kill() })
}

// kill stops the node without notifying the others, as far as that is possible in one process, and returns
// the result of Run.
func (m *member) kill() error {
	if m.stop == nil {
		return nil
	}
	m.stop()
	err := <-m.done
	m.stop = nil
	return err
}

// relisten gets the port back after kill.
func (m *member) relisten() {
	m.t.Helper()
	eventually(m.t, "port free again", func() bool {
		listen, err := net.Listen("tcp", m.info.PeerListen)
		m.listen = listen
		return err == nil
	})
}

// sample is a configuration with one big pool.
func sample() *FirstConfig {
	return &FirstConfig{
		Source: "subnets: []", Author: "test",
		Config: &config.Config{Subnets: []config.Subnet{{
			Prefix: netip.MustParsePrefix("10.67.0.0/16"),
			Pools: []config.Pool{{Range: config.AddrRange{
				First: netip.MustParseAddr("10.67.0.10"), Last: netip.MustParseAddr("10.67.255.250"),
			}}},
		}}},
	}
}

// found makes a cluster of one and starts it.
func found(t *testing.T) *member { return foundWith(t, Options{}) }

func foundWith(t *testing.T, o Options) *member {
	t.Helper()
	m := newMember(t, "n1")
	m.options = o
	if _, err := Found(m.dir, m.info, sample()); err != nil {
		t.Fatal(err)
	}
	m.start()
	eventually(t, "leadership", func() bool { return m.leader.current().ready })
	return m
}

// grow adds a node to the cluster of m and waits until it votes.
func (m *member) grow(name string) *member {
	m.t.Helper()
	added := newMember(m.t, name)
	token, err := m.CreateToken(patient(m.t), time.Hour)
	if err != nil {
		m.t.Fatal(err)
	}
	if err := Join(patient(m.t), added.dir, added.info, m.info.PeerListen, token); err != nil {
		m.t.Fatal(err)
	}
	added.options = m.options
	added.start()
	eventually(m.t, name+" votes", func() bool { return m.members.Voters()[added.id] && added.members.Voters()[added.id] })
	return added
}

// stalled reports whether the cluster has refused a request because a member was silent. On a busy machine a
// live member can miss the contact timeout, or lose its leadership.
func stalled(err error) bool {
	return errors.Is(err, errNotLeader) ||
		err != nil && regexp.MustCompile("is not responding|which is not a majority").MatchString(err.Error())
}

// onceHeard repeats a request while its result is stalled.
func onceHeard(t *testing.T, request func(context.Context) error) (err error) {
	t.Helper()
	for ctx := patient(t); ; wallclock.Sleep(ctx, 10*time.Millisecond) {
		if err = request(patient(t)); !stalled(err) || ctx.Err() != nil {
			return err
		}
	}
}

// mustRemove removes a member.
func (m *member) mustRemove(id storage.NodeID) {
	m.t.Helper()
	if err := onceHeard(m.t, func(ctx context.Context) error { return m.RemoveNode(ctx, id) }); err != nil {
		m.t.Fatal(err)
	}
}

// mustTransfer moves the leadership to a member, or to any member if id is empty.
func (m *member) mustTransfer(id storage.NodeID) {
	m.t.Helper()
	if err := onceHeard(m.t, func(ctx context.Context) error { return m.Transfer(ctx, id) }); err != nil {
		m.t.Fatal(err)
	}
}

// replaceIn asks the leader of all to replace a member.
func replaceIn(t *testing.T, all []*member, id storage.NodeID, by *peerv1.ReplaceRequest) error {
	t.Helper()
	return onceHeard(t, func(ctx context.Context) error {
		leader, _ := leaderOf(t, all)
		_, err := leader.memberChanges.replaceHere(ctx, id, by)
		return err
	})
}

// three makes a cluster of three.
func three(t *testing.T) []*member {
	t.Helper()
	first := found(t)
	return []*member{first, first.grow("n2"), first.grow("n3")}
}

func leaderOf(t *testing.T, members []*member) (leader *member, others []*member) {
	t.Helper()
	eventually(t, "a leader", func() bool {
		leader, others = nil, nil
		for _, m := range members {
			if m.stop != nil && m.leader.current().ready {
				leader = m
			} else {
				others = append(others, m)
			}
		}
		return leader != nil
	})
	return leader, others
}

func bind(i int) storage.Bind {
	key := lease.HardwareKey(1, []byte{2, 0x67, 0, byte(i >> 16), byte(i >> 8), byte(i)})
	return storage.Bind{
		Client: storage.Client{Key: key, HType: 1, CHAddr: "\x02\x67\x00\x00\x00\x01"},
		Link:   "10.67.0.0/16",
		Addr:   netip.AddrFrom4([4]byte{10, 67, byte((i + 16) >> 8), byte(i + 16)}),
		Mode:   storage.Selecting,
	}
}

// mustPropose proposes until the outcome is known.
func (m *member) mustPropose(c storage.Command) storage.Result {
	m.t.Helper()
	ctx := patient(m.t)
	for {
		r, err := m.Propose(ctx, c)
		if err == nil {
			return r
		}
		if ctx.Err() != nil {
			m.t.Fatalf("%T: %v", c, err)
		}
	}
}

// peerPort implements Options.Listen with the port that m has already opened.
func (m *member) peerPort(_, _ string) (net.Listener, error) { return m.listen, nil }
