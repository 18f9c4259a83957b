package server

import (
	"sync/atomic"
	"time"

	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/server/outcome"
)

// untakenOffers counts the offers since a client last accepted one. Renewals do not count as acceptance,
// because their replies take another path than offers. Concurrent exchanges may lose a count, which does no
// harm.
type untakenOffers struct {
	count       atomic.Uint64
	first, last atomic.Int64 // the times of the first and the last offer, in Unix nanoseconds
	// clients holds the hashes of the first different clients. Unused elements are 0.
	clients [messagesMin]atomic.Uint64
}

// offer counts an offer to the client with the given hash.
func (u *untakenOffers) offer(client uint64, now time.Time) {
	at := now.UnixNano()
	if time.Duration(at-u.last.Swap(at)) >= unservedMemory {
		u.count.Store(0)
	}
	if u.count.Add(1) == 1 {
		u.first.Store(at)
		for i := range u.clients {
			u.clients[i].Store(0)
		}
	}
	for i := range u.clients {
		if c := u.clients[i].Load(); c == client || c == 0 && u.clients[i].CompareAndSwap(0, client) {
			return
		}
	}
}

// note4 counts a DHCPv4 exchange that began at now and ended in o. Only a client that accepts an offer names
// the server in its REQUEST.
func (u *untakenOffers) note4(b *buffers4, o outcome.Outcome, now time.Time) {
	q := &b.query
	if o == outcome.Offered {
		u.offer(b.exchange.Client, now)
	} else if q.Type == dhcp4.Request && o != outcome.OtherServer && q.CIAddr.IsUnspecified() {
		if _, named := q.ServerID(); named {
			u.count.Store(0)
		}
	}
}

// note6 is note4 for DHCPv6.
func (u *untakenOffers) note6(b *buffers6, o outcome.Outcome, now time.Time) {
	if o == outcome.Offered {
		u.offer(b.exchange.Client, now)
	} else if b.query.Type == dhcp6.Request && o != outcome.OtherServer {
		u.count.Store(0)
	}
}

// UntakenOffers returns the number of offers since a client last accepted one, and the age of the first of
// these offers. It returns zeros if the last offer is ten minutes old, or if the offers went to fewer than
// three clients, because a monitoring check never accepts an offer.
func (s *Server) UntakenOffers() (offers uint64, since time.Duration) {
	u, now := &s.untaken, s.clock.Now().UnixNano()
	offers = u.count.Load()
	few := u.clients[messagesMin-1].Load() == 0
	if offers == 0 || few || time.Duration(now-u.last.Load()) >= unservedMemory {
		return 0, 0
	}
	return offers, time.Duration(now - u.first.Load())
}
