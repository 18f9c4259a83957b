package keaapi

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"net/netip"
	"strings"
)

// query is a command for one IP version, with its arguments.
type query struct {
	name string
	v6   bool
	arguments
	// presentIDs are the IDs of the subnets that the arguments name by a former ID.
	presentIDs []string
}

// arguments holds the arguments of a command, or nil if there are none.
type arguments object

// family returns the IP version as Kea's texts spell it.
func (q *query) family() string {
	if q.v6 {
		return "IPv6"
	}
	return "IPv4"
}

// service returns the name of the Kea server that the command addresses.
func (q *query) service() string {
	if q.v6 {
		return dhcp6
	}
	return dhcp4
}

// keaError is an error in Kea's exact wording, which some programs match.
type keaError string

// Error implements error.
func (c keaError) Error() string { return string(c) }

func keaErrorf(format string, a ...any) error { return keaError(fmt.Sprintf(format, a...)) }

// noArguments is Kea's error for a command without arguments.
const noArguments keaError = "Parameters missing or are not a map."

// has reports whether an argument was given.
func (a arguments) has(name string) bool { _, ok := a[name]; return ok }

// text returns a required string argument.
func (a arguments) text(name string) (string, error) {
	switch v := a[name].(type) {
	case nil:
		return "", fmt.Errorf("'%s' parameter not specified", name)
	case string:
		if v == "" {
			return "", fmt.Errorf("'%s' parameter is empty", name)
		}
		return v, nil
	}
	return "", keaErrorf("'%s' is not a string.", name)
}

// number returns a required unsigned 32-bit integer argument.
func (a arguments) number(name string) (uint32, error) {
	v, there := a[name]
	if !there {
		return 0, keaErrorf("Mandatory '%s' parameter missing.", name)
	}
	n, ok := numberOf(v)
	if !ok {
		return 0, fmt.Errorf("'%s' parameter is not a number from 0 to %d", name, uint32(math.MaxUint32))
	}
	return n, nil
}

// numberOf converts a JSON number to an unsigned 32-bit integer.
func numberOf(v any) (uint32, bool) {
	n, ok := v.(float64)
	return uint32(n), ok && n >= 0 && n <= math.MaxUint32 && n == math.Trunc(n)
}

// address returns the argument ip-address, which must have the query's IP version.
func (q *query) address() (netip.Addr, error) {
	text, err := q.text("ip-address")
	if err != nil {
		return netip.Addr{}, err
	}
	a, err := netip.ParseAddr(text)
	switch {
	case err != nil:
		return a, keaErrorf("Failed to convert string to address '%s': Invalid argument", text)
	case a.Is6() != q.v6:
		return a, keaErrorf("Invalid %s address specified: %s", q.family(), text)
	}
	return a, nil
}

// octets returns an identifier argument as lower-case hexadecimal digits. As in Kea, the argument is either
// pairs of hexadecimal digits, with or without colons, or a text in single quotes.
func (a arguments) octets(name string) (string, error) {
	text, err := a.text(name)
	if err != nil {
		return "", err
	}
	if quoted, ok := strings.CutPrefix(text, "'"); ok && strings.HasSuffix(quoted, "'") {
		return hex.EncodeToString([]byte(strings.TrimSuffix(quoted, "'"))), nil
	}
	digits := digitsOf(text)
	if _, err := hex.DecodeString(digits); err != nil || digits == "" {
		return "", fmt.Errorf("invalid format of the decoded string '%s'", text)
	}
	return digits, nil
}

// digitsOf returns octets as lower-case hexadecimal digits. They may be separated by colons, hyphens, spaces
// or nothing.
func digitsOf(text string) string {
	separators := ": "
	if !strings.Contains(text, ":") {
		separators = "- " // Kea does not accept hyphens, but Windows users write them.
	}
	parts := strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(separators, c) })
	for i, p := range parts {
		if len(p) == 1 && len(parts) > 1 {
			parts[i] = "0" + p
		}
	}
	return strings.ToLower(strings.Join(parts, ""))
}

// withColons formats digits as Kea formats hardware addresses and DUIDs.
func withColons(digits string) string {
	var b strings.Builder
	for i := range len(digits) {
		if i > 0 && i%2 == 0 {
			b.WriteByte(':')
		}
		b.WriteByte(digits[i])
	}
	return b.String()
}

// withFloats converts the numbers in a decoded request to float64. Those in a user-context keep their digits.
func withFloats(said any) any {
	switch v := said.(type) {
	case json.Number:
		n, _ := v.Float64() // A number that is too large becomes infinite, and is refused later.
		return n
	case []any:
		for i := range v {
			v[i] = withFloats(v[i])
		}
	case object:
		for key := range v {
			if key != "user-context" {
				v[key] = withFloats(v[key])
			}
		}
	}
	return said
}
