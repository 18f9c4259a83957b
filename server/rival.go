package server

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"port67/server/dhcp4"
	"port67/server/outcome"
)

// A client that gets no answer to its REQUEST asks again within this span. Earlier copies come from a second
// relay agent, and later messages from a client that has restarted.
const (
	askAgainMin = time.Second
	askAgainMax = 20 * time.Second
)

// rivalSigns notices that other members grant new leases while this node has no quorum, as they do after a
// take-over. The sign is a client that this node could not serve, that then accepts an offer of the cluster,
// and that does not ask again.
type rivalSigns struct {
	used atomic.Bool // clients is not empty

	mu      sync.Mutex
	clients [256]turnedAway // by the hash of the client
}

type turnedAway struct {
	client   uint64
	asked    time.Time // when it was turned away
	accepted time.Time // when it accepted an offer; zero: it has not
}

// accepts4 reports whether a DHCPv4 message accepts an offer.
func accepts4(q *dhcp4.Query) bool {
	_, names := q.ServerID()
	return names && q.Type == dhcp4.Request
}

// noteRival records the end of an exchange. accepts is true if the message accepts an offer.
func (s *diagnosis) noteRival(client uint64, accepts bool, o outcome.Outcome, at time.Time) {
	if o == outcome.NewIdentity { // This client is turned away for lack of a quorum, too.
		o = outcome.OutOfTouch
	}
	r := &s.rival
	if o != outcome.OutOfTouch && !r.used.Load() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch c := &r.clients[client%uint64(len(r.clients))]; {
	case o != outcome.OutOfTouch && s.time.InTouch():
		clear(r.clients[:])
		r.used.Store(false)
	case !c.accepted.IsZero():
		if since := at.Sub(c.accepted); c.client == client && since > askAgainMin && since < askAgainMax {
			*c = turnedAway{}
			if o == outcome.OutOfTouch && !accepts { // It begins again, and may accept the next offer.
				c.client, c.asked = client, at
			}
		}
	case o == outcome.OutOfTouch && !accepts:
		c.client, c.asked = client, at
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

// ServedElsewhere reports whether new clients have evidently got addresses from another member since this
// node last had a quorum.
func (s *Server) ServedElsewhere() bool {
	s.rival.mu.Lock()
	defer s.rival.mu.Unlock()
	return slices.ContainsFunc(s.rival.clients[:], func(c turnedAway) bool { return !c.accepted.IsZero() })
}
