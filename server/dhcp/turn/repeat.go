package turn

import (
	"time"

	"port67/storage/lease"
)

// A client's own report of how long it has asked, in secs or as its elapsed time, does not prove that it has
// asked in vain. iPXE begins with 4, GRUB sends its clock, and dhcpcd keeps counting while it has a lease. If
// all nodes answered such a client, each would offer it another address. So a message calls in all nodes only
// in these cases:
//
//   - The earlier message has the same type, no node has answered it, and the new message comes within a
//     minute.
//   - The earlier message has the same type and XID, and was answered. The new message comes 2 to 60 s later,
//     or is the third one. It may come later if the client reports at least 3 s.
//   - The earlier message has the same type and another XID, and no other type has followed. The client
//     reports at least 3 s, and the earlier message is at most a minute older than the reported time.
//   - The client has repeated a DISCOVER, the new message is the REQUEST with that XID, and the client
//     reports at least 3 s.
//
// The rules include REQUESTs for one chosen node, because otherwise some clients on a link with 20 % packet
// loss have no address after a minute. They are suspended while the first node is busy, because every node
// would then propose the same lease at the moment of highest load.
//
// Limits: if no node has received a client's first message, one node answers the first retransmission.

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

// repeats reports whether the nodes have seen the client ask in vain. Unless remembers is set, it omits the
// repeats that Unanswered recognizes.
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
