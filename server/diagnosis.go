package server

import (
	"errors"
	"time"

	"port67/internal/server/turn"
	"port67/server/answering"
	"port67/server/dhcp6"
	"port67/server/exchange"
	"port67/server/lastseen"
	"port67/server/outcome"
	"port67/storage"
	"port67/storage/lease"
)

// record describes an exchange of either protocol. The steps fill it in, and diagnosis reads it at the end,
// together with the message and the last decision.
type record struct {
	in       Datagram
	began    time.Time
	exchange answering.Exchange
	turn     turn.Verdict      // of the first decision
	result   storage.Result    // on which the reply is based
	given    [2]lastseen.Lease // in the reply
	outcome  outcome.Outcome
	err      error // only for logs and explanations
}

// diagnosis holds the tables that tell operators what has happened to clients. No step of an exchange reads
// them. Only the search for clones runs between the steps, because it needs the messages in the order of
// their arrival, and the lease as it was before the commit.
type diagnosis struct {
	*common
	seen       *lastseen.Store
	broadcasts broadcastTable
	results    resultTable // broadcasts, if it has these methods
	clones     *exchange.Clones
	sightings  sightings
	foreign    foreignTable
	rival      rivalSigns
	omissions  omissionTable
	unserved   unservedTable
	waiting    waitingTable
}

// observe4 hands the record of a parsed DHCPv4 message to the observers.
func (s *diagnosis) observe4(b *buffers4) {
	q, d := &b.query, &b.decision
	s.countFlaws(d.Key, q.Broken, d.ClassErrors)
	if d.Irregular != 0 {
		s.observer.Irregular(d.Irregular)
	}
	s.watchGrant(&b.result, d.Path.Link, &b.in)
	s.remember4(b)
	s.noteResult4(b)
	s.noteRival(b.exchange.Client, accepts4(q), b.outcome, b.in.Heard)
	s.countUnserved4(b)
	s.noteOmitted(b)
	s.overhearNamed(b)
}

// observe6 is observe4 for DHCPv6, in which a reply omits no option, and a client may well use other servers.
func (s *diagnosis) observe6(b *buffers6) {
	q, d := &b.query, &b.decision
	s.countFlaws(d.Key, q.Broken, d.ClassErrors)
	s.watchGrant(&b.result, d.Path.Link, &b.in)
	s.remember6(b)
	s.noteResult6(b)
	s.noteRival(b.exchange.Client, q.Type == dhcp6.Request, b.outcome, b.in.Heard)
	s.countUnserved6(b)
}

// countFlaws counts the broken options of a client's message, and the class tests that have failed for it.
func (s *diagnosis) countFlaws(client lease.Key, broken int, classErrors []error) {
	if broken > 0 {
		s.observer.Ignored(broken)
	}
	if len(classErrors) > 0 {
		s.observer.ClassErrors(len(classErrors))
		s.log.Debug("class tests failed", "client", client.String(), "errors", errors.Join(classErrors...))
	}
}
