package server

import (
	"encoding/binary"

	"port67/server/dhcp"
	"port67/server/dhcp/classify"
	"port67/server/dhcp6"
	"port67/storage/config"
	"port67/storage/option/opt6"
)

// Of6 implements dhcp6.Classes.
func (s *classSet) Of6(q *dhcp6.Query, in *dhcp.Ingress, hardware, relayInfo string, known bool,
) ([]string, []error) {
	return s.set.Of(&classify.Packet{
		Type: q.Type.Word(), HType: 1, HLen: uint8(len(hardware)), XID: q.XID, Source: in.Src.Addr(),
		Target: in.Dst, CHAddr: []byte(hardware), Interface: in.Interface, Relayed: len(q.Relays) > 0,
		RelayInfo: []byte(relayInfo), Options: dhcp4Adapter{q}, Now: config.Moment(s.clock.Now().Unix()),
		IPv6: func() *classify.Packet6 { return packet6(q) },
	}, known)
}

// dhcp4Adapter presents a DHCPv6 client's firmware, operating system and host name as the equivalent DHCPv4
// options, so that one class works for both protocols.
type dhcp4Adapter struct{ *dhcp6.Query }

// Get implements classify.Options.
func (q dhcp4Adapter) Get(code uint8) ([]byte, bool) {
	var data []byte
	switch code {
	case 12:
		data = []byte(q.Hostname())
	case 60:
		if b, _ := q.Option(opt6.VendorClass); len(b) > 4 { // skip the enterprise number
			data, _ = cutItem(b[4:])
		}
	case 77:
		b, _ := q.Option(opt6.UserClass)
		data = userClasses(b)
	case 93:
		data, _ = q.Option(opt6.Architecture)
	}
	return data, len(data) > 0
}

// userClasses converts the user classes of option 15 to their DHCPv4 form: a single class as it is, or
// several classes, each prefixed with a length octet (RFC 3004 §4).
func userClasses(b []byte) []byte {
	first, rest := cutItem(b)
	if len(rest) == 0 {
		return first
	}
	var out []byte
	for one, rest := cutItem(b); one != nil; one, rest = cutItem(rest) {
		if len(one) > 0 && len(one) <= 255 {
			out = append(append(out, byte(len(one))), one...)
		}
	}
	return out
}

// cutItem splits the first item off a list with two-octet length prefixes. It returns nil if there is no
// item.
func cutItem(b []byte) (item, rest []byte) {
	if len(b) < 2 || len(b) < 2+int(binary.BigEndian.Uint16(b)) {
		return nil, nil
	}
	end := 2 + int(binary.BigEndian.Uint16(b))
	return b[2:end:end], b[end:]
}

// packet6 returns the DHCPv6-specific parts of q that class expressions can read.
func packet6(q *dhcp6.Query) *classify.Packet6 {
	p := &classify.Packet6{DUID: q.ClientID, Options6: func(yield func(uint16, []byte) bool) {
		if q.ClientID != nil && !yield(opt6.ClientID, q.ClientID) ||
			q.ServerID != nil && !yield(opt6.ServerID, q.ServerID) {
			return
		}
		for i := range q.IAs {
			if !yield(uint16(q.IAs[i].Kind), q.IAs[i].Data) {
				return
			}
		}
		optionsOf(q.Options)(yield)
	}}
	for i := range q.IAs {
		if ia := &q.IAs[i]; ia.Kind == dhcp6.IAPD {
			p.Prefixes = append(p.Prefixes, ia.IAID)
		} else {
			p.Addresses = append(p.Addresses, ia.IAID)
		}
	}
	for i := range q.Relays {
		r := &q.Relays[i]
		p.Relays = append(p.Relays, classify.Relay6{
			Options6: optionsOf(r.Options), Hops: r.Hops, Link: r.Link, Peer: r.Peer,
		})
	}
	return p
}

func optionsOf(list []dhcp6.Option) classify.Options6 {
	return func(yield func(uint16, []byte) bool) {
		for _, o := range list {
			if !yield(o.Code, o.Data) {
				return
			}
		}
	}
}
