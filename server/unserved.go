package server

import (
	"cmp"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/internal/recent"
	"port67/server/answering"
	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/server/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/shortage"
)

const (
	// A cause is confirmed by messagesMin messages that come from as many clients, or that span persistenceMin.
	// So a stray packet and its duplicates raise no alarm (design/admin.md#clients-without-an-address).
	messagesMin    = 3
	persistenceMin = 10 * time.Second
	// A client that gets offers counts as waiting if it has been trying for retryingSecs. A client that receives
	// an offer has accepted it after acceptMax.
	retryingSecs = 10
	acceptMax    = 5 * time.Second
	// unservedMemory is the time after the last message at which a cause is forgotten. Clients without an
	// address retry at least every five minutes.
	unservedMemory = 10 * time.Minute
	// candidatesMax and confirmedMax are the maximum numbers of causes before and after their confirmation.
	// reportedMax is the maximum number of causes that are reported.
	candidatesMax = 1024
	confirmedMax  = 256
	reportedMax   = 64
)

// Attempt is a message that did not get its client an address.
type Attempt struct {
	Time time.Time
	// Client is the hardware address, or the identifier if the message has no hardware address.
	Client    string
	Classes   []string
	Relay     netip.Addr // invalid if the client is on a link of the node
	Interface string
	// Failure says why the reply was not sent. It may be nil.
	Failure *outcome.SendError

	key      lease.Key
	exchange answering.Exchange
	offer    bool // the reply is an offer, which gives the client no lease
	// conclusive is true if the attempt confirms its cause alone, because it completes a handshake.
	conclusive bool
	upper      lease.Instant // an upper bound on the cluster time of the message; 0 if unknown
}

// fault returns the reason why the reply was not sent, or OtherFault.
func (a *Attempt) fault() outcome.SendFault {
	if a.Failure == nil {
		return outcome.OtherFault
	}
	return a.Failure.Fault
}

// UnservedCause is a link, and a reason why clients there get no address from this node.
type UnservedCause struct {
	// Outcome is the same for clients that were told and for clients that got no answer.
	Outcome outcome.Outcome
	// Link is the name of the link. It is empty if the relay agent or its link was not accepted.
	Link string
	// Addr is the foreign server for OtherServer, and the address by which the relay agent names the link if
	// Link is empty.
	Addr netip.Addr
	// Prefixes is true if the clients are routers that get no prefix.
	Prefixes bool
}

// UnservedClients describes the clients that get no address for one cause.
type UnservedClients struct {
	UnservedCause
	// Messages counts the attempts. Confirming is the attempt that confirmed the cause, and Last is the latest.
	// If replies keep failing for another reason, a later attempt becomes Confirming.
	Messages         uint64
	Confirming, Last Attempt
	// Devices is the number of clients that have got no lease since their attempt.
	Devices int
	// Subnets are the subnets of the link, if it is known.
	Subnets []*config.CompiledSubnet
	// Shortage describes the pools for the last client. It is set only if the outcome LacksAddress.
	Shortage *shortage.Shortage
}

// unservedCounter counts the attempts of one cause.
type unservedCounter struct {
	UnservedClients
	began     time.Time
	clients   []lease.Key // the first messagesMin different clients
	confirmed bool
	// sample is a recent attempt, and overdue is an attempt that came at least acceptMax before sample.
	sample, overdue Attempt
	faultSeen       time.Time // of the last attempt with the same fault as Confirming
}

// unservedTable holds the counters. Confirmed causes have their own map, so that messages with many forged
// relay addresses do not evict them.
type unservedTable struct {
	mu                    sync.Mutex
	candidates, confirmed *recent.Map[UnservedCause, *unservedCounter]
}

// expired reports whether the last attempt is too old to be reported. Clients choose a server only when they
// start, so a foreign server is remembered for longer.
func (c *unservedCounter) expired(now time.Time) bool {
	if c.Outcome == outcome.OtherServer {
		return now.Sub(c.Last.Time) >= foreignPresent
	}
	return now.Sub(c.Last.Time) >= unservedMemory
}

