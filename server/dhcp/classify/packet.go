package classify

import (
	"errors"
	"net/netip"
	"reflect"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"port67/storage/option/opt4"
)

// The types of pkt and relay in expressions.
var (
	packetType = types.NewObjectType("port67.Packet")
	relayType  = types.NewObjectType("port67.Relay")
)

// ResolveName implements cel.Activation. The only variables are pkt, relay and pkt6.
func (e *evaluation) ResolveName(name string) (any, bool) {
	switch name {
	case "pkt":
		return packetValue{evaluation: e}, true
	case "relay":
		return relayValue{evaluation: e}, true
	case "pkt6":
		return packet6Value{evaluation: e}, true
	}
	return nil, false
}

// packetValue is the value of pkt, and relayValue the value of relay.
type (
	packetValue struct {
		noNative
		*evaluation
	}
	relayValue struct {
		noNative
		*evaluation
	}
)

// noNative is embedded in values that support fields and functions but no conversion.
type noNative struct{}

var errNoNative = errors.New("pkt, pkt6 and relay agents cannot be used as values: use one of their fields " +
	"or functions")

// ConvertToNative and the methods below implement ref.Val.
func (noNative) ConvertToNative(reflect.Type) (any, error) { return nil, errNoNative }
func (noNative) ConvertToType(ref.Type) ref.Val            { return types.WrapErr(errNoNative) }
func (v packetValue) Equal(other ref.Val) ref.Val          { return types.Bool(ref.Val(v) == other) }
func (v relayValue) Equal(other ref.Val) ref.Val           { return types.Bool(ref.Val(v) == other) }
func (packetValue) Type() ref.Type                         { return packetType }
func (relayValue) Type() ref.Type                          { return relayType }
func (v packetValue) Value() any                           { return v.packet }
func (v relayValue) Value() any                            { return v.packet }

// fields extends the library's type provider with the types of messages and relay agents.
type fields struct{ types.Provider }

// FindStructType looks up our types first, and then the library's.
func (f fields) FindStructType(name string) (*types.Type, bool) {
	for _, t := range []*types.Type{packetType, relayType, packet6Type, relay6Type} {
		if t.TypeName() == name {
			return types.NewTypeTypeWithParam(t), true
		}
	}
	return f.Provider.FindStructType(name)
}

// FindStructFieldType returns a field of a message or a relay agent.
func (f fields) FindStructFieldType(name, field string) (*types.FieldType, bool) {
	var kind *types.Type
	var of func(any) ref.Val
	switch name {
	case packetType.TypeName():
		found := packetFieldOf(field)
		kind, of = found.kind, func(p any) ref.Val { return found.of(p.(*Packet)) }
	case relayType.TypeName():
		found := relayFieldOf(field)
		kind, of = found.kind, func(p any) ref.Val { return found.of(p.(*Packet)) }
	case packet6Type.TypeName():
		found := packet6FieldOf(field)
		kind, of = found.kind, found.of
	case relay6Type.TypeName():
		found := relay6FieldOf(field)
		kind, of = found.kind, found.of
	default:
		return f.Provider.FindStructFieldType(name, field)
	}
	if kind == nil {
		return nil, false
	}
	return &types.FieldType{
		Type:    kind,
		IsSet:   func(any) bool { return true },
		GetFrom: func(p any) (any, error) { return of(p), nil },
	}, true
}

// packetField is a field with its type.
type packetField struct {
	kind *types.Type
	of   func(*Packet) ref.Val
}

// packetFieldOf returns the named field of pkt, or the zero packetField if there is none.
func packetFieldOf(name string) packetField {
	text := func(of func(*Packet) string) packetField {
		return packetField{types.StringType, func(p *Packet) ref.Val { return types.String(of(p)) }}
	}
	number := func(of func(*Packet) uint32) packetField {
		return packetField{types.IntType, func(p *Packet) ref.Val { return types.Int(of(p)) }}
	}
	switch name {
	case "hardware":
		return text(func(p *Packet) string { return hexOf(p.hardware(), ":") })
	case "chaddr":
		return packetField{types.BytesType, func(p *Packet) ref.Val { return types.Bytes(p.CHAddr) }}
	case "file":
		return packetField{types.BytesType, func(p *Packet) ref.Val { return types.Bytes(p.File) }}
	case "sname":
		return packetField{types.BytesType, func(p *Packet) ref.Val { return types.Bytes(p.SName) }}
	case "htype":
		return number(func(p *Packet) uint32 { return uint32(p.HType) })
	case "hlen":
		return number(func(p *Packet) uint32 { return uint32(p.HLen) })
	case "hops":
		return number(func(p *Packet) uint32 { return uint32(p.Hops) })
	case "secs":
		return number(func(p *Packet) uint32 { return uint32(p.Secs) })
	case "flags":
		return number(func(p *Packet) uint32 { return uint32(p.Flags) })
	case "xid":
		return number(func(p *Packet) uint32 { return p.XID })
	case "ciaddr":
		return text(func(p *Packet) string { return addressOf(p.CIAddr) })
	case "giaddr":
		return text(func(p *Packet) string { return addressOf(p.GIAddr) })
	case "src":
		return text(func(p *Packet) string { return addressOf(p.Source) })
	case "dst":
		return text(func(p *Packet) string { return addressOf(p.Target) })
	case "type":
		return text(func(p *Packet) string { return p.Type })
	case "interface":
		return text(func(p *Packet) string { return p.Interface })
	case "relayed":
		return packetField{types.BoolType, func(p *Packet) ref.Val { return types.Bool(p.Relayed) }}
	}
	return packetField{}
}

// relayFieldOf returns the named field of relay. The fields are the sub-options of option 82 under their
// registry names, with underscores (RFC 3046, RFC 3256, RFC 3527, RFC 3993, RFC 4014, RFC 4243, RFC 5010,
// RFC 5107, RFC 6607, RFC 6925, RFC 7839).
func relayFieldOf(name string) packetField {
	codes := map[string]uint8{
		"circuit_id": 1, "remote_id": 2, "docsis_device_class": 4, "link_selection": 5, "subscriber_id": 6,
		"radius": 7, "vendor_specific": 9, "flags": 10, "server_identifier_override": 11, "relay_id": 12,
		"access_technology": 13, "access_network_name": 14, "access_point_name": 15, "access_point_bssid": 16,
		"operator_id": 17, "operator_realm": 18, "virtual_subnet_selection": 151,
	}
	code, ok := codes[name]
	if !ok {
		return packetField{}
	}
	return packetField{types.BytesType, func(p *Packet) ref.Val {
		b, _ := p.sub(opt4.RelayInfo, code)
		return types.Bytes(b)
	}}
}

// addressOf formats an address for expressions.
func addressOf(a netip.Addr) string {
	if !a.IsValid() {
		return "0.0.0.0"
	}
	return a.Unmap().WithZone("").String()
}

// Parent implements cel.Activation. An evaluation has no parent.
func (e *evaluation) Parent() cel.Activation { return nil }
