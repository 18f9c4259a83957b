// Package wire6 converts between the octets of a DHCPv6 message and the types of package dhcp6
// (RFC 9915 §8, §9 and §21). A malformed part invalidates only its option or IA. The whole message is dropped
// only if its client or its return path would be uncertain.
//
// Explanations and rehearsals need the messages of clients that do not really send them. Encode builds these
// messages too, and request.go relays and rewrites them.
//
// This package is a codec.
package wire6

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"
	"net/netip"
	"slices"

	"port67/server/dhcp6"
	"port67/storage/option/opt6"
)

// Errors for datagrams that cannot be answered. Such a datagram is dropped and counted.
var (
	// ErrShort means that the datagram ends inside the header of the message or of a relay agent.
	ErrShort = errors.New("datagram ends inside a header")
	// ErrOption means that an option runs past the end of the message or of an enclosing relay message, so
	// the rest cannot be parsed (V6-011).
	ErrOption = errors.New("an option runs past the end of the message")
	// ErrNoMessage means that a relay message contains no message, or more than one (V6-097).
	ErrNoMessage = errors.New("RELAY-FORW does not contain exactly one message")
	// ErrNested means that relay messages are nested more deeply than in any real network (V6-014).
	ErrNested = errors.New("more than 32 relay agents")
	// ErrDUID means that a client or server identifier is duplicated or has an invalid length (V6-009).
	ErrDUID = errors.New("client or server identifier is duplicated, or is not 3 to 130 octets long")
)

const (
	headerLen      = 4
	relayHeaderLen = 34
	relaysMax      = 32
	// iasMax is the maximum number of IAs that are read from a message. A router requests two or three.
	iasMax = 32

	iaHeaderLen = 12 // IAID, T1, T2
	addrLen     = 24 // address, two lifetimes
	prefixLen   = 25 // two lifetimes, length, prefix

	duidMin, duidMax = 3, 130
)

// Parse reads a message from b, the payload of a UDP datagram. It keeps no reference to b.
//
// A malformed or duplicate IA, or a known option with an invalid length, is omitted and counted in Broken.
// The content of a RELAY-REPL message is not parsed, because it is meant for relay agents.
//
// The errors are ErrShort, ErrOption, ErrNoMessage, ErrNested and ErrDUID. After an error the Query is empty.
func Parse(b []byte) (dhcp6.Query, error) {
	var q dhcp6.Query
	err := ParseInto(&q, bytes.Clone(b))
	return q, err
}

// ParseInto is like Parse, but does not copy b, so q is valid only while b is unchanged. It reuses the memory
// of q.
func ParseInto(q *dhcp6.Query, b []byte) error {
	q.Clear()
	if err := parse(q, b); err != nil {
		q.Clear()
		return err
	}
	q.Size = len(b)
	return nil
}

// Skim reads the relay agents, the header, the client identifier and the elapsed time into q, which is valid
// while b is unchanged. It returns false if one of these parts is malformed.
func Skim(q *dhcp6.Query, b []byte) bool {
	q.Clear()
	rest, err := parseHeaders(q, b)
	for err == nil && len(rest) > 0 {
		o, behind, ok := cut(rest)
		switch {
		case !ok:
			return false
		case o.Code == opt6.ClientID:
			if q.ClientID != nil || len(o.Data) < duidMin || len(o.Data) > duidMax {
				return false
			}
			q.ClientID = o.Data
		case o.Code == opt6.Elapsed:
			q.Options = append(q.Options, o)
		}
		rest = behind
	}
	return err == nil
}

func parse(q *dhcp6.Query, b []byte) error {
	options, err := parseHeaders(q, b)
	if err != nil || q.Type == dhcp6.RelayReply {
		return err
	}
	return parseOptions(q, options)
}

// parseHeaders reads the relay agents and the header of the client's message, and returns its options.
func parseHeaders(q *dhcp6.Query, b []byte) (options []byte, err error) {
	for len(b) > 0 && dhcp6.MessageType(b[0]) == dhcp6.RelayForward {
		relayed, err := parseRelay(q, b)
		if err != nil {
			return nil, err
		}
		b = relayed
	}
	if len(b) < headerLen {
		return nil, ErrShort
	}
	q.Type, q.XID = dhcp6.MessageType(b[0]), binary.BigEndian.Uint32(b)&0xffffff
	return b[headerLen:], nil
}

// parseRelay reads the header and options of one relay agent, and returns the enclosed message.
func parseRelay(q *dhcp6.Query, b []byte) (relayed []byte, err error) {
	if len(b) < relayHeaderLen {
		return nil, ErrShort
	}
	if len(q.Relays) == relaysMax {
		return nil, ErrNested
	}
	q.Relays = append(q.Relays, dhcp6.Relay{
		Hops: b[1], Link: netip.AddrFrom16([16]byte(b[2:])), Peer: netip.AddrFrom16([16]byte(b[18:])),
	})
	messages := 0
	for rest := b[relayHeaderLen:]; len(rest) > 0; {
		var o dhcp6.Option
		var ok bool
		if o, rest, ok = cut(rest); !ok {
			return nil, ErrOption
		}
		if o.Code == opt6.RelayMessage {
			relayed = o.Data
			messages++
			continue
		}
		q.AddRelayOption(o)
	}
	if messages != 1 {
		return nil, ErrNoMessage
	}
	return relayed, nil
}

