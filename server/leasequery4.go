package server

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp4/leasequery"
	"port67/server/dhcp4/wire4"
	"port67/storage"
	"port67/storage/history"
	"port67/storage/lease"
)

// LeaseQuery4 is one query over a connection: a *Bulk4 or an *Active4. Next builds messages only when they
// can be sent, so a slow requester costs nothing but its connection, and no lock is held while sending. A
// LeaseQuery4 must be used by only one goroutine.
type LeaseQuery4 interface {
	// Next appends the next messages to buf, framed for the connection (RFC 6926 §6.1), and reports whether
	// more will follow.
	Next(buf []byte) (frames []byte, more bool)
	// Abort makes Next tell the requester that this node cannot continue.
	Abort()
	// Close ends a query whose messages can no longer be sent. It is safe to call after the last Next.
	Close()
}

var errNotForTCP = errors.New("this message type is not allowed over TCP")

// StartTLS4 reports whether the first message of a connection switches the connection to TLS, and returns the
// frame to send before the handshake.
func (s *Server) StartTLS4(requester, local netip.Addr, message []byte) (frame []byte, ok bool) {
	query, err := wire4.Parse(message)
	if err != nil || query.Type != dhcp4.TLS {
		return nil, false
	}
	var m dhcp4.Message
	s.reader.Read(func(v storage.View) { m, ok = leasequery.TLS(v, &query, requester, local) })
	if !ok {
		return nil, false
	}
	return s.frames(nil, []dhcp4.Message{m}), true
}

// OpenLeaseQuery4 starts the query in message, which requester sent to this node's address local. secure is
// true if the connection uses TLS. After an error the caller should close the connection: the message is
// malformed, or its type is not allowed on a connection (RFC 7724 §8.1.1).
func (s *Server) OpenLeaseQuery4(requester, local netip.Addr, secure bool, message []byte,
) (LeaseQuery4, error) {
	began := s.clock.Now()
	query, err := wire4.Parse(message)
	active := query.Type == dhcp4.ActiveLeaseQuery && s.changes != nil
	if err == nil && !active && query.Type != dhcp4.BulkLeaseQuery && query.Type != dhcp4.TLS {
		err = errNotForTCP
	}
	if err != nil {
		s.observer.Ended(dhcp4.BulkLeaseQuery.Kind(), outcome.Malformed, s.clock.Now().Sub(began))
		return nil, err
	}
	plain := false
	if !secure {
		s.reader.Read(func(v storage.View) { plain = leasequery.RequiresTLS(v) })
	}
	if active {
		a := leasequery.NewActive(&query, requester, local)
		if plain {
			a.Plain()
		}
		return &Active4{s: s, active: a, began: began}, nil
	}
	b := leasequery.NewBulk(&query, requester, local)
	if plain {
		b.Plain()
	}
	return &Bulk4{s: s, bulk: b, began: began}, nil
}

// frames encodes messages, frames them for a connection and appends them to buf.
func (s *Server) frames(buf []byte, messages []dhcp4.Message) []byte {
	for _, m := range messages {
		payload, dropped := wire4.Encode(m, nil)
		if len(dropped) > 0 {
			s.observer.Omitted(len(dropped))
		}
		buf = wire4.AppendFrame(buf, payload)
	}
	return buf
}

// Bulk4 is one bulk leasequery being answered over a connection (RFC 6926).
type Bulk4 struct {
	s     *Server
	bulk  *leasequery.Bulk
	began time.Time
	done  bool
}

// Next implements LeaseQuery4.
func (b *Bulk4) Next(buf []byte) (frames []byte, more bool) {
	var messages []dhcp4.Message
	var why outcome.Outcome
	at := b.s.moment()
	b.s.reader.Read(func(v storage.View) { messages, more, why = b.bulk.Next(v, at) })
	if !more {
		b.end(why)
	}
	return b.s.frames(buf, messages), more
}

// Abort implements LeaseQuery4.
func (b *Bulk4) Abort() { b.bulk.Abort() }

// Close implements LeaseQuery4.
func (b *Bulk4) Close() { b.end(outcome.LeaseQueryAborted) }

