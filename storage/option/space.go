package option

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Space is a set of sub-options with their own codes: for a vendor in option 43 (RFC 2132 §8.4), for an
// enterprise in option 125 (RFC 3925 §4), or inside another option.
type Space struct {
	Name string
	// Enterprise is the enterprise number of the space in option 125; 0 if it has none.
	Enterprise uint32
	// End is true if an End sub-option closes the space in option 43. Some boot ROMs need it.
	End bool
	// Options are the sub-options sorted by code.
	Options []Def
	RFC     string // such as RFC 3495 §5; empty for a user-defined space
}

// Enterprises is the space of option 125 as a whole, whose codes are enterprise numbers. No space of
// sub-options may have this name.
const Enterprises = "enterprises"

// subOptionMax is the maximum length of a sub-option, whose length field is one octet.
const subOptionMax = 255

// The codes without a length in option 43 (RFC 2132 §8.4).
const (
	subPad = 0
	subEnd = 255
)

// byCode returns the definition of a sub-option. An undefined sub-option has no name and holds raw octets.
func (s *Space) byCode(code uint8) Def {
	i := slices.IndexFunc(s.Options, func(o Def) bool { return o.Code == code })
	if i < 0 {
		return Def{Code: code, Type: one(Hex)}
	}
	return s.Options[i]
}

// hasZero reports whether the space defines sub-option 0. RFC 2132 §8.4 defines 0 as Pad, but Juniper
// switches expect the name of their image there.
func (s *Space) hasZero() bool {
	return slices.ContainsFunc(s.Options, func(o Def) bool { return o.Code == subPad })
}

// find returns the definition of a sub-option by its name or code.
func (s *Space) find(name string) (Def, error) {
	if n, err := strconv.ParseUint(name, 10, 64); err == nil {
		if n == subPad && !s.hasZero() {
			return Def{}, fmt.Errorf("sub-option 0 of %s is Pad (RFC 2132 §8.4): define it in option-spaces, or "+
				"write the octets of the whole option as hex:…", s.Name)
		}
		if n >= subEnd {
			return Def{}, fmt.Errorf("sub-option %s of %s: the code must be from 1 to 254", name, s.Name)
		}
		return s.byCode(uint8(n)), nil
	}
	names := make([]string, 0, len(s.Options))
	for _, o := range s.Options {
		if o.Name == name {
			return o, nil
		}
		names = append(names, o.Name)
	}
	return Def{}, fmt.Errorf("unknown sub-option %s of %s%s: define it, or use its code", name, s.Name,
		Suggest(name, names))
}

// sub is one sub-option.
type sub struct {
	code uint8
	data []byte
}

// cutSubOptions reads sub-options and reports whether an End closes them. Data after an End is an error, so
// that such a value stays raw octets; it could not be encoded again otherwise. Code 0 is Pad, unless zero is
// true.
func cutSubOptions(b []byte, zero bool) (list []sub, end bool, err error) {
	for len(b) > 0 {
		switch {
		case b[0] == subPad && !zero:
			b = b[1:]
			continue
		case b[0] == subEnd && len(b) == 1:
			return list, true, nil
		case b[0] == subEnd:
			return nil, false, errors.New("octets after the End sub-option")
		case len(b) < 2 || len(b)-2 < int(b[1]):
			return nil, false, errors.New("truncated sub-option")
		}
		n := 2 + int(b[1])
		list = append(list, sub{b[0], b[2:n]})
		b = b[n:]
	}
	return list, false, nil
}

func joinSubOptions(list []sub, end bool) []byte {
	slices.SortStableFunc(list, func(a, b sub) int { return cmp.Compare(a.code, b.code) })
	var out []byte
	for _, o := range list {
		out = append(append(out, o.code, byte(len(o.data))), o.data...)
	}
	if end {
		out = append(out, subEnd)
	}
	return out
}

// encodeSubOptions encodes a mapping of sub-options, sorted by code.
func (d *Definitions) encodeSubOptions(space string, v any) ([]byte, error) {
	s, err := d.Space(space)
	if err != nil {
		return nil, err
	}
	return d.encodeSpace(s, v, false)
}

func (d *Definitions) encodeSpace(s *Space, v any, end bool) ([]byte, error) {
	m, ok := v.(Mapping)
	if !ok || len(m) == 0 {
		return nil, fmt.Errorf("found %s, expected a mapping of sub-options of %s; write raw octets as hex:…",
			formOf(v), s.Name)
	}
	var list []sub
	for _, p := range m {
		def, err := s.find(p.Name)
		if err != nil {
			return nil, err
		}
		data, err := d.encode(def.Type, p.Value)
		switch {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", p.Name, err)
		case len(data) > subOptionMax:
			return nil, fmt.Errorf("%s: %d octets, a sub-option has at most %d", p.Name, len(data), subOptionMax)
		case slices.ContainsFunc(list, func(o sub) bool { return o.code == def.Code }):
			return nil, fmt.Errorf("%s: sub-option %d is listed twice", p.Name, def.Code)
		}
		list = append(list, sub{def.Code, data})
	}
	return joinSubOptions(list, end), nil
}

