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

// The keys of service parameters that have their own syntax (RFC 9460 §14.3.2, RFC 9461 §5). Other parameters
// are written as keyNUMBER with raw octets.
const (
	svcALPN          = 1
	svcNoDefaultALPN = 2
	svcPort          = 3
	svcDoHPath       = 7
)

// svcNames maps the names of these parameters to their keys.
var svcNames = [...]struct {
	name string
	key  uint16
}{{"alpn", svcALPN}, {"no-default-alpn", svcNoDefaultALPN}, {"port", svcPort}, {"dohpath", svcDoHPath}}

// resolverFields lists the keys of an encrypted resolver. A resolver without addresses has no params either,
// and the client discovers both from the name (RFC 9463 §3.1.6).
const resolverFields = "{priority, name, addresses, params}"

// resolver holds the configured values of an encrypted resolver.
type resolver struct{ priority, name, addresses, params any }

func resolverOf(v any) (r resolver, err error) {
	m, ok := v.(Mapping)
	if !ok {
		return r, fmt.Errorf("expected a mapping %s, found %s", resolverFields, formOf(v))
	}
	for _, p := range m {
		switch p.Name {
		case "priority":
			r.priority = p.Value
		case "name":
			r.name = p.Value
		case "addresses":
			r.addresses = p.Value
		case "params":
			r.params = p.Value
		default:
			return r, fmt.Errorf("unknown field %s: use one of %s", p.Name, resolverFields)
		}
	}
	if r.priority == nil || r.name == nil || r.params != nil && r.addresses == nil {
		return r, fmt.Errorf("priority and name are required, and params requires addresses: %s", resolverFields)
	}
	return r, nil
}

// head encodes priority and name.
func (r *resolver) head() (priority, name []byte, err error) {
	if priority, err = appendItem(nil, Uint16, r.priority); err != nil {
		return nil, nil, fmt.Errorf("priority: %w", err)
	}
	if name, err = appendItem(nil, Domain, r.name); err != nil {
		return nil, nil, fmt.Errorf("name: %w", err)
	}
	return priority, name, nil
}

// appendResolver encodes one encrypted resolver (RFC 9463 §5.1).
func appendResolver(b []byte, v any) ([]byte, error) {
	r, err := resolverOf(v)
	if err != nil {
		return nil, err
	}
	body, adn, err := r.head()
	if err != nil {
		return nil, err
	}
	body = append(append(body, byte(len(adn))), adn...)
	if r.addresses != nil {
		if body, err = appendGroup(body, r.addresses); err != nil {
			return nil, fmt.Errorf("addresses: %w", err)
		}
		if body, err = appendParams(body, r.params); err != nil {
			return nil, fmt.Errorf("params: %w", err)
		}
	}
	if len(body) > 0xffff {
		return nil, fmt.Errorf("%d octets: at most 65535", len(body))
	}
	return append(binary.BigEndian.AppendUint16(b, uint16(len(body))), body...), nil
}

// appendResolver6 encodes one encrypted resolver with IPv6 addresses, which fills its option (RFC 9463 §4.1).
func appendResolver6(b []byte, v any) ([]byte, error) {
	r, err := resolverOf(v)
	if err != nil {
		return nil, err
	}
	priority, adn, err := r.head()
	if err != nil {
		return nil, err
	}
	b = append(binary.BigEndian.AppendUint16(append(b, priority...), uint16(len(adn))), adn...)
	if r.addresses == nil {
		return b, nil
	}
	items, _ := listOf(r.addresses)
	if len(items) == 0 || len(items) > 4095 {
		return nil, fmt.Errorf("addresses: %d, must be 1 to 4095", len(items))
	}
	b = binary.BigEndian.AppendUint16(b, uint16(16*len(items)))
	for _, item := range items {
		if b, err = appendItem(b, Address6, item); err != nil {
			return nil, fmt.Errorf("addresses: %w", err)
		}
	}
	if b, err = appendParams(b, r.params); err != nil {
		return nil, fmt.Errorf("params: %w", err)
	}
	return b, nil
}

func cutResolver6(b []byte) (any, []byte, error) {
	priority, b, err := cutNumber(Uint16, b)
	if err != nil {
		return nil, nil, err
	}
	adn, b, err := cutLong(b)
	if err != nil {
		return nil, nil, err
	}
	name, behind, err := cutDomain(adn)
	if err != nil || len(behind) > 0 {
		return nil, nil, errors.New("the name does not match its length field")
	}
	m := Mapping{{"priority", priority}, {"name", name}}
	if len(b) == 0 {
		return m, nil, nil
	}
	octets, b, err := cutLong(b)
	if err != nil {
		return nil, nil, err
	}
	addresses, err := cutAll(Address6, octets)
	if err != nil {
		return nil, nil, err
	}
	m = append(m, Pair{"addresses", addresses})
	params, err := cutParams(b)
	if len(params) > 0 {
		m = append(m, Pair{"params", params})
	}
	return m, nil, err
}

