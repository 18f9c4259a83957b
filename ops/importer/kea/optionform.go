package kea

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"port67/storage/config"
	"port67/storage/option"
)

// optionRef identifies an option by its option space and code.
type optionRef struct {
	name string
	code uint32
}

// Kea's built-in option spaces.
const (
	dhcp4Space  = "dhcp4"
	dhcp6Space  = "dhcp6"
	vendorSpace = "vendor-encapsulated-options-space"
	agentSpace  = "dhcp-agent-options-space"
	// cableLabsSpace is the space of option 122.
	cableLabsSpace = "cablelabs-client-conf"
	// enterprisePrefix plus an enterprise number names the space of that enterprise's sub-options in option 125.
	enterprisePrefix = "vendor-"
)

// optionForm is Kea's definition of an option: the Kea types of its fields, whether the last field repeats,
// and the space of the encapsulated options.
type optionForm struct {
	name         string
	fields       []string
	array        bool
	encapsulates string
}

// definedOption is an option that the file defines.
type definedOption struct {
	optionRef
	optionForm
}

// keaTypes maps our field kinds to Kea's type names, where they differ. Kea has no type names for formats
// that only one option uses.
var keaTypes = map[option.Kind]string{
	option.Hex: "binary", option.Bool: "boolean", option.Text: "string", option.Domain: "fqdn",
	option.AddressPair: "ipv4-address", option.Route: "route", option.CountedText: "tuple",
	option.SIPServers: "binary", option.SearchList: "fqdn", option.UserClasses: "binary",
	option.Resolver: "resolvers", option.NameOrAddress: "binary", option.AddressGroup: "binary",
	option.VendorOptions: "empty", option.EnterpriseOptions: "uint32", option.LongText: "long-tuple",
	option.Resolver6: "resolver6",
}

// ourTypes maps Kea's type names to those of option-definitions. Other types cannot be defined here.
var ourTypes = map[string]string{
	"binary": "hex", "empty": "empty", "ipv4-address": "ipv4-address", "ipv6-address": "ipv6-address",
	"boolean": "bool", "uint8": "uint8", "uint16": "uint16", "uint32": "uint32", "int8": "int8",
	"int16": "int16", "int32": "int32", "string": "text", "fqdn": "domain-name", "tuple": "counted-text",
}

// formOf returns Kea's definition of an option of type t.
func formOf(name string, t option.Type) optionForm {
	f := optionForm{name: name, array: t.List}
	for _, field := range t.Fields {
		word, ok := keaTypes[field.Kind]
		if !ok {
			word = field.Kind.String()
		}
		f.fields = append(f.fields, word)
		if field.Kind == option.AddressPair || field.Kind == option.SearchList {
			f.array = true
		}
	}
	return f
}

// standardForm returns Kea's definition of a standard option.
func standardForm(def option.Def) optionForm {
	f := formOf(def.Name, def.Type)
	switch def.Code {
	case 43:
		f.encapsulates = vendorSpace
	case 122:
		f.encapsulates = cableLabsSpace
	case 124:
		f.fields = []string{"uint32", "binary"}
	case 159:
		f.fields = []string{"uint8", "psid"}
	}
	return f
}

// cableLabsOptions holds the options that Kea defines in cableLabsSpace (RFC 3495 §4, RFC 3594, RFC 3634).
var cableLabsOptions = []definedOption{
	{optionRef{cableLabsSpace, 1}, optionForm{name: "tsp-primary-server", fields: []string{"ipv4-address"}}},
	{optionRef{cableLabsSpace, 2}, optionForm{name: "tsp-secondary-server", fields: []string{"ipv4-address"}}},
	{optionRef{cableLabsSpace, 4}, optionForm{name: "tsp-as-parameters", fields: backoffFields}},
	{optionRef{cableLabsSpace, 5}, optionForm{name: "tsp-ap-parameters", fields: backoffFields}},
	{optionRef{cableLabsSpace, 6}, optionForm{name: "tsp-realm", fields: []string{"fqdn"}}},
	{optionRef{cableLabsSpace, 7}, optionForm{name: "tsp-use-tgt", fields: []string{"boolean"}}},
	{optionRef{cableLabsSpace, 8}, optionForm{name: "tsp-provisioning-timer", fields: []string{"uint8"}}},
	{optionRef{cableLabsSpace, 9}, optionForm{name: "tsp-sct", fields: []string{"uint16"}}},
	{
		optionRef{cableLabsSpace, 10},
		optionForm{name: "kdc-server", fields: []string{"ipv4-address"}, array: true},
	},
}

