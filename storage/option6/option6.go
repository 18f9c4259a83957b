package option6

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"port67/storage/option"
)

// Def describes an option or sub-option: its name, the type of its value, and where it is defined.
type Def struct {
	Code uint16
	Name string
	Type option.Type
	// Space names the sub-options that make up the value. If it is set, there is no Type.
	Space string
	RFC   string
	// Example is a value in the syntax of the configuration file; empty for options that cannot be configured.
	Example string
	form    form
}

// form selects how many option instances encode one value.
type form uint8

const (
	once        form = iota // one
	repeated                // one for each element of a list
	enterprises             // one for each enterprise (RFC 9915 §21.17)
)

// space is a set of sub-options with their own codes.
type space struct {
	name       string
	enterprise uint32 // the enterprise number in option 17; 0 if it has none
	options    []Def
}

// values encodes fields, which have the same types as in DHCPv4.
var values = option.NewDefinitions(nil, nil)

// Standard returns the registry sorted by code. The caller must not change it.
func Standard() []Def { return standard[:] }

// ByCode returns the definition of an option. An option outside the registry has no name and holds raw
// octets.
func ByCode(code uint16) Def { return in(standard[:], code) }

func in(defs []Def, code uint16) Def {
	i, ok := slices.BinarySearchFunc(defs, code, func(d Def, code uint16) int {
		return cmp.Compare(d.Code, code)
	})
	if !ok {
		return Def{Code: code, Type: octets}
	}
	return defs[i]
}

// SubOptions returns the known sub-options of an enterprise in option 17, sorted by code.
func SubOptions(enterprise uint32) []Def { return numbered(enterprise).options }

// Name returns the name of an option, or its code in digits if it has none.
func Name(code uint16) string {
	d := ByCode(code)
	return d.name()
}

func (d *Def) name() string { return cmp.Or(d.Name, strconv.Itoa(int(d.Code))) }

// Find returns the definition for s, which is an option's name, alias or code.
func Find(s string) (Def, error) {
	if code, ok := aliases[s]; ok {
		return ByCode(code), nil
	}
	if instead, ok := missing[s]; ok {
		return Def{}, fmt.Errorf("option %s is for IPv4 only: %s", s, instead)
	}
	return find("option", standard[:], s)
}

// find returns the definition in defs for s. what is the noun to use in errors.
func find(what string, defs []Def, s string) (Def, error) {
	if n, err := strconv.ParseUint(s, 10, 64); err == nil {
		if n == 0 || n > 65535 {
			return Def{}, fmt.Errorf("%s %s: the code must be from 1 to 65535", what, s)
		}
		return in(defs, uint16(n)), nil
	}
	names := make([]string, 0, len(defs))
	for _, d := range defs {
		if d.Name == s {
			return d, nil
		}
		names = append(names, d.Name)
	}
	return Def{}, fmt.Errorf("unknown %s %s%s: use its IANA name or its code", what, s,
		option.Suggest(s, names))
}

// Encode returns the values of the option instances that encode the configured value v: see
// option.Definitions.Encode. Most options have one instance.
func (d *Def) Encode(v any) ([][]byte, error) {
	if s, ok := v.(string); ok && strings.HasPrefix(s, "hex:") {
		data, err := option.ParseHex(strings.TrimPrefix(s, "hex:"))
		return [][]byte{data}, err
	}
	switch d.form {
	case enterprises:
		return encodeEnterprises(v)
	case repeated:
		if list, ok := v.([]any); ok && slices.ContainsFunc(list, composed) {
			return each(list, d.encode)
		}
	}
	data, err := d.encode(v)
	return [][]byte{data}, err
}

// composed reports whether v is a list or a mapping.
func composed(v any) bool {
	switch v.(type) {
	case option.Mapping, []any:
		return true
	}
	return false
}

