package option

import (
	"fmt"
	"strings"
)

// Kind is the type of one field of an option's value.
type Kind uint8

// The kinds. Self-delimiting kinds may appear anywhere in a record. Text, hex and the lists of RFC 3361 and
// RFC 3397 extend to the end of the option, so they must come last.
const (
	Hex           Kind = iota + 1 // raw octets, also written as text:…
	Empty                         // no value: only the option's presence matters
	Address                       // an IPv4 address
	Address6                      // an IPv6 address
	Bool                          // one octet, 0 or 1
	Uint8                         // unsigned, one octet
	Uint16                        // unsigned, two octets
	Uint32                        // unsigned, four octets
	Uint64                        // unsigned, eight octets
	Int8                          // signed, one octet
	Int16                         // signed, two octets
	Int32                         // signed, four octets
	Text                          // UTF-8 without control characters
	Domain                        // a domain name in labels (RFC 1035 §3.1)
	AddressPair                   // two IPv4 addresses (RFC 2132 §4.3, §5.8)
	Route                         // a prefix and its router (RFC 3442)
	URI                           // a URI after a two-octet length (RFC 8572 §8.1)
	CountedText                   // text or octets after a one-octet length (RFC 3925 §3)
	AddressGroup                  // IPv4 addresses after a one-octet length (RFC 7291 §4)
	NameOrAddress                 // a domain name or an address after a type octet (RFC 3495 §5.2)
	SIPServers                    // a list of names or of addresses after one type octet (RFC 3361 §3)

	// The following kinds belong to specific options and cannot be used in definitions.
	SearchList        // domain names with suffix compression (RFC 3397 §2)
	UserClasses       // length-prefixed texts, or one text without a length (RFC 3004 §4)
	Resolver          // an encrypted resolver (RFC 9463 §5.1)
	VendorOptions     // the sub-options of a space that the value names, or octets (RFC 2132 §8.4)
	EnterpriseOptions // sub-options of enterprises by number (RFC 3925 §4)
	LongText          // text or octets after a two-octet length (RFC 9915 §21.15)
	Resolver6         // an encrypted resolver with IPv6 addresses (RFC 9463 §4.1)
)

// kindNames holds the names of the kinds, indexed by Kind.
var kindNames = [...]string{
	"", "hex", "empty", "ipv4-address", "ipv6-address", "bool", "uint8", "uint16", "uint32", "uint64", "int8",
	"int16", "int32", "text", "domain-name", "ipv4-address-pair", "classless-route", "uri", "counted-text",
	"ipv4-address-group", "name-or-address", "sip-servers",
	"search-list", "user-classes", "resolver", "vendor-options", "enterprise-options",
	"long-text", "resolver",
}

// kindsPublic is the number of entries of kindNames that definitions may use.
const kindsPublic = int(SIPServers) + 1

// String returns the name of k in option-definitions.
func (k Kind) String() string { return kindNames[k] }

// endless reports whether a value of kind k runs to the end of the option.
func (k Kind) endless() bool {
	switch k {
	case Hex, Text, SIPServers, SearchList, UserClasses, VendorOptions, EnterpriseOptions, Resolver6:
		return true
	}
	return false
}

// Field is one field of a value. Only the fields of a record have names.
type Field struct {
	Name string
	Kind Kind
}

// Type is the type of an option's value: one field, a record of several fields, or the sub-options of a
// space.
type Type struct {
	Fields []Field
	// List is true if the last field repeats.
	List bool
	// Repeat is true if the whole record repeats.
	Repeat bool
	// None is true if the list may be empty, which tells clients that there are no such items.
	None bool
	// Space is the space whose sub-options are the value; then there are no fields.
	Space string
}

// String formats t for documents and errors: uint8, ipv4-address list, {flags uint8, name text}.
func (t Type) String() string {
	if t.Space != "" {
		return "sub-options of " + t.Space
	}
	words := t.FieldTypes()
	for i, f := range t.Fields {
		if f.Name != "" {
			words[i] = f.Name + " " + words[i]
		}
	}
	out := words[0]
	if len(words) > 1 {
		out = "{" + strings.Join(words, ", ") + "}"
	}
	if t.Repeat {
		out += " list"
	}
	return out
}

// FieldTypes returns the kinds of the fields in the syntax of ParseType.
func (t Type) FieldTypes() []string {
	words := make([]string, 0, len(t.Fields))
	for i, f := range t.Fields {
		w := f.Kind.String()
		if t.List && i == len(t.Fields)-1 {
			w += " list"
		}
		words = append(words, w)
	}
	return words
}

// Empty reports whether the option has no value, so that only its presence matters.
func (t Type) Empty() bool { return t.first() == Empty }

// named reports whether the fields of t have names.
func (t Type) named() bool { return len(t.Fields) > 1 && t.Fields[0].Name != "" }

// first returns the kind of the first field, 0 for sub-options.
func (t Type) first() Kind {
	if len(t.Fields) == 0 {
		return 0
	}
	return t.Fields[0].Kind
}

// ParseType reads the type of an option definition. words has one kind per field, and the last kind ends in "
// list" if it repeats. names is empty or names every field. The last argument is true if the whole record
// repeats.
func ParseType(words, names []string, repeat bool) (Type, error) {
	t := Type{Repeat: repeat}
	switch {
	case len(words) == 0:
		return t, fmt.Errorf("type missing: use one of %s", kindList())
	case len(names) > 0 && len(names) != len(words):
		return t, fmt.Errorf("%d names for %d fields: name every field, or none", len(names), len(words))
	case len(names) == 1:
		return t, fmt.Errorf("name %q for a single value: only the fields of a record have names", names[0])
	}
	for i, word := range words {
		name, list := strings.CutSuffix(strings.TrimSpace(word), " list")
		k, ok := kindOf(strings.TrimSpace(name))
		if !ok {
			return t, fmt.Errorf("unknown type %q%s: use one of %s", name,
				Suggest(name, kindNames[1:kindsPublic]), kindList())
		}
		if why := misplaced(k, list, i == len(words)-1, len(words) > 1, repeat); why != "" {
			return t, fmt.Errorf("type %q: %s", word, why)
		}
		f := Field{Kind: k}
		if len(names) > 0 {
			f.Name = names[i]
		}
		t.Fields, t.List = append(t.Fields, f), list
	}
	return t, nil
}

// misplaced returns why a field of kind k is not allowed at its position, or "".
func misplaced(k Kind, list, last, record, repeat bool) string {
	switch {
	case list && !last:
		return "only the last field of a record may be a list"
	case list && repeat:
		return "a record that repeats cannot contain a list"
	case list && (k.endless() || k == Empty):
		return k.String() + " runs to the end of the option and cannot repeat"
	case !last && k.endless():
		return "runs to the end of the option and must be the last field"
	case k == Empty && record:
		return "an option without a value cannot have other fields"
	case repeat && k.endless():
		return k.String() + " runs to the end of the option, so the record cannot repeat"
	case repeat && !record:
		return "to repeat a single field, use \"" + k.String() + " list\""
	}
	return ""
}

func kindOf(word string) (Kind, bool) {
	for i, name := range kindNames[:kindsPublic] {
		if i > 0 && name == word {
			return Kind(i), true
		}
	}
	return 0, false
}

func kindList() string { return strings.Join(kindNames[1:kindsPublic], ", ") }
