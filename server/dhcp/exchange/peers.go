package exchange

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	"port67/internal/fifomap"
	"port67/server/dhcp"
	"port67/server/dhcp/turn"
	"port67/storage"
)

// A relay agent may send to only some nodes (few helper addresses, ECMP, anycast). Waiting for the other
// nodes would delay all its clients permanently. So each node learns which other node does not receive which
// path, and skips that node there:
//
//   - A node asks the other node, once per path, whether the current message has arrived there.
//   - A node that keeps missing its turn, or whose connection has ended, is skipped too.
//   - A skipped node gets its turn back when it answers a message that both nodes have received. Other
//     answers prove nothing: under ECMP, all nodes answer clients of the same relay agent, but never the same
//     messages.
//
// These alternatives are worse:
//   - Learning per relay agent that "only this node receives it": it cannot describe an agent that sends to
//     two of three nodes.
//   - Learning only from missed turns: after each start and for each new relay agent, the first clients would
//     wait half a second.
//   - Replicating what was learned: it would not cover a new relay agent, and could be outdated after a
//     restart.
//
// Limits: a node that hangs with an open connection delays two clients per path. When a skipped node returns,
// one client per path gets two answers. A message that reaches the nodes more than 10 ms apart can get two
// answers once.

const (
	// retryWindow is the time for which a client's message is remembered. If it got no answer, the same kind
	// of message within this time is a retransmission.
	retryWindow = time.Minute
	// sameWindow is the maximum time by which another node's notice may precede the message that it refers
	// to.
	sameWindow = 500 * time.Millisecond
	// silentAfter is the number of consecutive missed answers after which a node is no longer waited for.
	silentAfter = 2
	// unheardAfter is the number of repeats of an answered message after which all nodes answer, because the
	// answers evidently do not reach the client.
	unheardAfter = 2
	peerPathsMax = 4096
	// lateFrom is the response time from which a node counts as busy. lateMax is the maximum extra time that
	// other nodes wait for a busy node, since they have capacity to help.
	lateFrom = 50 * time.Millisecond
	lateMax  = time.Second
)

// Clock is this machine's clock.
type Clock interface {
	Now() time.Time
	// Wait returns after d, or earlier when done is closed or ctx ends.
	Wait(ctx context.Context, d time.Duration, done <-chan struct{})
}

// Peers tracks which node answered which message, and which nodes do not receive the messages of a path. It
// is a heuristic: an error costs at most a duplicate or late answer. All tables are bounded.
type Peers struct {
	mu       sync.Mutex
	messages [][4]message                      // a full set evicts its oldest entry
	waits    map[conversation]*pendingExchange // exchanges that are waiting for other nodes
	misses   *fifomap.Map[peerPath, int]       // consecutive misses; no entry means that nothing is known
	gone     map[storage.NodeID]bool           // nodes whose connection to this one has ended
	pace     map[uint64]delayStats             // by hash of the node's ID
	swamped  map[storage.NodeID]overload       // nodes that have reported a long queue
	seed     maphash.Seed                      // of the hashes in peerPath
	silences uint64                            // see Silences
	clock    Clock
}

// conversation identifies a client's messages of one kind on one path: an Exchange without the XID.
type conversation struct {
	client uint64
	giaddr [4]byte
	kind   dhcp.Kind
}

// message is the latest message of a conversation, as seen by this node and by other nodes. There are very
// many, so it is small and has no pointers. Times are Unix time in nanoseconds.
type message struct {
	conversation
	answered bool
	repeats  uint8 // how often the message was repeated after an answer
	again    bool  // it repeats a message that is seconds old, with any XID
	nextStep bool  // as in turn.Previous
	xid      uint32
	heard    int64  // 0 if this node has not received it
	path     uint64 // hash of the path on which it arrived

	reportXID uint32
	reported  int64 // 0 if no other node has reported an answer
	by        uint64
}

// pendingExchange is an exchange that is waiting for the nodes ahead.
type pendingExchange struct {
	path  uint64
	ahead []storage.NodeID // without the nodes that turned out to be silent
	done  chan struct{}    // closed when another node has answered, or no node is ahead any more
}