func (d *Definitions) decodeSubOptions(space string, data []byte) (any, error) {
	s, err := d.Space(space)
	if err != nil {
		return nil, err
	}
	return d.decodeSpace(s, data)
}

func (d *Definitions) decodeSpace(s *Space, data []byte) (Mapping, error) {
	list, _, err := cutSubOptions(data, s.hasZero())
	if err != nil {
		return nil, err
	}
	m := make(Mapping, 0, len(list))
	for _, o := range list {
		def := s.byCode(o.code)
		name := cmp.Or(def.Name, strconv.Itoa(int(o.code)))
		m = append(m, Pair{name, d.subValue(def.Type, o.data)})
	}
	return m, nil
}

// subValue returns the value of a sub-option in the form that encode accepts.
func (d *Definitions) subValue(t Type, data []byte) any {
	v, err := d.decode(t, data)
	if err != nil {
		return Raw(data)
	}
	if again, err := d.encode(t, v); err != nil || string(again) != string(data) {
		return Raw(data)
	}
	return v
}

// encodeVendor encodes option 43: the sub-options of one space, which the value names, or octets.
func (d *Definitions) encodeVendor(v any) ([]byte, string, error) {
	m, ok := v.(Mapping)
	if !ok {
		s, ok := scalar(v)
		if !ok {
			return nil, "", fmt.Errorf("expected sub-options as {SPACE: {NAME: VALUE}} or octets as hex:… or "+
				"text:…, found %s", formOf(v))
		}
		data, err := parseOctets(s)
		return data, "", err
	}
	if len(m) != 1 {
		return nil, "", fmt.Errorf("%d spaces: the option can hold the sub-options of only one", len(m))
	}
	if _, err := strconv.ParseUint(m[0].Name, 10, 8); err == nil {
		return nil, "", fmt.Errorf("sub-option %s needs its space: write {SPACE: {%s: VALUE}} with a space from "+
			"option-spaces, or the octets of the whole option as hex:…", m[0].Name, m[0].Name)
	}
	s, err := d.Space(m[0].Name)
	if err != nil {
		return nil, "", err
	}
	data, err := d.encodeSpace(s, m[0].Value, s.End)
	return data, s.Name, err
}

func (d *Definitions) decodeVendor(space string, data []byte) (any, error) {
	s, err := d.Space(space)
	if err != nil {
		return nil, err
	}
	m, err := d.decodeSpace(s, data)
	return Mapping{{space, m}}, err
}

// block is the data of one enterprise in option 125.
type block struct {
	enterprise uint32
	data       []byte
}

// blockHeaderLen is the size of the enterprise number and the length field.
const blockHeaderLen = 5

func cutBlocks(b []byte) (list []block, err error) {
	for len(b) > 0 {
		if len(b) < blockHeaderLen || len(b)-blockHeaderLen < int(b[4]) {
			return nil, errors.New("truncated enterprise data")
		}
		n := blockHeaderLen + int(b[4])
		list = append(list, block{binary.BigEndian.Uint32(b), b[blockHeaderLen:n]})
		b = b[n:]
	}
	return list, nil
}

func joinBlocks(list []block) []byte {
	slices.SortStableFunc(list, func(a, b block) int { return cmp.Compare(a.enterprise, b.enterprise) })
	var out []byte
	for _, e := range list {
		out = append(binary.BigEndian.AppendUint32(out, e.enterprise), byte(len(e.data)))
		out = append(out, e.data...)
	}
	return out
}

// encodeEnterprises encodes option 125: sub-options or raw octets for each enterprise, given by number or
// space. Each enterprise number may occur only once (RFC 3925 §4).
func (d *Definitions) encodeEnterprises(v any) ([]byte, error) {
	m, ok := v.(Mapping)
	if !ok || len(m) == 0 {
		return nil, fmt.Errorf("expected {ENTERPRISE: {NAME: VALUE}}, found %s; write raw octets as hex:…",
			formOf(v))
	}
	var list []block
	for _, p := range m {
		s, err := d.enterprise(p.Name)
		if err != nil {
			return nil, err
		}
		var data []byte
		if text, ok := scalar(p.Value); ok {
			data, err = parseOctets(text)
		} else {
			data, err = d.encodeSpace(s, p.Value, false)
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", p.Name, err)
		case len(data) > subOptionMax:
			return nil, fmt.Errorf("%s: %d octets, an enterprise has at most %d", p.Name, len(data), subOptionMax)
		case slices.ContainsFunc(list, func(e block) bool { return e.enterprise == s.Enterprise }):
			return nil, fmt.Errorf("%s: enterprise %d is listed twice", p.Name, s.Enterprise)
		}
		list = append(list, block{s.Enterprise, data})
	}
	return joinBlocks(list), nil
}

