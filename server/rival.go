package server

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/server/turn"
	"port67/server/answering"
	"port67/server/dhcp4"
	"port67/server/exchange"
	"port67/server/outcome"
)

// A client that gets no answer to its REQUEST asks again within this span. Earlier copies come from a second
// relay agent, and later messages from a client that has restarted.
const (
	askAgainMin = time.Second
	askAgainMax = 20 * time.Second
)

// A sign counts for its link during signLife. It is renewed only after signRefresh, so that the clients of
// busy links leave room in the table for those of quiet links.
const (
	signLife    = time.Hour
	signRefresh = 5 * time.Minute
)

// rivalSigns notices that other members grant new leases while this node has no quorum, because they are the
// majority or have taken over. The sign is a client that this node could not serve, that then accepts an
// offer of the cluster, and that does not ask again.
type rivalSigns struct {
	used atomic.Bool // clients is not empty

	mu      sync.Mutex
	clients [256]turnedAway      // by the hash of the client
	links   map[string]time.Time // the latest acceptance that was not followed by another attempt
}

type turnedAway struct {
	client   uint64
	link     string
	asked    time.Time // when it was turned away
	accepted time.Time // when it accepted an offer; zero: it has not
}

// accepts4 reports whether a DHCPv4 message accepts an offer.
func accepts4(q *dhcp4.Query) bool {
	_, names := q.ServerID()
	return names && q.Type == dhcp4.Request
}

// noteRival records the end of an exchange on link. accepts is true if the message accepts an offer.
func (s *diagnosis) noteRival(ended *record, link string, accepts bool) {
	client, at := ended.exchange.Client, ended.in.Heard
	o := ended.outcome
	if o == outcome.NewIdentity { // This client is turned away for lack of a quorum, too.
		o = outcome.OutOfTouch
	}
	r := s.rival
	if o != outcome.OutOfTouch && !r.used.Load() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	c := &r.clients[client%uint64(len(r.clients))]
	r.confirm(c, at)
	switch {
	case o != outcome.OutOfTouch && s.time.InTouch():
		clear(r.clients[:])
		clear(r.links)
		r.used.Store(false)
	case !c.accepted.IsZero():
		if c.client == client && at.Sub(c.accepted) > askAgainMin {
			*c = turnedAway{}
			if o == outcome.OutOfTouch && !accepts { // It begins again, and may accept the next offer.
				*c = turnedAway{client: client, link: link, asked: at}
			}
		}
	case at.Sub(r.links[link]) < signRefresh:
	case o == outcome.OutOfTouch && !accepts:
		*c = turnedAway{client: client, link: link, asked: at}
		r.used.Store(true)
	case c.client != client, o == outcome.Duplicate:
	case at.Before(c.asked):
		// The exchange of an earlier message has waited for the quorum until now.
	case accepts && o != outcome.OtherServer:
		c.accepted = at
	default: // It has a booking that any node may repeat, or belongs to another server.
		*c = turnedAway{}
	}
}

// confirm turns c into a sign for its link, if the client has accepted an offer and has not asked again in
// time.
func (r *rivalSigns) confirm(c *turnedAway, now time.Time) {
	if c.accepted.IsZero() || now.Sub(c.accepted) < askAgainMax {
		return
	}
	if r.links == nil {
		r.links = map[string]time.Time{}
	}
	if c.accepted.After(r.links[c.link]) {
		r.links[c.link] = c.accepted
	}
	*c = turnedAway{}
}

// serves reports whether a confirmed sign counts for link.
func (r *rivalSigns) serves(link string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.clients {
		r.confirm(&r.clients[i], now)
	}
	return now.Sub(r.links[link]) < signLife
}

// ServedElsewhere reports whether new clients have evidently got addresses from another member since this
// node last had a quorum.
func (s *Server) ServedElsewhere() bool {
	r := s.rival
	r.mu.Lock()
	defer r.mu.Unlock()
	hasAccepted := func(c turnedAway) bool { return !c.accepted.IsZero() }
	return len(r.links) > 0 || slices.ContainsFunc(r.clients[:], hasAccepted)
}

// lonePeers is what a node without a quorum knows about the other nodes during one exchange.
type lonePeers struct {
	*exchange.Peers
	rival    *rivalSigns
	heard    time.Time
	previous turn.Previous // Peers replaces it with the current message after the first decision.
}

// peersWithoutQuorum returns the Peers for a decision of a node without a quorum. waited is false for the
// first decision of the exchange.
func (s *Server) peersWithoutQuorum(r *record, waited bool) answering.Peers {
	if !waited {
		r.lone = lonePeers{s.peers, s.rival, r.in.Heard, s.peers.Previous(r.exchange)}
	}
	if r.lone.Peers == nil { // The quorum was lost during the wait.
		return s.peers
	}
	return &r.lone
}

// Previous implements turn.Memory.
func (p *lonePeers) Previous(answering.Exchange) turn.Previous { return p.previous }

// ServedElsewhere implements turn.Signs.
func (p *lonePeers) ServedElsewhere(link string) bool { return p.rival.serves(link, p.heard) }
