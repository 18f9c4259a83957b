package history

import (
	"bytes"
	"errors"
	"net/netip"

	"port67/storage/lease"
)

// Position identifies an event by its log entry and its ordinal within that entry. The zero Position comes
// before all others.
type Position struct {
	Index   uint64
	Ordinal uint32
}

// Before reports whether p comes before q.
func (p Position) Before(q Position) bool {
	return p.Index < q.Index || p.Index == q.Index && p.Ordinal < q.Ordinal
}

// ErrMissed means that this node does not have all events after a position.
var ErrMissed = errors.New("this node does not have all events since that position")

// MissedError is ErrMissed from a journal that knows where its events continue.
type MissedError struct {
	Cause string
	// Last is the last log entry whose events may be missing.
	Last uint64
}

// Error returns the text of ErrMissed with the cause.
func (e *MissedError) Error() string { return ErrMissed.Error() + ": " + e.Cause }

// Unwrap returns ErrMissed.
func (e *MissedError) Unwrap() error { return ErrMissed }

// Query selects the events of an address, including those of a delegated prefix that contains it, or the
// events of a client. For a client, set Client, CHAddr or both; an event matches if either field matches.
// Client may be the Key of a machine, which matches all clients with the machine's DUID.
type Query struct {
	Addr   netip.Addr
	Client lease.Key
	CHAddr string // a hardware address or a GUID, as raw octets
	// Gone selects, instead of an address or a client, the events that may have removed an address from the
	// state: Cleared and Deleted.
	Gone bool
	// Reservations selects the events of reservations outside the configuration.
	Reservations bool
	// Since and Until limit the wall time of the events, in seconds since 1970. 0 means no limit.
	Since, Until int64
	// Before, is the end of the previous page, or zero. Only older events are returned.
	Before Position
	// Limit is the maximum number of events. It must be above 0.
	Limit int
	// Last selects only the newest event of each address.
	Last bool
}

// Match reports whether an event matches the query, ignoring its time.
func (q *Query) Match(r *Raw) bool {
	if q.Gone {
		return EventKind(r.fixed[0]) == Cleared || EventKind(r.fixed[0]) == Deleted
	}
	if q.Reservations {
		return EventKind(r.fixed[0]).OfReservation()
	}
	if q.Addr.IsValid() {
		addr, bits := r.place()
		return addr == q.Addr || bits > 0 && netip.PrefixFrom(addr, int(bits)).Contains(q.Addr)
	}
	return q.Client != "" && q.isClient(r.client) || q.CHAddr != "" && q.isCard(r)
}

// MayMatch reports whether a body can contain an event that matches. It is several times faster than decoding
// the events, because it only looks for the octets that every match has.
func (q *Query) MayMatch(body []byte) bool {
	switch {
	case q.Gone, q.Reservations, q.Addr.Is6(): // A prefix that contains the address has other octets.
		return true
	case q.Addr.Is4():
		return bytes.Contains(body, q.Addr.AsSlice())
	}
	return q.Client != "" && bytes.Contains(body, []byte(q.Client[1:])) ||
		q.CHAddr != "" && bytes.Contains(body, []byte(q.CHAddr))
}

// isCard reports whether the client of an event has the requested hardware address or GUID.
func (q *Query) isCard(r *Raw) bool {
	return string(r.chaddr) == q.CHAddr ||
		bytes.HasSuffix(r.client, []byte(q.CHAddr)) && lease.IsCard(q.CHAddr, lease.Key(r.client), string(r.chaddr))
}

// isClient reports whether client is the requested client, or belongs to the requested machine. Nearly all
// other clients are rejected without allocating a Key.
func (q *Query) isClient(client []byte) bool {
	wanted := string(q.Client)
	return string(client) == wanted ||
		bytes.HasSuffix(client, []byte(wanted[1:])) && lease.Key(client).Is(q.Client)
}

// Entry is an event with its position in the log and its times. The distances of Start and Booked from Clock
// are in wall time, so after an outage Start is earlier than in the lease.
type Entry struct {
	Position
	Event
	Clock lease.Instant // cluster time of the entry
	Wall  int64         // wall time of the entry, seconds since 1970
	// Reckoned is true if the wall time was estimated from cluster time, because the node received the entry
	// late. The estimate may be too early by as long as the whole cluster was down in the meantime.
	Reckoned bool
}

// Reason is the cause of a gap.
type Reason uint8

// The reasons. The numbers are stored in journals and are never reused.
const (
	Snapshot Reason = 1 // the node caught up from a snapshot, or its journal starts here
	Disk     Reason = 2 // the disk was full, broken or too slow
	Damage   Reason = 3 // the stored data cannot be read
)

// Gap is a part of the log whose events this node does not have.
type Gap struct {
	From, To     uint64 // the entries after From, up to To
	Begin, End   int64  // wall time, seconds since 1970; Begin is 0 if nothing earlier is known
	Reason       Reason
	LostWritings uint64 // number of entries with events that are known to be missing
}

// Record is an event, or a gap in the history.
type Record struct {
	Entry
	Gap *Gap // nil for an event
}

// Page is an answer to a Query, newest first.
type Page struct {
	Events []Entry
	// Gaps are the gaps between the previous page, or Until, and the last of Events.
	Gaps []Gap
	// Begin is the wall time at which the journal begins, or 0 if the journal is empty.
	Begin int64
	// More is true if there may be older events that match.
	More bool
}
