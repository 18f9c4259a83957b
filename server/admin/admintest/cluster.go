// Package admintest provides a fake cluster without a network, for tests of the admin API and its clients.
// It also has fakes of the other parts of a node (answers.go), the harness that connects a test to a server
// (calls.go), and the fixtures that the tests of several services share.
//
// Some faults appear only when the past outnumbers the present. admintest.Old builds the sample cluster after
// five years of advance-time. The tests named TestOldSite ask this site and the young sample for look-ups, a
// preview and the alarms, before and after a restore, and expect the same answers.
//
// This package is test machinery.
package admintest

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
	"port67/storage/noquorum"
)

// epoch is the wall time of lease.Genesis in the fake cluster. It is far in the future, so that output does
// not depend on when the tests run.
const epoch = 4_000_000_000

// Cluster is a fake cluster as seen by one node, backed by a real State. It commits immediately.
type Cluster struct {
	mu        sync.Mutex
	state     *storage.State
	index     uint64
	now       lease.Instant
	stood     time.Duration // total time for which all nodes were down
	restarted bool          // no entry was applied since then
	leader    storage.NodeID
	lost      error // returned by Propose and Barrier while the quorum is lost
	failures  []error
	before    func()
	past      []history.Entry // newest last
	raw       []history.Raw   // the events of past, encoded
	gaps      []history.Gap
	noPast    bool
	parted    string            // node whose state has diverged
	older     string            // node that was just downgraded to the previous release
	noClients string            // node that remembers no messages of clients
	ails      map[string]string // reasons why nodes do not serve, by node name
	entries   []storage.Entry
	seen      sync.Map // the *lastseen.Store of each node, by its ID
	// Encode encodes an entry in the format of the log.
	Encode func(storage.Entry) ([]byte, error)
}

// Self is the node that answers.
const Self = storage.NodeID("11111111-0000-4000-8000-000000000001")

// New returns a founded cluster of three nodes, n1 to n3, without a configuration. n1 leads and answers. The
// cluster is at the newest feature level, like every new cluster.
func New(t testing.TB) *Cluster {
	t.Helper()
	return NewAt(t, storage.Level)
}

// NewAt is New for a cluster whose nodes support no higher feature level than the given one. A test names
// that level with a constant of internal/feature.
func NewAt(t testing.TB, level uint32) *Cluster {
	t.Helper()
	c := &Cluster{state: storage.New(), now: lease.Genesis, leader: Self}
	for i := range 3 {
		must(t, granted(c.Apply(member(i+1, level))))
	}
	must(t, granted(c.Apply(storage.SetLevel{Level: level})))
	return c
}

// member returns the command that makes node i a member that supports a feature level.
func member(i int, level uint32) storage.Command {
	node := storage.Node{
		ID: storage.NodeID(fmt.Sprintf("%d1111111-0000-4000-8000-%012d", i, i)), Name: fmt.Sprintf("n%d", i),
		PeerAddr: fmt.Sprintf("10.67.0.%d:6701", i+1), AdminAddr: fmt.Sprintf("10.67.0.%d:6702", i+1),
		Addresses: []netip.Addr{netip.AddrFrom4([4]byte{10, 67, 0, byte(i + 1)})}, Level: level, Version: "1.0.0",
	}
	if i == 1 {
		node.ID = Self
		cert, key := newRoot()
		return storage.Found{ClusterID: ClusterID, CACert: cert, CAKey: key, Node: node}
	}
	return storage.PutNode{Node: node}
}

// ClusterID is the ID of the fake cluster.
const ClusterID = "c0ffee00-0000-4000-8000-000000000000"

// Apply commits commands at the current time and returns their results.
func (c *Cluster) Apply(commands ...storage.Command) []storage.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index++
	c.restarted = false
	e := storage.Entry{At: c.now, Commands: commands}
	results := c.state.Apply(c.index, e)
	c.entries = append(c.entries, e)
	at := history.Position{Index: c.index}
	for body := history.Append(nil, c.now, e, results); ; at.Ordinal++ {
		raw, rest, ok := history.Next(body)
		if !ok {
			return results
		}
		body = rest
		c.raw = append(c.raw, raw)
		c.past = append(c.past, history.Entry{
			Position: at, Event: raw.Event(), Clock: c.now, Wall: c.wall(c.now).Unix(),
		})
	}
}