func each(list []any, encode func(any) ([]byte, error)) ([][]byte, error) {
	out := make([][]byte, 0, len(list))
	for i, v := range list {
		data, err := encode(v)
		if err != nil {
			return nil, fmt.Errorf("value %d: %w", i+1, err)
		}
		out = append(out, data)
	}
	return out, nil
}

// encode returns the value of one option or sub-option.
func (d *Def) encode(v any) ([]byte, error) {
	if d.Space != "" {
		return encodeSpace(spaceOf(d.Space), v)
	}
	data, _, err := values.Encode(option.Def{Type: d.Type}, v)
	return data, err
}

// Value returns the value of all options with one code, in the form that Encode accepts. Octets that do not
// match the type, or that Encode would not reproduce exactly, are returned as hex:…. If that happens to one
// of several instances, the value cannot be configured: whole is then false, and v is a list of raw values
// for display.
func (d *Def) Value(data [][]byte) (v any, whole bool) {
	v, err := d.decode(data)
	if err == nil {
		if again, err := d.Encode(v); err == nil && slices.EqualFunc(again, data, bytes.Equal) {
			return v, true
		}
	}
	raw := make([]any, 0, len(data))
	for _, b := range data {
		raw = append(raw, option.Raw(b))
	}
	if len(raw) == 1 {
		return raw[0], true
	}
	return raw, false
}

func (d *Def) decode(data [][]byte) (any, error) {
	switch {
	case d.form == enterprises:
		return decodeEnterprises(data)
	case len(data) == 1 && d.form != repeated:
		return d.decodeOne(data[0])
	case d.form != repeated:
		return nil, errors.New("the option may occur only once")
	}
	list := make([]any, 0, len(data))
	for _, b := range data {
		v, err := d.decodeOne(b)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, nil
}

func (d *Def) decodeOne(data []byte) (any, error) {
	if d.Space != "" {
		return decodeSpace(spaceOf(d.Space), data)
	}
	return values.Decode(option.Def{Type: d.Type}, data)
}

func spaceOf(name string) space {
	return spaces[slices.IndexFunc(spaces[:], func(s space) bool { return s.name == name })]
}

// encodeSpace returns sub-options sorted by code. Each has two octets of code and two of length.
func encodeSpace(s space, v any) ([]byte, error) {
	m, ok := v.(option.Mapping)
	if !ok || len(m) == 0 {
		return nil, fmt.Errorf("found %v, expected a mapping of sub-options of %s; write raw octets as hex:…", v,
			s.name)
	}
	type sub struct {
		code uint16
		data []byte
	}
	var list []sub
	for _, p := range m {
		def, err := find("sub-option", s.options, p.Name)
		if err != nil {
			return nil, err
		}
		data, err := def.encode(p.Value)
		switch {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", p.Name, err)
		case len(data) > 65535:
			return nil, fmt.Errorf("%s: %d octets, at most 65535", p.Name, len(data))
		case slices.ContainsFunc(list, func(o sub) bool { return o.code == def.Code }):
			return nil, fmt.Errorf("%s: sub-option %d is listed twice", p.Name, def.Code)
		}
		list = append(list, sub{def.Code, data})
	}
	slices.SortFunc(list, func(a, b sub) int { return cmp.Compare(a.code, b.code) })
	var out []byte
	for _, o := range list {
		out = binary.BigEndian.AppendUint16(out, o.code)
		out = append(binary.BigEndian.AppendUint16(out, uint16(len(o.data))), o.data...)
	}
	return out, nil
}

func decodeSpace(s space, b []byte) (option.Mapping, error) {
	var m option.Mapping
	for len(b) > 0 {
		if len(b) < 4 || len(b)-4 < int(binary.BigEndian.Uint16(b[2:])) {
			return nil, errors.New("truncated sub-option")
		}
		def, end := in(s.options, binary.BigEndian.Uint16(b)), 4+int(binary.BigEndian.Uint16(b[2:]))
		v, whole := def.Value([][]byte{b[4:end]})
		if !whole {
			return nil, errors.New("a sub-option cannot be written in the configuration")
		}
		m = append(m, option.Pair{Name: def.name(), Value: v})
		b = b[end:]
	}
	if len(m) == 0 {
		return nil, errors.New("no sub-option")
	}
	return m, nil
}

// encodeEnterprises returns an option 17 for each enterprise: sub-options, or octets, by its number or its
// name.
func encodeEnterprises(v any) ([][]byte, error) {
	m, ok := v.(option.Mapping)
	if !ok || len(m) == 0 {
		return nil, fmt.Errorf("expected {ENTERPRISE: {NAME: VALUE}}, found %v; write raw octets as hex:…", v)
	}
	out := make([][]byte, 0, len(m))
	for _, p := range m {
		s, err := enterprise(p.Name)
		if err != nil {
			return nil, err
		}
		var data []byte
		if text, ok := p.Value.(string); ok {
			data, _, err = values.Encode(option.Def{Type: octets}, text)
		} else {
			data, err = encodeSpace(s, p.Value)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.Name, err)
		}
		out = append(out, append(binary.BigEndian.AppendUint32(nil, s.enterprise), data...))
	}
	slices.SortFunc(out, func(a, b []byte) int { return bytes.Compare(a[:4], b[:4]) })
	for i := range out[1:] {
		if bytes.Equal(out[i][:4], out[i+1][:4]) {
			return nil, fmt.Errorf("enterprise %d is listed twice", binary.BigEndian.Uint32(out[i]))
		}
	}
	return out, nil
}

