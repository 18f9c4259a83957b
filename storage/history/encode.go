package history

import (
	"encoding/binary"
	"net/netip"

	"port67/storage"
	"port67/storage/lease"
)

// The layout of an encoded event, with all numbers big-endian:
//
//	2 length of what follows
//	1 what   1 hardware type   4 told   8 start   8 booked
//	1 length and address       2 length and client        1 length and hardware address
//	1 length and host name     2 length and relay agent information    1 length and author
//	1 length and vendor class, only if there is one
//
// The address of a delegated prefix is followed by the prefix length. Apply limits the length of every field
// except the author. Events that are not about a lease have no address, and reuse other fields: a node's ID
// is stored as the client, a revision as start, and the revision's comment as the host name. A reservation's
// address is stored as the client, and its number as start.
const (
	fixedLen     = 1 + 1 + 4 + 8 + 8
	authorLenMax = 255
	// commentLenMax is the length to which a comment is truncated.
	commentLenMax = 255
)

// appendEvent appends an event, given the lease l after the event.
func appendEvent(b []byte, what EventKind, l *lease.Lease, told lease.Seconds, author string) []byte {
	author = author[:min(len(author), authorLenMax)]
	from := len(b)
	b = append(b, 0, 0, byte(what), l.HType)
	b = binary.BigEndian.AppendUint32(b, uint32(told))
	b = binary.BigEndian.AppendUint64(b, uint64(l.Start))
	b = binary.BigEndian.AppendUint64(b, uint64(l.Booked))
	switch {
	case l.Addr.Is4():
		a := l.Addr.As4()
		b = append(append(b, 4), a[:]...)
	case l.Addr.Is6() && l.Bits > 0:
		a := l.Addr.As16()
		b = append(append(append(b, 17), a[:]...), l.Bits)
	case l.Addr.Is6():
		a := l.Addr.As16()
		b = append(append(b, 16), a[:]...)
	default:
		b = append(b, 0)
	}
	b = binary.BigEndian.AppendUint16(b, uint16(len(l.Client)))
	b = append(b, l.Client...)
	b = append(append(b, byte(len(l.CHAddr))), l.CHAddr...)
	b = append(append(b, byte(len(l.Hostname))), l.Hostname...)
	b = binary.BigEndian.AppendUint16(b, uint16(len(l.RelayInfo)))
	b = append(b, l.RelayInfo...)
	b = append(append(b, byte(len(author))), author...)
	if l.VendorClass != "" {
		b = append(append(b, byte(len(l.VendorClass))), l.VendorClass...)
	}
	binary.BigEndian.PutUint16(b[from:], uint16(len(b)-from-2))
	return b
}

// Encode returns the event as it is stored in a journal. Next decodes it.
func (e *Event) Encode() []byte {
	l := lease.Lease{
		Addr: e.Addr, Bits: e.Bits, Client: e.Client, HType: e.HType, CHAddr: e.CHAddr, Hostname: e.Hostname,
		RelayInfo: e.RelayInfo, VendorClass: e.VendorClass, Start: e.Start, Booked: e.Booked,
	}
	switch {
	case e.What.OfReservation():
		l = lease.Lease{Start: lease.Instant(e.Number), Hostname: e.Hostname}
		if e.Addr.IsValid() {
			l.Client = lease.Key(e.Addr.String())
		}
	case !e.What.OfLease():
		l = lease.Lease{Client: lease.Key(e.Node), Start: lease.Instant(e.Revision), Hostname: e.Comment}
	}
	return appendEvent(nil, e.What, &l, e.AckedTime, e.Author)
}

// Raw is an encoded event. It refers to the bytes that it was read from.
type Raw struct {
	fixed                                                      []byte
	addr, client, chaddr, host, relayInfo, author, vendorClass []byte
}

// Next returns the first event of a body, and the rest of the body. ok is false at the end, and if the data
// is invalid.
func Next(body []byte) (r Raw, rest []byte, ok bool) {
	event, rest, ok := take(body, 2)
	if !ok || len(event) < fixedLen {
		return Raw{}, nil, false
	}
	r.fixed = event[:fixedLen]
	event = event[fixedLen:]
	for _, f := range []struct {
		to   *[]byte
		size int
	}{{&r.addr, 1}, {&r.client, 2}, {&r.chaddr, 1}, {&r.host, 1}, {&r.relayInfo, 2}, {&r.author, 1}} {
		if *f.to, event, ok = take(event, f.size); !ok {
			return Raw{}, nil, false
		}
	}
	r.vendorClass, _, _ = take(event, 1)
	return r, rest, true
}

// take splits off a field that has a length prefix of size bytes.
func take(b []byte, size int) (field, rest []byte, ok bool) {
	if len(b) < size {
		return nil, nil, false
	}
	n := int(b[0])
	if size == 2 {
		n = int(binary.BigEndian.Uint16(b))
	}
	if b = b[size:]; len(b) < n {
		return nil, nil, false
	}
	return b[:n], b[n:], true
}

// place returns the address of the event and, for a delegated prefix, the prefix length. The address is
// invalid if the event has none.
func (r *Raw) place() (a netip.Addr, bits uint8) {
	octets := r.addr
	if len(octets) == 17 {
		octets, bits = octets[:16], octets[16]
	}
	a, _ = netip.AddrFromSlice(octets)
	return a, bits
}

// Event returns the decoded event, which does not refer to r.
func (r *Raw) Event() Event {
	what := EventKind(r.fixed[0])
	if what.OfReservation() {
		addr, _ := netip.ParseAddr(string(r.client))
		return Event{
			What: what, Author: string(r.author), Addr: addr, Hostname: string(r.host),
			Number: binary.BigEndian.Uint64(r.fixed[6:]),
		}
	}
	if !what.OfLease() {
		return Event{
			What: what, Author: string(r.author), Node: storage.NodeID(r.client), Comment: string(r.host),
			Revision: binary.BigEndian.Uint64(r.fixed[6:]),
		}
	}
	addr, bits := r.place()
	return Event{
		What: EventKind(r.fixed[0]), HType: r.fixed[1],
		AckedTime: lease.Seconds(binary.BigEndian.Uint32(r.fixed[2:])),
		Start:     lease.Instant(binary.BigEndian.Uint64(r.fixed[6:])),
		Booked:    lease.Instant(binary.BigEndian.Uint64(r.fixed[14:])),
		Addr:      addr, Bits: bits, Client: lease.Key(r.client), CHAddr: string(r.chaddr),
		Hostname:  string(r.host),
		RelayInfo: string(r.relayInfo), Author: string(r.author), VendorClass: string(r.vendorClass),
	}
}
