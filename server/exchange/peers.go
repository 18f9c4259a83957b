package exchange

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	"port67/internal/recent"
	"port67/server/answering"
	"port67/storage"
)

const (
	// TakeoverStep is how long a node waits for each node that should answer before it (safety.md §3).
	TakeoverStep = 250 * time.Millisecond
	// retryWindow is how long a client's message is remembered: the like of it within this time, after no
	// answer, is a retransmission.
	retryWindow = time.Minute
	// sameWindow is how much earlier than the message itself the word of a neighbour about it may be noted.
	sameWindow = 500 * time.Millisecond
	// silentAfter is how often in a row a node keeps silent before it is no longer waited for.
	silentAfter = 2
	// unheardAfter is how often the same message comes, answered each time, before all answer: the answers
	// evidently do not arrive.
	unheardAfter = 2
	peerPathsMax = 4096
	// lateFrom is how long clients wait for a node that has many to answer, lateMax for how much longer it is
	// waited for at most: others have time to help.
	lateFrom = 50 * time.Millisecond
	lateMax  = time.Second
)

// Clock is the time of this machine.
type Clock interface {
	Now() time.Time
	// Wait returns after d, or earlier when done is closed or ctx ends.
	Wait(ctx context.Context, d time.Duration, done <-chan struct{})
}

// Peers is what this node has noticed about the others: who answered what, and which of them do not hear
// what comes by a path. It is a guess that costs a doubled or a late answer at worst. All tables are bounded.
type Peers struct {
	mu       sync.Mutex
	messages [][4]message               // in a full set, what is longest ago makes room
	waits    map[conversation]*wait     // exchanges that let others go first
	misses   *recent.Map[peerPath, int] // in a row; without an entry it is not known whether the node hears
	gone     map[storage.NodeID]bool    // nodes whose connection to this one has ended
	pace     map[uint64]pace            // of nodes, by their hashes
	seed     maphash.Seed               // of the hashes in peerPath
	silences uint64                     // see Silences
	clock    Clock
}

// conversation is what a client says on one path: an Exchange whatever its transaction.
type conversation struct {
	client uint64
	giaddr [4]byte
	kind   answering.Kind
}

// message is the last that was heard of a conversation, by this node and by others. There are very many, so
// it is small and points nowhere. Moments are Unix time in nanoseconds.
type message struct {
	conversation
	answered bool
	repeats  uint8 // how often the same was heard again although it had been answered
	xid      uint32
	heard    int64  // 0: not by this node
	path     uint64 // by which it was heard

	reportXID uint32
	reported  int64 // 0: by nobody else
	by        uint64
}

// wait is an exchange that gives the nodes ahead their time.
type wait struct {
	path  uint64
	ahead []storage.NodeID // without those that turned out not to answer
	done  chan struct{}    // closed when somebody else has answered, or nobody is ahead any more
}

// peerPath is a node and a path by which messages may reach it, both by their hashes.
type peerPath struct{ path, node uint64 }

// pace is how long clients wait for a node. All values are nanoseconds.
type pace struct {
	at       int64 // arrival of the node's last notice
	waited   int64 // the longest recent wait: an OFFER can be prompt while an ACK waits for the log
	waitedAt int64 // arrival of the notice about that wait
}

// with returns p after a notice about a client that has waited.
func (p pace) with(waited, now int64) pace {
	if waited >= p.waited || now-p.waitedAt > int64(TakeoverStep) {
		return pace{now, waited, now}
	}
	p.at = now
	return p
}

// NewPeers returns a Peers that remembers so many messages.
func NewPeers(limit int, clock Clock) *Peers {
	return &Peers{
		messages: make([][4]message, setsFor(limit)), waits: map[conversation]*wait{},
		misses: recent.NewMap[peerPath, int](peerPathsMax), seed: maphash.MakeSeed(),
		gone: map[storage.NodeID]bool{}, pace: map[uint64]pace{}, clock: clock,
	}
}

// conversationOf returns what the client of x says whatever its transaction.
func conversationOf(x answering.Exchange) conversation {
	t := conversation{client: x.Client, kind: x.Kind}
	if x.Relay.Is4() {
		t.giaddr = x.Relay.As4()
	}
	return t
}

// find returns what is remembered of t, or the place that it would have, and whether it is there.
func (n *Peers) find(t conversation) (*message, bool) {
	set := &n.messages[t.client%uint64(len(n.messages))]
	oldest := &set[0]
	for i := range set {
		m := &set[i]
		if m.conversation == t {
			return m, true
		}
		if m.last() < oldest.last() {
			oldest = m
		}
	}
	return oldest, false
}

// last returns when anything was heard of m.
func (m *message) last() int64 { return max(m.heard, m.reported) }