// Gap adds a gap of the given length to n1's journal, as if n1 had caught up from a snapshot.
func (c *Cluster) Gap(after time.Duration) {
	c.Advance(after)
	c.mu.Lock()
	defer c.mu.Unlock()
	end := c.wall(c.now).Unix()
	c.gaps = append(c.gaps, history.Gap{
		From: c.index - 1, To: c.index, Begin: end - int64(after/time.Second), End: end, Reason: history.Snapshot,
	})
}

// Forget makes n1 a node that keeps no journal.
func (c *Cluster) Forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noPast = true
}

// KeepLastEvent simulates a journal that begins with its last event.
func (c *Cluster) KeepLastEvent() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.past = c.past[len(c.past)-1:]
	c.raw = c.raw[len(c.raw)-1:]
}

// History answers a query from the applied entries.
func (c *Cluster) History(_ context.Context, q history.Query) (history.Page, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.noPast {
		return history.Page{}, fmt.Errorf("this node keeps no history: %w", storage.ErrRefused)
	}
	var page history.Page
	if len(c.past) > 0 {
		page.Begin = c.past[0].Wall
	}
	for _, g := range c.gaps {
		if g.End >= q.Since && (q.Until == 0 || g.Begin <= q.Until) {
			page.Gaps = append(page.Gaps, g)
		}
	}
	seen := map[netip.Addr]bool{}
	for i, e := range slices.Backward(c.past) {
		switch {
		case !q.Match(&c.raw[i]),
			e.Wall < q.Since, q.Until != 0 && e.Wall > q.Until, q.Last && seen[e.Addr],
			q.Before.Index != 0 && !e.Position.Before(q.Before):
			continue
		}
		if page.More = len(page.Events) == q.Limit; page.More {
			break
		}
		seen[e.Addr] = true
		page.Events = append(page.Events, e)
	}
	return page, nil
}

// Follow returns the applied events after a position. It returns history.ErrMissed if a gap follows the
// position.
func (c *Cluster) Follow(after history.Position) (func() ([]history.Entry, error), error) {
	return func() ([]history.Entry, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.noPast {
			return nil, fmt.Errorf("this node keeps no history: %w", storage.ErrRefused)
		}
		for _, g := range c.gaps {
			if g.To > after.Index {
				return nil, &history.MissedError{Cause: "its history has a gap", Last: g.To}
			}
		}
		for i := range c.past {
			if after.Before(c.past[i].Position) {
				after = c.past[i].Position
				return c.past[i : i+1 : i+1], nil
			}
		}
		return nil, nil
	}, nil
}

// Upgrade makes the named node report the next release, which supports one more feature level. It returns
// false if there is no such node.
func (c *Cluster) Upgrade(name string) bool {
	var found *storage.Node
	c.Read(func(v storage.View) {
		for _, n := range v.Nodes() {
			if n.Name == name && !n.Removed {
				found = &n
			}
		}
	})
	if found == nil {
		return false
	}
	found.Level, found.Version = found.Level+1, "2.0.0"
	return c.Apply(storage.PutNode{Node: *found})[0].Refusal == storage.Granted
}

// Restore simulates a restore from a backup of the cluster, with n1 as the only node.
func (c *Cluster) Restore() storage.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := storage.ViewOf(c.state)
	found := storage.Found{ClusterID: "restored"}
	found.CACert, found.CAKey = v.CA()
	found.Node, _ = v.Node(Self)
	found.Node.Level = storage.Level
	c.seen.Clear() // A backup has no last messages.
	return c.state.Revive(found, 0)
}

// Configure applies a configuration together with its source text.
func (c *Cluster) Configure(conf *config.Config, source string) storage.Result {
	var revision uint64
	c.Read(func(v storage.View) { revision = v.Revision() })
	return c.Apply(storage.SetConfig{
		Expected: revision, Config: conf, Source: source, Author: "test", Comment: "first", Wall: epoch,
	})[0]
}

// Advance moves time forward by d.
func (c *Cluster) Advance(d time.Duration) {
	c.mu.Lock()
	c.now += lease.Instant(d / time.Second)
	c.mu.Unlock()
	c.Apply(storage.Tick{})
}

// Stand simulates an outage of all nodes for d, during which cluster time stands still.
func (c *Cluster) Stand(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stood += d
	c.restarted = true
}

