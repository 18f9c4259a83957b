// Package history derives events about leases, nodes and the configuration from log entries and their
// results. With these events an operator can look up who had an address at a past time, and follow current
// changes.
//
// Events reflect only the log. Renewals that a node answers within a booking reach the log only when the
// booking is extended, and the end of a booking is not logged. So only an upper bound is known for how long a
// client held an address: the end of the booking.
//
// If several relay agents forward the same message, the history has one event, with the relay agent
// information of the first copy. But a copy that arrives a second or more after the first copy extends the
// booking, and is recorded as a renewal.
//
// This package is pure.
package history

import (
	"net/netip"

	"port67/storage"
	"port67/storage/lease"
)

// EventKind is the kind of an event.
type EventKind uint8

// The kinds of events, starting with those of leases. The numbers are stored in journals and are never
// reused.
const (
	Offered  EventKind = 1 // briefly held for a client
	Bound    EventKind = 2 // the client got the address
	Renewed  EventKind = 3 // the client renewed, or its booking was extended
	Released EventKind = 4 // released by the client or by an operator
	Declined EventKind = 5 // out of service, because a client or a probe found it in use
	Cleared  EventKind = 6 // an operator put it back into service
	Deleted  EventKind = 7 // an operator deleted the lease
	// Expired means that the booking ended and the client did not return. No log entry causes this event, so
	// it is not in any journal. Readers derive it from the state.
	Expired EventKind = 8
	// Imported means that an operator imported a running lease, or a later end of it, from another server.
	Imported EventKind = 9

	Configured EventKind = 16 // a revision of the configuration took effect
	Joined     EventKind = 17 // a node became a member
	Altered    EventKind = 18 // a member has another address or runs another release
	Removed    EventKind = 19 // a member was removed
	Drained    EventKind = 20 // a node was drained of its clients
	Undrained  EventKind = 21 // a drained node gets clients again

	ReservationCreated EventKind = 22 // these three concern reservations outside the configuration
	ReservationChanged EventKind = 23
	ReservationDeleted EventKind = 24

	TookOver EventKind = 25 // one of two nodes took over automatically
)

// OfLease reports whether w is an event of a lease.
func (w EventKind) OfLease() bool { return w < Configured }

// OfReservation reports whether w is an event of a reservation.
func (w EventKind) OfReservation() bool { return w >= ReservationCreated && w <= ReservationDeleted }

// Event is one change of a lease, a node or the configuration.
type Event struct {
	What   EventKind
	Addr   netip.Addr
	Bits   uint8 // as in lease.Lease
	Client lease.Key
	HType  uint8
	// CHAddr, RelayInfo and VendorClass are raw octets.
	CHAddr      string
	VendorClass string
	Hostname    string
	RelayInfo   string
	AckedTime   lease.Seconds // lease time in the ACK
	Start       lease.Instant // when the client got the address
	Booked      lease.Instant // end of the booking after the event
	Author      string        // the operator who caused the event, or empty

	// Node is set for the events Joined to Undrained, and for TookOver. Revision and Comment are set for
	// Configured. In these events all other fields except Author are zero.
	Node     storage.NodeID
	Revision uint64
	Comment  string
	// Number is the number of a reservation. In such an event Addr may be invalid, and Hostname may be empty.
	Number uint64
}

