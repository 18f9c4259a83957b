package server

import (
	"errors"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/exchange"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/dhcp6"
	"port67/server/diag/delivery"
	"port67/server/diag/lastseen"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/lease"
)

// record describes an exchange of either protocol. The steps fill it in, and diagnosis reads it at the end,
// together with the message and the last decision.
type record struct {
	proposal
	in       Datagram
	began    time.Time
	roles    roles // at that time
	exchange dhcp.Exchange
	turn     turn.Verdict      // of the first decision
	noQuorum noQuorumPeers     // if the node had no quorum at the first decision
	result   storage.Result    // on which the reply is based
	given    [2]lastseen.Lease // in the reply
	bootFile bool              // the reply names a boot file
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
	clones     *exchange.Clones
	sightings  sightings
	foreign    foreignTable
	omissions  omissionTable
	waiting    waiting.Table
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
	r := s.notePath(&b.record)
	s.waiting.Read4(&r, q, d)
	s.noteServedElsewhere(&b.record, d.Path.Link, accepts4(q))
	s.noteOmitted(b)
	s.overhearNamed(b)
}

// observe6 is observe4 for DHCPv6, in which a reply omits no option, and a client may well use other servers.
func (s *diagnosis) observe6(b *buffers6) {
	q, d := &b.query, &b.decision
	s.countFlaws(d.Key, q.Broken, d.ClassErrors)
	s.watchGrant(&b.result, d.Path.Link, &b.in)
	s.remember6(b)
	r := s.notePath(&b.record)
	s.waiting.Read6(&r, q, d, b.noPrefix)
	s.noteServedElsewhere(&b.record, d.Path.Link, q.Type == dhcp6.Request)
}

// notePath records the reply for its path, and returns the record for the table of waiting devices.
func (s *diagnosis) notePath(r *record) waiting.Record {
	g := glance(&r.in) // The paths are known by the summary, which a full parse may not match.
	seeking := seeks(&r.in, &g)
	origin, toAll := delivery.OriginOf(&r.in.Ingress, &g)
	out := waiting.Record{
		Ingress: &r.in.Ingress, Origin: origin, Exchange: r.exchange, Turn: r.turn.Why, Outcome: r.outcome,
		Err: r.err, BootFile: r.bootFile, LeaseTime: r.given[0].Time,
	}
	if seeking && toAll && s.broadcasts != nil {
		s.noteReply(&out, r.began)
	}
	return out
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
