package wire4

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net/netip"

	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/storage/option/opt4"
)

// Errors for datagrams that cannot be answered. Such a datagram is dropped and counted.
var (
	// ErrShort means that the datagram ends inside the fixed header of 236 octets (V4-003).
	ErrShort = errors.New("datagram shorter than the 236 octets of a BOOTP header")
	// ErrNotRequest means that op is not BOOTREQUEST: the message is meant for a client (V4-002).
	ErrNotRequest = errors.New("op is not BOOTREQUEST")
	// ErrHLen means that the hardware address is longer than the 16 octets of chaddr (V4-006).
	ErrHLen = errors.New("hardware address longer than 16 octets")
	// ErrOption means that option 53 is malformed or truncated. The message type is unknown, and the message
	// must not be treated as BOOTP (V4-016).
	ErrOption = errors.New("option 53 malformed: the message type is unknown")
)

// optionsUsual is the number of options for which Parse preallocates memory. Most clients send fewer.
const optionsUsual = 16

// Parse reads one BOOTP or DHCP message from b, the payload of a UDP datagram. It keeps no reference to b.
//
// It accepts what real clients send: fewer than 300 octets, no End option, padding anywhere, octets after the
// End option, options in file and sname (RFC 2132 §9.3), split options (RFC 3396 §7), and no magic cookie at
// all (BOOTP, RFC 951). An option that runs past the end of its field, or a known option with an invalid
// length, is omitted and counted in Broken. Option 52 only describes the layout, so it is omitted too.
//
// The errors are ErrShort, ErrNotRequest, ErrHLen and ErrOption. After an error the Query is empty.
func Parse(b []byte) (dhcp4.Query, error) { return parsed(b, bootRequest) }

// ParseReply is like Parse, for a BOOTREPLY from another server. It returns ErrNotRequest for any other op.
func ParseReply(b []byte) (dhcp4.Query, error) { return parsed(b, bootReply) }

func parsed(b []byte, op byte) (dhcp4.Query, error) {
	var q dhcp4.Query
	err := parse(&q, bytes.Clone(b), op)
	return q, err
}

// ParseInto is like Parse, but does not copy b, so q is valid only while b is unchanged. It reuses the memory
// of q.
func ParseInto(q *dhcp4.Query, b []byte) error { return parse(q, b, bootRequest) }

// ParseReplyInto is like ParseInto, for a BOOTREPLY.
func ParseReplyInto(q *dhcp4.Query, b []byte) error { return parse(q, b, bootReply) }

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

// parseOptions reads the options field, and then file and sname if option 52 marks them as overloaded
// (RFC 3396 §5). It returns the value of option 52.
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
	kind, ok := q.Options.Get(opt4.MessageType)
	switch {
	case ok && len(kind) == 1 && kind[0] != 0:
		q.Type = dhcp4.MessageType(kind[0])
	case ok || s.typeCutOff:
		return overload, ErrOption
	}
	return overload, nil
}

// scan holds the state of parsing a message's option fields.
type scan struct {
	q          *dhcp4.Query
	overload   uint8
	typeCutOff bool
	misshapen  []uint8
}

// field reads the options of one field up to its End option. Option 52 is valid only in the first field, the
// options field itself.
func (s *scan) field(b []byte, first bool) {
	for len(b) > 0 {
		code := b[0]
		if code == opt4.Pad {
			b = b[1:]
			continue
		}
		if code == opt4.End {
			return
		}
		if len(b) < 2 || int(b[1]) > len(b)-2 {
			s.q.Broken++
			s.typeCutOff = s.typeCutOff || code == opt4.MessageType
			return
		}
		n := 2 + int(b[1])
		data := b[2:n:n]
		b = b[n:]
		switch {
		case code != opt4.Overload:
			s.q.Options.Append(code, data)
		case first && s.overload == 0 && len(data) == 1 && data[0] >= 1 && data[0] <= 3:
			s.overload = data[0]
		default:
			s.q.Broken++
		}
	}
}

// fixedLen returns the required length of a fixed-length option that a server reads. Option 53 is not
// included, because a malformed type invalidates the whole message.
func fixedLen(code uint8) (n int, known bool) {
	switch code {
	case opt4.RequestedAddress, opt4.LeaseTime, opt4.ServerID, opt4.T1, opt4.T2, opt4.SubnetSelection:
		return 4, true
	case opt4.MaxSize:
		return 2, true
	case opt4.AutoConfigure:
		return 1, true
	case opt4.RapidCommit:
		return 0, true
	}
	return 0, false
}

// untilNUL returns the part of b before its first NUL, or nil if that part is empty.
func untilNUL(b []byte) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		b = b[:i]
	}
	if len(b) == 0 {
		return nil
	}
	return b[:len(b):len(b)]
}

// Peek returns the kind and purpose of the datagram b, reading as little as possible. The type is 0 if the
// options field has none. Peek lets callers choose what to drop before they pay for Parse.
func Peek(b []byte) (dhcp.Kind, dhcp.Purpose) {
	if len(b) < headerLen {
		return dhcp.Kind{}, dhcp.Other
	}
	for code, data := range plainOptions(b) {
		if code == opt4.MessageType && len(data) == 1 {
			t := dhcp4.MessageType(data[0])
			return t.Kind(), t.Purpose(bound(b))
		}
	}
	return dhcp.Kind{}, dhcp.Other
}
