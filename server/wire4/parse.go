package wire4

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net/netip"

	"port67/server/answering"
	"port67/server/dhcp4"
)

// Why a datagram is no message that anybody could answer. Each means silence and a counter.
var (
	// ErrShort means that the datagram ends inside the fixed header of 236 octets (V4-003).
	ErrShort = errors.New("datagram shorter than the 236 octets of a BOOTP header")
	// ErrNotRequest means that op is not BOOTREQUEST: the message is meant for a client (V4-002).
	ErrNotRequest = errors.New("op is not BOOTREQUEST")
	// ErrHLen means a hardware address longer than the 16 octets that chaddr holds (V4-006).
	ErrHLen = errors.New("hardware address longer than 16 octets")
	// ErrOption means that option 53 is there but malformed or cut off: what the client wants is unknown,
	// and it must not be taken for BOOTP (V4-016).
	ErrOption = errors.New("option 53 malformed: the message type is unknown")
)

// optionsUsual is for how many options Parse makes room at once: more than most clients send.
const optionsUsual = 16

// Parse reads one BOOTP or DHCP message from b, the payload of a UDP datagram. It keeps no reference to b.
//
// It takes what real clients send: fewer than 300 octets, no End option, padding anywhere, octets after the
// End option, options in file and sname (RFC 2132 §9.3), options in several pieces (RFC 3396 §7), no magic
// cookie at all (BOOTP, RFC 951). An option that runs past the end of its field, and a known option of a
// length that it cannot have, are left out and counted in Broken. Option 52 is layout and is left out, too.
//
// Its errors are ErrShort, ErrNotRequest, ErrHLen and ErrOption; then there is no message.
func Parse(b []byte) (dhcp4.Query, error) { return parsed(b, bootRequest) }

// ParseReply is Parse for a BOOTREPLY, as another server sends it; ErrNotRequest is for everything else.
func ParseReply(b []byte) (dhcp4.Query, error) { return parsed(b, bootReply) }

func parsed(b []byte, op byte) (dhcp4.Query, error) {
	var q dhcp4.Query
	err := parse(&q, bytes.Clone(b), op)
	return q, err
}

// ParseInto is Parse without a copy: q is good for as long as b is not written to. The memory of what q was
// is used again.
func ParseInto(q *dhcp4.Query, b []byte) error { return parse(q, b, bootRequest) }

func parse(q *dhcp4.Query, b []byte, op byte) error {
	if err := parseHeader(q, b, op); err != nil {
		return err
	}
	if err := parseFields(q, b); err != nil {
		*q = dhcp4.Query{}
		return err
	}
	return nil
}

// parseFields reads sname, file and the options of a message that parseHeader has accepted.
func parseFields(q *dhcp4.Query, b []byte) error {
	sname, file, vend := b[snameAt:fileAt], b[fileAt:vendAt], b[vendAt:]

	overload := uint8(0)
	if rest, ok := bytes.CutPrefix(vend, []byte(magicCookie)); ok {
		q.Cookie = true
		q.Options.Grow(optionsUsual)
		var err error
		if overload, err = parseOptions(q, rest, file, sname); err != nil {
			return err
		}
	}
	if !q.Cookie {
		q.Vend = bytes.TrimRight(vend[:min(len(vend), vendLen)], "\x00") // BP-007, BP-008
	}
	if overload&overloadFile == 0 {
		q.File = untilNUL(file)
	}
	if overload&overloadSName == 0 {
		q.SName = untilNUL(sname)
	}
	return nil
}