// count records an attempt, and reports whether this attempt has confirmed the cause.
func (t *unservedTable) count(cause UnservedCause, a *Attempt) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.candidates == nil {
		t.candidates = recent.NewMap[UnservedCause, *unservedCounter](candidatesMax)
		t.confirmed = recent.NewMap[UnservedCause, *unservedCounter](confirmedMax)
	}
	c, ok := t.confirmed.Get(cause)
	if !ok {
		if c, ok = t.candidates.Get(cause); !ok {
			c = new(unservedCounter)
			t.candidates.Put(cause, c)
		}
	}
	if c.Messages == 0 || c.expired(a.Time) {
		*c = unservedCounter{UnservedClients: UnservedClients{UnservedCause: cause, Confirming: *a}, began: a.Time}
	}
	c.Messages, c.Last = c.Messages+1, *a
	if a.Time.Sub(c.sample.Time) >= acceptMax {
		c.overdue, c.sample = c.sample, *a
	}
	if len(c.clients) < messagesMin && !slices.Contains(c.clients, a.key) {
		c.clients = append(c.clients, a.key)
	}
	confirms := !c.confirmed && (a.conclusive || c.Messages >= messagesMin &&
		(len(c.clients) == messagesMin || a.Time.Sub(c.began) >= persistenceMin))
	replaces := a.fault() != c.Confirming.fault() && a.Time.Sub(c.faultSeen) >= persistenceMin
	if replaces || confirms && cause.Outcome != outcome.Exhausted {
		c.Confirming = *a
	}
	if a.fault() == c.Confirming.fault() {
		c.faultSeen = a.Time
	}
	c.confirmed = c.confirmed || confirms
	if c.confirmed || cause.Outcome == outcome.Exhausted { // The state can confirm a full pool.
		t.confirmed.Put(cause, c)
	}
	return confirms
}

// current returns copies of the counters that may be reported, sorted by cause.
func (t *unservedTable) current(now time.Time) (out []unservedCounter) {
	t.mu.Lock()
	if t.confirmed != nil {
		for _, c := range t.confirmed.All() {
			if !c.expired(now) {
				out = append(out, *c)
			}
		}
	}
	t.mu.Unlock()
	order := outcome.All()
	slices.SortStableFunc(out, func(a, b unservedCounter) int {
		return cmp.Or(slices.Index(order, a.Outcome)-slices.Index(order, b.Outcome), cmp.Compare(a.Link, b.Link),
			a.Addr.Compare(b.Addr))
	})
	return out
}

// causeOf returns the outcome under which o is counted, or 0 if o does not leave the clients of a particular
// link without an address.
func causeOf(o outcome.Outcome) outcome.Outcome {
	switch o {
	case outcome.ExhaustedTold:
		return outcome.Exhausted
	case outcome.NoOpenPoolTold:
		return outcome.NoOpenPool
	case outcome.Recovering, outcome.RecoveringTold:
		return outcome.Recovering
	case outcome.Exhausted, outcome.NoOpenPool, outcome.AddressesInUse, outcome.UnknownLink,
		outcome.UnknownRelay, outcome.UntrustedRelay, outcome.NoIdentifier, outcome.OtherServer, outcome.SendFailed:
		return o
	}
	return 0
}

