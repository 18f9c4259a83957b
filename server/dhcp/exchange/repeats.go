package exchange

import (
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/turn"
)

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
