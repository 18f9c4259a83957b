package classify

import (
	"encoding/binary"
	"net/netip"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"port67/storage/option/opt6"
	"port67/storage/option6"
)

// The types of pkt6 and of a DHCPv6 relay agent in expressions.
var (
	packet6Type = types.NewObjectType("port67.Packet6")
	relay6Type  = types.NewObjectType("port67.Relay6")
)

// packet6Value is the value of pkt6, and relay6Value the value of pkt6.relay(N).
type (
	packet6Value struct {
		noNative
		*evaluation
	}
	relay6Value struct {
		noNative
		of *Relay6
		e  *evaluation
	}
)

// Equal and the methods below implement ref.Val.
func (v packet6Value) Equal(other ref.Val) ref.Val { return types.Bool(ref.Val(v) == other) }
func (v relay6Value) Equal(other ref.Val) ref.Val  { return types.Bool(ref.Val(v) == other) }
func (packet6Value) Type() ref.Type                { return packet6Type }
func (relay6Value) Type() ref.Type                 { return relay6Type }
func (v packet6Value) Value() any                  { return v.six() }
func (v relay6Value) Value() any                   { return v.of }

// with returns the options of pkt6 or of a relay agent, and the evaluation to which the value belongs.
func with(v ref.Val) (Options6, *evaluation) {
	if r, ok := v.(relay6Value); ok {
		return r.of.Options6, r.e
	}
	e := v.(packet6Value).evaluation
	return e.six().Options6, e
}

// packet6FieldOf returns the named field of pkt6, or the zero field6 if there is none.
func packet6FieldOf(name string) field6 {
	list := cel.ListType(cel.IntType)
	switch name {
	case "duid":
		return field6{cel.BytesType, func(v any) ref.Val { return types.Bytes(v.(*Packet6).DUID) }}
	case "ia_na":
		return field6{list, func(v any) ref.Val { return numbers(v.(*Packet6).Addresses) }}
	case "ia_pd":
		return field6{list, func(v any) ref.Val { return numbers(v.(*Packet6).Prefixes) }}
	}
	return field6{}
}

// relay6FieldOf returns the named field of a relay agent, or the zero field6 if there is none.
func relay6FieldOf(name string) field6 {
	octets := func(code uint16, skip int) field6 {
		return field6{cel.BytesType, func(v any) ref.Val {
			b, _ := v.(*Relay6).get(code)
			return types.Bytes(b[min(skip, len(b)):])
		}}
	}
	address := func(of func(*Relay6) netip.Addr) field6 {
		return field6{cel.StringType, func(v any) ref.Val {
			if a := of(v.(*Relay6)); a.IsValid() {
				return types.String(a.String())
			}
			return types.String("")
		}}
	}
	switch name {
	case "link":
		return address(func(r *Relay6) netip.Addr { return r.Link })
	case "peer":
		return address(func(r *Relay6) netip.Addr { return r.Peer })
	case "hops":
		return field6{cel.IntType, func(v any) ref.Val { return types.Int(v.(*Relay6).Hops) }}
	case "interface_id":
		return octets(opt6.InterfaceID, 0)
	case "remote_id":
		return octets(opt6.RemoteID, 4) // after the enterprise number
	case "enterprise":
		return field6{cel.IntType, func(v any) ref.Val {
			if b, _ := v.(*Relay6).get(opt6.RemoteID); len(b) >= 4 {
				return types.Int(binary.BigEndian.Uint32(b))
			}
			return types.Int(0)
		}}
	case "subscriber_id":
		return octets(opt6.SubscriberID, 0)
	case "relay_id":
		return octets(opt6.RelayID, 0)
	case "hardware":
		return field6{cel.StringType, func(v any) ref.Val {
			b, _ := v.(*Relay6).get(opt6.LinkLayer)
			return types.String(hexOf(b[min(2, len(b)):], ":")) // after the hardware type
		}}
	}
	return field6{}
}

// field6 is a field with its type.
type field6 struct {
	kind *types.Type
	of   func(any) ref.Val
}