// peerPath holds the hashes of a node and of a path by which messages may reach it.
type peerPath struct{ path, node uint64 }

// delayStats tracks how long clients wait for a node. All values are nanoseconds.
type delayStats struct {
	at       int64 // arrival of the node's last notice
	waited   int64 // the longest recent wait: an OFFER can be prompt while an ACK waits for the log
	waitedAt int64 // arrival of the notice about that wait
}

// with returns p after a notice about a client that has waited.
func (p delayStats) with(waited, now int64) delayStats {
	if waited >= p.waited || now-p.waitedAt > int64(turn.Step) {
		return delayStats{now, waited, now}
	}
	p.at = now
	return p
}

// NewPeers returns a Peers that remembers about limit messages.
func NewPeers(limit int, clock Clock) *Peers {
	return &Peers{
		messages: make([][4]message, setsFor(limit)), waits: map[conversation]*pendingExchange{},
		misses: fifomap.NewMap[peerPath, int](peerPathsMax), seed: maphash.MakeSeed(),
		gone: map[storage.NodeID]bool{}, pace: map[uint64]delayStats{}, swamped: map[storage.NodeID]overload{},
		clock: clock,
	}
}

// conversationOf returns the conversation that x belongs to.
func conversationOf(x dhcp.Exchange) conversation {
	t := conversation{client: x.Client, kind: x.Kind}
	if x.Relay.Is4() {
		t.giaddr = x.Relay.As4()
	}
	return t
}

// setOf returns the set that holds all conversations of the client of t.
func (n *Peers) setOf(t conversation) *[4]message {
	return &n.messages[t.client%uint64(len(n.messages))]
}

// find returns the entry of t and true, or the entry to evict for t and false.
func (n *Peers) find(t conversation) (*message, bool) {
	set := n.setOf(t)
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

// last returns the time of the latest message or notice in m.
func (m *message) last() int64 { return max(m.heard, m.reported) }

// message returns the entry of t, and creates it if necessary.
func (n *Peers) message(t conversation) *message {
	m, ok := n.find(t)
	if !ok {
		*m = message{conversation: t}
	}
	return m
}

// reportedFor reports whether another node has answered the message with xid that arrived at heard.
func (m *message) reportedFor(xid uint32, heard time.Time) bool {
	return m.reported != 0 && m.reportXID == xid && m.reported >= heard.Add(-sameWindow).UnixNano()
}

// reported reports whether another node has answered x, which arrived at heard.
func (n *Peers) reported(x dhcp.Exchange, heard time.Time) bool {
	m, ok := n.find(conversationOf(x))
	return ok && m.reportedFor(x.XID, heard)
}

// Silent implements dhcp.Peers.
func (n *Peers) Silent(p dhcp.Path, id storage.NodeID) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.silent(n.path(p), id)
}

func (n *Peers) silent(path uint64, id storage.NodeID) bool {
	misses, _ := n.misses.Get(peerPath{path, n.node(id)})
	return n.gone[id] || misses >= silentAfter
}

// ToAsk returns the nodes in ahead for which it is still unknown whether they receive messages on p. Each
// node is returned once. The caller asks it whether it has received the message, and passes the answer to
// HeardBy.
func (n *Peers) ToAsk(p dhcp.Path, ahead []storage.NodeID) (out []storage.NodeID) {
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

// Heard reports whether this node has received x.
func (n *Peers) Heard(x dhcp.Exchange) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	return ok && m.heard != 0 && m.xid == x.XID
}

// Reported reports whether another node has answered x, if that is the client's latest message of its kind.
func (n *Peers) Reported(x dhcp.Exchange) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	return ok && m.reportedFor(x.XID, time.Unix(0, m.heard))
}

// ReportedSince is like Reported, but also counts an answer to a later message of the same client and kind.
func (n *Peers) ReportedSince(x dhcp.Exchange) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	return ok && (m.reportedFor(x.XID, time.Unix(0, m.heard)) || m.reported > m.heard)
}