// cut splits the first option off b. It returns false if the option runs past the end of b.
func cut(b []byte) (o dhcp6.Option, rest []byte, ok bool) {
	if len(b) < 4 {
		return o, nil, false
	}
	end := 4 + int(binary.BigEndian.Uint16(b[2:]))
	if end > len(b) {
		return o, nil, false
	}
	return dhcp6.Option{Code: binary.BigEndian.Uint16(b), Data: b[4:end:end]}, b[end:], true
}

// Options yields the code and the value of each option in b, and stops at the first truncated option. The
// values point into b.
func Options(b []byte) iter.Seq2[uint16, []byte] {
	return func(yield func(uint16, []byte) bool) {
		o, rest, ok := cut(b)
		for ok && yield(o.Code, o.Data) {
			o, rest, ok = cut(rest)
		}
	}
}

// parseOptions reads the options of the client's message.
func parseOptions(q *dhcp6.Query, b []byte) error {
	for len(b) > 0 {
		o, rest, ok := cut(b)
		if !ok {
			return ErrOption
		}
		b = rest
		switch o.Code {
		case opt6.ClientID, opt6.ServerID:
			id := &q.ClientID
			if o.Code == opt6.ServerID {
				id = &q.ServerID
			}
			if *id != nil || len(o.Data) < duidMin || len(o.Data) > duidMax {
				return ErrDUID
			}
			*id = o.Data
		case opt6.IANA, opt6.IAPD:
			if !parseIA(q, dhcp6.Kind(o.Code), o.Data) {
				q.Broken++
			}
		case opt6.IATA: // V6-012
			q.Temporary = true
		default:
			if n, fixed := fixedLen(o.Code); fixed && len(o.Data) != n {
				q.Broken++
				continue
			}
			q.Options = append(q.Options, o)
		}
	}
	return nil
}

// parseIA reads an IA. It omits the IA and returns false if the IA is malformed, a duplicate, or beyond
// iasMax.
func parseIA(q *dhcp6.Query, kind dhcp6.Kind, b []byte) bool {
	if len(b) < iaHeaderLen || len(q.IAs) == iasMax {
		return false
	}
	ia := dhcp6.IA{Kind: kind, IAID: binary.BigEndian.Uint32(b), Data: b}
	for _, other := range q.IAs {
		if other.Kind == ia.Kind && other.IAID == ia.IAID {
			return false
		}
	}
	q.IAs = append(q.IAs, ia)
	for b = b[iaHeaderLen:]; len(b) > 0; {
		if bits, isHint := shortHint(b); isHint && kind == dhcp6.IAPD {
			q.AddLease(dhcp6.Lease{Addr: netip.IPv6Unspecified(), Bits: bits})
			break
		}
		o, rest, ok := cut(b)
		if ok && (kind == dhcp6.IANA && o.Code == opt6.IAAddr || kind == dhcp6.IAPD && o.Code == opt6.IAPrefix) {
			var l dhcp6.Lease
			if l, ok = parseLease(o); ok {
				q.AddLease(l)
			}
		}
		if !ok {
			q.DropIA()
			return false
		}
		b = rest
	}
	return true
}

// shortHint returns the length in b, the end of an IA, if b is a length hint without its last four octets.
// dhclient 4.4 sends such a hint while it has no prefix, and would never get one if its IA were ignored
// (V6-011).
func shortHint(b []byte) (bits uint8, ok bool) {
	const header, lifetimes, missing = 4, 8, 4
	if len(b) != header+prefixLen-missing || binary.BigEndian.Uint16(b) != opt6.IAPrefix {
		return 0, false
	}
	bits = b[header+lifetimes]
	prefix := b[header+lifetimes+1:]
	return bits, binary.BigEndian.Uint16(b[2:]) == prefixLen && bits <= 128 && slices.Max(prefix) == 0
}

// parseLease reads an address or a prefix. Its sub-options are ignored, because a server does not use them.
func parseLease(o dhcp6.Option) (l dhcp6.Lease, ok bool) {
	b := o.Data
	if o.Code == opt6.IAAddr {
		if len(b) < addrLen {
			return l, false
		}
		return dhcp6.Lease{
			Addr: netip.AddrFrom16([16]byte(b)), Preferred: binary.BigEndian.Uint32(b[16:]),
			Valid: binary.BigEndian.Uint32(b[20:]),
		}, true
	}
	if len(b) < prefixLen || b[8] > 128 {
		return l, false
	}
	return dhcp6.Lease{
		Addr: netip.AddrFrom16([16]byte(b[9:])), Bits: b[8], Preferred: binary.BigEndian.Uint32(b),
		Valid: binary.BigEndian.Uint32(b[4:]),
	}, true
}

// fixedLen returns the required length of a fixed-length option that a server reads.
func fixedLen(code uint16) (n int, known bool) {
	switch code {
	case opt6.RapidCommit, opt6.ReconfAccept:
		return 0, true
	case opt6.Preference:
		return 1, true
	case opt6.Elapsed:
		return 2, true
	}
	return 0, false
}
