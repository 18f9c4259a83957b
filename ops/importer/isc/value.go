package isc

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
)

// Remedies for values that are not constants.
const (
	lookUp   = "add --resolve to look up names, or replace the name with an address"
	byClient = "set a constant value, in classes if it depends on the client"
)

// errName is the error for a host name in place of an address.
var errName = errors.New("is a host name, and names were not resolved")

// errNone is the error for the word none in place of an address.
var errNone = errors.New("dhcpd looks up none and sends nothing, because no host has this name")

// todoOf returns the remedy for a value that was not imported.
func todoOf(err error) string {
	if errors.Is(err, errName) {
		return lookUp
	}
	if errors.Is(err, errNone) {
		return ""
	}
	return byClient
}

// formOf parses the type of an option definition. It returns false for a type that dhcpd does not have
// either.
func formOf(words []word) (optionForm, bool) {
	text := strings.ToLower(phrase(words))
	if space, ok := strings.CutPrefix(text, "encapsulate "); ok {
		return optionForm{format: "E", inner: space}, true
	}
	text, array := strings.CutPrefix(text, "array of ")
	format := ""
	for part := range strings.SplitSeq(strings.Trim(text, "{} "), ",") {
		part, inner := strings.CutPrefix(strings.TrimSpace(part), "array of ")
		letter := letters[strings.TrimSuffix(part, " compressed")]
		if letter == "" {
			return optionForm{}, false
		}
		format += letter
		if inner {
			format += "a"
		}
	}
	if array {
		format += "A"
	}
	return optionForm{format: format}, true
}

// letters maps dhcpd's type names to its format letters.
var letters = map[string]string{
	"ip-address": "I", "ip6-address": "6", "boolean": "f", "text": "t", "string": "X", "domain-name": "d",
	"domain-list": "D", "zerolen": "Z",
	"integer 8": "b", "integer 16": "s", "integer 32": "l",
	"signed integer 8": "b", "signed integer 16": "s", "signed integer 32": "l",
	"unsigned integer 8": "B", "unsigned integer 16": "S", "unsigned integer 32": "L",
}

// keaTypes maps format letters to Kea's types. Integers are treated as unsigned, because users mean them so.
var keaTypes = map[rune]string{
	'I': "ipv4-address", '6': "ipv6-address", 'f': "boolean", 't': "string", 'X': "binary", 'd': "fqdn",
	'D': "fqdn", 'Z': "empty", 'E': "empty",
	'b': "uint8", 's': "uint16", 'l': "uint32", 'B': "uint8", 'S': "uint16", 'L': "uint32",
}

// definition returns the type of an option definition in Kea's format.
func (f *optionForm) definition(at importer.Place) *importer.Value {
	v := &importer.Value{Place: at, Form: importer.Object}
	var fields []string
	for _, letter := range f.format {
		if kind := keaTypes[letter]; kind != "" {
			fields = append(fields, kind)
		}
	}
	kind := fields[0]
	if len(fields) > 1 {
		kind = "record"
		v.Set("record-types", importer.NewText(at, strings.Join(fields, ",")))
	}
	v.Set("type", importer.NewText(at, kind))
	v.Set("array", importer.NewTruth(at, strings.ContainsAny(f.format, "AaD")))
	return v
}

// encode encodes a value according to the option's format, as dhcpd does.
func (t *translator) encode(format string, words []word) ([]byte, error) {
	if before, _, found := strings.Cut(format, "E"); found {
		format = before + "X" // The name of a space follows, but the value is given as octets.
	}
	var out []byte
	uniform := len(format) == 2 && strings.ContainsAny(format[1:], "Aa")
	for again := true; again; {
		for i, letter := range format {
			rest := format[i+1:]
			if strings.ContainsRune("Aaoc.", letter) || len(words) == 0 && strings.HasPrefix(rest, "o") {
				continue
			}
			for first := true; first || strings.HasPrefix(rest, "a") && comma(&words); first = false {
				octets, n, err := t.field(letter, words, uniform)
				if err != nil {
					return nil, err
				}
				out, words = append(out, octets...), words[n:]
			}
		}
		again = strings.HasSuffix(format, "A") && comma(&words)
	}
	if len(words) > 0 {
		return nil, fmt.Errorf("unexpected %q after the value", words[0].text)
	}
	return out, nil
}

// comma consumes a comma, and reports whether there was one.
func comma(words *[]word) bool {
	if len(*words) == 0 || !(*words)[0].is(",") {
		return false
	}
	*words = (*words)[1:]
	return true
}