// LastReport returns the time at which another node has last answered a message with the client and kind of
// x, or the zero time.
func (n *Peers) LastReport(x dhcp.Exchange) (at time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if m, ok := n.find(conversationOf(x)); ok && m.reported != 0 {
		at = time.Unix(0, m.reported)
	}
	return at
}

// HeardBy records whether node id has also received x. If it has not, exchanges on the same path stop waiting
// for that node.
func (n *Peers) HeardBy(id storage.NodeID, x dhcp.Exchange, heard bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	if !ok || m.heard == 0 || m.xid != x.XID || heard {
		return
	}
	n.misses.Put(peerPath{m.path, n.node(id)}, silentAfter)
	n.release(id, func(w *pendingExchange) bool { return w.path == m.path })
}

// Connected records that the connection from a node was opened or closed. No exchange waits for a
// disconnected node.
func (n *Peers) Connected(id storage.NodeID, is bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if is {
		delete(n.gone, id)
		return
	}
	n.gone[id] = true
	n.release(id, func(*pendingExchange) bool { return true })
}

// release removes node id from the waits selected by which, and ends those that have no node left.
func (n *Peers) release(id storage.NodeID, which func(*pendingExchange) bool) {
	n.silences++
	for t, w := range n.waits { //lint:sorted each wait by itself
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

func (n *Peers) path(p dhcp.Path) uint64 { return maphash.Comparable(n.seed, p) }

func (n *Peers) node(id storage.NodeID) uint64 { return maphash.String(n.seed, string(id)) }

// Note records that x was received. It is called before waiting for other nodes.
func (n *Peers) Note(x dhcp.Exchange, heard time.Time, p dhcp.Path) {
	t, path := conversationOf(x), n.path(p)
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.message(t)
	n.receive(m, x, heard, path)
	delete(n.waits, t) // An earlier wait keeps its own timer, and this message starts a new one.
	if m.answered {
		n.hears(peerPath{path, m.by})
	}
}

// Await waits for the nodes ahead, and reports whether one of them has answered x, which arrived on p. waited
// is the time for which the message has already waited for them.
func (n *Peers) Await(ctx context.Context, x dhcp.Exchange, heard time.Time, p dhcp.Path,
	ahead []storage.NodeID, waited time.Duration,
) bool {
	t, w := conversationOf(x), &pendingExchange{path: n.path(p), done: make(chan struct{})}
	n.mu.Lock()
	if n.reported(x, heard) {
		n.mu.Unlock()
		return true
	}
	for _, id := range ahead {
		if !n.silent(w.path, id) { // The node may have become silent since the decision.
			w.ahead = append(w.ahead, id)
		}
	}
	steps, late := len(w.ahead), time.Duration(0)
	if steps > 0 {
		n.waits[t] = w
		n.leaveTo(w.ahead[0])
		late = n.patience(w.ahead[0])
	}
	n.mu.Unlock()

	n.clock.Wait(ctx, max(0, time.Duration(steps)*turn.Step+late-waited), w.done)

	n.mu.Lock()
	defer n.mu.Unlock()
	if n.waits[t] == w {
		delete(n.waits, t)
	}
	if n.reported(x, heard) || len(w.ahead) > 0 && n.keepsClients(w.ahead[0]) {
		return true
	}
	for _, id := range w.ahead {
		if n.late(id) == 0 { // A busy node does receive the messages.
			n.missed(peerPath{w.path, n.node(id)})
		}
	}
	return false
}

// late returns the extra time that clients currently wait for a node because of its load. It returns 0 if the
// node has not answered any client within that time plus turn.Step: a busy node also sends notices late.
func (n *Peers) late(id storage.NodeID) time.Duration {
	p := n.pace[n.node(id)]
	late := min(time.Duration(p.waited), lateMax)
	if late < lateFrom || n.clock.Now().UnixNano()-p.at > int64(turn.Step+late) {
		return 0
	}
	return late
}

// Busy implements dhcp.Peers.
func (n *Peers) Busy(id storage.NodeID) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.late(id) > 0 || n.overloaded(id)
}

// Overtaken reports whether another node has answered x while x was queued here. It returns false for a
// client that keeps repeating its message: that client does not get the other node's answers, so all nodes
// answer it.
func (n *Peers) Overtaken(x dhcp.Exchange, heard time.Time) bool {
	if n.clock.Now().Sub(heard) < lateFrom {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	again := ok && m.heard != 0 && m.xid == x.XID && m.repeats >= unheardAfter-1
	return ok && !again && m.reportedFor(x.XID, heard)
}

// Len returns the number of received messages that this node remembers.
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

// Answered records that this node has answered x.
func (n *Peers) Answered(x dhcp.Exchange) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if m, ok := n.find(conversationOf(x)); ok && m.xid == x.XID {
		m.answered = true
	}
}

// AnsweredBy records that the node from has answered x. If this node also received x, it concludes that from
// receives messages on that path, and counts a miss for each earlier node whose turn has passed.
func (n *Peers) AnsweredBy(from storage.NodeID, x dhcp.Exchange) {
	now, t := n.clock.Now().UnixNano(), conversationOf(x)
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.message(t)
	// A further notice is about a repeat that this node has not read, so the notice shows no delay.
	further := m.reportXID == x.XID && m.reported > m.heard &&
		(m.by == n.node(from) || now-m.reported >= int64(turn.RepeatedAfter))
	m.reportXID, m.reported, m.by = x.XID, now, n.node(from)
	if m.heard == 0 || m.xid != x.XID || now-m.heard > int64(retryWindow) {
		return
	}
	m.answered = true
	if !further {
		n.pace[m.by] = n.pace[m.by].with(now-m.heard, now)
	}
	n.hears(peerPath{m.path, m.by})
	w := n.waits[t]
	if w == nil {
		return
	}
	for i, id := range w.ahead {
		if id == from || now-m.heard < int64(i+1)*int64(turn.Step)*3/4 {
			break
		}
		n.missed(peerPath{m.path, n.node(id)})
	}
	close(w.done)
	delete(n.waits, t)
}

// hears records evidence that a node receives the messages of a path.
func (n *Peers) hears(e peerPath) {
	if misses, _ := n.misses.Get(e); misses > 0 {
		n.misses.Put(e, 0)
	}
}

// missed records that a node did not answer a message on a path.
func (n *Peers) missed(e peerPath) {
	misses, _ := n.misses.Get(e)
	n.misses.Put(e, misses+1)
	if misses+1 == silentAfter {
		n.silences++
	}
}

// Copy returns an independent copy of the data about the other nodes and about x.
func (n *Peers) Copy(x dhcp.Exchange, clock Clock) *Peers {
	n.mu.Lock()
	defer n.mu.Unlock()
	out := NewPeers(1, clock)
	out.seed = n.seed
	*out.setOf(conversationOf(x)) = *n.setOf(conversationOf(x))
	for e, misses := range n.misses.All() {
		out.misses.Put(e, misses)
	}
	out.gone, out.pace, out.swamped = maps.Clone(n.gone), maps.Clone(n.pace), maps.Clone(n.swamped)
	return out
}

// Unanswered implements dhcp.Peers.
func (n *Peers) Unanswered(x dhcp.Exchange) bool {
	now := n.clock.Now().UnixNano()
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	if !ok || m.heard == 0 || now-m.heard > int64(retryWindow) {
		return false
	}
	unheard := m.repeats >= unheardAfter-1 || now-m.heard >= int64(turn.RepeatedAfter)
	return !m.answered || m.xid == x.XID && unheard
}

// Previous implements dhcp.Peers.
func (n *Peers) Previous(x dhcp.Exchange) dhcp.Previous {
	now := n.clock.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	p, _ := n.previous(x, now)
	return p
}

// ServedElsewhere implements dhcp.Peers for a node with a quorum, so it returns false.
func (*Peers) ServedElsewhere(string) bool { return false }

// previous returns the client's latest message of any kind before x, and whether there is one. If this node
// has missed a message, the notice of another node replaces the message.
func (n *Peers) previous(x dhcp.Exchange, now time.Time) (p dhcp.Previous, found bool) {
	t := conversationOf(x)
	set := n.setOf(t)
	for i := range set {
		m := &set[i]
		if m.client != t.client || m.giaddr != t.giaddr {
			continue
		}
		at, xid, answered := m.heard, m.xid, m.answered
		if aboutX := m.kind == x.Kind && m.reportedFor(x.XID, now); at == 0 && !aboutX {
			at, xid, answered = m.reported, m.reportXID, true
		}
		age := time.Duration(now.UnixNano() - at)
		if at == 0 || found && age > p.Age {
			continue
		}
		found = true
		p = dhcp.Previous{
			Age: age, SameKind: m.kind == x.Kind, SameXID: xid == x.XID, Answered: answered,
			Repeat: m.again || m.repeats >= unheardAfter, NextStep: m.nextStep,
		}
	}
	return p, found
}

// receive makes x the latest message of m.
func (n *Peers) receive(m *message, x dhcp.Exchange, heard time.Time, path uint64) {
	p, found := n.previous(x, heard)
	if isCopy := p.SameKind && p.SameXID && p.Age < turn.Step; !isCopy {
		m.nextStep = found && !p.SameKind
		m.again = p.SameKind && p.Age >= turn.RepeatedAfter && (p.SameXID || p.Age <= retryWindow)
	}
	switch {
	case !m.answered || m.xid != x.XID || heard.UnixNano()-m.heard > int64(retryWindow):
		m.repeats = 0
	case m.repeats < unheardAfter:
		m.repeats++
	}
	m.xid, m.heard, m.path = x.XID, heard.UnixNano(), path
	m.answered = m.reportedFor(x.XID, heard)
}

// Progress is the state of a message that this node has left to another node.
type Progress uint8

// The states of such a message.
const (
	// Pending means that the other node still has time to answer.
	Pending Progress = iota
	// Answered means that another node has answered, or is in a storm and keeps the client.
	Answered
	// Due means that this node has to serve the message, with all steps.
	Due
	// Repeated means that a copy of the message is pending already.
	Repeated
)

// StandBy records that x arrived by p and that the node first should answer it. It returns Due and records
// nothing if the message needs a full decision: if first is not known to receive messages from p, or if the
// client repeats a message.
func (n *Peers) StandBy(x dhcp.Exchange, heard time.Time, p dhcp.Path, first storage.NodeID,
) Progress {
	t, path := conversationOf(x), n.path(p)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leaveTo(first)
	if n.keepsClients(first) && !n.silent(path, first) {
		return Answered
	}
	if misses, known := n.misses.Get(peerPath{path, n.node(first)}); !known || misses > 0 || n.gone[first] {
		return Due
	}
	m := n.message(t)
	switch since := time.Duration(heard.UnixNano() - m.heard); {
	case m.heard == 0 || since > retryWindow || m.answered && m.xid != x.XID:
	case !m.answered && m.xid == x.XID && since >= 0 && since < turn.Step:
		return Repeated
	default:
		return Due
	}
	n.receive(m, x, heard, path)
	if m.answered {
		return Answered
	}
	return Pending
}

// Progress returns the state of a message for which StandBy has returned Pending. first is the node that
// should answer by now, or empty if the message needs a full decision. A message that is Due is forgotten,
// so that the full decision does not take it for a retransmission.
func (n *Peers) Progress(x dhcp.Exchange, heard time.Time, p dhcp.Path, first storage.NodeID,
	now time.Time,
) Progress {
	n.mu.Lock()
	defer n.mu.Unlock()
	m, ok := n.find(conversationOf(x))
	// A notice about a later transaction of the client may have replaced the notice about x.
	if ok && (m.reportedFor(x.XID, heard) || m.xid != x.XID && m.reported >= heard.UnixNano()) {
		return Answered
	}
	if n.keepsClients(first) && !n.silent(n.path(p), first) {
		return Answered
	}
	age := now.Sub(heard)
	if first != "" && age >= 0 && age < turn.Step+n.patience(first) && !n.silent(n.path(p), first) {
		return Pending
	}
	if ok && m.heard == heard.UnixNano() {
		m.heard = 0
	}
	return Due
}

// Silences returns a number that changes whenever a node stops being waited for, on any path.
func (n *Peers) Silences() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.silences
}
