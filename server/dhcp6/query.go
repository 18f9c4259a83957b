package dhcp6

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/storage/option/opt6"
)

// Query is a parsed message from a client, with the data that relay agents added. wire6.Parse creates it.
type Query struct {
	Type MessageType
	XID  uint32 // of 24 bits
	// ClientID and ServerID are the DUIDs in the message; nil if there is none.
	ClientID, ServerID []byte
	// IAs are the identity associations that could be parsed, without duplicates of kind and IAID.
	IAs []IA
	// Options are all other options, in the order of the message.
	Options []Option
	// Relays are the relay agents that the message came through, the one nearest to this server first.
	Relays []Relay
	// Size is the length of the datagram in octets.
	Size int
	// Broken counts IAs and options that were malformed and therefore ignored (V6-011).
	Broken int
	// Temporary is true if the message has an IA_TA, which is otherwise ignored (V6-012).
	Temporary bool

	leases  []Lease  // backing array for the leases of all IAs
	options []Option // backing array for the options of all relay agents
}

// IA is an identity association: a client's request for addresses on one interface (IA_NA), or for prefixes
// (IA_PD). Leases are the leases that the client has or would like to have.
type IA struct {
	Kind   Kind
	IAID   uint32
	Leases []Lease
	Data   []byte // the value of the option
}

// Relay is the envelope that one relay agent put around the message (RFC 9915 §9).
type Relay struct {
	Hops    uint8
	Link    netip.Addr // an address of the client's link, or :: if the relay agent is a switch on it (RFC 6221)
	Peer    netip.Addr // the address from which the relay agent received the message
	Options []Option
}

// Option is one option with its value.
type Option struct {
	Code uint16
	Data []byte
}

// Clear empties q, and keeps its memory for the next message.
func (q *Query) Clear() {
	*q = Query{
		IAs: q.IAs[:0], Options: q.Options[:0], Relays: q.Relays[:0], leases: q.leases[:0], options: q.options[:0],
	}
}

// AddLease appends a lease to the IA that was added last.
func (q *Query) AddLease(l Lease) {
	ia := &q.IAs[len(q.IAs)-1]
	from := len(q.leases) - len(ia.Leases)
	q.leases = append(q.leases, l)
	ia.Leases = q.leases[from:len(q.leases):len(q.leases)]
}

// DropIA removes the IA that was added last.
func (q *Query) DropIA() {
	last := len(q.IAs) - 1
	q.leases = q.leases[:len(q.leases)-len(q.IAs[last].Leases)]
	q.IAs = q.IAs[:last]
}

// AddRelayOption appends an option to the relay agent that was added last.
func (q *Query) AddRelayOption(o Option) {
	r := &q.Relays[len(q.Relays)-1]
	from := len(q.options) - len(r.Options)
	q.options = append(q.options, o)
	r.Options = q.options[from:len(q.options):len(q.options)]
}

// Option returns the value of the first option with that code, and whether there is one.
func (q *Query) Option(code uint16) ([]byte, bool) { return find(q.Options, code) }

// Option returns the value of the first option with that code, and whether there is one.
func (r *Relay) Option(code uint16) ([]byte, bool) { return find(r.Options, code) }

func find(options []Option, code uint16) ([]byte, bool) {
	for _, o := range options {
		if o.Code == code {
			return o.Data, true
		}
	}
	return nil, false
}

// Requests reports whether the client asks for an option (RFC 9915 §21.7).
func (q *Query) Requests(code uint16) bool {
	list, _ := q.Option(opt6.ORO)
	return lists(list, code)
}

func lists(list []byte, code uint16) bool {
	for ; len(list) >= 2; list = list[2:] {
		if binary.BigEndian.Uint16(list) == code {
			return true
		}
	}
	return false
}

// ReplyRelays returns the envelopes for the reply. Each relay agent gets back its own fields, its interface
// ID and source port options, and the options that it asks to have echoed (V6-090 … V6-094).
func (q *Query) ReplyRelays(room *Scratch) []ReplyRelay {
	if len(q.Relays) == 0 {
		return nil
	}
	out := zeroed(&room.relays, len(q.Relays))
	for i := range q.Relays {
		r := &q.Relays[i]
		out[i] = ReplyRelay{Hops: r.Hops, Link: r.Link, Peer: r.Peer}
		echo, _ := r.Option(opt6.ERO)
		for _, o := range r.Options {
			if o.Code == opt6.InterfaceID || o.Code == opt6.RelayPort || lists(echo, o.Code) {
				out[i].Options = append(out[i].Options, o)
			}
		}
	}
	return out
}

// Has reports whether the message has an IA of a kind.
func (q *Query) Has(kind Kind) bool {
	return slices.ContainsFunc(q.IAs, func(ia IA) bool { return ia.Kind == kind })
}