// field reads one field of a value, and returns the number of words that it consumed.
func (t *translator) field(letter rune, words []word, all bool) (octets []byte, n int, err error) {
	if letter == 'Z' {
		return nil, 0, nil
	}
	if len(words) == 0 {
		return nil, 0, errors.New("a value is missing")
	}
	w := words[0]
	switch letter {
	case 'I':
		addrs, err := t.addressesOf(w.text, "IPv4", netip.Addr.Is4)
		if err != nil {
			return nil, 0, err
		}
		if !all {
			addrs = addrs[:1]
		}
		for _, a := range addrs {
			octets = append(octets, a.AsSlice()...)
		}
	case '6':
		a, wrong := netip.ParseAddr(w.text)
		if wrong != nil || !a.Is6() {
			return nil, 0, fmt.Errorf("%q is not an IPv6 address", w.text)
		}
		octets = a.AsSlice()
	case 'L', 'l':
		octets, err = t.number(words, 32)
	case 'S', 's':
		octets, err = t.number(words, 16)
	case 'B', 'b':
		octets, err = t.number(words, 8)
	case 'f':
		value, ok := map[string]byte{"true": 1, "on": 1, "false": 0, "off": 0, "ignore": 2}[strings.ToLower(w.text)]
		if !ok {
			err = fmt.Errorf("%q is neither on nor off", w.text)
		}
		octets = []byte{value}
	case 't':
		octets = []byte(w.text)
	case 'd':
		octets, err = domain(w.text)
	case 'D':
		for n = 1; ; n += 2 {
			name, err := domain(words[n-1].text)
			if err != nil || n+1 >= len(words) || !words[n].is(",") {
				return append(octets, name...), n, err
			}
			octets = append(octets, name...)
		}
	default: // Octets or a quoted string.
		octets, err = octetsIn(w)
	}
	return octets, 1, err
}

// number parses a number as dhcpd does: the prefix 0x means hex, and a leading 0 means octal.
func (t *translator) number(words []word, bits int) ([]byte, error) {
	if len(words) == 0 {
		return nil, errors.New("a number is missing")
	}
	text := words[0].text
	if len(words) > 1 && words[1].is("(") || strings.Contains(text, ":") || words[0].quoted {
		// The lease file has a number as an expression.
		if octets, err := constant(words); err == nil && len(octets) > 0 && len(octets) <= bits/8 {
			text = strconv.FormatUint(numberOf(octets), 10)
		}
	}
	if bits == 32 && strings.EqualFold(text, "infinite") {
		text = "-1"
	}
	v, err := strconv.ParseInt(text, 0, 64)
	if err != nil || strings.Contains(text, "_") || v >= 1<<bits || v < -1<<(bits-1) {
		return nil, fmt.Errorf("%q is not a valid %d-bit number", text, bits)
	}
	return binary.BigEndian.AppendUint64(nil, uint64(v))[8-bits/8:], nil
}

// addresses parses an address of the current protocol, or resolves a name.
func (t *translator) addresses(text string) ([]netip.Addr, error) {
	if t.ipv6 {
		return t.addressesOf(text, "IPv6", netip.Addr.Is6)
	}
	return t.addressesOf(text, "IPv4", netip.Addr.Is4)
}

// addressesOf parses an address of one IP version, or resolves a name.
func (t *translator) addressesOf(text, version string, ours func(netip.Addr) bool) ([]netip.Addr, error) {
	a, err := netip.ParseAddr(text)
	if err == nil && ours(a) {
		return []netip.Addr{a}, nil
	}
	if err == nil || strings.Trim(text, "0123456789./:") == "" || strings.Contains(text, ":") {
		return nil, fmt.Errorf("%q is not an %s address", text, version)
	}
	if text == "none" { // Foreman writes this word for an empty list.
		return nil, errNone
	}
	if t.lookup == nil {
		return nil, fmt.Errorf("%s %w", text, errName)
	}
	all, err := t.lookup(text)
	all = slices.DeleteFunc(all, func(a netip.Addr) bool { return !ours(a) })
	if err == nil && len(all) == 0 {
		err = errors.New("no " + version + " address")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot resolve %s: %w", text, err)
	}
	return all, nil
}

// domain returns a domain name in wire format (RFC 1035 §3.1).
func domain(name string) ([]byte, error) {
	var out []byte
	for label := range strings.SplitSeq(strings.TrimSuffix(name, "."), ".") {
		if label == "" || len(label) > 63 {
			return nil, fmt.Errorf("%q is not a domain name", name)
		}
		out = append(append(out, byte(len(label))), label...)
	}
	return append(out, 0), nil
}