// parseHeader empties q, checks the fixed header of b, and reads it except for sname and file.
func parseHeader(q *dhcp4.Query, b []byte, op byte) error {
	options := q.Options
	options.Clear()
	*q = dhcp4.Query{Options: options}
	switch {
	case len(b) < headerLen:
		return ErrShort
	case b[opAt] != op:
		return ErrNotRequest
	case b[hLenAt] > 16:
		return ErrHLen
	}
	q.Size = len(b)
	q.HType, q.HLen, q.Hops = b[hTypeAt], b[hLenAt], b[hopsAt]
	q.XID = binary.BigEndian.Uint32(b[xidAt:])
	q.Secs = binary.BigEndian.Uint16(b[secsAt:])
	q.Flags = binary.BigEndian.Uint16(b[flagsAt:])
	q.CIAddr = netip.AddrFrom4([4]byte(b[ciAddrAt:]))
	q.YIAddr = netip.AddrFrom4([4]byte(b[yiAddrAt:]))
	q.SIAddr = netip.AddrFrom4([4]byte(b[siAddrAt:]))
	q.GIAddr = netip.AddrFrom4([4]byte(b[giAddrAt:]))
	q.CHAddr = [16]byte(b[chAddrAt:])
	return nil
}

// parseOptions reads the options of a message: those of the options field, then those of file and sname as
// far as option 52 says that they stand there, in this order (RFC 3396 §5). It returns what option 52 says.
func parseOptions(q *dhcp4.Query, options, file, sname []byte) (overload uint8, err error) {
	s := scan{q: q}
	s.field(options, true)
	overload = s.overload
	if overload&overloadFile != 0 {
		s.field(file, false)
	}
	if overload&overloadSName != 0 {
		s.field(sname, false)
	}
	for _, o := range q.Options.All() {
		if n, known := fixedLen(o.Code); known && len(o.Data) != n {
			s.misshapen = append(s.misshapen, o.Code)
		}
	}
	for _, code := range s.misshapen {
		q.Options.Remove(code)
		q.Broken++
	}
	kind, ok := q.Options.Get(optMessageType)
	switch {
	case ok && len(kind) == 1 && kind[0] != 0:
		q.Type = dhcp4.MessageType(kind[0])
	case ok || s.typeCutOff:
		return overload, ErrOption
	}
	return overload, nil
}

// scan is the reading of a message's option fields.
type scan struct {
	q          *dhcp4.Query
	overload   uint8
	typeCutOff bool
	misshapen  []uint8
}

// field reads the options of one field up to its End option. Only the options field itself, the first, may
// say with option 52 where further options stand.
func (s *scan) field(b []byte, first bool) {
	for len(b) > 0 {
		code := b[0]
		if code == optPad {
			b = b[1:]
			continue
		}
		if code == optEnd {
			return
		}
		if len(b) < 2 || int(b[1]) > len(b)-2 {
			s.q.Broken++
			s.typeCutOff = s.typeCutOff || code == optMessageType
			return
		}
		n := 2 + int(b[1])
		data := b[2:n:n]
		b = b[n:]
		switch {
		case code != optOverload:
			s.q.Options.Append(code, data)
		case first && s.overload == 0 && len(data) == 1 && data[0] >= 1 && data[0] <= 3:
			s.overload = data[0]
		default:
			s.q.Broken++
		}
	}
}

// fixedLen returns the length that the value of an option must have, for the options that a server reads and
// whose length is fixed. Option 53 is not among them: a message without its type cannot be read at all.
func fixedLen(code uint8) (n int, known bool) {
	switch code {
	case optRequestedAddr, optLeaseTime, optServerID, optRenewal, optRebinding, optSubnetSelect:
		return 4, true
	case optMaxSize:
		return 2, true
	case optAutoConfigure:
		return 1, true
	case optRapidCommit:
		return 0, true
	}
	return 0, false
}

// untilNUL returns the part of b before its first NUL, and nil if that is empty.
func untilNUL(b []byte) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		b = b[:i]
	}
	if len(b) == 0 {
		return nil
	}
	return b[:len(b):len(b)]
}

// Peek returns the kind and the purpose of the datagram b, looking no further than it must. It returns type 0
// for whatever has none in its options field. It is for those who must choose what to drop before they can
// afford to Parse.
func Peek(b []byte) (answering.Kind, answering.Purpose) {
	if len(b) < headerLen {
		return answering.Kind{}, answering.Other
	}
	for code, data := range plainOptions(b) {
		if code == optMessageType && len(data) == 1 {
			t := dhcp4.MessageType(data[0])
			return t.Kind(), t.Purpose(bound(b))
		}
	}
	return answering.Kind{}, answering.Other
}