// Lose simulates the loss of the quorum: changes and linearizable reads return err. A nil err restores the
// quorum.
func (c *Cluster) Lose(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lost, c.leader = err, Self
	if err != nil {
		c.leader = ""
	}
}

// Fail makes the next proposal return err.
func (c *Cluster) Fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures = append(c.failures, err)
}

// Before runs f once before the next proposal, to simulate a concurrent change.
func (c *Cluster) Before(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.before = f
}

// trouble returns the error with which the next call fails, if any.
func (c *Cluster) trouble() error {
	c.mu.Lock()
	before := c.before
	c.before = nil
	defer func() {
		if before != nil {
			before()
		}
	}()
	defer c.mu.Unlock()
	if len(c.failures) > 0 {
		err := c.failures[0]
		c.failures = c.failures[1:]
		return err
	}
	return c.lost
}

// Propose commits a command.
func (c *Cluster) Propose(_ context.Context, cmd storage.Command) (storage.Result, error) {
	if err := c.trouble(); err != nil {
		return storage.Result{}, err
	}
	return c.Apply(cmd)[0], nil
}

// ProposeAll commits the commands in one entry.
func (c *Cluster) ProposeAll(_ context.Context, commands []storage.Command) ([]storage.Result, error) {
	if err := c.trouble(); err != nil {
		return nil, err
	}
	return c.Apply(commands...), nil
}

// Read calls f with the state locked.
func (c *Cluster) Read(f func(storage.View)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(storage.ViewOf(c.state))
}

// Freeze calls f with the state locked, and returns a snapshot of the state.
func (c *Cluster) Freeze(f func(storage.View)) storage.Frozen {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(storage.ViewOf(c.state))
	return c.state.Freeze()
}