// octetsIn returns the bytes of a quoted string, or of octets such as 1:02:67:00:00:00:01. A single octet is
// also hex.
func octetsIn(w word) ([]byte, error) {
	if w.quoted {
		return []byte(w.text), nil
	}
	var b strings.Builder
	for group := range strings.SplitSeq(strings.TrimPrefix(w.text, "0x"), ":") {
		if len(group) > 2 && isOctets(group) && !strings.HasPrefix(w.text, "0x") {
			group = group[len(group)-2:] // 00d2 is one octet.
		}
		if len(group)%2 == 1 {
			b.WriteString("0")
		}
		b.WriteString(group)
	}
	octets, err := hex.DecodeString(b.String())
	if err != nil {
		return nil, fmt.Errorf("%q is neither a list of octets such as 01:0a nor a quoted string", w.text)
	}
	return octets, nil
}

// octetsOf formats a quoted string or a list of octets in Kea's hex notation.
func octetsOf(w word) string {
	octets, err := octetsIn(w)
	if err != nil {
		return w.text
	}
	return "0x" + hex.EncodeToString(octets)
}

var errComputed = errors.New("the value is computed at run time")

// constant evaluates a constant expression. It returns an error if the value depends on the client.
func constant(words []word) ([]byte, error) {
	out, rest, err := constantIn(words, 0)
	if err == nil && len(rest) > 0 {
		err = errComputed
	}
	return out, err
}

// constantIn evaluates one value and returns the remaining words.
func constantIn(words []word, depth int) (octets []byte, rest []word, err error) {
	if len(words) == 0 || depth > depthMax {
		return nil, nil, errComputed
	}
	w, rest := words[0], words[1:]
	switch {
	case w.quoted:
		return []byte(w.text), rest, nil
	case len(rest) > 0 && rest[0].is("("):
		return function(strings.ToLower(w.text), rest[1:], depth)
	}
	if a, err := netip.ParseAddr(w.text); err == nil && a.Is4() {
		return a.AsSlice(), rest, nil
	}
	if !isOctets(w.text) {
		return nil, nil, errComputed
	}
	octets, err = octetsIn(w)
	return octets, rest, err
}

// function evaluates a function whose arguments are constants.
func function(name string, words []word, depth int) (octets []byte, rest []word, err error) {
	var args [][]byte
	var numbers []int
	for {
		var value []byte
		n, wrong := 0, errComputed
		if len(words) > 1 && !words[0].quoted {
			n, wrong = strconv.Atoi(words[0].text)
		}
		if wrong == nil && n > 99 && name != "concat" { // The number is too long to be an octet.
			words = words[1:]
		} else if value, words, err = constantIn(words, depth+1); err != nil {
			return nil, nil, err
		}
		args, numbers = append(args, value), append(numbers, n)
		if !comma(&words) {
			break
		}
	}
	if len(words) == 0 || !words[0].is(")") {
		return nil, nil, errComputed
	}
	rest = words[1:]
	switch {
	case name == "concat":
		return bytes.Join(args, nil), rest, nil
	case name == "lcase" && len(args) == 1:
		return bytes.ToLower(args[0]), rest, nil
	case name == "ucase" && len(args) == 1:
		return bytes.ToUpper(args[0]), rest, nil
	case name == "substring" && len(args) == 3:
		from := min(numbers[1], len(args[0]))
		return args[0][from:min(from+min(numbers[2], len(args[0])), len(args[0]))], rest, nil
	case name == "suffix" && len(args) == 2:
		return args[0][max(len(args[0])-numbers[1], 0):], rest, nil
	case name == "pick-first-value":
		return args[0], rest, nil
	case name == "binary-to-ascii" && len(args) == 4 && numbers[0] >= 2 && numbers[0] <= 16 &&
		(numbers[1] == 8 || numbers[1] == 16 || numbers[1] == 32):
		var parts [][]byte
		for part := range slices.Chunk(args[3], numbers[1]/8) {
			parts = append(parts, strconv.AppendUint(nil, numberOf(part), numbers[0]))
		}
		return bytes.Join(parts, args[2]), rest, nil
	case name == "encode-int" && len(args) == 2 && (numbers[1] == 8 || numbers[1] == 16 || numbers[1] == 32):
		for shift := numbers[1] - 8; shift >= 0; shift -= 8 {
			octets = append(octets, byte(numbers[0]>>shift))
		}
		return octets, rest, nil
	}
	return nil, nil, errComputed
}
