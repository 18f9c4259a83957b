package server

import (
	"sync"
	"sync/atomic"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/exchange"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
)

// A client that gets no answer to its REQUEST asks again within this span. Earlier copies come from a second
// relay agent, and later messages from a client that has restarted.
const (
	askAgainMin = time.Second
	askAgainMax = 20 * time.Second
)

const (
	// signLife is the time for which a sign counts for its link.
	signLife = time.Hour
	// turnedAwayFor is the time within which a client accepts an offer, if it gets one.
	turnedAwayFor = time.Minute
	// turnedAwayMax bounds the clients that are watched at once. A client that gives a sign stays for
	// askAgainMax.
	turnedAwayMax = 16_384
	// sweepEvery is the shortest time between two walks through these clients.
	sweepEvery = time.Second
)

// servedElsewhere notices that other members grant new leases while this node has no quorum, because they are
// the majority or have taken over. The sign is a client that this node could not serve, that then accepts an
// offer of the cluster, and that does not ask again.
type servedElsewhere struct {
	used atomic.Bool // the maps exist

	mu      sync.Mutex
	clients map[uint64]turnedAway // by the hash of the client
	links   map[string]time.Time  // the latest acceptance that was not followed by another attempt
	swept   time.Time
}

type turnedAway struct {
	link     string
	asked    time.Time // when it was turned away
	accepted time.Time // when it accepted an offer; zero: it has not
}

// accepts4 reports whether a DHCPv4 message accepts an offer.
func accepts4(q *dhcp4.Query) bool {
	_, names := q.ServerID()
	return names && q.Type == dhcp4.Request
}

// noteServedElsewhere records the end of an exchange on link. accepts is true if the message accepts an
// offer.
func (s *diagnosis) noteServedElsewhere(ended *record, link string, accepts bool) {
	client, at := ended.exchange.Client, ended.in.Heard
	o := ended.outcome
	if o == outcome.NewIdentity { // This client is turned away for lack of a quorum, too.
		o = outcome.OutOfTouch
	}
	r := s.elsewhere
	if o != outcome.OutOfTouch && !r.used.Load() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sweep(at)
	seeks := o == outcome.OutOfTouch && !accepts
	switch c, known := r.clients[client]; {
	case o != outcome.OutOfTouch && s.time.InTouch():
		r.forget()
	case !c.accepted.IsZero():
		if at.Sub(c.accepted) > askAgainMin {
			delete(r.clients, client)
			if seeks { // It begins again, and may accept the next offer.
				r.turnAway(client, link, at)
			}
		}
	case seeks:
		r.turnAway(client, link, at)
	case !known, o == outcome.Duplicate:
	case at.Before(c.asked):
		// The exchange of an earlier message has waited for the quorum until now.
	case accepts && o != outcome.OtherServer:
		c.accepted = at
		r.clients[client] = c
	default: // It has a booking that any node may repeat, or belongs to another server.
		delete(r.clients, client)
	}
}

// ForgetOldSigns forgets all signs if this node has a quorum. Call it once per second, because a follower may
// serve no client between two cuts.
func (s *Server) ForgetOldSigns() {
	r := s.elsewhere
	if !r.used.Load() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.time.InTouch() {
		r.forget()
	}
}

// forget drops all signs and watched clients. The caller holds r.mu.
func (r *servedElsewhere) forget() {
	r.clients = nil
	r.links = nil
	r.used.Store(false)
}

// turnAway begins to watch a client, if there is room.
func (r *servedElsewhere) turnAway(client uint64, link string, at time.Time) {
	if !r.used.Swap(true) {
		r.clients = map[uint64]turnedAway{}
		r.links = map[string]time.Time{}
	}
	if _, known := r.clients[client]; known || len(r.clients) < turnedAwayMax {
		r.clients[client] = turnedAway{link: link, asked: at}
	}
}

// sweep turns each client that has accepted an offer, and has not asked again in time, into a sign for its
// link. It forgets the clients that have accepted none.
func (r *servedElsewhere) sweep(now time.Time) {
	// Exchanges end out of order, so only a much earlier time means that the clock was set back.
	if since := now.Sub(r.swept); since < sweepEvery && since > -turnedAwayFor {
		return
	}
	r.swept = now
	for client, c := range r.clients {
		switch {
		case c.accepted.IsZero():
			if now.Sub(c.asked).Abs() > turnedAwayFor {
				delete(r.clients, client)
			}
		case now.Sub(c.accepted) >= askAgainMax:
			if c.accepted.After(r.links[c.link]) {
				r.links[c.link] = c.accepted
			}
			delete(r.clients, client)
		}
	}
}

// serves reports whether a sign counts for link.
func (r *servedElsewhere) serves(link string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sweep(now)
	return now.Sub(r.links[link]).Abs() < signLife
}

// ServedElsewhere reports whether new clients have evidently got addresses from another member since this
// node last had a quorum.
func (s *Server) ServedElsewhere() bool {
	r := s.elsewhere
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.clients {
		if !c.accepted.IsZero() {
			return true
		}
	}
	return len(r.links) > 0
}

// noQuorumPeers is what a node without a quorum knows about the other nodes during one exchange.
type noQuorumPeers struct {
	*exchange.Peers
	elsewhere *servedElsewhere
	heard     time.Time
	previous  dhcp.Previous // Peers replaces it with the current message after the first decision.
}

// peersWithoutQuorum returns the Peers for a decision of a node without a quorum. waited is false for the
// first decision of the exchange.
func (s *Server) peersWithoutQuorum(r *record, waited bool) dhcp.Peers {
	if !waited {
		r.noQuorum = noQuorumPeers{s.peers, s.elsewhere, r.in.Heard, s.peers.Previous(r.exchange)}
	}
	if r.noQuorum.Peers == nil { // The quorum was lost during the wait.
		return s.peers
	}
	return &r.noQuorum
}

// Previous implements dhcp.Peers.
func (p *noQuorumPeers) Previous(dhcp.Exchange) dhcp.Previous { return p.previous }

// ServedElsewhere implements dhcp.Peers.
func (p *noQuorumPeers) ServedElsewhere(link string) bool { return p.elsewhere.serves(link, p.heard) }