var backoffFields = []string{"uint32", "uint32", "uint32"}

// cableLabsSub looks up one of cableLabsOptions, by name or code.
func cableLabsSub(in, name string, code *uint32) (definedOption, bool) {
	for _, o := range cableLabsOptions {
		if in == cableLabsSpace && (code == nil && o.optionForm.name == name || code != nil && o.code == *code) {
			return o, true
		}
	}
	return definedOption{}, false
}

// csvFields splits a value at its commas.
func csvFields(data string) []string {
	out := tokens(data, ',')
	for i := range out {
		out[i] = strings.TrimSpace(out[i])
	}
	return out
}

// tokens splits s at a separator, as Kea does: consecutive separators count as one, a backslash escapes a
// separator, and two backslashes yield one backslash.
func tokens(s string, sign byte) []string {
	var out []string
	var b []byte
	escaped, inside := false, false
	for i := range len(s) {
		switch c := s[i]; {
		case c == sign && !inside:
		case c == sign && !escaped:
			if len(b) > 0 {
				out = append(out, string(b))
			}
			b, inside = nil, false
		case c == '\\' && !escaped:
			escaped, inside = true, true
		default:
			if escaped && c != sign && c != '\\' {
				b = append(b, '\\')
			}
			b, escaped, inside = append(b, c), false, true
		}
	}
	if escaped {
		b = append(b, '\\')
	}
	if len(b) > 0 {
		out = append(out, string(b))
	}
	return out
}

// encode returns the octets of a comma-separated value, and the number of surplus fields that Kea would
// ignore.
func (f optionForm) encode(d *option.Definitions, data string) (octets []byte, ignored int, err error) {
	items := csvFields(data)
	if strings.TrimSpace(data) == "" {
		items = nil
	}
	switch {
	case len(f.fields) != 1:
	case f.fields[0] == "empty":
		return nil, len(items), nil
	case f.fields[0] == "resolvers" && len(items) > 0:
		octets, err = appendResolvers(d, nil, option.Resolver, data)
		return octets, 0, err
	case f.fields[0] == "resolver6" && len(items) > 0:
		octets, err = appendResolvers(d, nil, option.Resolver6, data)
		return octets, 0, err
	}
	for i, item := range items {
		kind := f.fields[min(i, len(f.fields)-1)]
		if i >= len(f.fields) && !f.array {
			return octets, len(items) - i, nil
		}
		if octets, err = appendKea(d, octets, kind, item); err != nil {
			return nil, 0, err
		}
	}
	if len(items) < len(f.fields) && len(items) > 0 {
		return nil, 0, fmt.Errorf("found %d values, expected %d", len(items), len(f.fields))
	}
	return octets, 0, nil
}

// appendKea appends one field.
func appendKea(d *option.Definitions, b []byte, kind, s string) ([]byte, error) {
	switch kind {
	case "binary":
		data, err := parseOctets(s)
		return append(b, data...), err
	case "string":
		if s == "" {
			return nil, errors.New("the text is empty")
		}
		return append(b, s...), nil
	case "boolean":
		return appendKeaBool(b, s)
	case "uint8", "uint16", "uint32", "int8", "int16", "int32":
		return appendKeaNumber(b, kind, s)
	case "psid":
		return appendPSID(b, s)
	case "ipv6-prefix":
		return appendIPv6Prefix(b, s)
	case "uri":
		return appendKeaName(d, b, kind, s)
	case "long-tuple":
		if len(s) > 65535 {
			return nil, errors.New("the text is longer than 65535 octets")
		}
		return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...), nil
	case "tuple":
		if len(s) > 255 {
			return nil, errors.New("the text is longer than 255 octets")
		}
		return append(append(b, byte(len(s))), s...), nil
	}
	return appendKeaName(d, b, kind, s)
}

