package turn

import (
	"time"

	"port67/storage/lease"
)

const (
	// Patience is the time of trying from which a client has usually retransmitted (RFC 2131 §4.1).
	Patience lease.Seconds = 3
	// RepeatedAfter is the age of an answered message from which one repeat makes all nodes answer. A copy from
	// another relay agent arrives sooner, and so does the second DISCOVER with which iPXE collects offers.
	RepeatedAfter = 2 * time.Second
	// anewAfter replaces RepeatedAfter for a repeat with a new XID, because U-Boot repeats sooner.
	anewAfter = 500 * time.Millisecond
	// tryingSlack is added to the time that a client reports, because some clients count too slowly.
	tryingSlack = time.Minute
)

// repeats reports whether the nodes have seen the client ask in vain (design/answering.md#repeats).
// Unless remembers is set, it omits the repeats that Unanswered recognizes.
func (f *Facts) repeats(remembers bool) bool {
	if f.Renews > 0 {
		// Some clients keep their XID, or keep counting seconds, from one renewal to the next. A renewal is due
		// after about half of the lease, and its retransmissions come sooner (RFC 2131 §4.4.5).
		p := f.Peers.Previous(f.Exchange)
		if p.SameKind && p.Answered && (p.NextStep || p.Age >= duration(f.Renews)/5*2) {
			return false
		}
	}
	return remembers && f.Peers.Unanswered(f.Exchange) || f.keepsTrying()
}

// keepsTrying reports whether the client says that it has been trying for seconds, and its previous message
// confirms this. Unlike Unanswered, it recognizes a repeat with a new XID, or after a long pause.
func (f *Facts) keepsTrying() bool {
	if f.Trying < Patience {
		return false
	}
	switch p := f.Peers.Previous(f.Exchange); {
	case !p.SameXID && p.Age > duration(f.Trying)+tryingSlack:
		return false
	case !p.SameKind:
		return p.SameXID && p.Repeat // The answer to the REQUEST can get lost like the first OFFER.
	case p.SameXID:
		return p.Age >= RepeatedAfter
	default:
		return p.Age >= anewAfter
	}
}

func duration(s lease.Seconds) time.Duration { return time.Duration(s) * time.Second }
