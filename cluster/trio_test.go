package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/clustertime"
	"port67/cluster/fence"
	"port67/cluster/logcodec"
	"port67/cluster/members"
	"port67/cluster/takeover"
	"port67/cluster/transport"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/disk"
	"port67/storage/lease"
	"port67/test/testenv"
)

// trio runs three Raft nodes in one process and in virtual time. It uses this package's
// settings, guards, replica and proposer, with connections, stores and snapshots in memory. It must be
// created inside a bubble of testing/synctest. The library works there as long as no goroutine waits for a
// socket, a file or a locked mutex, so tests must block with channels.
type trio struct {
	t     *testing.T
	seats [3]*seat

	mu    sync.Mutex
	lanes map[string]*lane                // by node ID; a restart replaces the lane while other nodes dial
	cut   map[[2]raft.ServerID]bool       // nothing gets from the first node to the second
	late  map[raft.ServerID]time.Duration // how long calls to a node take
	rate  int                             // bytes per second on a connection; 0: unlimited
}

// seat is one node, and the data that survives its restart.
type seat struct {
	*Node
	of    *trio
	lane  *lane
	logs  *gatedStore
	snaps *raft.InmemSnapshotStore
	fsm   *gatedReplica
	wire  *wire // below the guards
}

// inVirtualTime runs f with three nodes. The first node is the initial leader.
func inVirtualTime(t *testing.T, f func(*testing.T, *trio)) {
	t.Helper()
	testenv.Bubble(t, func(t *testing.T) { withTrio(t, f) })
}

// withTrio runs f with three nodes, without starting a bubble. Use it for tests that leave goroutines behind,
// which a bubble does not allow.
func withTrio(t *testing.T, f func(*testing.T, *trio)) {
	t.Helper()
	c := &trio{
		t: t, lanes: map[string]*lane{}, cut: map[[2]raft.ServerID]bool{}, late: map[raft.ServerID]time.Duration{},
	}
	var servers []raft.Server
	for i := range c.seats {
		id := fmt.Sprint("n", i+1)
		c.seats[i] = &seat{
			of: c, logs: &gatedStore{InmemStore: raft.NewInmemStore()}, snaps: raft.NewInmemSnapshotStore(),
		}
		servers = append(servers, raft.Server{ID: raft.ServerID(id), Address: members.RaftAddr(storage.NodeID(id), id)})
	}
	for i, s := range c.seats {
		s.begin(fmt.Sprint("n", i+1))
		defer s.end()
	}
	first := c.seats[0]
	if err := first.raft.BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil {
		t.Fatal(err)
	}
	c.lead()
	f(t, c)
}

// begin starts the node with its stored data.
func (s *seat) begin(id string) {
	s.Node = newNode(Options{Clock: bubbleClock{}})
	s.id = storage.NodeID(id)
	s.fsm = &gatedReplica{replica: s.replica}
	s.members = members.New(s.id, members.Sources{
		Read: s.replica.read, Servers: s.raft.servers, OnUnknown: func(storage.NodeID) {},
	})
	var others []*peerv1.Member
	for i := range s.of.seats {
		peer := fmt.Sprint("n", i+1)
		others = append(others, &peerv1.Member{Id: peer, PeerAddr: peer})
	}
	s.members.Learn(others)
	s.fence = &startupCheck{Fence: fence.New()}
	s.fence.Open()
	s.taker, _ = takeover.New(takeover.Options{Members: noOthers{}, Service: alwaysServing{}}, nil)
	s.peers, s.data.space = newPeers(s.id, nil, s.members.Addr, s.leader), &spaceMonitor{}
	s.tickets = newTickets(s.Node, Options{})
	s.addParts()
	s.data.store = disk.NewLog(s.logs, nil)
	s.data.store.SendAhead(s.raft.leadsOthers)
	s.replica.stored = s.data.store.WaitStored
	s.lane = newLane(id)
	s.of.mu.Lock()
	s.of.lanes[id] = s.lane
	s.of.mu.Unlock()
	logger := raftLogger(s.logger)
	guards := s.guards()
	guards.Stuck = s.logs.waits
	guards.OnAck = func(storage.NodeID, uint64, uint64) {}
	guards.OnVote = func(storage.NodeID, uint64) error { return nil }
	s.wire = &wire{Network: transport.NewNetwork(s.lane, s.of.dial, s.fence.Opened(), s.members, logger), seat: s}
	s.raft.transport = transport.New(s.wire, guards)
	config := raftConfig(id, s.timing, logger, nil) // No channel for leadership changes: nothing would read it, and the library would block.
	if err := s.raft.start(config, s.fsm, watchedLog{s.data.store, s.raft}, s.data.store, s.snaps, s.raft.transport); err != nil {
		s.of.t.Fatal(err)
	}
}

// end stops the node at once.
func (s *seat) end() {
	s.logs.gate.open()
	s.fsm.gate.open()
	shutdown := s.raft.Shutdown()
	s.raft.transport.Refresh()
	_ = shutdown.Error()
	s.wire.Network.(*raft.NetworkTransport).CloseStreams()
	_ = s.raft.transport.Close()
	s.lane.hangUp()
}

