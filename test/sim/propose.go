package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"port67/cluster/logcodec"
	"port67/cluster/policy"
	"port67/storage"
)

// This file is a model of cluster/propose.go and cluster/forward.go. The product uses goroutines, channels
// and gRPC there, whose order no seed can control. The decisions are the product's own, from cluster/policy.

// proposal is a command on its way into the log.
type proposal struct {
	command storage.Command
	settled bool
	result  storage.Result
	err     error
	then    func() // called when it has a result
}

func (p *proposal) settle(r storage.Result, err error) {
	if p.settled {
		return
	}
	p.settled, p.result, p.err = true, r, err
	if p.then != nil {
		p.then()
	}
}

// Propose implements server.Proposer, with the same errors and retries as the product when there is no
// leader, or the result is unknown.
func (n *node) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	if n.judged() {
		n.c.judge.timely(n)
	}
	until, doubtful, own, asked := untilOf(ctx), false, n.verdicts, n.c.w.moment()
	own.gauge.Asked(asked)
	for n.c.w.now < until {
		p := &proposal{command: c}
		if !n.submit(p) {
			n.c.w.sleep(min(20*time.Millisecond, until-n.c.w.now))
			continue
		}
		if !p.settled {
			n.pauseIfPlanned()
			k := n.c.w.waiter()
			p.then = k.wake
			k.wait(min(until, n.c.w.now+forwardMax))
		}
		switch own.noteResult(p, asked, n.c.w.moment()); {
		case p.settled && p.err == nil:
			n.c.w.running.exchange.said = &p.result
			n.c.w.running.exchange.entries++
			return p.result, nil
		case p.settled && errors.Is(p.err, storage.ErrOverloaded):
			return storage.Result{}, p.err
		case !p.settled || errors.Is(p.err, storage.ErrUnknown):
			p.then = nil
			doubtful = true
			if !storage.Idempotent(c) {
				return storage.Result{}, storage.ErrUnknown
			}
		}
		n.c.w.sleep(min(20*time.Millisecond, max(0, until-n.c.w.now)))
	}
	if doubtful {
		return storage.Result{}, storage.ErrUnknown
	}
	return storage.Result{}, storage.ErrNoLeader
}

// submit passes a proposal to the leader, and reports whether there is one.
func (n *node) submit(p *proposal) bool {
	switch {
	case n.ready:
		n.enqueue(p)
	case n.leader != nobody && n.leader != n.index:
		n.forward(n.c.nodes[n.leader], p)
	default:
		return false
	}
	return true
}

func (n *node) enqueue(p *proposal) {
	n.queue = append(n.queue, p)
	if n.c.configWithBinding && policy.Binds(p.command) {
		n.c.configWithBinding = false
		at := len(n.queue) - n.c.w.chance.IntN(2)
		n.queue = slices.Insert(n.queue, at, &proposal{command: n.c.revision(n)})
	}
	n.pump()
}

// forward sends a proposal to the leader, whose answer may get lost. Command and result are encoded as in the
// product.
func (n *node) forward(leader *node, p *proposal) {
	sent, err := logcodec.EncodeCommand(p.command)
	if err != nil {
		n.c.judge.broken("%T of %s cannot be written: %v", p.command, n.id, err)
		return
	}
	n.send(leader, func() {
		if !leader.ready {
			leader.send(n, func() { p.settle(storage.Result{}, storage.ErrNoLeader) })
			return
		}
		command, err := logcodec.DecodeCommand(sent)
		if err != nil {
			n.c.judge.broken("%T of %s cannot be read: %v", p.command, n.id, err)
			return
		}
		there := &proposal{command: command}
		there.then = func() {
			answer, err := logcodec.EncodeResult(there.result)
			if err != nil {
				n.c.judge.broken("result of %T cannot be written: %v", p.command, err)
			}
			leader.send(n, func() {
				r, err := logcodec.DecodeResult(answer)
				if err != nil {
					n.c.judge.broken("result of %T cannot be read: %v", p.command, err)
				}
				p.settle(r, there.err)
			})
		}
		leader.enqueue(there)
	})
}

// Extend implements server.Proposer.
func (n *node) Extend(c storage.Extend) {
	for i := range n.extends {
		if n.extends[i].Addr == c.Addr {
			n.extends[i] = c
			return
		}
	}
	if len(n.extends) < extendsMax {
		n.extends = append(n.extends, c)
	}
}

// flushes proposes the extensions that Extend has collected. Those that cannot be committed are dropped.
func (n *node) flushes() {
	n.later(extendEvery*n.c.leisure(), n.flushes)
	for _, c := range n.extends {
		n.submit(&proposal{command: c})
	}
	n.extends = nil
}

// pump proposes the commands that were queued while the last entry was in flight.
func (n *node) pump() {
	if !n.ready || n.flight != nil || len(n.queue) == 0 || n.verdicts.stuckIn == n.term {
		return
	}
	count := min(len(n.queue), 1+n.c.w.chance.IntN(32))
	batch := n.queue[:count:count]
	n.queue = n.queue[count:]
	if batch = n.admitted(batch); len(batch) > 0 {
		n.propose(batch)
	} else if len(n.queue) > 0 {
		n.later(time.Millisecond, n.pump)
	}
}

// admitted fails the proposals that this leader must refuse, and returns the others. It refuses commands that
// not all members can read (P16), and commands for which the leader's disk, or most disks, have no room (G4).
func (n *node) admitted(batch []*proposal) []*proposal {
	level, kept := storage.ViewOf(n.state).Level(), batch[:0]
	short := n.space != roomy || n.leads.disksLow
	for _, p := range batch {
		switch {
		case level > 0 && needs(p.command) > level, short && policy.Binds(p.command),
			n.space == full && storage.Routine(p.command):
			p.settle(storage.Result{}, storage.ErrOverloaded)
		default:
			kept = append(kept, p)
		}
	}
	return kept
}

// needs is like storage.MinLevel, except that some commands represent commands of future releases.
func needs(c storage.Command) uint32 {
	switch c.(type) {
	case storage.ClearDeclined:
		return 2
	case storage.DeleteLease:
		return max(3, storage.MinLevel(c))
	}
	return storage.MinLevel(c)
}

// propose appends one entry with the commands of batch, stamped with the leader's time.
func (n *node) propose(batch []*proposal) {
	now, _, leading := n.clusterClock.LeaderTime(storage.ViewOf(n.state).Clock())
	if !leading {
		for _, p := range batch {
			p.settle(storage.Result{}, storage.ErrNoLeader)
		}
		return
	}
	e := storage.Entry{At: now.Floor()}
	for _, p := range batch {
		e.Commands = append(e.Commands, p.command)
	}
	data, err := logcodec.Encode(e)
	if err != nil {
		n.c.judge.broken("entry of %s cannot be written: %v", n.id, err)
		return
	}
	n.flight = &flight{proposals: batch}
	n.flight.index = n.append(n.conf(), data)
}