func (d *Definitions) decodeEnterprises(data []byte) (any, error) {
	list, err := cutBlocks(data)
	if err != nil {
		return nil, err
	}
	m := make(Mapping, 0, len(list))
	for _, e := range list {
		s, name := d.byEnterprise(e.enterprise)
		var v any = formatOctets(e.data)
		if subs, err := d.decodeSpace(s, e.data); err == nil && len(subs) > 0 {
			if again, err := d.encodeSpace(s, subs, false); err == nil && string(again) == string(e.data) {
				v = subs
			}
		}
		m = append(m, Pair{name, v})
	}
	return m, nil
}

// enterprise returns the space for name, which is an enterprise number or a space that has one.
func (d *Definitions) enterprise(name string) (*Space, error) {
	if n, err := strconv.ParseUint(name, 10, 32); err == nil {
		s, _ := d.byEnterprise(uint32(n))
		return s, nil
	}
	s, err := d.Space(name)
	if err != nil {
		return nil, err
	}
	if s.Enterprise == 0 {
		return nil, fmt.Errorf("space %s has no enterprise number: give it one, or write the number here", name)
	}
	return s, nil
}

// byEnterprise returns the space of an enterprise and its display name. An undefined enterprise has no named
// sub-options.
func (d *Definitions) byEnterprise(n uint32) (*Space, string) {
	for i := range d.spaces {
		if s := &d.spaces[i]; s.Enterprise == n && n != 0 {
			return s, s.Name
		}
	}
	digits := strconv.FormatUint(uint64(n), 10)
	return &Space{Name: "enterprise " + digits, Enterprise: n}, digits
}

// Space returns the space with that name. The caller must not change it.
func (d *Definitions) Space(name string) (*Space, error) {
	names := make([]string, 0, len(d.spaces))
	for i := range d.spaces {
		if d.spaces[i].Name == name {
			return &d.spaces[i], nil
		}
		names = append(names, d.spaces[i].Name)
	}
	return nil, fmt.Errorf("unknown space %s%s: use one of %s, or define it in option-spaces", name,
		Suggest(name, names), strings.Join(names, ", "))
}

// Merge returns the sub-options of outer with the sub-options of inner added or substituted. Both must come
// from Encode for the same space. Nested sub-options are not merged. If one enterprise would exceed its size
// limit, Merge returns only inner, and fits is false.
func Merge(space string, outer, inner []byte) (merged []byte, fits bool) {
	if space != Enterprises {
		return mergeSubOptions(outer, inner), true
	}
	above, errAbove := cutBlocks(outer)
	below, errBelow := cutBlocks(inner)
	if errAbove != nil || errBelow != nil {
		return inner, false
	}
	for _, e := range above {
		i := slices.IndexFunc(below, func(b block) bool { return b.enterprise == e.enterprise })
		if i < 0 {
			below = append(below, e)
		} else if below[i].data = mergeSubOptions(e.data, below[i].data); len(below[i].data) > subOptionMax {
			return inner, false
		}
	}
	return joinBlocks(below), true
}

// OtherEnterprises returns the value outer of option 125 without the enterprises that inner has. Both must
// come from Encode.
func OtherEnterprises(outer, inner []byte) []byte {
	above, _ := cutBlocks(outer)
	below, _ := cutBlocks(inner)
	return joinBlocks(slices.DeleteFunc(above, func(a block) bool {
		return slices.ContainsFunc(below, func(b block) bool { return b.enterprise == a.enterprise })
	}))
}

// mergeSubOptions is Merge for one space. It returns inner unchanged, in its original order, if either value
// is not a list of sub-options or if outer adds nothing. Encode emits no Pad, so code 0 is a sub-option.
func mergeSubOptions(outer, inner []byte) []byte {
	above, _, errAbove := cutSubOptions(outer, true)
	below, end, errBelow := cutSubOptions(inner, true)
	if errAbove != nil || errBelow != nil {
		return inner
	}
	known := len(below)
	for _, o := range above {
		if !slices.ContainsFunc(below, func(b sub) bool { return b.code == o.code }) {
			below = append(below, o)
		}
	}
	if len(below) == known {
		return inner
	}
	return joinSubOptions(below, end)
}
