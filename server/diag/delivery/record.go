// Package delivery records whether clients get addresses from this node's answers (design/results.md). A
// Record sums up the clients behind one relay agent or on one link. Package coverage keeps the records, and
// compares those of all nodes.
//
//	evidence.go  the input of a record
//	record.go    what is known about one path
//	pauses.go    which clients the leader leaves to its followers, so that their answers are proven too
//
// Times are Unix time in milliseconds.
//
// On a path that never pauses for a second, the followers get no turn to prove their replies.
//
// This package is a spine.
package delivery

import (
	"cmp"
	"slices"
)

const (
	minute = 60_000
	// Memory is the time after its last message for which a client counts as waiting. Clients without an address
	// retry at least every five minutes.
	Memory = 10 * minute
	// WitnessesMin is the number of clients that prove a fault, because one or two may be broken themselves.
	WitnessesMin = 3
	deafMax      = 16 // limits Summary.Deaf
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
	// Unsent is the last time at which a reply has found no way, as through a dead router.
	Unsent int64 `json:",omitzero"`
	// Stuck is set if enough clients are stuck to suggest a fault.
	Stuck Stuck `json:",omitzero"`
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
	Witnesses  [WitnessesMin]uint32 // the hashes of the newest
}

// Shift moves all times to another clock.
func (s *Summary) Shift(by int64) {
	for _, t := range []*int64{
		&s.Confirmed, &s.Finished, &s.Doubted, &s.Unsent, &s.Stuck.Since, &s.Stuck.Last, &s.Stuck.Ends,
	} {
		if *t != 0 {
			*t += by
		}
	}
}

// Record holds the results of this node on one path. Its owner serializes the calls.
type Record struct {
	Summary

	dropped, refused strikes
	bypassed         [WitnessesMin]Client // the latest, each with another client
}

// strikes counts the failures since the last success.
type strikes struct {
	count int
	last  int64
}

// Asked records that a message has reached the node.
func (r *Record) Asked() { r.dropped.count = 0 }

// Dropped records a message that has arrived at the machine, but not at the node.
func (r *Record) Dropped(at int64) { r.strike(&r.dropped, at) }

// Answered records what has become of a reply.
func (r *Record) Answered(k Kind, at int64) {
	switch k {
	case NotSent:
		r.strike(&r.refused, at)
	case Offer, Ack:
		r.refused.count = 0
	case Unroutable:
		r.Unsent = at
	}
}

func (r *Record) strike(s *strikes, at int64) {
	if at-s.last >= Memory {
		s.count = 0
	}
	s.count, s.last, r.Doubted = s.count+1, at, max(r.Doubted, at)
}

// FollowClock forgets everything if the clock was set back.
func (r *Record) FollowClock(now int64) {
	if max(r.Finished, r.Doubted, r.Stuck.Last) > now+minute {
		*r = Record{}
	}
}

// Add records the evidence of clients, and reports whether other clients are stuck from now on. widespread
// is true if enough clients are stuck on all paths together.
func (r *Record) Add(e *Evidence, widespread bool) (news bool) {
	r.Finished = max(r.Finished, e.Finished)
	r.Confirmed = max(r.Confirmed, e.Confirmed)
	for _, c := range e.Bypassed {
		i := slices.IndexFunc(r.bypassed[:], func(b Client) bool { return b.Hash == c.Hash })
		if i < 0 {
			i = slices.Index(r.bypassed[:], slices.MinFunc(r.bypassed[:], byTime))
		}
		r.bypassed[i] = c
		r.Doubted = max(r.Doubted, c.Last)
	}
	before := r.Stuck.Since
	r.countStuck(e.Stuck, widespread)
	return r.Stuck.Since > before
}

func byTime(a, b Client) int { return cmp.Compare(a.Last, b.Last) }

// countStuck updates Stuck and Deaf. A client does not speak against this node if the node has served another
// client since it began to ask.
func (r *Record) countStuck(stuck []Client, widespread bool) {
	if r.Stuck.Since <= r.Confirmed {
		r.Stuck = Stuck{}
	}
	slices.SortFunc(stuck, func(a, b Client) int { return cmp.Compare(b.First, a.First) })
	var found Stuck
	r.Deaf = nil
	for _, c := range stuck {
		if c.First <= r.Confirmed {
			if len(r.Deaf) < deafMax {
				r.Deaf = append(r.Deaf, c.Hash)
			}
			continue
		}
		if found.Clients < WitnessesMin {
			found.Witnesses[found.Clients] = c.Hash
			found.Since = c.First
		}
		found.Clients++
		found.Last = max(found.Last, c.Last)
		found.Ends = max(found.Ends, c.Ends)
	}
	if found.Clients >= WitnessesMin || widespread && found.Clients > 0 {
		r.Stuck = found
	}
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
	case slices.MinFunc(r.bypassed[:], byTime).Last > r.Confirmed &&
		now-slices.MaxFunc(r.bypassed[:], byTime).Last < Memory:
		return Bypassed
	}
	return None
}

// Restore prepares a Record that was read from a file. A restart ends all faults, but repairs no reply.
func (r *Record) Restore() {
	if r.Stuck.Since > r.Confirmed {
		r.Doubted = max(r.Doubted, r.Stuck.Last)
	}
	r.Stuck, r.Deaf = Stuck{}, nil
}
