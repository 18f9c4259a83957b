package exchange

import (
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/turn"
	"port67/storage"
)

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