func cutResolver(b []byte) (any, []byte, error) {
	if len(b) < 2 || len(b)-2 < int(binary.BigEndian.Uint16(b)) {
		return nil, nil, errShort
	}
	end := 2 + int(binary.BigEndian.Uint16(b))
	body, rest := b[2:end], b[end:]
	priority, body, err := cutNumber(Uint16, body)
	if err != nil || len(body) < 1 || len(body)-1 < int(body[0]) {
		return nil, nil, errShort
	}
	name, behind, err := cutDomain(body[1 : 1+int(body[0])])
	if err != nil || len(behind) > 0 {
		return nil, nil, errors.New("the name does not match its length field")
	}
	m := Mapping{{"priority", priority}, {"name", name}}
	if body = body[1+int(body[0]):]; len(body) == 0 {
		return m, rest, nil
	}
	addresses, body, err := cutGroup(body)
	if err != nil {
		return nil, nil, err
	}
	m = append(m, Pair{"addresses", addresses})
	params, err := cutParams(body)
	if len(params) > 0 {
		m = append(m, Pair{"params", params})
	}
	return m, rest, err
}

// appendParams encodes service parameters by ascending key (RFC 9460 §2.2).
func appendParams(b []byte, v any) ([]byte, error) {
	if v == nil {
		return b, nil
	}
	m, ok := v.(Mapping)
	if !ok || len(m) == 0 {
		return nil, fmt.Errorf("expected a mapping such as {alpn: [dot], port: 853}, found %s", formOf(v))
	}
	type param struct {
		key  uint16
		data []byte
	}
	var list []param
	for _, p := range m {
		key, err := svcKey(p.Name)
		if err != nil {
			return nil, err
		}
		data, err := encodeParam(key, p.Value)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.Name, err)
		}
		if slices.ContainsFunc(list, func(o param) bool { return o.key == key }) {
			return nil, fmt.Errorf("%s is listed twice", p.Name)
		}
		list = append(list, param{key, data})
	}
	slices.SortFunc(list, func(a, b param) int { return cmp.Compare(a.key, b.key) })
	for _, p := range list {
		b = binary.BigEndian.AppendUint16(b, p.key)
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(p.data))), p.data...)
	}
	return b, nil
}

func encodeParam(key uint16, v any) ([]byte, error) {
	switch key {
	case svcALPN:
		return encodeTexts(list(UserClasses), asList(v))
	case svcNoDefaultALPN:
		if s, _ := scalar(v); s != "true" {
			return nil, errors.New("it has no value: write true")
		}
		return nil, nil
	case svcPort:
		return appendItem(nil, Uint16, v)
	case svcDoHPath:
		return appendItem(nil, Text, v)
	}
	return appendItem(nil, Hex, v)
}

func cutParams(b []byte) (Mapping, error) {
	var m Mapping
	for len(b) > 0 {
		if len(b) < 4 || len(b)-4 < int(binary.BigEndian.Uint16(b[2:])) {
			return nil, errShort
		}
		key, end := binary.BigEndian.Uint16(b), 4+int(binary.BigEndian.Uint16(b[2:]))
		data := b[4:end]
		b = b[end:]
		var v any
		var err error
		switch key {
		case svcALPN:
			v, err = cutAll(CountedText, data)
		case svcNoDefaultALPN:
			v = "true"
		case svcPort:
			v, _, err = cutNumber(Uint16, data)
		case svcDoHPath:
			v, err = string(data), CheckText(string(data))
		default:
			v = Raw(data)
		}
		if err != nil {
			return nil, err
		}
		m = append(m, Pair{svcName(key), v})
	}
	return m, nil
}

func svcKey(name string) (uint16, error) {
	for _, s := range svcNames {
		if s.name == name {
			return s.key, nil
		}
	}
	digits, ok := strings.CutPrefix(name, "key")
	n, err := strconv.ParseUint(digits, 10, 16)
	if !ok || err != nil {
		return 0, fmt.Errorf("unknown parameter %s: use alpn, no-default-alpn, port, dohpath or keyNUMBER", name)
	}
	return uint16(n), nil
}

func svcName(key uint16) string {
	for _, s := range svcNames {
		if s.key == key {
			return s.name
		}
	}
	return "key" + strconv.Itoa(int(key))
}

// asList returns a single value as a list of one.
func asList(v any) any {
	items, _ := listOf(v)
	return items
}