func (b *Bulk4) end(o outcome.Outcome) {
	if !b.done {
		b.done = true
		b.s.observer.Ended(dhcp4.BulkLeaseQuery.Kind(), o, b.s.clock.Now().Sub(b.began))
	}
}

const (
	// changesEach is the maximum number of changes that one call of Next reports.
	changesEach = 256
	// forgottenMax is the maximum number of addresses without a lease record that a catch-up looks up in the
	// history. recallMax is the timeout of that lookup.
	forgottenMax = 4096
	recallMax    = 10 * time.Second
	// lookEvery is the interval at which an idle active query checks whether leases have lapsed, whether its
	// requester is still allowed, and whether a keepalive is due.
	lookEvery = time.Second
)

// Active4 is one active leasequery being answered over a connection (RFC 7724).
type Active4 struct {
	s       *Server
	active  *leasequery.Active
	began   time.Time
	done    bool
	follows bool
	next    uint64 // number of the next change
	changed []netip.Addr
	idle    bool // the last Next returned no message
	behind  bool
}

// Next implements LeaseQuery4. If it has nothing to append, Wait says when to call it again.
func (a *Active4) Next(buf []byte) (frames []byte, more bool) {
	at := a.s.moment()
	a.follow(at)
	a.changed = a.changed[:0]
	looking := false
	if a.follows && a.active.Live() {
		looking = a.s.scanLeases(at)
		var ok bool
		if a.changed, a.next, ok = a.s.changes.After(a.changed, a.next, changesEach); !ok {
			a.behind = true
			a.active.Behind()
		}
	}
	var messages []dhcp4.Message
	var why outcome.Outcome
	a.s.reader.Read(func(v storage.View) { messages, more, why = a.active.Next(v, at, a.changed) })
	a.idle = len(messages) == 0 && !looking
	switch {
	case !more && a.behind:
		a.end(outcome.LeaseQueryBehind)
	case !more:
		a.end(why)
	}
	return a.s.frames(buf, messages), more
}

// follow subscribes to lease changes before it reads the history, so that no change is missed.
func (a *Active4) follow(at leasequery.Moment) {
	if a.follows || a.done || !at.Fresh {
		return
	}
	a.follows = true
	a.next = a.s.changes.Follow()
	a.s.scan.enter(at.Cluster)
	since, asked := a.active.Since()
	if !asked {
		return
	}
	ctx, stop := a.s.clock.WithTimeout(context.Background(), recallMax)
	defer stop()
	page, err := a.s.changes.History(ctx, history.Query{Gone: true, Since: max(since, 1), Limit: forgottenMax})
	var forgotten []netip.Addr
	for i := range page.Events {
		forgotten = append(forgotten, page.Events[i].Addr)
	}
	known := err == nil && page.Begin != 0 && page.Begin <= since && len(page.Gaps) == 0 && !page.More
	a.active.Recall(forgotten, known)
}

// Wait returns a channel that is closed at the next change, and the maximum time to wait before calling Next
// again. The channel is nil if Next may have messages now.
func (a *Active4) Wait() (grown <-chan struct{}, most time.Duration) {
	if !a.idle || !a.follows {
		return nil, 0
	}
	return a.s.changes.Grown(a.next), lookEvery
}

// Second marks the query as a second query on its connection, which is not allowed.
func (a *Active4) Second() { a.active.Second() }

// Abort implements LeaseQuery4.
func (a *Active4) Abort() { a.active.Abort() }

// Finish ends a query that its requester has closed, which is the normal end of an active query.
func (a *Active4) Finish() { a.end(outcome.LeaseQueryAnswered) }

// Close implements LeaseQuery4.
func (a *Active4) Close() { a.end(outcome.LeaseQueryAborted) }

func (a *Active4) end(o outcome.Outcome) {
	if a.done {
		return
	}
	a.done = true
	if a.follows {
		a.s.scan.leave()
		a.s.changes.Unfollow()
	}
	a.s.observer.Ended(dhcp4.ActiveLeaseQuery.Kind(), o, a.s.clock.Now().Sub(a.began))
}