// message returns what is remembered of t, made if there is nothing.
func (n *Peers) message(t conversation) *message {
	m, ok := n.find(t)
	if !ok {
		*m = message{conversation: t}
	}
	return m
}

// reportedFor says whether another node has answered what was heard at that moment.
func (m *message) reportedFor(xid uint32, heard time.Time) bool {
	return m.reported != 0 && m.reportXID == xid && m.reported >= heard.Add(-sameWindow).UnixNano()
}

// reported says whether another node has answered x, which was heard at that moment.
func (n *Peers) reported(x answering.Exchange, heard time.Time) bool {
	m, ok := n.find(conversationOf(x))
	return ok && m.reportedFor(x.XID, heard)
}

// Unanswered implements answering.Peers.
func (n *Peers) Unanswered(x answering.Exchange) bool {
	now := n.clock.Now().UnixNano()
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	if !ok || m.heard == 0 || now-m.heard > int64(retryWindow) {
		return false
	}
	return !m.answered || m.xid == x.XID && m.repeats >= unheardAfter-1
}

// Silent implements answering.Peers.
func (n *Peers) Silent(p answering.Path, id storage.NodeID) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.silent(n.path(p), id)
}

func (n *Peers) silent(path uint64, id storage.NodeID) bool {
	misses, _ := n.misses.Get(peerPath{path, n.node(id)})
	return n.gone[id] || misses >= silentAfter
}

// ToAsk returns those of the nodes ahead of which it is not known yet whether they hear what comes by p. Each
// is returned once: ask whether it has heard the message, and tell HeardBy.
func (n *Peers) ToAsk(p answering.Path, ahead []storage.NodeID) (out []storage.NodeID) {
	path := n.path(p)
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, id := range ahead {
		e := peerPath{path, n.node(id)}
		if _, known := n.misses.Get(e); !known {
			n.misses.Put(e, 0)
			out = append(out, id)
		}
	}
	return out
}

// Heard says whether this node has heard x.
func (n *Peers) Heard(x answering.Exchange) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	return ok && m.heard != 0 && m.xid == x.XID
}

// HeardBy takes the word of a node whether it has heard x, as this node has. If not, nobody waits for it any
// more who came by the same path.
func (n *Peers) HeardBy(id storage.NodeID, x answering.Exchange, heard bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	if !ok || m.heard == 0 || m.xid != x.XID || heard {
		return
	}
	n.misses.Put(peerPath{m.path, n.node(id)}, silentAfter)
	n.release(id, func(w *wait) bool { return w.path == m.path })
}

// Connected notes that the connection from a node has begun or ended. Nobody waits for a node that is gone.
func (n *Peers) Connected(id storage.NodeID, is bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if is {
		delete(n.gone, id)
		return
	}
	n.gone[id] = true
	n.release(id, func(*wait) bool { return true })
}

// release ends the waiting of those that only waited for a node.
func (n *Peers) release(id storage.NodeID, which func(*wait) bool) {
	n.silences++
	for t, w := range n.waits { //tidy:sorted each wait by itself
		if !which(w) {
			continue
		}
		w.ahead = slices.DeleteFunc(w.ahead, func(other storage.NodeID) bool { return other == id })
		if len(w.ahead) == 0 {
			close(w.done)
			delete(n.waits, t)
		}
	}
}

func (n *Peers) path(p answering.Path) uint64 { return maphash.Comparable(n.seed, p) }

func (n *Peers) node(id storage.NodeID) uint64 { return maphash.String(n.seed, string(id)) }

// Note remembers that x was heard, before any other node is waited for.
func (n *Peers) Note(x answering.Exchange, heard time.Time, p answering.Path) {
	t, path := conversationOf(x), n.path(p)
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.message(t)
	switch {
	case !m.answered || m.xid != x.XID:
		m.repeats = 0
	case m.repeats < unheardAfter:
		m.repeats++
	}
	m.xid, m.heard, m.path, m.answered = x.XID, heard.UnixNano(), path, false
	delete(n.waits, t) // Whoever waits there has its own time, which this one begins anew.
	if m.reportedFor(x.XID, heard) {
		m.answered = true
		n.hears(peerPath{path, m.by})
	}
}

// Await gives the nodes ahead their time. It says whether one of them has answered x, which came by p.
func (n *Peers) Await(ctx context.Context, x answering.Exchange, heard time.Time, p answering.Path,
	ahead []storage.NodeID,
) bool {
	return n.AwaitRest(ctx, x, heard, p, ahead, 0)
}

