// Package results records whether clients get addresses from this node's answers (design/results.md). A
// client that asks again is the only witness of the whole path, so a Record watches a sample of the clients
// behind one relay agent or on one link. Package hearing keeps the records, and compares those of all nodes.
//
//	record.go  what is known about one path
//	watch.go   what one client shows
//	pauses.go  which clients the leader leaves to its followers, so that their answers are proven too
//
// Times are Unix time in milliseconds.
//
// This package is a spine.
package results

import (
	"cmp"
	"slices"

	"port67/server/answering"
)

const (
	second, minute = 1000, 60_000
	// Memory is the time after its last message for which a client counts as waiting. Clients without an address
	// retry at least every five minutes.
	Memory = 10 * minute
	// witnessesMin is the number of clients that prove a fault, because one or two may be broken themselves.
	witnessesMin = 3
	deafMax      = 16 // limits Summary.Deaf

	// Between two sweeps, a Record begins to watch at most sampleMax clients after an offer, and as many after
	// an ACK. Clients that have been trying for a while are watched beyond that, up to watchedMax.
	sampleMax, watchedMax = 8, 256
	sweepEvery            = second / 2
	// All records together watch at most budgetMax clients, apart from ownMin each. So a flood through one relay
	// agent does not hide the others.
	budgetMax, ownMin = 16_384, 4
)

// Fault is a reason why a node cannot serve the clients of a path.
type Fault uint8

// The faults.
const (
	None     Fault = iota
	Dropped        // messages arrive at the machine, but not at the node
	Refused        // the machine's firewall refuses the replies
	Bypassed       // clients ask again after this node's answer, and are then served by other nodes
)

// Summary is the part of a Record that other nodes get. Nodes send it as JSON, so the names of its fields
// must not change.
type Summary struct {
	// Confirmed is the time of this node's last answer that is proven to have served a client. Finished is the
	// same for the answers of any node, as far as this node has seen them.
	Confirmed, Finished int64 `json:",omitzero"`
	// Doubted is the last time at which a message or an answer of this node was evidently lost.
	Doubted int64 `json:",omitzero"`
	// Stuck is set if enough clients are stuck to prove a fault, and Few if fewer are.
	Stuck, Few Stuck `json:",omitzero"`
	// Deaf holds the hashes of some clients that are stuck although others are served. It is never modified.
	Deaf []uint32 `json:",omitempty"`
}

// Stuck describes clients that keep asking although this node answers them.
type Stuck struct {
	Clients int
	// Since is the time after which enough of them have begun to ask. If a client has got an address after that,
	// the path works, and the stuck clients ignore their answers.
	Since int64
	// Last is the time of their last message. If no other message follows, they count as waiting until Ends.
	Last, Ends int64
	Witnesses  [witnessesMin]uint32 // the hashes of the newest
}

// Shift moves all times to another clock.
func (s *Summary) Shift(by int64) {
	a, b := &s.Stuck, &s.Few
	for _, t := range []*int64{
		&s.Confirmed, &s.Finished, &s.Doubted, &a.Since, &a.Last, &a.Ends, &b.Since, &b.Last, &b.Ends,
	} {
		if *t != 0 {
			*t += by
		}
	}
}

// Shared holds what all records of a node have in common.
type Shared struct {
	// Elsewhere reports whether another node has answered a message too.
	Elsewhere func(answering.Exchange) bool

	watched int
}

// Record holds the results of this node on one path. Its owner serializes the calls.
type Record struct {
	Summary

	watches  map[uint32]*watch
	sampled  [2]int // the watches that count against sampleMax, by Answer.Kind
	swept    int64
	accepted int64 // when a client has last accepted an offer

	dropped, refused strikes
	bypassed         [witnessesMin]witness // the latest, each with another client
}

// strikes counts the failures since the last success.
type strikes struct {
	count int
	last  int64
}

// witness is a client that has asked again after an answer of this node.
type witness struct {
	client uint32
	at     int64
}

// Asked records that a message has reached the node. It reports whether its client is stuck from now on.
func (r *Record) Asked(q Question, at int64) (news bool) {
	r.dropped.count = 0
	w := r.watches[q.Client]
	if w == nil {
		return false
	}
	before := w.weight()
	if w.asked(q, at) {
		r.accepted = at
	}
	return w.weight() > before
}

// Dropped records a message that has arrived at the machine, but not at the node.
func (r *Record) Dropped(at int64) { r.strike(&r.dropped, at) }