func decodeEnterprises(data [][]byte) (any, error) {
	m := make(option.Mapping, 0, len(data))
	for _, b := range data {
		if len(b) < 4 {
			return nil, errors.New("truncated enterprise number")
		}
		s := numbered(binary.BigEndian.Uint32(b))
		var v any = option.Raw(b[4:])
		if subs, err := decodeSpace(s, b[4:]); err == nil {
			v = subs
		}
		m = append(m, option.Pair{Name: s.name, Value: v})
	}
	return m, nil
}

// enterprise returns the sub-options of an enterprise, given by name or number.
func enterprise(name string) (space, error) {
	if n, err := strconv.ParseUint(name, 10, 32); err == nil {
		return numbered(uint32(n)), nil
	}
	known := make([]string, 0, len(spaces))
	for _, s := range spaces {
		if s.enterprise != 0 && s.name == name {
			return s, nil
		}
		if s.enterprise != 0 {
			known = append(known, s.name)
		}
	}
	return space{}, fmt.Errorf("unknown enterprise %s%s: use its number (IANA's Private Enterprise Numbers), "+
		"or one of %s", name, option.Suggest(name, known), strings.Join(known, ", "))
}

// numbered returns the sub-options of an enterprise. An enterprise outside the registry has none.
func numbered(n uint32) space {
	for _, s := range spaces {
		if n != 0 && s.enterprise == n {
			return s
		}
	}
	return space{name: strconv.FormatUint(uint64(n), 10), enterprise: n}
}

// Refused returns why an option cannot be configured and what to do instead, or "" if it can be configured.
// It refuses only the options that the protocol controls in ordinary replies.
func Refused(code uint16) string {
	switch code {
	case 0:
		return "is not an option"
	case 1, 2, 3, 5, 9, 13, 25, 26, 67:
		return "is part of the protocol and set by the server"
	case 4, 12:
		return "is obsolete (RFC 9915)"
	case 6, 8:
		return "is part of the protocol and sent by clients only"
	case 16:
		return "is set by the server for HTTP boot firmware"
	case 7:
		return "tells clients which server to choose: set preference"
	case 11, 19, 20:
		return "is set by the server for clients that support Reconfigure"
	case 14:
		return "is sent to clients that are bound at once: set rapid-commit"
	case 39:
		return "is set by the server"
	case 18, 135:
		return "belongs to the relay agent"
	case 148:
		return "is set by the server for clients that may register their addresses"
	}
	return ""
}