const (
	// scanPages is the maximum number of pages per call of scanLeases. After a complete scan, the next one
	// waits for scanShare times the duration of the scan, but at least for scanRest. It waits at most for
	// scanRestMax, because the process may have been paused during the scan.
	scanPages             = 64
	scanRest, scanRestMax = time.Second, time.Minute
	scanShare             = 20
)

// leaseScan is the progress of the scan for leases that change only because time passes. All active queries
// of this node share it.
type leaseScan struct {
	mu       sync.Mutex
	queries  int
	after    lease.Instant // leases that lapsed until then are already noted
	upTo     lease.Instant // 0 if no scan is running
	from     netip.Addr    // where the scan continues
	began    time.Time
	notUntil time.Time
}

func (l *leaseScan) enter(now lease.Instant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.queries++; l.queries == 1 {
		l.after, l.upTo, l.notUntil = now, 0, time.Time{}
	}
}

func (l *leaseScan) leave() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queries--
}

// scanLeases finds lapsed leases and adds them to the changes. Any query can advance the scan on behalf of
// all queries. Each call scans a part of the leases, and more reports whether the scan is unfinished.
func (s *Server) scanLeases(at leasequery.Moment) (more bool) {
	l := &s.scan
	if !at.Fresh || !l.mu.TryLock() {
		return false
	}
	defer l.mu.Unlock()
	now := s.clock.Now()
	if l.upTo == 0 {
		if now.Before(l.notUntil) || at.Cluster <= l.after {
			return false
		}
		l.upTo, l.from, l.began = at.Cluster, netip.Addr{}, now
	}
	for range scanPages {
		var addrs []netip.Addr
		s.reader.Read(func(v storage.View) {
			addrs, l.from = leasequery.Lapsed(v, l.from, l.after, l.upTo)
		})
		s.changes.Note(addrs)
		if !l.from.IsValid() {
			now = s.clock.Now()
			rest := min(max(scanRest, scanShare*now.Sub(l.began)), scanRestMax)
			l.after, l.upTo, l.notUntil = l.upTo, 0, now.Add(rest)
			return false
		}
	}
	return true
}

// leaseQuery4 answers a DHCPLEASEQUERY from this node's copy of the state (RFC 4388). It uses no Raft log
// entry and does not notify the other nodes, so a requester that asks several nodes gets an answer from each.
func (s *Server) leaseQuery4(ctx context.Context, query *dhcp4.Query, in Datagram) (outcome.Outcome, error) {
	if s.tooOld(&in) {
		return outcome.TooOld, nil
	}
	var m dhcp4.Message
	var to dhcp.Dest
	var why outcome.Outcome
	at := s.moment()
	s.reader.Read(func(v storage.View) { m, to, why = leasequery.Answer(v, query, &in.Ingress, at) })
	if why != outcome.LeaseQueryAnswered {
		return why, nil
	}
	payload, dropped := wire4.Encode(m, nil)
	if len(dropped) > 0 {
		s.observer.Omitted(len(dropped))
	}
	if err := s.sender.Send4(ctx, payload, in.Ingress.Back(to)); err != nil {
		return outcome.SendFailed, err
	}
	return outcome.LeaseQueryAnswered, nil
}

// moment returns the current time, as far as this node knows it.
func (s *Server) moment() leasequery.Moment {
	upper, anchored := s.time.Upper()
	return leasequery.Moment{
		Cluster: upper, Fresh: anchored && s.time.InTouch(), Unix: s.clock.Now().Unix(),
	}
}

// AnswersLeaseQueries reports whether the configuration allows any requester to send leasequeries.
func (s *Server) AnswersLeaseQueries() (yes bool) {
	s.reader.Read(func(v storage.View) { yes = v.Config() != nil && v.Config().AnswersLeaseQueries() })
	return yes
}

// MayQueryLeases reports whether the configuration allows the requester at a to send leasequeries.
func (s *Server) MayQueryLeases(a netip.Addr) (yes bool) {
	s.reader.Read(func(v storage.View) { yes = v.Config() != nil && v.Config().MayQueryLeases(a) })
	return yes
}
