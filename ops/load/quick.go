package load

import (
	"bytes"
	"encoding/binary"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// fastCodec is a fast path for encoding and parsing. The library takes several times as long per message as
// all other work of a client, and the servers often run on the same machine. So the library encodes only the
// first message of each form, and the codec changes the values in copies of it. It parses answers itself once
// the library has given the same result for an answer with the same layout.
type fastCodec struct {
	written map[form]template
	read    map[uint64]bool // whether the result of plain is reliable, by layout
}

func newFastCodec() *fastCodec {
	return &fastCodec{written: map[form]template{}, read: map[uint64]bool{}}
}

// form describes messages that differ only in values of the same length.
type form struct {
	kind                       dhcpv4.MessageType
	giaddr                     netip.Addr
	circuit, identifier        int // lengths
	requested, server, hearsBC bool
}

// template is a template message, with the offsets of its variable values. An offset of 0 means that the value
// is absent.
type template struct {
	octets                                 []byte
	requested, server, identifier, circuit int
}

// encode returns the same octets as r.encode.
func (q *fastCodec) encode(r *request, giaddr netip.Addr, circuit string) []byte {
	if len(r.params) > 0 || r.hostname != "" || r.vendor != "" {
		return r.encode(giaddr, circuit)
	}
	f := form{
		r.kind, giaddr, len(circuit), len(r.identifier), r.requested.IsValid(), r.server.IsValid(), r.broadcast,
	}
	s, known := q.written[f]
	if !known {
		s.octets = r.encode(giaddr, circuit)
		walk(s.octets[optionsAt:], func(code uint8, at int, _ []byte) {
			switch at += optionsAt; code {
			case 50:
				s.requested = at
			case 54:
				s.server = at
			case 61:
				s.identifier = at
			case 82:
				s.circuit = at + 2 // after the code and length of the sub-option
			}
		})
		q.written[f] = s
	}
	b := bytes.Clone(s.octets)
	binary.BigEndian.PutUint32(b[xidAt:], r.xid)
	binary.BigEndian.PutUint16(b[secsAt:], r.secs)
	put(b, ciaddrAt, r.ciaddr)
	copy(b[chaddrAt:], r.hw[:])
	put(b, s.requested, r.requested)
	put(b, s.server, r.server)
	copy(b[s.identifier:], r.identifier)
	if s.circuit > 0 {
		copy(b[s.circuit:], circuit)
	}
	return b
}

// put writes an address at an offset, unless the offset is 0. An invalid address is written as 0.0.0.0.
func put(b []byte, at int, a netip.Addr) {
	if at == 0 {
		return
	}
	var octets [4]byte
	if a.IsValid() {
		octets = a.As4()
	}
	copy(b[at:], octets[:])
}

// decode is like the function decode, but omits the fields that only a Probe needs.
func (q *fastCodec) decode(b []byte) (reply, bool) {
	r, layout, ok := plain(b)
	if ok && q.read[layout] {
		return reply{replyFields: r}, true
	}
	whole, fine := decode(b)
	if _, seen := q.read[layout]; ok && !seen {
		q.read[layout] = fine && whole.replyFields == r
	}
	return whole, fine
}

// plain parses an ordinary answer. layout is an FNV-1a hash of the codes and lengths of its options.
func plain(b []byte) (r replyFields, layout uint64, ok bool) {
	if len(b) < optionsAt || b[0] != 2 || b[1] != 1 || b[2] != 6 || [4]byte(b[vendAt:]) != [4]byte{99, 130, 83, 99} {
		return r, 0, false
	}
	r.xid, r.hw = binary.BigEndian.Uint32(b[xidAt:]), [6]byte(b[chaddrAt:])
	r.yiaddr = netip.AddrFrom4([4]byte(b[yiaddrAt:]))
	layout, ok = 14695981039346656037, true
	whole := walk(b[optionsAt:], func(code uint8, _ int, v []byte) {
		layout = (layout ^ uint64(code)) * 1099511628211
		layout = (layout ^ uint64(len(v))) * 1099511628211
		switch {
		case code == 52 || code == 56:
			ok = false // The library handles overloaded fields and error messages.
		case code == 53 && len(v) == 1:
			r.kind = dhcpv4.MessageType(v[0])
		case len(v) != 4:
		case code == 51:
			r.lease, r.hasLease = binary.BigEndian.Uint32(v), true
		case code == 54:
			r.server = netip.AddrFrom4([4]byte(v))
		case code == 58:
			r.t1 = binary.BigEndian.Uint32(v)
		case code == 59:
			r.t2 = binary.BigEndian.Uint32(v)
		}
	})
	return r, layout, ok && whole && r.kind != 0
}

// walk calls each for the options up to End, and reports whether there was an End option.
func walk(b []byte, each func(code uint8, at int, value []byte)) bool {
	for at := 0; at < len(b); {
		switch code := b[at]; {
		case code == 0:
			at++
		case code == 255:
			return true
		case at+2 > len(b) || at+2+int(b[at+1]) > len(b):
			return false
		default:
			end := at + 2 + int(b[at+1])
			each(code, at+2, b[at+2:end])
			at = end
		}
	}
	return false
}