// AwaitRest is Await for a message that has already waited for the nodes ahead.
func (n *Peers) AwaitRest(ctx context.Context, x answering.Exchange, heard time.Time, p answering.Path,
	ahead []storage.NodeID, waited time.Duration,
) bool {
	t, w := conversationOf(x), &wait{path: n.path(p), done: make(chan struct{})}
	n.mu.Lock()
	if n.reported(x, heard) {
		n.mu.Unlock()
		return true
	}
	for _, id := range ahead {
		if !n.silent(w.path, id) { // It may have said so since the decision.
			w.ahead = append(w.ahead, id)
		}
	}
	steps, late := len(w.ahead), time.Duration(0)
	if steps > 0 {
		n.waits[t] = w
		late = n.late(w.ahead[0])
	}
	n.mu.Unlock()

	n.clock.Wait(ctx, max(0, time.Duration(steps)*TakeoverStep+late-waited), w.done)

	n.mu.Lock()
	defer n.mu.Unlock()
	if n.waits[t] == w {
		delete(n.waits, t)
	}
	if n.reported(x, heard) {
		return true
	}
	for _, id := range w.ahead {
		if n.late(id) == 0 { // Else it does hear.
			n.missed(peerPath{w.path, n.node(id)})
		}
	}
	return false
}

// late returns how much longer than usual clients wait for a node at the moment, because so many ask it. It
// is 0 if the node has not answered anybody just now.
func (n *Peers) late(id storage.NodeID) time.Duration {
	p := n.pace[n.node(id)]
	if p.waited < int64(lateFrom) || n.clock.Now().UnixNano()-p.at > int64(TakeoverStep) {
		return 0
	}
	return min(time.Duration(p.waited), lateMax)
}

// Busy implements answering.Peers.
func (n *Peers) Busy(id storage.NodeID) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.late(id) > 0
}

// Overtaken says whether another node has answered x while x waited here for its turn. Who sends the same
// again and again does not hear that node, and is answered by all.
func (n *Peers) Overtaken(x answering.Exchange, heard time.Time) bool {
	if n.clock.Now().Sub(heard) < lateFrom {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	again := ok && m.heard != 0 && m.xid == x.XID && m.repeats >= unheardAfter-1
	return ok && !again && m.reportedFor(x.XID, heard)
}

// Len returns how many messages this node has heard and remembers.
func (n *Peers) Len() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	count := 0
	for i := range n.messages {
		for j := range n.messages[i] {
			if n.messages[i][j].heard != 0 {
				count++
			}
		}
	}
	return count
}

// Answered remembers that this node has answered x.
func (n *Peers) Answered(x answering.Exchange) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if m, ok := n.find(conversationOf(x)); ok && m.xid == x.XID {
		m.answered = true
	}
}

// AnsweredBy remembers that the node from has answered x. If this node heard x as well, from hears what comes
// by that path, and those before it who had their time do not.
func (n *Peers) AnsweredBy(from storage.NodeID, x answering.Exchange) {
	now, t := n.clock.Now().UnixNano(), conversationOf(x)
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.message(t)
	m.reportXID, m.reported, m.by = x.XID, now, n.node(from)
	if m.heard == 0 || m.xid != x.XID || now-m.heard > int64(retryWindow) {
		return
	}
	m.answered = true
	n.pace[m.by] = n.pace[m.by].with(now-m.heard, now)
	n.hears(peerPath{m.path, m.by})
	w := n.waits[t]
	if w == nil {
		return
	}
	for i, id := range w.ahead {
		if id == from || now-m.heard < int64(i+1)*int64(TakeoverStep)*3/4 {
			break
		}
		n.missed(peerPath{m.path, n.node(id)})
	}
	close(w.done)
	delete(n.waits, t)
}

// hears notes a sign that a node hears what comes by a path.
func (n *Peers) hears(e peerPath) {
	if misses, _ := n.misses.Get(e); misses > 0 {
		n.misses.Put(e, 0)
	}
}

// missed notes that a node kept silent about what came by a path.
func (n *Peers) missed(e peerPath) {
	misses, _ := n.misses.Get(e)
	n.misses.Put(e, misses+1)
	if misses+1 == silentAfter {
		n.silences++
	}
}

// Copy returns what is known of the neighbours and was heard of x, to be changed without effect.
func (n *Peers) Copy(x answering.Exchange, clock Clock) *Peers {
	n.mu.Lock()
	defer n.mu.Unlock()
	out := NewPeers(1, clock)
	out.seed = n.seed
	if m, ok := n.find(conversationOf(x)); ok {
		*out.message(m.conversation) = *m
	}
	for e, misses := range n.misses.All() {
		out.misses.Put(e, misses)
	}
	out.gone, out.pace = maps.Clone(n.gone), maps.Clone(n.pace)
	return out
}