// countUnserved4 counts a DHCPv4 exchange, if its client needs an address and got none.
func (s *diagnosis) countUnserved4(b *buffers4) {
	q, d, o := &b.query, &b.decision, b.outcome
	if q.Type != dhcp4.Discover && q.Type != dhcp4.Request && q.Type != 0 {
		return
	}
	if waits(o, q.Secs) && d.Path.Link != "" && q.CIAddr.IsUnspecified() {
		s.noteWaiting(d.Key, UnservedCause{Outcome: o})
	} else if o == outcome.ServedAlone {
		s.endWaiting(d.Key)
	}
	if o = causeOf(o); o == 0 {
		return
	}
	cause := UnservedCause{Outcome: o, Link: d.Path.Link}
	a := Attempt{Client: config.FormatHardware(q.Hardware()), Classes: d.Classes, key: d.Key}
	a.Failure, a.exchange, a.offer = sendError(b.err), b.exchange, d.Reply == dhcp4.OfferMsg
	if q.Relayed() {
		a.Relay = q.GIAddr
	}
	switch {
	case o == outcome.OtherServer:
		cause.Addr, _ = q.ServerID()
		// A client with an address may have come from another network. See also noticeForeign.
		if !q.CIAddr.IsUnspecified() || !q.NamesAddress() || !cause.Addr.IsGlobalUnicast() || !s.time.InTouch() {
			return
		}
	case o == outcome.UnknownLink && q.Relayed():
		cause.Link, cause.Addr = "", d.LinkAddress()
	case o == outcome.UnknownRelay || o == outcome.UntrustedRelay:
		cause.Addr = a.Relay
	}
	s.countUnserved(cause, &a, &b.in.Ingress)
}

// countUnserved6 is countUnserved4 for DHCPv6. A router that gets no prefix is counted separately, even if it
// gets an address.
func (s *diagnosis) countUnserved6(b *buffers6) {
	q, d, o := &b.query, &b.decision, b.outcome
	// Clients send their REQUEST to other servers as a matter of course, for example for prefixes.
	asks := q.Type == dhcp6.Solicit || q.Type == dhcp6.Request
	if o == outcome.OtherServer || !asks && o != outcome.SendFailed {
		return
	}
	if waits(o, q.Elapsed()/100) && q.Has(dhcp6.IANA) {
		s.noteWaiting(dhcp6.Machine(q), UnservedCause{Outcome: o})
	}
	count := func(o outcome.Outcome, prefixes bool) {
		cause := UnservedCause{Outcome: o, Link: d.Path.Link, Prefixes: prefixes}
		a := Attempt{Classes: d.Classes, Relay: q.RelayAddress(b.in.Ingress.Src.Addr()), key: dhcp6.Machine(q)}
		a.Failure, a.exchange = sendError(b.err), b.exchange
		a.offer = q.Type == dhcp6.Solicit && !d.Rapid
		if cause.Link == "" {
			cause.Addr = a.Relay
		}
		if hardware, _ := q.Origin(&b.in.Ingress); hardware != "" {
			a.Client = config.FormatHardware([]byte(hardware))
		}
		// A router that has accepted an address asks for its prefix again only when it renews.
		a.conclusive = prefixes && q.Type == dhcp6.Request && b.given[0].Addr.IsValid()
		s.countUnserved(cause, &a, &b.in.Ingress)
	}
	if b.noPrefix != 0 {
		count(b.noPrefix, true)
	}
	if o = causeOf(o); o == 0 {
		return
	}
	if onlyPrefixes := q.Has(dhcp6.IAPD) && !q.Has(dhcp6.IANA); !onlyPrefixes || b.noPrefix == 0 {
		count(o, onlyPrefixes)
	}
}

// sendError returns the SendError in err, or nil.
func sendError(err error) *outcome.SendError {
	failure, _ := errors.AsType[*outcome.SendError](err)
	return failure
}

// countUnserved completes an attempt and counts it. An interface without a subnet is not counted, because it
// is found without any message.
func (s *diagnosis) countUnserved(cause UnservedCause, a *Attempt, in *answering.Ingress) {
	if cause.Link == "" && !cause.Addr.IsValid() {
		return
	}
	if a.Client == "" {
		a.Client = a.key.String()
	}
	a.Time, a.Interface = s.clock.Now(), in.Interface
	a.upper, _ = s.time.Upper()
	s.noteWaiting(a.key, cause)
	if !s.unserved.count(cause, a) || cause.Outcome != outcome.OtherServer {
		return // The other outcomes are logged for each exchange.
	}
	known := false
	s.reader.Read(func(v storage.View) { known = isKnown(v, cause.Addr) })
	if !known {
		s.log.Warn("clients choose a foreign DHCP server", slog.String("server", cause.Addr.String()),
			slog.String("link", cause.Link), slog.String("client", a.Client),
			slog.String("remedy", "find the server and turn it off; if it is legitimate, add it to known-servers"))
	}
}