// appendKeaName appends an address, a route or a domain name.
func appendKeaName(d *option.Definitions, b []byte, kind, s string) ([]byte, error) {
	words := map[string]option.Kind{
		"ipv4-address": option.Address, "ipv6-address": option.Address6, "fqdn": option.Domain,
		"route": option.Route, "uri": option.URI,
	}
	k, ok := words[kind]
	if !ok {
		return nil, fmt.Errorf("unknown type %s", kind)
	}
	if kind == "route" { // 10.229.0.128/25 - 10.229.0.1
		prefix, router, _ := strings.Cut(s, " - ")
		if p, err := netip.ParsePrefix(strings.TrimSpace(prefix)); err == nil {
			prefix = p.Masked().String() // Kea accepts bits outside the mask.
		}
		s = strings.TrimSpace(prefix) + " via " + strings.TrimSpace(router)
	}
	octets, _, err := d.Encode(option.Def{Type: option.Type{Fields: []option.Field{{Kind: k}}}}, s)
	return append(b, octets...), err
}

// appendKeaBool appends a boolean, written as true or false in any case, or as 1 or 0.
func appendKeaBool(b []byte, s string) ([]byte, error) {
	word := strings.ToLower(s)
	if v, ok := parseUint(word, 8); ok && v < 2 {
		return append(b, byte(v)), nil
	}
	if word != "true" && word != "false" {
		return nil, fmt.Errorf("%q is neither true nor false", s)
	}
	return appendKeaBool(b, map[string]string{"true": "1", "false": "0"}[word])
}

// appendKeaNumber appends a number. It is parsed as decimal, even with leading zeros. If that fails, it is
// parsed as hex, with or without 0x.
func appendKeaNumber(b []byte, kind, s string) ([]byte, error) {
	bits, _ := strconv.Atoi(strings.TrimLeft(kind, "uint"))
	v, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		v, err = strconv.ParseInt(strings.TrimPrefix(strings.ToLower(s), "0x"), 16, 64)
	}
	least, most := int64(0), int64(1)<<bits-1
	if kind[0] == 'i' {
		least, most = -1<<(bits-1), 1<<(bits-1)-1
	}
	if err != nil || v < least || v > most {
		return nil, fmt.Errorf("%q is not a valid %s", s, kind)
	}
	var octets [8]byte
	binary.BigEndian.PutUint64(octets[:], uint64(v))
	return append(b, octets[8-bits/8:]...), nil
}

// appendIPv6Prefix appends a prefix: its length, followed by the significant octets.
func appendIPv6Prefix(b []byte, s string) ([]byte, error) {
	p, err := netip.ParsePrefix(strings.ReplaceAll(s, " ", ""))
	if err != nil || !p.Addr().Is6() {
		return nil, fmt.Errorf("%q is not an IPv6 prefix: use the form 2001:db8::/32", s)
	}
	addr := p.Masked().Addr().As16()
	return append(append(b, byte(p.Bits())), addr[:(p.Bits()+7)/8]...), nil
}

// appendPSID appends a port set, written as 3/4: the length, then the PSID left-aligned in two octets
// (RFC 7618 §9).
func appendPSID(b []byte, s string) ([]byte, error) {
	text, lengthText, _ := strings.Cut(s, "/")
	psid, ok := parseUint(strings.TrimSpace(text), 16)
	length, isLength := parseUint(strings.TrimSpace(lengthText), 8)
	if !ok || !isLength || length > 16 || psid>>length != 0 {
		return nil, fmt.Errorf("%q is not a port set: use the form 3/4", s)
	}
	return binary.BigEndian.AppendUint16(append(b, byte(length)), uint16(psid<<(16-length))), nil
}