// Append appends the encoded events of an entry to body, and returns the result. body is unchanged if the
// entry caused no event. results are the results of e's commands, and clock is the cluster time after e. It
// allocates only if body has too little capacity.
func Append(body []byte, clock lease.Instant, e storage.Entry, results []storage.Result) []byte {
	e, results = storage.Flat(e, results)
	for i := range results {
		r := &results[i]
		if r.Refusal != storage.Granted {
			continue
		}
		l := &r.Lease
		fresh := l.Last == clock && !r.Repeated // Otherwise the lease was already released or declined.
		switch c := storage.Bare(e.Commands[i]).(type) {
		case storage.Offer:
			if l.Status == lease.Offered && l.Last == clock {
				body = appendEvent(body, Offered, l, r.AckedTime, "")
			}
		case storage.Bind:
			if !r.Repeated {
				body = appendEvent(body, boundOrRenewed(l.Start == clock || r.Returned), l, r.AckedTime, "")
			}
			for j := range r.Left {
				body = appendEvent(body, Released, &r.Left[j], 0, "")
			}
		case storage.Extend:
			if c.Booted == 0 {
				body = appendEvent(body, boundOrRenewed(r.Returned), l, r.AckedTime, "")
			}
		case storage.Release:
			if fresh {
				body = appendEvent(body, Released, l, 0, "")
			}
		case storage.ReleaseLease:
			if fresh {
				body = appendEvent(body, Released, l, 0, c.Author)
			}
		case storage.Decline:
			if len(r.Left) > 0 { // Another card keeps the lease.
				body = appendEvent(body, Declined, &r.Left[0], 0, "")
				body = appendEvent(body, Bound, l, r.AckedTime, "")
			} else if fresh {
				body = appendEvent(body, Declined, l, 0, authorOf(e.Commands[i]))
			}
		case storage.Conflict:
			if !r.Known { // Otherwise it was already out of service.
				body = appendEvent(body, Declined, l, 0, authorOf(e.Commands[i]))
			}
		case storage.TakeLease:
			if r.Imported {
				body = appendEvent(body, Imported, l, c.AckedTime, c.Author)
			}
		case storage.DeleteLease:
			body = appendEvent(body, Deleted, l, 0, c.Author)
		case storage.ClearDeclined:
			if c.Addr.IsValid() {
				body = appendEvent(body, Cleared, l, 0, c.Author)
			}
			for j := range r.Cleared {
				body = appendEvent(body, Cleared, &r.Cleared[j], 0, c.Author)
			}
		default:
			body = appendOther(body, c, r)
		}
	}
	return body
}

// authorOf returns the operator who issued a command, or "" if it came from a client or a probe.
func authorOf(c storage.Command) string {
	if a, ok := c.(storage.Audited); ok {
		return a.Origin.Author
	}
	return ""
}

// appendOther appends the events of a command that changed a node or the configuration.
func appendOther(body []byte, c storage.Command, r *storage.Result) []byte {
	node := func(what EventKind, id storage.NodeID) {
		body = appendEvent(body, what, &lease.Lease{Client: lease.Key(id)}, 0, "")
	}
	switch c := c.(type) {
	case storage.SetConfig:
		l := lease.Lease{Start: lease.Instant(r.Revision), Hostname: c.Comment[:min(len(c.Comment), commentLenMax)]}
		body = appendEvent(body, Configured, &l, 0, c.Author)
	case storage.ChangeReservations:
		for i := range r.Reserved {
			body = appendReservation(body, &c.Changes[i], &r.Reserved[i], c.Author)
		}
	case storage.Found:
		node(Joined, c.Node.ID)
	case storage.UseToken:
		node(Joined, c.Node.ID)
	case storage.ReplaceNode:
		node(Removed, c.Old)
		node(Joined, c.Node.ID)
	case storage.PutNode:
		node(Altered, c.Node.ID)
	case storage.RemoveNode:
		node(Removed, c.ID)
	case storage.DrainNode:
		if c.Drained {
			node(Drained, c.ID)
		} else {
			node(Undrained, c.ID)
		}
	case storage.SetTicket:
		if c.TookOver.Node != "" {
			node(TookOver, c.TookOver.Node)
		}
	}
	return body
}

// appendReservation appends the event for a change of a reservation outside the configuration.
func appendReservation(body []byte, c *storage.ReservationChange, r *storage.ReservationResult, author string,
) []byte {
	what := ReservationChanged
	switch {
	case c.Delete:
		what = ReservationDeleted
	case c.Record.Number == 0:
		what = ReservationCreated
	}
	host := c.Record.Hostname
	l := lease.Lease{Start: lease.Instant(r.Number), Hostname: host[:min(len(host), commentLenMax)]}
	if r.Address.IsValid() {
		l.Client = lease.Key(r.Address.String()) // Addr would put the event in the address's history.
	}
	return appendEvent(body, what, &l, 0, author)
}

func boundOrRenewed(isNew bool) EventKind {
	if isNew {
		return Bound
	}
	return Renewed
}

// Touched appends to dst the addresses whose binding an entry may have changed, and returns the result.
// Offers are ignored, because an offered address is still unbound.
func Touched(dst []netip.Addr, e storage.Entry, results []storage.Result) []netip.Addr {
	e, results = storage.Flat(e, results)
	for i := range results {
		r := &results[i]
		if _, hold := e.Commands[i].(storage.Offer); hold || r.Refusal != storage.Granted {
			continue
		}
		if r.Lease.Addr.IsValid() {
			dst = append(dst, r.Lease.Addr)
		}
		for j := range r.Cleared {
			dst = append(dst, r.Cleared[j].Addr)
		}
	}
	return dst
}
