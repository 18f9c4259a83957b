package turn

import "port67/storage/lease"

// RetryMax is the longest pause between two attempts of a client that boots (RFC 2131 §4.1).
const RetryMax lease.Seconds = 64

// ServedElsewhere reports whether this node has no quorum, and has a sign that others serve the client's
// link.
func (f *Facts) ServedElsewhere() bool {
	return f.Peers.ServedElsewhere(f.Path.Link)
}

// FirstAttempt reports whether other nodes may have received the message, and nothing shows that the client
// has asked them in vain. The client repeats its message within pauseMax.
func (f *Facts) FirstAttempt(pauseMax lease.Seconds) bool {
	if f.Private || f.Named == f.Node || f.Trying >= Patience {
		return false
	}
	p := f.Peers.Previous(f.Exchange)
	if !p.SameKind {
		offeredHere := p.Answered && p.Age <= duration(RetryMax) // Only a client that repeats gets such an offer.
		return !offeredHere
	}
	if p.NextStep && p.Answered { // That message has completed a boot.
		pauseMax = min(pauseMax, RetryMax)
	}
	return p.Age < anewAfter || p.Age > duration(pauseMax)
}