// Answered records what this node has done with a message. It reports whether that is evidence of a fault.
func (r *Record) Answered(all *Shared, a *Answer, at int64) (news bool) {
	w := r.watches[a.Client]
	switch a.Kind {
	case NotSent:
		r.strike(&r.refused, at)
		return true
	case Nothing, Unroutable:
		if w != nil {
			w.over = true
		}
		return a.Kind == Unroutable
	}
	if r.refused.count = 0; a.Named {
		r.accepted = at
	}
	if w == nil {
		if r.Sweep(all, at); !r.hasRoom(all, a) {
			return false
		}
		if r.watches == nil {
			r.watches = map[uint32]*watch{}
		}
		w = &watch{over: true}
		r.watches[a.Client], r.sampled[a.Kind], all.watched = w, r.sampled[a.Kind]+1, all.watched+1
	}
	before := w.weight()
	w.answered(a, at)
	return w.weight() > before
}

func (r *Record) hasRoom(all *Shared, a *Answer) bool {
	n := len(r.watches)
	return n < ownMin ||
		n < watchedMax && all.watched < budgetMax && (r.sampled[a.Kind] < sampleMax || a.Trying >= Retrying)
}

func (r *Record) strike(s *strikes, at int64) {
	if at-s.last >= Memory {
		s.count = 0
	}
	s.count, s.last, r.Doubted = s.count+1, at, max(r.Doubted, at)
}

// Sweep draws the conclusions from the clients that have stopped asking, and from those that have not.
func (r *Record) Sweep(all *Shared, now int64) {
	if max(r.swept, r.Finished, r.Doubted) > now+minute { // The clock was set back.
		r.Close(all)
		*r = Record{}
	}
	if since := now - r.swept; since >= 0 && since < sweepEvery || len(r.watches) == 0 {
		return
	}
	r.swept, r.sampled = now, [2]int{}
	var stuck []*watch
	for client, w := range r.watches { //tidy:sorted the conclusions are maxima
		r.conclude(client, w, w.verdict(all, now))
		if w.over {
			delete(r.watches, client)
			all.watched--
		} else if w.weight() > 0 {
			stuck = append(stuck, w)
		} else if w.again == 0 {
			r.sampled[w.stage()]++
		}
	}
	if len(r.watches) == 0 {
		r.watches = nil
	}
	r.countStuck(stuck)
}

func (r *Record) conclude(client uint32, w *watch, v verdict) {
	if v.finished {
		r.Finished = max(r.Finished, w.last)
	}
	if v.confirms {
		r.Confirmed = max(r.Confirmed, w.last)
	}
	if v.bypassed {
		i := slices.IndexFunc(r.bypassed[:], func(b witness) bool { return b.client == client })
		if i < 0 {
			i = slices.Index(r.bypassed[:], slices.MinFunc(r.bypassed[:], byTime))
		}
		r.bypassed[i], r.Doubted = witness{client, w.last}, max(r.Doubted, w.last)
	}
}

func byTime(a, b witness) int { return cmp.Compare(a.at, b.at) }

// countStuck updates Stuck. A client does not count if another client has got further since it began to ask.
func (r *Record) countStuck(stuck []*watch) {
	if r.Stuck.Since <= r.Confirmed {
		r.Stuck = Stuck{}
	}
	slices.SortFunc(stuck, func(a, b *watch) int { return cmp.Compare(b.first, a.first) })
	var found Stuck
	weight := 0
	r.Deaf, r.Few = nil, Stuck{}
	for _, w := range stuck {
		if w.first <= r.Confirmed || w.first <= r.accepted && !w.accepted {
			if len(r.Deaf) < deafMax {
				r.Deaf = append(r.Deaf, w.client)
			}
			continue
		}
		if weight < witnessesMin {
			found.Witnesses[found.Clients], found.Since = w.client, w.first
		}
		found.Clients, weight = found.Clients+1, weight+w.weight()
		found.Last, found.Ends = max(found.Last, w.last), max(found.Ends, w.last+w.patience())
	}
	if weight < witnessesMin {
		r.Few = found
		return
	}
	r.Stuck = found
}

// Fault returns the fault that this node can judge alone. One lost message is enough for an urgent path, on
// which no other node receives the client's messages.
// A node that has given a shared address away gets no more messages, so a fault also ends after Memory.
func (r *Record) Fault(urgent bool, now int64) Fault {
	proven := func(s strikes) bool { return (s.count > 1 || urgent && s.count > 0) && now-s.last < Memory }
	switch {
	case proven(r.dropped):
		return Dropped
	case proven(r.refused):
		return Refused
	case slices.MinFunc(r.bypassed[:], byTime).at > r.Confirmed &&
		now-slices.MaxFunc(r.bypassed[:], byTime).at < Memory:
		return Bypassed
	}
	return None
}

// Restore prepares a Record that was read from a file. A restart ends all faults, but repairs no reply.
func (r *Record) Restore() {
	if r.Stuck.Since > r.Confirmed {
		r.Doubted = max(r.Doubted, r.Stuck.Last)
	}
	r.Stuck, r.Few, r.Deaf = Stuck{}, Stuck{}, nil
}

// Close ends all watches of a Record that is discarded.
func (r *Record) Close(all *Shared) {
	all.watched -= len(r.watches)
	r.watches = nil
}
