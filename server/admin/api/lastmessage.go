package api

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"port67/server/diag/lastseen"
	"port67/storage/membership"
)

// The maximum times for which a node waits for the last messages of another node.
const (
	allTimeout    = 5 * time.Second
	searchTimeout = time.Second
	lookupTimeout = 250 * time.Millisecond
)

// LastMessage is a message that a node remembers.
type LastMessage struct {
	lastseen.Message
	lastseen.Details
	Node string // name
	Own  bool   // this node has received the message
}

// nodeMessages are the messages that one node has supplied.
type nodeMessages struct {
	List []lastseen.Message
	node string // name
	Own  bool   // the node is this node
}

// AskLastMessages is like AskEachNode, but returns one list.
func AskLastMessages(ctx context.Context, b Backend, q *lastseen.Query,
) (found []*LastMessage, missing []string) {
	nodes, missing := AskLastMessagesOfEach(ctx, b, q)
	var parser lastseen.Parser
	for _, n := range nodes {
		for i := range n.List {
			m := &LastMessage{Message: n.List[i], Node: n.node, Own: n.Own}
			if len(m.Payload) > 0 {
				m.Details = parser.Details(&m.Message)
			}
			found = append(found, m)
		}
	}
	return found, missing
}

// AskLastMessagesOfEach asks all nodes at the same time. missing lists the nodes that gave no answer, with
// the reasons.
func AskLastMessagesOfEach(ctx context.Context, b Backend, q *lastseen.Query,
) (found []nodeMessages, missing []string) {
	st := b.Cluster.Status()
	members := slices.DeleteFunc(st.Members, func(m membership.Member) bool { return m.Node.Removed })
	lists, errs := make([][]lastseen.Message, len(members)), make([]error, len(members))
	var calls sync.WaitGroup
	for i := range members {
		calls.Go(func() { lists[i], errs[i] = AskLastMessagesOf(ctx, b, &members[i], q) })
	}
	calls.Wait()
	for i := range members {
		n := &members[i].Node
		if errs[i] != nil {
			missing = append(missing, n.Name+" "+errs[i].Error())
		}
		found = append(found, nodeMessages{lists[i], n.Name, n.ID == st.Self})
	}
	return found, missing
}

// AskLastMessagesOf asks one node. The text of an error follows the name of the node.
func AskLastMessagesOf(ctx context.Context, b Backend, m *membership.Member, q *lastseen.Query,
) ([]lastseen.Message, error) {
	if !m.Alive && m.Node.ID != b.Cluster.Self() {
		return nil, errors.New("is not responding")
	}
	timeout := searchTimeout
	if len(q.Holders) > 0 {
		timeout = lookupTimeout
	} else if q.All {
		timeout = allTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return b.LastMessages(ctx, m.Node.ID, q)
}

// LatestMessage returns the message that describes a client best among those of one IP version, or nil.
func LatestMessage(list []*LastMessage, ipv6 bool) (best *LastMessage) {
	for _, m := range list {
		if m.IsIPv6() == ipv6 && (best == nil || m.Supersedes(&best.Message)) {
			best = m
		}
	}
	return best
}