// sever cuts the connection from a to b, and also from b to a unless oneWay is set.
func (c *trio) sever(a, b *seat, oneWay bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut[[2]raft.ServerID{raft.ServerID(a.id), raft.ServerID(b.id)}] = true
	if !oneWay {
		c.cut[[2]raft.ServerID{raft.ServerID(b.id), raft.ServerID(a.id)}] = true
	}
}

func (c *trio) heal() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.cut)
	clear(c.late)
}

// delay sets the duration of calls to a node.
func (c *trio) delay(to *seat, by time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.late[raft.ServerID(to.id)] = by
}

func (c *trio) lateness(to raft.ServerID) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.late[to]
}

// third returns the node that is neither a nor b.
func (c *trio) third(a, b *seat) *seat {
	return c.seats[slices.IndexFunc(c.seats[:], func(s *seat) bool { return s != a && s != b })]
}

func (c *trio) severed(from, to raft.ServerID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cut[[2]raft.ServerID{from, to}]
}

// lead waits until a node that is not in except is the leader, and has started its term as the product does.
func (c *trio) lead(except ...*seat) (leader *seat, others []*seat) {
	c.t.Helper()
	eventually(c.t, "a leader", func() bool {
		leader, others = nil, nil
		for _, s := range c.seats {
			if leader == nil && !slices.Contains(except, s) && s.raft.State() == raft.Leader && s.Node.startTerm(c.t.Context()) {
				leader = s
			} else {
				others = append(others, s)
			}
		}
		return leader != nil
	})
	return leader, others
}

// has reports whether the node's copy of the state has the lease that c asks for.
func (s *seat) has(c storage.Bind) (yes bool) {
	s.Read(func(v storage.View) {
		l, ok := v.Lease(c.Addr)
		yes = ok && l.Client == c.Client.Key
	})
	return yes
}

func (s *seat) digest() (d [32]byte) {
	s.Read(func(v storage.View) { d = v.Digest() })
	return d
}

// must makes the leader commit c.
func (s *seat) must(c storage.Command) storage.Result {
	s.of.t.Helper()
	results, err := s.proposer.commitEntry(s.of.t.Context(), []storage.Command{c})
	if err != nil || results[0].Refusal != storage.Granted {
		s.of.t.Fatalf("%T: %+v, %v", c, results, err)
	}
	return results[0]
}

// apply proposes c directly to the library.
func (s *seat) apply(c storage.Command) error {
	data, err := logcodec.Encode(storage.Entry{At: lease.Genesis, Commands: []storage.Command{c}})
	if err != nil {
		s.of.t.Fatal(err)
	}
	return s.raft.Apply(data, enqueueMax).Error()
}

// alike waits until all nodes have the same state.
func (c *trio) alike() {
	c.t.Helper()
	eventually(c.t, "one state", func() bool {
		d := c.seats[0].digest()
		return d == c.seats[1].digest() && d == c.seats[2].digest()
	})
}

// bubbleClock is a Clock whose readings all show the time of the bubble.
type bubbleClock struct{}

func (bubbleClock) Now() clustertime.Reading {
	now := time.Duration(time.Now().UnixNano())
	return clustertime.Reading{Raw: now, Boot: now, Wall: now}
}

func (bubbleClock) CheapNow() time.Time { return time.Now() }

// gate blocks its callers while it is shut.
type gate struct {
	mu    sync.Mutex
	shut  chan struct{}
	since time.Time // when the current caller started to wait; zero: none waits
}

func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = make(chan struct{})
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut != nil {
		close(g.shut)
		g.shut = nil
	}
}

func (g *gate) pass() {
	g.mu.Lock()
	shut := g.shut
	g.since = time.Now()
	g.mu.Unlock()
	if shut != nil {
		<-shut
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.since = time.Time{}
}

// waits returns how long a caller has been waiting.
func (g *gate) waits() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.since.IsZero() {
		return 0
	}
	return time.Since(g.since)
}

// gatedStore is a log on a disk that may hang, and may then lose the pending write.
type gatedStore struct {
	*raft.InmemStore
	gate
	loses atomic.Bool
}

// Close is part of disk.Store.
func (s *gatedStore) Close() error { return nil }

// StoreLogs is part of raft.LogStore.
func (s *gatedStore) StoreLogs(logs []*raft.Log) error {
	s.pass()
	if s.loses.Load() {
		return errors.New("power cut")
	}
	return s.InmemStore.StoreLogs(logs)
}

// gatedReplica is a replica that can be delayed.
type gatedReplica struct {
	*replica
	gate
}

// Apply is part of raft.FSM.
func (r *gatedReplica) Apply(l *raft.Log) any {
	r.pass()
	return r.replica.Apply(l)
}

// Restore is part of raft.FSM.
func (r *gatedReplica) Restore(from io.ReadCloser) error {
	r.pass()
	return r.replica.Restore(from)
}

