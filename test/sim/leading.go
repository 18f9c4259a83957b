package sim

import (
	"errors"
	"time"

	"port67/cluster/health"
	"port67/cluster/policy/leadership"
	"port67/storage"
)

// This file is a model of cluster/mesh, whose verdicts are the product's own. The calls in which
// nodes exchange their measurements take a good part of a world's time, so only some worlds have them. In the
// others, a leader is judged only while its disk is short of space.

const verdictEvery = 250 * time.Millisecond

// verdicts is the state with which a node judges the leader. It is lost in a crash.
type verdicts struct {
	judge    leadership.Judge
	gauge    health.CommitGauge
	contacts [32]leadership.Contact // by index
	tried    time.Duration          // when it last called the others
	said     *leadership.Vitals
	stuckIn  uint64 // the term in which it commits nothing as leader
}

// startVerdicts begins to judge the leader.
func (n *node) startVerdicts() {
	n.verdicts = &verdicts{judge: leadership.Judge{Patience: 2 * time.Second, Slow: patienceMin}}
	if n.c.judgesLeaders() {
		n.later(n.c.w.between(0, verdictEvery), n.verdictRound)
	}
}

// judgesLeaders reports whether the nodes of this world exchange their measurements.
func (c *cluster) judgesLeaders() bool {
	return c.pace == 1 && (c.o.Aim == "leaders" || c.o.Aim == "" && c.o.Seed%4 == 0)
}

// facts returns what the node knows.
func (n *node) facts() *leadership.Facts {
	f := &leadership.Facts{Now: n.c.w.moment(), Self: n.id, Leader: n.Leader(), Term: n.term}
	for i, other := range n.c.nodes {
		if !n.conf().has(i) {
			continue
		}
		record, _ := storage.ViewOf(n.state).Node(other.id)
		p := n.health.Peer(other.id)
		m := leadership.Member{
			ID: other.id, Voter: n.conf().votes(i), Drained: record.Drained, DiskLow: p.DiskLow, Applied: p.Applied,
			Contact: n.verdicts.contacts[i],
		}
		if other == n {
			m.DiskLow = n.space != roomy
		} else if !n.c.judgesLeaders() {
			m.Called, m.CalledBy = p.LastContact, p.LastContact
		}
		f.Members = append(f.Members, m)
	}
	n.verdicts.gauge.Read(f, 0)
	return f
}

// verdictRound judges the leader, and calls the other members if that is due.
func (n *node) verdictRound() {
	n.later(verdictEvery, n.verdictRound)
	v, own := n.verdict(), n.verdicts
	if v.Probe {
		p, asked := &proposal{command: storage.Tick{}}, n.c.w.moment()
		own.gauge.Asked(asked)
		p.then = func() { own.noteResult(p, asked, n.c.w.moment()) }
		n.submit(p)
	}
	if v.Urgent || n.c.w.now-own.tried >= leadership.CalmEvery {
		own.tried = n.c.w.now
		for i, to := range n.c.nodes {
			if to != n && n.conf().has(i) {
				n.exchangeVitals(to)
			}
		}
	}
}

// verdict judges the leader, and carries out a handover.
func (n *node) verdict() leadership.Verdict {
	own := n.verdicts
	v := own.judge.Decide(n.facts())
	if own.said = &v.Tell; v.Reject != "" {
		n.note("rejects %s", v.Reject)
	}
	if len(v.HandOver) > 0 && n.leading {
		n.note("goes, because it %s", v.Reason)
		own.judge.Leaves(v.Reason, n.term, n.c.w.moment())
		n.transfer(v.HandOver)
	}
	return v
}

// exchangeVitals makes one call, whose request or answer may get lost.
func (n *node) exchangeVitals(to *node) {
	own, began, answered := n.verdicts, n.c.w.moment(), false
	said, contact := own.said, &own.contacts[to.index]
	n.later(time.Second, func() {
		if !answered {
			contact.Failed(began)
		}
	})
	n.send(to, func() {
		to.verdicts.contacts[n.index].Asked(said, n.c.w.moment())
		theirs := to.verdicts.said
		to.send(n, func() {
			answered, contact.RoundTrip = true, n.c.w.moment().Sub(began)
			contact.Answered(theirs, n.c.w.moment())
		})
	})
}

// noteResult tells the gauge if the leader has committed or refused a proposal.
func (v *verdicts) noteResult(p *proposal, asked, now time.Time) {
	if p.settled && (p.err == nil || errors.Is(p.err, storage.ErrOverloaded)) {
		v.gauge.Answered(asked, now)
	}
}

// rejects reports whether the node refuses the Raft calls of another node.
func (n *node) rejects(from *node) bool { return n.verdicts.judge.Rejects(from.id, n.c.w.moment()) }

// stickLeader makes the leader commit nothing for the rest of its term, while its heartbeats continue. Only a
// verdict of its followers ends that.
func (c *cluster) stickLeader() {
	for _, n := range c.nodes {
		if n.isActiveLeader() && c.judgesLeaders() {
			n.verdicts.stuckIn = n.term
		}
	}
}
