package config

import (
	"net/netip"
	"slices"
	"strings"
)

// Key is what people are told of a key of the file.
type Key struct {
	Name string // with the keys around it: lease.max
	// Default is the value that holds where none is configured, as it is written in the file; empty if there is
	// none.
	Default string
	Text    string // what the key does, in whole sentences
	Source  string // the clause that it follows or departs from: RFC 2131 §4.3.1
	Family  Family
	Levels  Levels
	// Since is the feature level from which on all members can read the key
	// (design/configuration.md#stored-form); 0 if every release can.
	Since uint32
}

// Family says for which versions of IP a key has a meaning. The zero Family is AnyFamily.
type Family uint8

// The families.
const (
	AnyFamily Family = iota
	IPv4Only
	IPv6Only
)

// String returns the version of IP that a key is for.
func (f Family) String() string {
	switch f {
	case IPv4Only:
		return "IPv4"
	case IPv6Only:
		return "IPv6"
	}
	return "any version of IP"
}

// familyOf returns the family of the keys that only a subnet with that prefix can have.
func familyOf(p netip.Prefix) Family {
	if p.Addr().Is6() {
		return IPv6Only
	}
	return IPv4Only
}

// Levels is a set of levels of the configuration. The empty set stands for all of them.
type Levels uint8

// The levels, the outermost first.
const (
	AtTop Levels = 1 << iota
	InNetwork
	InSubnet
	InPool
	InClass
	InReservation
)

// Setting is a key that is inherited: it can stand at every level that Levels names. The table settings has
// all of them; inheritance, differences, the file, the API and docs/configuration.md are made from it.
type Setting struct {
	Key
	value
}

// Inherited returns every setting that has a meaning for a subnet with that prefix, in the order of the file.
func Inherited(subnet netip.Prefix) []Setting {
	return slices.DeleteFunc(slices.Clone(settings[:]), func(s Setting) bool {
		return s.Family != AnyFamily && s.Family != familyOf(subnet)
	})
}

// value is how a setting is stored, written and inherited. It is made by optional or nonZero, or by hand for
// what is no single value.
type value struct {
	field[Settings]
	inherit func(*Effective, *Settings) // lets the inner level overrule the outer one, where it says something

	// These are nil if the setting is no single value.
	preset func(*Effective, string) error            // reads the default
	holds  func(*Effective) (text string, zero bool) // what holds after inheritance
}

// Entry is a key of one kind of mapping, H: of a pool, of a reservation, or of the file as a whole. Keys
// returns all of them; reading, writing, differences, bounds and docs/configuration.md are made from them.
type Entry[H any] struct {
	Key
	field[H]
	// Inherited returns the inherited settings of H. An entry that has it stands for all keys of Settings, in
	// their place, and has nothing else.
	Inherited func(*H) *Settings

	// names says that the value tells which H this is: no difference can be in it.
	names bool
	// parts adds the mappings in the value to a list for Diff.
	parts func(f *flattener, parent string, h *H)
}

// field is how a value is stored in an H, which is a mapping of the file, and how it is written.
type field[H any] struct {
	Kind   string // what is written as the value: on or off
	Bounds string // which values are allowed, if not all of the kind: at most 255s
	// Said reports whether there is a value.
	Said func(*H) bool
	// Read takes a value as it is written in the file, and Write returns what Read reads back. Of a list, Read
	// adds one element, and Write returns all in one line. They are nil if the value is a mapping or has
	// mappings in it.
	Read  func(*H, string) error
	Write func(*H) string
	// Elements returns the elements of a list as Read takes them; nil if the value is no list.
	Elements func(*H) []string
	// Skip adds an empty element for one that cannot be read, so that those behind it keep their places.
	Skip   func(*H)
	Quotes Quotes // around the value, or each element
	// Bare says that a list of one element is written without brackets.
	Bare bool

	wrong func(*H) []string // what is wrong with a value outside Bounds; nil without Bounds
}

// InForce returns the value that holds after inheritance, as it is written in the file. It is empty if there
// is none, or if the setting is no single value.
func (s Setting) InForce(e *Effective) string {
	if s.holds == nil {
		return ""
	}
	text, zero := s.holds(e)
	if zero && s.Default == "" {
		return ""
	}
	return text
}

// optional is a setting whose field is nil where nothing is said. at returns its fields in both structs.
func optional[T comparable](f form[T], at func(*Settings, *Effective) (**T, *T)) value {
	nowhere := new(Effective)
	out := single(f, at)
	out.field = pointer(f, func(s *Settings) **T { v, _ := at(s, nowhere); return v })
	out.Said = func(s *Settings) bool { v, _ := at(s, nowhere); return *v != nil }
	out.inherit = func(e *Effective, s *Settings) {
		if v, in := at(s, e); *v != nil {
			*in = **v
		}
	}
	return out
}

