package admin

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/lastseen"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// LastMessages returns the last messages of clients that a node remembers. The text of an error completes a
// sentence that begins with the node's name.
type LastMessages func(context.Context, storage.NodeID, *lastseen.Query) ([]lastseen.Message, error)

// The maximum times for which a node waits for the last messages of another node.
const (
	allTimeout    = 5 * time.Second
	searchTimeout = time.Second
	lookupTimeout = 250 * time.Millisecond
)

// lastMessage is a message that a node remembers.
type lastMessage struct {
	lastseen.Message
	lastseen.Details
	node string // name
	own  bool   // this node has received the message
}

// nodeMessages are the messages that one node has supplied.
type nodeMessages struct {
	list []lastseen.Message
	node string // name
	own  bool   // the node is this node
}

// askNodes is like askEachNode, but returns one list.
func (b backend) askNodes(ctx context.Context, q *lastseen.Query) (found []*lastMessage, missing []string) {
	nodes, missing := b.askEachNode(ctx, q)
	for _, n := range nodes {
		for i := range n.list {
			m := &lastMessage{Message: n.list[i], node: n.node, own: n.own}
			if !q.Renewals {
				m.Details = m.Message.Details()
			}
			found = append(found, m)
		}
	}
	return found, missing
}

// askEachNode asks all nodes at the same time. missing lists the nodes that gave no answer, with the reasons.
func (b backend) askEachNode(ctx context.Context, q *lastseen.Query,
) (found []nodeMessages, missing []string) {
	if b.lastMessages == nil {
		return nil, nil
	}
	timeout := searchTimeout
	if len(q.Holders) > 0 {
		timeout = lookupTimeout
	} else if q.All {
		timeout = allTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	st := b.cluster.Status()
	members := slices.DeleteFunc(st.Members, func(m MemberStatus) bool { return m.Node.Removed })
	lists, errs := make([][]lastseen.Message, len(members)), make([]error, len(members))
	var calls sync.WaitGroup
	for i := range members {
		if m := &members[i]; m.Alive || m.Node.ID == st.Self {
			calls.Go(func() { lists[i], errs[i] = b.lastMessages(ctx, m.Node.ID, q) })
		} else {
			errs[i] = errors.New("is down")
		}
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

// latest returns the message that describes a client best among those of one IP version, or nil.
func latest(list []*lastMessage, ipv6 bool) (best *lastMessage) {
	for _, m := range list {
		if m.IsIPv6() == ipv6 && (best == nil || m.Supersedes(&best.Message)) {
			best = m
		}
	}
	return best
}

// identifiers returns the device identifiers in a message.
func (m *lastMessage) identifiers() []deviceIdentifier {
	return leaseIdentifiers(&lease.Lease{Client: m.Client, CHAddr: m.Hardware})
}

// findMessages searches the last messages for a name or an address. known is true if a lease or a reservation
// matches exactly. An address then belongs to that device, and not to the clients that request the address.
func (s *devices) findMessages(ctx context.Context, w *deviceQuery, known bool,
) (found matchSet[*lastMessage]) {
	var q lastseen.Query
	switch {
	case w.client != (clientSelector{}), w.unit.addr.IsValid() && known:
		return found
	case w.unit.addr.IsValid():
		q.Address = w.unit.addr
	case w.clientID != "":
		q.Words, q.Clients = w.part, []lease.Key{w.clientID}
	default:
		q.Words = w.part
	}
	list, _ := s.askNodes(ctx, &q)
	for _, m := range list {
		if m.Client != "" {
			found.take(m, q.Is(&m.Details), func() bool { return true })
		}
	}
	return found
}

// gatherMessages adds the last messages of the devices. It returns the nodes that gave no answer.
func (s *devices) gatherMessages(ctx context.Context, g *deviceIndex, conf *config.Compiled) []string {
	var q lastseen.Query
	for _, d := range g.all {
		for _, id := range d.identifiers {
			switch id.kind {
			case byHardware:
				q.Hardware = append(q.Hardware, id.value)
			case byDUID:
				q.Clients = append(q.Clients, lease.DUIDKey([]byte(id.value)))
			case byClient:
				q.Clients = append(q.Clients, lease.Key(id.value))
			case byPlace:
			}
		}
	}
	if len(q.Hardware)+len(q.Clients) == 0 {
		return nil
	}
	list, missing := s.askNodes(ctx, &q)
	of := map[*device][]*lastMessage{}
	for _, m := range list {
		if d := g.find(m.identifiers()); d != nil && !d.isCloneOf(m) {
			of[d] = append(of[d], m)
		}
	}
	for _, d := range g.all {
		for _, ipv6 := range []bool{false, true} {
			if m := latest(of[d], ipv6); m != nil {
				g.add(m.identifiers())
				d.last = append(d.last, m)
				d.out.LastMessages = append(d.out.LastMessages, m.describe(conf))
			}
		}
	}
	return missing
}

// isCloneOf reports whether a DHCPv4 message comes from another machine with the device's client identifier.
func (d *device) isCloneOf(m *lastMessage) bool {
	return !m.IsIPv6() && m.Hardware != "" &&
		slices.ContainsFunc(d.identifiers, func(id deviceIdentifier) bool { return id.kind == byHardware }) &&
		!slices.Contains(d.identifiers, deviceIdentifier{byHardware, m.Hardware})
}

// lastOfHolder returns the last message of the client of a lease, or nil. It also adds that client's renewals
// to out, which is the same lease.
func (b backend) lastOfHolder(ctx context.Context, k *leaseSnapshot, out *adminv1.Lease,
) *adminv1.LastMessage {
	l := &k.lease
	list, _ := b.askNodes(ctx, &lastseen.Query{
		Holders: []lastseen.Holder{{Client: l.Client, Hardware: l.CHAddr}},
	})
	prolong([]*adminv1.Lease{out}, list)
	return latest(list, l.Addr.Is6()).describe(k.conf)
}