// wire is a network that tests can cut. A failed call may have arrived, and only its answer was lost.
type wire struct {
	transport.Network
	appends      atomic.Int64 // how many calls of AppendEntries were made
	installs     atomic.Int64 // how many snapshots were sent
	seat         *seat
	onTimeoutNow func() // right before another node is told to take over
}

var errSevered = errors.New("severed")

func (w *wire) call(to raft.ServerID, do func() error) error {
	own := raft.ServerID(w.seat.id)
	<-time.After(w.seat.of.lateness(to))
	if w.seat.of.severed(own, to) {
		return errSevered
	}
	if err := do(); err != nil {
		return err
	}
	if w.seat.of.severed(to, own) {
		return errSevered
	}
	return nil
}

// InstallSnapshot is part of raft.Transport.
func (w *wire) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, args *raft.InstallSnapshotRequest,
	reply *raft.InstallSnapshotResponse, data io.Reader,
) error {
	w.installs.Add(1)
	return w.Network.InstallSnapshot(id, to, args, reply, data)
}

// AppendEntries is part of raft.Transport.
func (w *wire) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest,
	reply *raft.AppendEntriesResponse,
) error {
	w.appends.Add(1)
	return w.call(id, func() error { return w.Network.AppendEntries(id, to, args, reply) })
}

// RequestVote is part of raft.Transport.
func (w *wire) RequestVote(id raft.ServerID, to raft.ServerAddress, args *raft.RequestVoteRequest,
	reply *raft.RequestVoteResponse,
) error {
	return w.call(id, func() error { return w.Network.RequestVote(id, to, args, reply) })
}

// RequestPreVote is part of raft.WithPreVote.
func (w *wire) RequestPreVote(id raft.ServerID, to raft.ServerAddress, args *raft.RequestPreVoteRequest,
	reply *raft.RequestPreVoteResponse,
) error {
	return w.call(id, func() error { return w.Network.RequestPreVote(id, to, args, reply) })
}

// TimeoutNow is part of raft.Transport.
func (w *wire) TimeoutNow(id raft.ServerID, to raft.ServerAddress, args *raft.TimeoutNowRequest,
	reply *raft.TimeoutNowResponse,
) error {
	if w.onTimeoutNow != nil {
		w.onTimeoutNow()
	}
	return w.call(id, func() error { return w.Network.TimeoutNow(id, to, args, reply) })
}

// lane is a listener in memory.
type lane struct {
	addr   string
	calls  chan net.Conn
	closed chan struct{}
	once   sync.Once

	mu    sync.Mutex
	conns []net.Conn
}

func newLane(addr string) *lane {
	return &lane{addr: addr, calls: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept is part of net.Listener.
func (l *lane) Accept() (net.Conn, error) {
	select {
	case c := <-l.calls:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close is part of net.Listener.
func (l *lane) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// hangUp closes all connections.
func (l *lane) hangUp() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		_ = c.Close()
	}
}

// Addr is part of net.Listener.
func (l *lane) Addr() net.Addr { return l }

// Network is part of net.Addr.
func (l *lane) Network() string { return "memory" }

// String is part of net.Addr.
func (l *lane) String() string { return l.addr }

// dial implements transport.Dialer.
func (c *trio) dial(ctx context.Context, _, want, _ string) (net.Conn, error) {
	c.mu.Lock()
	to := c.lanes[want]
	c.mu.Unlock()
	if to == nil {
		return nil, errSevered
	}
	ours, theirs := net.Pipe()
	select {
	case to.calls <- theirs:
		to.mu.Lock()
		defer to.mu.Unlock()
		to.conns = append(to.conns, ours, theirs)
		return &narrow{ours, c}, nil
	case <-to.closed:
	case <-ctx.Done():
	}
	return nil, errSevered
}

// narrow is a connection over a link that carries c.rate bytes per second.
type narrow struct {
	net.Conn
	c *trio
}

// Write is part of net.Conn.
func (n *narrow) Write(b []byte) (written int, err error) {
	n.c.mu.Lock()
	rate := n.c.rate
	n.c.mu.Unlock()
	if rate == 0 {
		return n.Conn.Write(b)
	}
	for part := range slices.Chunk(b, max(1, rate/10)) {
		<-time.After(time.Duration(len(part)) * time.Second / time.Duration(rate))
		k, err := n.Conn.Write(part) // After the deadline, this returns an error.
		if written += k; err != nil {
			return written, err
		}
	}
	return written, nil
}

// narrowTo limits each connection to rate bytes per second.
func (c *trio) narrowTo(rate int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rate = rate
}

// noOthers and alwaysServing are the parts of a node that a Taker without a claim uses.
type (
	noOthers      struct{ takerMembers }
	alwaysServing struct{ takerService }
)

func (noOthers) Others() []storage.Node { return nil }
func (alwaysServing) Serving() bool     { return true }
func (alwaysServing) Served() int64     { return 0 }
