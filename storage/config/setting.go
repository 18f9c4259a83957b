package config

import (
	"net/netip"
	"slices"
	"strings"
)

// Key describes a configuration key. It is the only source of the key's description in docs/configuration.md
// and reference.yaml.
type Key struct {
	Name string // including the enclosing keys: lease.max
	// Default is the value that applies if none is configured, in the syntax of the file; empty if there is no
	// default.
	Default string
	Text    string // what the key does; a newline starts a new line in the output
	Source  string // the clause that the key follows or departs from: RFC 2131 §4.3.1
	Family  Family
	Levels  Levels
	// Since is the first feature level at which all members can read the key
	// (design/configuration.md#stored-form); 0 if every release can.
	Since uint32
}

// Family is the IP version to which a key applies. The zero Family is AnyFamily.
type Family uint8

// The families.
const (
	AnyFamily Family = iota
	IPv4Only
	IPv6Only
)

// String returns the name of the IP version.
func (f Family) String() string {
	switch f {
	case IPv4Only:
		return "IPv4"
	case IPv6Only:
		return "IPv6"
	}
	return "any IP version"
}

// familyOf returns the Family of a subnet with that prefix.
func familyOf(p netip.Prefix) Family {
	if p.Addr().Is6() {
		return IPv6Only
	}
	return IPv4Only
}

// Levels is a set of configuration levels. The empty set means all levels.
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

// String lists the levels in the set, outermost first.
func (l Levels) String() string {
	var names []string
	for i, name := range []string{"top", "shared network", "subnet", "pool", "class", "reservation"} {
		if l&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// Setting is an inherited key, which can be set at every level in Levels. The table settings lists all of
// them, and drives inheritance, differences, the file, the API and the documentation.
type Setting struct {
	Key
	value
}

// Inherited returns the settings that apply to a subnet with that prefix, in file order.
func Inherited(subnet netip.Prefix) []Setting {
	return slices.DeleteFunc(slices.Clone(settings[:]), func(s Setting) bool {
		return s.Family != AnyFamily && s.Family != familyOf(subnet)
	})
}

// value defines how a setting is stored, written and inherited. optional and nonZero build it for single
// values; other values are built by hand.
type value struct {
	field[Settings]
	inherit func(*Effective, *Settings) // applies the inner level's value, if it is set

	// These are nil if the setting is not a single value.
	preset func(*Effective, string) error            // reads the default
	holds  func(*Effective) (text string, zero bool) // returns the value after inheritance
}

// Entry is a key of the mapping H, such as a pool, a reservation or the whole file. Keys returns all entries;
// they drive reading, writing, differences, bounds checks and the documentation.
type Entry[H any] struct {
	Key
	field[H]
	// Inherited returns the inherited settings of H. An entry with this field is a placeholder for all keys of
	// Settings, and has no other fields.
	Inherited func(*H) *Settings

	// names is true if the value identifies the H, so that Diff never reports it as changed.
	names bool
	// parts adds the mappings in the value to a list for Diff.
	parts func(f *flattener, parent *item, h *H)
}

// field defines how a value is stored in the mapping H, and how it is written in the file.
type field[H any] struct {
	Kind   string // the syntax of the value: on or off
	Bounds string // the allowed values, if restricted: at most 255s
	// Said reports whether the value is set.
	Said func(*H) bool
	// Read parses a value in the syntax of the file, and Write formats it. For a list, Read appends one element
	// and Write returns all elements on one line. Both are nil if the value is or contains a mapping.
	Read  func(*H, string) error
	Write func(*H) string
	// Elements returns the elements of a list in the syntax of Read; nil if the value is not a list.
	Elements func(*H) []string
	// Skip appends an empty element in place of an unreadable one, so that later elements keep their indexes.
	Skip func(*H)
	// Clear removes all elements of a list.
	Clear  func(*H)
	Quotes Quotes // around the value, or each element
	// Bare is true if a list of one element is written without brackets.
	Bare bool

	wrong func(*H) []string // returns why the value is outside Bounds; nil without Bounds
}

// InForce returns the value after inheritance, in the syntax of the file. It returns "" if there is no value,
// or if the setting is not a single value.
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

// optional returns a setting whose field is nil when unset. at returns its fields in both structs.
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

// nonZero returns a setting whose field is zero when unset. at returns its fields in both structs.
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

// noBootFile returns the setting that clears the inherited boot file. It has no value after inheritance.
func noBootFile() value {
	out := nonZero(switches, func(s *Settings, _ *Effective) (*bool, *bool) { return &s.NoBootFile, new(bool) })
	out.inherit = func(e *Effective, s *Settings) {
		if s.NoBootFile {
			e.BootFile = ""
		}
	}
	out.holds = nil
	return out
}

// onOff is optional for a switch.
func onOff(at func(*Settings, *Effective) (**bool, *bool)) value { return optional(switches, at) }

// structured returns a setting whose value is a list or a mapping. Package configfile has special code to
// read and write it.
func structured(kind string, said func(*Settings) bool, inherit func(*Effective, *Settings)) value {
	return value{field: field[Settings]{Kind: kind, Said: said}, inherit: inherit}
}

// single builds the parts that optional and nonZero share: the effective value and its default.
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

// plain returns a field that is zero when unset.
func plain[H any, T comparable](f form[T], at func(*H) *T) field[H] {
	var zero T
	return fieldOf(f, func(h *H) *T {
		if v := at(h); *v != zero {
			return v
		}
		return nil
	}, func(h *H, v T) { *at(h) = v })
}

// pointer returns a field that is nil when unset.
func pointer[H, T any](f form[T], at func(*H) **T) field[H] {
	return fieldOf(f, func(h *H) *T { return *at(h) }, func(h *H, v T) { *at(h) = &v })
}

// toggle returns a switch that is off when unset.
func toggle[H any](at func(*H) *bool) field[H] { return plain(flags, at) }

// fieldOf returns a field with one value. get returns nil if the value is unset.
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

// list returns a field with any number of values.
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
		Clear:    func(h *H) { *at(h) = nil },
		Write:    func(h *H) string { return strings.Join(elements(h), ", ") },
		Elements: elements,
	}
}

// bare marks a list so that a single element is written without brackets.
func bare[H any](f field[H]) field[H] {
	f.Bare = true
	return f
}

// mappings returns a field whose value is a list of mappings. Package configfile has special code to read and
// write it.
func mappings[H, T any](at func(*H) *[]T) field[H] {
	return field[H]{Kind: "list of mappings", Said: func(h *H) bool { return len(*at(h)) > 0 }}
}

// within converts the keys of P to keys of H, which contains a P.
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

// inheriting returns the placeholder entry for the inherited settings of H.
func inheriting[H any](of func(*H) *Settings) Entry[H] { return Entry[H]{Inherited: of} }