// parseOctets parses octets in the notations that Kea accepts: 0x0a0b, 0a0b, 0a:0b, 0a 0b, or 'text' in
// single quotes. A group with one digit is also an octet.
func parseOctets(s string) ([]byte, error) {
	s = strings.TrimSpace(s)
	if len(s) >= 2 && s[0] == '\'' && s[len(s)-1] == '\'' {
		return []byte(s[1 : len(s)-1]), nil
	}
	digits := strings.TrimPrefix(s, "0x")
	if groups := strings.FieldsFunc(digits, func(r rune) bool { return r == ':' || r == ' ' }); len(groups) > 1 {
		for i, g := range groups {
			if len(g) == 1 {
				groups[i] = "0" + g
			}
		}
		digits = strings.Join(groups, "")
	}
	if len(digits)%2 == 1 {
		digits = "0" + digits
	}
	b, err := hex.DecodeString(digits)
	if err != nil {
		return nil, fmt.Errorf("%q is not valid hex: use the form 0x0a0b, 0a:0b or 'text'", s)
	}
	return b, nil
}

// parseRange reads a pool: FIRST - LAST or a prefix.
func (t *translator) parseRange(s string) (config.AddrRange, error) {
	parse := config.ParseAddrRange
	if t.ipv6 {
		parse = config.ParseAddrRange6
	}
	if strings.Contains(s, "/") {
		p, err := netip.ParsePrefix(strings.ReplaceAll(s, " ", ""))
		if err != nil {
			return config.AddrRange{}, fmt.Errorf("%q is not a prefix", s)
		}
		return parse(p.Masked().String())
	}
	return parse(s)
}

// appendResolvers appends encrypted resolvers (RFC 9463). A DHCPv4 option holds all resolvers, and a DHCPv6
// option holds one.
func appendResolvers(d *option.Definitions, b []byte, kind option.Kind, data string) ([]byte, error) {
	list, err := resolversIn(data)
	if err != nil {
		return nil, err
	}
	var value any = list
	if kind == option.Resolver6 {
		if len(list) != 1 {
			return nil, errors.New("each option must contain exactly one resolver")
		}
		value = list[0]
	}
	form := option.Type{Fields: []option.Field{{Kind: kind}}, List: kind == option.Resolver}
	octets, _, err := d.Encode(option.Def{Type: form}, value)
	return append(b, octets...), err
}

// resolversIn parses encrypted resolvers in Kea's notation: PRIORITY, NAME, ADDRESSES, PARAMETERS. Resolvers
// are separated by vertical bars, and addresses and parameters by spaces. A backslash escapes commas and bars
// inside a value.
func resolversIn(data string) ([]any, error) {
	var list []any
	for _, one := range tokens(data, '|') {
		fields := tokens(one, ',')
		if len(fields) < 2 || len(fields) > 4 {
			return nil, errors.New(
				"a resolver must have the form PRIORITY, NAME, optionally followed by ADDRESSES and PARAMETERS")
		}
		m := option.Mapping{
			{Name: "priority", Value: strings.TrimSpace(fields[0])},
			{Name: "name", Value: strings.TrimSpace(fields[1])},
		}
		if len(fields) > 2 {
			m = append(m, option.Pair{Name: "addresses", Value: strings.Fields(fields[2])})
		}
		if len(fields) > 3 {
			params, err := serviceParams(fields[3])
			if err != nil {
				return nil, err
			}
			m = append(m, option.Pair{Name: "params", Value: params})
		}
		list = append(list, m)
	}
	return list, nil
}

// serviceParams parses space-separated KEY=VALUE pairs, such as alpn=dot,doq port=8530.
func serviceParams(s string) (option.Mapping, error) {
	var out option.Mapping
	for _, word := range strings.Fields(s) {
		key, value, found := strings.Cut(word, "=")
		if !found {
			return nil, errors.New("a resolver parameter must have the form KEY=VALUE")
		}
		p := option.Pair{Name: key, Value: value}
		if key == "alpn" {
			p.Value = strings.Split(value, ",")
		}
		out = append(out, p)
	}
	return out, nil
}
