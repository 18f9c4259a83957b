package classify

import (
	"encoding/binary"
	"iter"
	"net/netip"
	"slices"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"port67/storage/option"
	"port67/storage/option/opt6"
	"port67/storage/option6"
)

// Packet6 holds the parts that only DHCPv6 messages have.
type Packet6 struct {
	Options6
	DUID                []byte
	Addresses, Prefixes []uint32 // the IAIDs of IA_NA and of IA_PD
	Relays              []Relay6 // starting with the relay agent nearest to this server
}

// Relay6 holds the header and options that a relay agent has wrapped around a client's message. The zero
// Relay6 means no relay agent.
type Relay6 struct {
	Options6
	Hops       uint8
	Link, Peer netip.Addr
}

// Options6 iterates over the options of a message or relay agent in order. nil means no options.
type Options6 iter.Seq2[uint16, []byte]

// get returns the value of the first option with that code, and whether there is one.
func (o Options6) get(code uint16) ([]byte, bool) {
	if o != nil {
		for c, b := range o {
			if c == code {
				return b, true
			}
		}
	}
	return nil, false
}

// option returns the value of an option with its type from the registry, or null if it is absent. Options
// with sub-options or named fields, and malformed values, are returned as octets.
func (o Options6) option(def option6.Def) ref.Val {
	var all [][]byte
	if o != nil {
		for c, b := range o {
			if c == def.Code {
				all = append(all, b)
			}
		}
	}
	if len(all) == 0 {
		return types.NullValue
	}
	if def.Code == opt6.UserClass { // A string or a list, as in DHCPv4.
		var list []string
		for one, rest := first16(all[0]); one != nil; one, rest = first16(rest) {
			list = append(list, textOf(one))
		}
		if len(list) == 1 {
			return types.String(list[0])
		}
		return types.NewStringList(types.DefaultTypeAdapter, list)
	}
	fields := def.Type.Fields
	if len(fields) != 1 || len(all) > 1 {
		return types.Bytes(all[0])
	}
	switch {
	case fields[0].Kind == option.Text:
		return types.String(textOf(trimNUL(all[0])))
	case fields[0].Kind == option.Hex:
		return types.Bytes(all[0])
	case fields[0].Kind == option.Empty:
		return types.True
	}
	v, whole := def.Value(all)
	if !whole {
		return types.Bytes(all[0])
	}
	return valueOf(v, fields, all[0])
}

// sub6 returns the first sub-option with the given code. Sub-options have a two-octet code and a two-octet
// length.
func sub6(data []byte, code uint16) ([]byte, bool) {
	for len(data) >= 4 {
		end := 4 + int(binary.BigEndian.Uint16(data[2:]))
		if end > len(data) {
			break
		}
		if binary.BigEndian.Uint16(data) == code {
			return data[4:end], true
		}
		data = data[end:]
	}
	return nil, false
}

// of returns the data that follows the enterprise number in the option with the given code and enterprise
// (RFC 9915 §21.16, §21.17).
func (o Options6) of(code uint16, enterprise uint32) ([]byte, bool) {
	if o != nil {
		for c, b := range o {
			if c == code && len(b) >= 4 && binary.BigEndian.Uint32(b) == enterprise {
				return b[4:], true
			}
		}
	}
	return nil, false
}

// first16 splits a list of values with two-octet length prefixes into the first value and the rest.
func first16(b []byte) (one, rest []byte) {
	if len(b) < 2 || len(b) < 2+int(binary.BigEndian.Uint16(b)) {
		return nil, nil
	}
	end := 2 + int(binary.BigEndian.Uint16(b))
	return b[2:end:end], b[end:]
}

// relay returns relay agent n in Kea's numbering: 0 is nearest to this server, and -1 is nearest to the
// client. It returns the zero Relay6 if there is no such agent.
func (p *Packet6) relay(n int64) *Relay6 {
	if n < 0 {
		n += int64(len(p.Relays))
	}
	if n < 0 || n >= int64(len(p.Relays)) {
		return &Relay6{}
	}
	return &p.Relays[n]
}

// six returns the DHCPv6-only parts of the message, which are empty for DHCPv4.
func (e *evaluation) six() *Packet6 {
	if e.packet6 == nil {
		e.packet6 = &Packet6{}
		if e.packet.IPv6 != nil {
			e.packet6 = e.packet.IPv6()
		}
	}
	return e.packet6
}

// numbers converts a list of IAIDs into a CEL list.
func numbers(ids []uint32) ref.Val {
	items := make([]ref.Val, 0, len(ids))
	for _, id := range ids {
		items = append(items, types.Int(id))
	}
	return types.NewRefValList(types.DefaultTypeAdapter, slices.Clip(items))
}
