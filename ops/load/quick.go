package load

import (
	"bytes"
	"encoding/binary"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// The library takes several times as long for a message as all that a client does otherwise, and the machine
// that plays the clients often has the servers, too. So quick has the library write the first message of each
// form and changes the values in copies of it; and it reads answers by itself once the library has read one of the
// same form alike.
type quick struct {
	written map[form]stamp
	read    map[uint64]bool // by layout: whether plain may be believed
}

func newQuick() *quick { return &quick{written: map[form]stamp{}, read: map[uint64]bool{}} }

// form is what messages have in common that differ in values of one length.
type form struct {
	kind                       dhcpv4.MessageType
	giaddr                     netip.Addr
	circuit, identifier        int // lengths
	requested, server, hearsBC bool
}

// stamp is a message and the places of the values in it that differ; 0: it has none.
type stamp struct {
	octets                                 []byte
	requested, server, identifier, circuit int
}

// encode returns what r.encode returns.
func (q *quick) encode(r *request, giaddr netip.Addr, circuit string) []byte {
	if len(r.params) > 0 || r.hostname != "" {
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
				s.circuit = at + 2 // behind code and length of the sub-option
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

// put writes an address at a place; an invalid one is 0.0.0.0, and place 0 is none.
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

// decode returns what decode returns, without what only a Probe looks at.
func (q *quick) decode(b []byte) (reply, bool) {
	r, layout, ok := plain(b)
	if ok && q.read[layout] {
		return reply{told: r}, true
	}
	whole, fine := decode(b)
	if _, seen := q.read[layout]; ok && !seen {
		q.read[layout] = fine && whole.told == r
	}
	return whole, fine
}

// plain reads an answer that has nothing out of the ordinary. Its layout is a hash of the codes and lengths of its
// options: FNV-1a.
func plain(b []byte) (r told, layout uint64, ok bool) {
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
			ok = false // Options stand elsewhere; somebody wants to know why.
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

// walk goes through options up to their End, and says whether there was one.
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