// Entries passes the applied entries to f. Encode must be set.
func (c *Cluster) Entries(after, last uint64, f func(index uint64, entry []byte) error) error {
	c.mu.Lock()
	entries := c.entries[after:last]
	c.mu.Unlock()
	for i, e := range entries {
		b, err := c.Encode(e)
		if err == nil {
			err = f(after+uint64(i)+1, b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Barrier returns immediately, with an error if the quorum is lost.
func (c *Cluster) Barrier(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lost
}

// Self returns the node that answers.
func (c *Cluster) Self() storage.NodeID { return Self }

// Status describes the members. While the quorum is lost, only n1 is alive. The digest is a constant, so that
// output does not change when the state gets new fields.
func (c *Cluster) Status() membership.Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := storage.ViewOf(c.state)
	st := membership.Status{
		ClusterID: ClusterID, Self: Self, Leader: c.leader, Term: 7, CommitIndex: c.index, AppliedIndex: v.Index(),
		Digest: [32]byte{0xd1, 0x9e, 0x57}, Clock: v.Clock(), Level: v.Level(), BucketEpoch: 4,
		Revision: v.Revision(),
	}
	for _, n := range v.Nodes() {
		if n.Removed {
			continue
		}
		alive := c.lost == nil || n.ID == Self
		m := membership.Member{
			Node: n, Voter: true, Leader: n.ID == c.leader, Alive: alive, Buckets: 85,
			Answered: new(uint64(100 * (len(st.Members) + 1))),
		}
		if n.ID != Self {
			m.LastSeen = 120 * time.Millisecond
		}
		if alive {
			m.Trouble = c.ails[n.Name]
		}
		if !alive {
			m.LastSeen, m.Buckets, m.Answered = 42*time.Second, 0, nil
		}
		st.Members = append(st.Members, m)
	}
	st.FailureTolerance = (len(st.Members) - 1) / 2
	if c.lost != nil {
		st.FailureTolerance = -1
	}
	return st
}

// Trouble makes a node report a reason why it does not serve.
func (c *Cluster) Trouble(name, why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ails = map[string]string{name: why}
}

// Part makes the named node's state differ from the state of the others. An empty name undoes this.
func (c *Cluster) Part(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.parted = name
}

// SetBack makes the named node run the previous release, while its record still shows the newer release. An
// empty name undoes this.
func (c *Cluster) SetBack(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.older = name
}

// Compare returns the same digest for all live members, except for the node that was passed to Part.
func (c *Cluster) Compare(context.Context) (index uint64, digests map[storage.NodeID][32]byte,
	levels map[storage.NodeID]uint32,
) {
	st := c.Status()
	c.mu.Lock()
	defer c.mu.Unlock()
	digests, levels = map[storage.NodeID][32]byte{}, map[storage.NodeID]uint32{}
	for _, m := range st.Members {
		digest := st.Digest
		if m.Node.Name == c.parted {
			digest[0]++
		}
		if m.Alive {
			digests[m.Node.ID], levels[m.Node.ID] = digest, m.Node.Level
		}
	}
	for i := range st.Members {
		if m := &st.Members[i].Node; m.Name == c.older && m.Level > 1 {
			levels[m.ID]--
		}
	}
	return st.AppliedIndex, digests, levels
}

// CreateToken returns a token that contains its lifetime. The state has the token only if it has makers.
func (c *Cluster) CreateToken(_ context.Context, validFor time.Duration, makers ...string) (string, error) {
	if err := c.trouble(); err != nil {
		return "", err
	}
	if len(makers) > 0 {
		expires := c.Status().Clock + lease.Instant(validFor/time.Second)
		c.Apply(storage.AddToken{Hash: sha256.Sum256([]byte(rand.Text())), Expires: expires, Makers: makers})
	}
	return "token-valid-for-" + validFor.String(), nil
}

// RemoveNode removes a member; the last one cannot be removed.
func (c *Cluster) RemoveNode(ctx context.Context, id storage.NodeID) error {
	if len(c.Status().Members) == 1 {
		return fmt.Errorf("remove %s: it is the last member; stop it and delete its data folder: %w", id,
			storage.ErrRefused)
	}
	_, err := c.Propose(ctx, storage.RemoveNode{ID: id})
	return err
}

// Transfer makes id the leader, or n2 if id is empty.
func (c *Cluster) Transfer(_ context.Context, id storage.NodeID) error {
	if err := c.trouble(); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	id = cmp.Or(id, "21111111-0000-4000-8000-000000000002")
	c.leader = id
	return nil
}

// Drain marks a node as drained or not.
func (c *Cluster) Drain(ctx context.Context, id storage.NodeID, drained bool) error {
	_, err := c.Propose(ctx, storage.DrainNode{ID: id, Drained: drained})
	return err
}

// TakeOver refuses, because three voters have no half.
func (c *Cluster) TakeOver(context.Context, redundancy.TakeOverRequest) (redundancy.TakeOverResult, error) {
	_, why := redundancy.SiteOf(c.Status().Members).TakeOver()
	return redundancy.TakeOverResult{}, fmt.Errorf("%w: %s", storage.ErrRefused, why)
}

// InstalledProgram returns the program that a member runs.
func (c *Cluster) InstalledProgram(_ context.Context, id storage.NodeID) (string, uint32, error) {
	var n storage.Node
	c.Read(func(v storage.View) { n, _ = v.Node(id) })
	return n.Version, n.Level, nil
}

// RestartNode succeeds if a change would, and changes nothing.
func (c *Cluster) RestartNode(context.Context, storage.NodeID, bool) error { return c.trouble() }

// RenewCertificate succeeds if a change would, and changes nothing.
func (c *Cluster) RenewCertificate(context.Context, storage.NodeID) (time.Time, error) {
	return certificateEnd(), c.trouble()
}

// AddAuthority succeeds if a change would, and changes nothing.
func (c *Cluster) AddAuthority(context.Context, bool) error { return c.trouble() }

// RetireAuthority succeeds if a change would, and changes nothing.
func (c *Cluster) RetireAuthority(context.Context, bool) error { return c.trouble() }

// Upper returns the current time, which n1 knows except between Stand and the next entry.
func (c *Cluster) Upper() (lease.Instant, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now, !c.restarted
}

// InTouch reports whether the cluster has a quorum.
func (c *Cluster) InTouch() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lost == nil
}

// NoQuorumCopy returns nil, because n1 serves no pinned addresses.
func (*Cluster) NoQuorumCopy() *noquorum.Copy { return nil }

// DiskTight returns false.
func (*Cluster) DiskTight() bool { return false }

// Wall converts an instant to wall time. As on a real node it locks the state, so calling it inside Read
// deadlocks.
func (c *Cluster) Wall(i lease.Instant) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.wall(i)
}

func (c *Cluster) wall(i lease.Instant) time.Time {
	return time.Unix(epoch+int64(i-lease.Genesis), 0).Add(c.stood)
}