// UnservedClients returns the confirmed causes for which clients have recently got no address from this node.
// It omits causes that have been removed since, as far as the state shows.
func (s *Server) UnservedClients() (out []UnservedClients) {
	now := s.clock.Now()
	list := s.unserved.current(now)
	for i := 0; i < len(list) && len(out) < reportedMax; i++ {
		c, offers := &list[i], s.offers.At(now, answering.Exchange{})
		s.reader.Read(func(v storage.View) {
			if v.Config() != nil && c.persists(v, offers) && !s.servedElsewhere(v, c, now) {
				out = append(out, c.UnservedClients)
			}
		})
		offers.Return()
	}
	if len(out) > 0 {
		devices := map[UnservedCause]int{}
		s.stillWaiting(func(_ lease.Key, cause UnservedCause) { devices[cause]++ })
		for i := range out {
			out[i].Devices = devices[out[i].UnservedCause]
		}
	}
	return out
}

// servedElsewhere reports whether other nodes serve the clients whose replies this node cannot send. They get
// acceptMax for the last client, if they have served an earlier one.
func (s *diagnosis) servedElsewhere(v storage.View, c *unservedCounter, now time.Time) bool {
	served := func(a *Attempt) bool {
		return a.servedSince(v, c.Prefixes) && (a.offer || s.peers.Reported(a.exchange))
	}
	earlier := &c.overdue
	if earlier.Time.IsZero() {
		earlier = &c.sample
	}
	return c.Outcome == outcome.SendFailed &&
		(served(&c.Last) || now.Sub(c.Last.Time) < acceptMax && served(earlier))
}

// persists reports whether the cause is confirmed and still exists. It sets Subnets and Shortage.
func (c *unservedCounter) persists(v storage.View, offers answering.Offers) bool {
	link, linked := v.Config().Link(c.Link)
	if linked {
		c.Subnets = link.Subnets
	} else if c.Link != "" {
		return false
	}
	switch c.Outcome {
	case outcome.UnknownLink:
		_, covered := v.Config().SubnetOf(c.Addr)
		return c.confirmed && !covered && len(v.Config().BehindRelay(c.Addr)) == 0
	case outcome.OtherServer:
		_, member := v.OwnerOfAddress(c.Addr)
		return c.confirmed && !member && !isKnown(v, c.Addr)
	case outcome.SendFailed: // The lease of a lost ACK is no proof that its client was served.
		return c.confirmed && !slices.ContainsFunc(v.Held(c.Last.key), func(l lease.Lease) bool {
			return l.Status == lease.Bound && l.Last > c.Last.upper
		})
	case outcome.Recovering:
		if !linked {
			return false
		}
		short := shortage.Of(v, link, shortage.Client{Classes: c.Last.Classes, Prefixes: c.Prefixes})
		if c.Shortage = &short; !short.Waits() {
			return false
		}
	case outcome.Exhausted, outcome.NoOpenPool:
		if !linked {
			return false
		}
		client := shortage.Client{Classes: c.Last.Classes, Prefixes: c.Prefixes}
		if c.confirmed { // Offers are brief, so they are no proof.
			client.Offered = offers.Held()
		}
		short := shortage.Of(v, link, client)
		if c.Shortage = &short; short.Open > 0 {
			return c.Outcome == outcome.Exhausted && short.Free == 0
		}
		if c.Outcome == outcome.Exhausted && !slices.Contains(c.Last.Classes, config.Known) {
			return false // The client has no reservation either, so its pools have been closed since.
		}
	}
	return c.confirmed && !c.Last.servedSince(v, c.Prefixes)
}

// servedSince reports whether the client has been given a lease since the attempt. If prefix is true, only a
// delegated prefix counts.
func (a *Attempt) servedSince(v storage.View, prefix bool) bool {
	return slices.ContainsFunc(v.Held(a.key), func(l lease.Lease) bool {
		return l.Status == lease.Bound && (l.Bits > 0 || !prefix) &&
			l.Last+lease.Instant(answering.LateMin) >= a.upper
	})
}
