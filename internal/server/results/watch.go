package results

import "port67/server/answering"

const (
	// Retrying is the value of Question.Trying from which a client says that it has asked before.
	Retrying = 3 * second
	// copyMax is the time after an answer in which the same message is a copy, or has crossed the answer.
	copyMax = 700
	// A client is stuck if it has asked again stuckRepeats times, for stuckAfter, without getting further.
	stuckRepeats, stuckAfter = 2, 10 * second
	// A client without its ACK repeats its request within firstRepeat, and then at growing intervals of up to
	// repeatMax (RFC 2131 §4.1, RFC 9915 §15). dhclient may wait for 8 s at first.
	firstRepeat, repeatMax = 9 * second, 66 * second
	// allAnswer is the age of a message from which all nodes answer its repeats (exchange.Peers.Unanswered).
	allAnswer = 2 * second
	// offerRepeat is the time after which the next message of a client is a new attempt, such as that of a
	// monitoring check. It doubles once the client has asked again.
	offerRepeat = 35 * second
)

// Question is a message by which a client looks for an address, or requests one.
type Question struct {
	Client  uint32 // a hash
	Request bool
	XID     uint32
	Trying  int64 // for how long the client says that it has been asking
}

// Kind is the kind of an Answer.
type Kind uint8

// The kinds of answer.
const (
	Offer      Kind = iota
	Ack             // grants a lease
	Nothing         // says nothing about the path, for example because the client chose another server
	NotSent         // the machine's firewall has refused the reply
	Unroutable      // the reply was not sent for another reason, which the routes may show
)

// Answer is this node's answer to a Question.
type Answer struct {
	Question
	Kind     Kind
	Exchange answering.Exchange
	// Named is true if the request names this node alone, so that the client has received this node's offer.
	Named bool
	// Firmware may ignore offers on purpose, for example while it waits for a proxy DHCP server.
	Firmware bool
	// Known is true if the client has had a lease.
	Known bool
}

// watch follows one client that this node has answered.
type watch struct {
	client      uint32
	first, last int64 // the first answer, and the last message or answer
	over        bool

	latest Answer
	at     int64 // of latest; 0 if the client has sent another message since
	began  int64 // when the client first sent the kind of message that latest answers
	// offer is the client's last message that looked for an address, if this node has answered it.
	offer    answering.Exchange
	offered  bool
	requests int // since the last offer

	// again counts how often the client has asked again since it last got further, which was at since.
	again int
	since int64
	// ignored is true if the client has asked again after an answer of this node alone, and ignoredAll if it has
	// done so after the answers of several nodes.
	ignored, ignoredAll bool
	lostAcks            int  // the ACKs in a row that it has ignored
	accepted            bool // it has accepted an offer, or had an address
	restarts            bool // it begins anew when its ACK is lost, so its silence proves nothing
}

// stage returns the kind of answer after which the client is watched.
func (w *watch) stage() Kind {
	if w.requests > 0 {
		return Ack
	}
	return Offer
}

func (w *watch) answered(a *Answer, at int64) {
	if w.over {
		*w = watch{client: a.Client, first: at, since: at, began: at - a.Trying}
	} else if a.Request != w.latest.Request {
		w.began = at
	}
	w.latest, w.at, w.last = *a, at, at
	if a.Kind == Ack {
		w.accepted, w.requests = true, max(w.requests, 1)
	} else {
		w.offer, w.offered, w.requests, w.lostAcks = a.Exchange, true, 0, 0
	}
}

// asked records the client's next message, and reports whether the client has accepted an offer with it.
func (w *watch) asked(q Question, at int64) (accepts bool) {
	same, answered, before := q.Request == w.latest.Request, w.at != 0, w.again
	if w.over || same && answered && at-w.at < copyMax {
		return false
	}
	switch continues := q.Trying >= Retrying && q.Trying+2*second >= at-w.first; {
	case at-w.last > w.patience():
		w.over = true
	case w.latest.Kind == Offer && q.Request:
		if accepts = true; !w.accepted {
			w.accepted, w.again, w.since = true, 0, at
		}
	case !answered:
	case w.latest.Kind == Offer:
		w.again++
	case same && (q.XID == w.latest.XID || continues):
		w.again, w.lostAcks = w.again+1, w.lostAcks+1
	case continues || w.lostAcks > 0:
		w.again, w.restarts = w.again+1, w.restarts || w.lostAcks == 0
	default:
		w.over = true // It has its lease, and begins another exchange, as the stages of a boot do.
	}
	if w.again > before {
		w.ignored, w.ignoredAll = w.ignored || !w.repeated(), w.ignoredAll || w.repeated()
	}
	w.at, w.last = 0, at
	if q.Request {
		w.requests++
	} else {
		w.offered, w.requests = false, 0
	}
	return accepts
}

// repeated reports whether all nodes that have received the message of latest have answered it.
func (w *watch) repeated() bool { return w.at-w.began >= allAnswer || w.latest.Trying >= Retrying }

// patience returns the time for which the client may be silent before it is forgotten.
func (w *watch) patience() int64 {
	if w.requests > 0 {
		return repeatMax + firstRepeat
	}
	if w.weight() > 0 {
		return Memory
	}
	return offerRepeat << min(w.again, 1)
}

// weight returns for how many witnesses a stuck client counts, or 0 if it is not stuck. A client that has
// completed a handshake is the better witness, because it is neither forged nor a scanner.
func (w *watch) weight() int {
	switch {
	case w.over || w.again < stuckRepeats || w.last-w.since < stuckAfter || w.latest.Firmware:
		return 0
	case w.accepted || w.latest.Known:
		return 2
	case w.latest.Trying >= stuckAfter:
		return 1
	}
	return 0
}

// verdict is what a client has shown by falling silent.
type verdict struct {
	finished bool // it has got an address
	confirms bool // an answer of this node has reached it
	bypassed bool // it has asked again after an answer of this node, and got further with that of another node
}

// verdict returns the client's verdict once, and ends the watch then.
func (w *watch) verdict(all *Shared, now int64) (v verdict) {
	silence, wait := now-w.last, int64(firstRepeat)
	if w.latest.Request {
		wait = min(max(wait, 3*(w.last-w.began+second)), repeatMax)
	}
	if w.over || w.requests == 0 || w.restarts || silence < wait {
		w.over = w.over || silence > w.patience()
		return v
	}
	acked := w.latest.Kind == Ack && w.at != 0
	alone := acked && !all.Elsewhere(w.latest.Exchange)
	if w.lostAcks > 1 && (alone || w.ignoredAll) { // It may have given up.
		w.over = silence > w.patience()
		return v
	}
	if acked && !alone && !w.repeated() { // It has asked again, at a node that has the shared address now.
		w.over = true
		return v
	}
	chosen := w.offered && (acked && w.latest.Named || !all.Elsewhere(w.offer))
	v.finished = acked && w.lostAcks < 2 || w.requests == 1
	v.confirms = v.finished && (alone || chosen && w.lostAcks == 0)
	v.bypassed = w.ignored && !w.ignoredAll && !v.confirms && !w.latest.Firmware
	w.over = true
	return v
}