// packet6Functions declares the functions of pkt6 and of its relay agents.
func packet6Functions() []cel.EnvOption {
	return []cel.EnvOption{
		cel.Variable("pkt6", packet6Type),
		cel.Function("relay", cel.MemberOverload("pkt6_relay", []*cel.Type{packet6Type, cel.IntType}, relay6Type,
			cel.BinaryBinding(func(p, n ref.Val) ref.Val {
				e := p.(packet6Value).evaluation
				return relay6Value{of: e.six().relay(int64(n.(types.Int))), e: e}
			}))),
		ofOption6("option", cel.DynType, func(v ref.Val, def option6.Def) ref.Val {
			options, e := with(v)
			value := options.option(def)
			e.absent = e.absent || value == types.NullValue
			return value
		}),
		ofOption6("raw", cel.BytesType, func(v ref.Val, def option6.Def) ref.Val {
			options, _ := with(v)
			b, _ := options.get(def.Code)
			return types.Bytes(b)
		}),
		ofOption6("has", cel.BoolType, func(v ref.Val, def option6.Def) ref.Val {
			options, _ := with(v)
			_, ok := options.get(def.Code)
			return types.Bool(ok)
		}),
		inOption6("has", cel.BoolType, func(v ref.Val, def option6.Def, enterprise ref.Val) ref.Val {
			_, ok := ofEnterprise(v, def.Code, enterprise)
			return types.Bool(ok)
		}),
		inOption6("sub", cel.BytesType, func(v ref.Val, def option6.Def, code ref.Val) ref.Val {
			options, _ := with(v)
			b, _ := options.get(def.Code)
			return subOf(b[min(inFront(def.Code), len(b)):], code)
		}),
		vendor6Function(),
		cel.Function("vendor_class",
			cel.MemberOverload("pkt6_vendor_class", []*cel.Type{packet6Type, cel.IntType}, cel.BytesType,
				cel.BinaryBinding(func(v, enterprise ref.Val) ref.Val {
					b, _ := ofEnterprise(v, opt6.VendorClass, enterprise)
					one, _ := first16(b)
					return types.Bytes(one)
				}))),
	}
}

// ofOption6 declares a function of pkt6 and relay agents whose argument is an option name or code.
func ofOption6(name string, result *cel.Type, f func(ref.Val, option6.Def) ref.Val) cel.EnvOption {
	bind := cel.BinaryBinding(func(v, code ref.Val) ref.Val {
		def, err := option6.Find(optionName(code))
		if err != nil {
			return types.WrapErr(err)
		}
		return f(v, def)
	})
	var out []cel.FunctionOpt
	for _, of := range []*cel.Type{packet6Type, relay6Type} {
		for _, by := range []*cel.Type{cel.StringType, cel.IntType} {
			id := of.TypeName() + "_" + name + "_" + by.TypeName()
			out = append(out, cel.MemberOverload(id, []*cel.Type{of, by}, result, bind))
		}
	}
	return cel.Function(name, out...)
}

// inOption6 declares a function whose arguments are an option name or code, and a number that selects a part
// of the option.
func inOption6(name string, result *cel.Type, f func(ref.Val, option6.Def, ref.Val) ref.Val) cel.EnvOption {
	bind := cel.FunctionBinding(func(args ...ref.Val) ref.Val {
		def, err := option6.Find(optionName(args[1]))
		if err != nil {
			return types.WrapErr(err)
		}
		return f(args[0], def, args[2])
	})
	var out []cel.FunctionOpt
	for _, of := range []*cel.Type{packet6Type, relay6Type} {
		for _, by := range []*cel.Type{cel.StringType, cel.IntType} {
			id := of.TypeName() + "_" + name + "_in_" + by.TypeName()
			out = append(out, cel.MemberOverload(id, []*cel.Type{of, by, cel.IntType}, result, bind))
		}
	}
	return cel.Function(name, out...)
}

// inFront returns the number of octets that precede the sub-options of an option.
func inFront(code uint16) int {
	switch code {
	case 3, 25: // IAID, T1, T2
		return 12
	case opt6.VendorOptions: // enterprise number
		return 4
	}
	return 0
}

// vendor6Function declares the function vendor, which returns a vendor option.
func vendor6Function() cel.EnvOption {
	bind := cel.FunctionBinding(func(args ...ref.Val) ref.Val {
		b, _ := ofEnterprise(args[0], opt6.VendorOptions, args[1])
		return subOf(b, args[2])
	})
	return cel.Function("vendor",
		cel.MemberOverload("pkt6_vendor", []*cel.Type{packet6Type, cel.IntType, cel.IntType}, cel.BytesType, bind),
		cel.MemberOverload("relay6_vendor", []*cel.Type{relay6Type, cel.IntType, cel.IntType}, cel.BytesType, bind))
}

// subOf returns the sub-option with the given code in b, or empty octets.
func subOf(b []byte, code ref.Val) ref.Val {
	n, ok := code.(types.Int)
	if !ok || n < 0 || n > 65535 {
		return types.Bytes(nil)
	}
	value, _ := sub6(b, uint16(n))
	return types.Bytes(value)
}

// ofEnterprise returns the data for an enterprise in the option of v with the given code.
func ofEnterprise(v ref.Val, code uint16, enterprise ref.Val) ([]byte, bool) {
	n, ok := enterprise.(types.Int)
	if !ok || n < 0 || n > 1<<32-1 {
		return nil, false
	}
	options, _ := with(v)
	return options.of(code, uint32(n))
}