// nonZero is a setting whose field is zero where nothing is said. at returns its fields in both structs.
func nonZero[T comparable](f form[T], at func(*Settings, *Effective) (*T, *T)) value {
	var zero T
	nowhere := new(Effective)
	out := single(f, at)
	out.field = plain(f, func(s *Settings) *T { v, _ := at(s, nowhere); return v })
	out.Said = func(s *Settings) bool { v, _ := at(s, nowhere); return *v != zero }
	out.inherit = func(e *Effective, s *Settings) {
		if v, in := at(s, e); *v != zero {
			*in = *v
		}
	}
	return out
}

// onOff is optional for a switch.
func onOff(at func(*Settings, *Effective) (**bool, *bool)) value { return optional(switches, at) }

// structured is a setting whose value is a list or a mapping. The reader and the writer of the file know it.
func structured(kind string, said func(*Settings) bool, inherit func(*Effective, *Settings)) value {
	return value{field: field[Settings]{Kind: kind, Said: said}, inherit: inherit}
}

// single is what optional and nonZero have in common: the value that holds, and its default.
func single[T comparable, P any](f form[T], at func(*Settings, *Effective) (P, *T)) value {
	var zero T
	nothing := new(Settings)
	return value{
		preset: func(e *Effective, text string) (err error) {
			_, in := at(nothing, e)
			*in, err = f.parse(text)
			return err
		},
		holds: func(e *Effective) (string, bool) {
			_, in := at(nothing, e)
			return f.format(*in), *in == zero
		},
	}
}

// plain is a field that is zero where nothing is said.
func plain[H any, T comparable](f form[T], at func(*H) *T) field[H] {
	var zero T
	return fieldOf(f, func(h *H) *T {
		if v := at(h); *v != zero {
			return v
		}
		return nil
	}, func(h *H, v T) { *at(h) = v })
}

// pointer is a field that is nil where nothing is said.
func pointer[H, T any](f form[T], at func(*H) **T) field[H] {
	return fieldOf(f, func(h *H) *T { return *at(h) }, func(h *H, v T) { *at(h) = &v })
}

// toggle is a switch that is off where nothing is said.
func toggle[H any](at func(*H) *bool) field[H] { return plain(flags, at) }

// fieldOf is a field with one value: get returns nil where there is none.
func fieldOf[H, T any](f form[T], get func(*H) *T, put func(*H, T)) field[H] {
	out := field[H]{
		Kind: f.kind, Bounds: f.bounds, Quotes: f.quotes,
		Said: func(h *H) bool { return get(h) != nil },
		Read: func(h *H, text string) error {
			v, err := f.parse(text)
			if err == nil {
				put(h, v)
			}
			return err
		},
		Write: func(h *H) string { return f.format(*get(h)) },
	}
	if f.wrong != nil {
		out.wrong = func(h *H) []string {
			if why := f.wrong(*get(h)); why != "" {
				return []string{why}
			}
			return nil
		}
	}
	return out
}

// list is a field with any number of values.
func list[H, T any](f form[T], at func(*H) *[]T) field[H] {
	elements := func(h *H) []string {
		out := make([]string, 0, len(*at(h)))
		for _, v := range *at(h) {
			out = append(out, f.format(v))
		}
		return out
	}
	return field[H]{
		Kind: f.kind + ", or a list", Quotes: f.quotes,
		Said: func(h *H) bool { return len(*at(h)) > 0 },
		Read: func(h *H, text string) error {
			v, err := f.parse(text)
			if err == nil {
				*at(h) = append(*at(h), v)
			}
			return err
		},
		Skip:     func(h *H) { *at(h) = append(*at(h), *new(T)) },
		Write:    func(h *H) string { return strings.Join(elements(h), ", ") },
		Elements: elements,
	}
}

// bare is a list whose only element, if it has one, is written without brackets.
func bare[H any](f field[H]) field[H] {
	f.Bare = true
	return f
}

// mappings is a field whose value is a list of mappings. The reader and the writer of the file know it.
func mappings[H, T any](at func(*H) *[]T) field[H] {
	return field[H]{Kind: "list of mappings", Said: func(h *H) bool { return len(*at(h)) > 0 }}
}

// within returns the keys of P as those of H, which has a P in it.
func within[H, P any](part func(*H) *P, keys []Entry[P]) []Entry[H] {
	out := make([]Entry[H], 0, len(keys))
	for _, k := range keys {
		e := Entry[H]{Key: k.Key, field: field[H]{
			Kind: k.Kind, Bounds: k.Bounds, Quotes: k.Quotes, Bare: k.Bare,
			Said:  func(h *H) bool { return k.Said(part(h)) },
			Read:  func(h *H, text string) error { return k.Read(part(h), text) },
			Write: func(h *H) string { return k.Write(part(h)) },
		}}
		if k.wrong != nil {
			e.wrong = func(h *H) []string { return k.wrong(part(h)) }
		}
		out = append(out, e)
	}
	return out
}

// inheriting stands in a table for the settings that H inherits.
func inheriting[H any](of func(*H) *Settings) Entry[H] { return Entry[H]{Inherited: of} }
