package history

import (
	"bytes"
	"errors"
	"net/netip"

	"port67/storage/lease"
)

// Position is where an event stands: in which entry of the log, and which of its events it is. The zero
// Position stands before all others.
type Position struct {
	Index   uint64
	Ordinal uint32
}

// Before says whether p stands before q.
func (p Position) Before(q Position) bool {
	return p.Index < q.Index || p.Index == q.Index && p.Ordinal < q.Ordinal
}

// ErrMissed means that what happened after a position is not known here any more, or never was.
var ErrMissed = errors.New("this node does not have all events since that position")

// Query is what is looked for: the events of an address, also as a part of a delegated prefix, or of a
// client. Of a client Client, CHAddr or both are given; an event of either is the client's. Client may be
// the Key of a machine, which is that of all clients that show its DUID.
type Query struct {
	Addr   netip.Addr
	Client lease.Key
	CHAddr string // raw octets
	// Gone asks, instead of an address or a client, for the events after which the state may know nothing of an
	// address any more: Cleared and Deleted.
	Gone bool
	// Reservations asks for the events of reservations beside the configuration.
	Reservations bool
	// Since and Until bound the wall time of the events, seconds since 1970; 0: no bound.
	Since, Until int64
	// Before, unless it is zero, is where the page before ended: only older events are wanted.
	Before Position
	// Limit is how many events are wanted at most; it must be above 0.
	Limit int
	// Last wants only the newest event of each address.
	Last bool
}

// Match says whether an event is one of those looked for, its time aside.
func (q *Query) Match(r *Raw) bool {
	if q.Gone {
		return What(r.fixed[0]) == Cleared || What(r.fixed[0]) == Deleted
	}
	if q.Reservations {
		return What(r.fixed[0]) >= ReservationCreated
	}
	if q.Addr.IsValid() {
		addr, bits := r.place()
		return addr == q.Addr || bits > 0 && netip.PrefixFrom(addr, int(bits)).Contains(q.Addr)
	}
	return q.Client != "" && q.isClient(r.client) || q.CHAddr != "" && string(r.chaddr) == q.CHAddr
}

// isClient says whether client is the one looked for, or one on the machine that is. Nearly all are told
// apart without making a Key of them.
func (q *Query) isClient(client []byte) bool {
	wanted := string(q.Client)
	return string(client) == wanted ||
		bytes.HasSuffix(client, []byte(wanted[1:])) && lease.Key(client).Is(q.Client)
}

// Entry is an event with its place in the log and its times.
type Entry struct {
	Position
	Event
	Clock lease.Instant // cluster time of the entry
	Wall  int64         // wall time of the entry, seconds since 1970
	// Reckoned says that the wall time was reckoned from cluster time, because the node learned of the entry
	// later. It may then be too early by as long as the whole cluster was down meanwhile.
	Reckoned bool
}

// Reason is why there is a gap.
type Reason uint8

// The reasons. The numbers stand in journals and are never reused.
const (
	Snapshot Reason = 1 // the node was brought up by a snapshot, or began to keep a journal then
	Disk     Reason = 2 // the disk was full, broken or too slow
	Damage   Reason = 3 // what was written cannot be read
)

// Gap is a part of the log of which nothing is known here.
type Gap struct {
	From, To     uint64 // the entries after From, up to To
	Begin, End   int64  // wall time, seconds since 1970; Begin is 0 if nothing is known before
	Reason       Reason
	LostWritings uint64 // how many entries with events are known to be missing
}

// Record is an event, or a gap in what is known.
type Record struct {
	Entry
	Gap *Gap // nil: an event
}

// Page is an answer to a Query, newest first.
type Page struct {
	Events []Entry
	// Gaps are those met on the way: between the page before, or Until, and the last of Events.
	Gaps []Gap
	// Begin is the wall time at which the journal begins; 0 if there is nothing in it.
	Begin int64
	// More says that there may be older events that match.
	More bool
}
