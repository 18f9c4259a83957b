// Package search matches the text that a user types against names and identifiers. All searches use it, so
// that they find the same things (design/admin.md#searching).
//
// This package is a codec.
package search

import (
	"encoding/hex"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"port67/internal/textfile"
	"port67/server/dhcp"
	"port67/storage/config"
)

// Text is a search text. The zero Text matches everything.
type Text struct {
	forms []string // the folded text, and then its other notations
	// stored are the host names that a lease has if its client sent the text. They lack the accented letters.
	stored []string
	// address is the IP address that the text stands for, as lists show it. It matches only a whole field,
	// because 10.67.0.1/24 does not mean 10.67.0.10.
	address string
}

// For returns the Text for user input. notations are further forms of the input, in lower case.
func For(text string, notations ...string) Text {
	typed := textfile.Trim(text)
	if typed == "" {
		return Text{}
	}
	folded := Fold(typed)
	var t Text
	if a, ok := Address(folded); ok {
		t.address = a.String()
	}
	for _, form := range slices.Concat([]string{folded}, hardwareForms(folded), notations) {
		if !slices.Contains(t.forms, form) {
			t.forms = append(t.forms, form)
		}
	}
	if t.IsIdentifier() || strings.ContainsFunc(typed, unusual) {
		return t
	}
	for _, form := range []norm.Form{norm.NFC, norm.NFD} {
		switch name := strings.ToLower(dhcp.CleanHostname(form.String(typed))); {
		case len(name) < nameLenMin || strings.Trim(name, "x") == "" || slices.Contains(t.forms, name):
		case isASCII(folded):
			t.forms = append(t.forms, name)
		default:
			t.stored = append(t.stored, name)
		}
	}
	return t
}

// padding matches the leading zeros of a number in an IPv4 address.
var padding = regexp.MustCompile(`(^|\.)0{1,2}(\d)`)

// Address returns the IP address that text stands for. The address may have the prefix length of its subnet,
// as in 10.67.0.5/16, and leading zeros, which do not make a number octal. The prefix of a subnet is not an
// address.
func Address(text string) (netip.Addr, bool) {
	text = padding.ReplaceAllString(textfile.Trim(text), "$1$2")
	if p, err := netip.ParsePrefix(text); err == nil && (p != p.Masked() || p.IsSingleIP()) {
		return p.Addr().Unmap(), true
	}
	a, ok := config.ParseAddress(text)
	return a.Unmap(), ok
}

// The minimum lengths of a converted name, and of one that may be a part of a longer name. Shorter names
// match by accident: Büro becomes b-ro, which is a part of lab-router.
const (
	nameLenMin = 3
	partLenMin = 6
)

// unusual reports whether r is not expected in a name in the Latin script. A stored host name says too little
// about a name with such characters.
func unusual(r rune) bool {
	return !unicode.In(r, unicode.Latin, unicode.Mn, unicode.Digit) && !strings.ContainsRune(" -._'’", r)
}

func isASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// Fold returns the same string for texts that differ only in case, in the composition of characters, or in
// the style of apostrophes.
func Fold(s string) string {
	if isASCII(s) {
		return strings.ToLower(s)
	}
	s = strings.ToLower(strings.ToUpper(norm.NFKC.String(s))) // Some letters have two lower cases.
	return norm.NFC.String(strings.ReplaceAll(strings.ReplaceAll(s, "ß", "ss"), "’", "'"))
}

// Legible converts the octets of a name that a client has sent to text that is safe to print. Octets that are
// not UTF-8 are read as Latin-1.
func Legible(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsGraphic(r):
			return r
		case unicode.Is(unicode.Cf, r): // invisible, and may reverse the direction of the line
			return -1
		}
		return utf8.RuneError
	}, norm.NFC.String(textfile.LegibleLatin1(name)))
}

const (
	hexDigits   = "0123456789abcdef"
	ethernetLen = 6
	// groupLen is the number of digits between the dots of Cisco's notation. No part of an IPv4 address is
	// that long.
	groupLen = 4
)

// hardwareForms returns the notations that lists use for a hardware address or a part of one: with colons,
// and as plain digits. It returns nil if text is neither.
func hardwareForms(text string) (forms []string) {
	if guid, ok := config.ParseGUID(text); ok {
		return []string{config.FormatHardware(guid), hex.EncodeToString(guid)}
	}
	groups := strings.Split(strings.Map(func(r rune) rune {
		if strings.ContainsRune("-. ", r) {
			return ':'
		}
		return r
	}, strings.TrimPrefix(text, "ethernet ")), ":")
	digits := strings.Join(groups, "")
	long := slices.ContainsFunc(groups, func(g string) bool { return len(g) >= groupLen })
	likeIPv4 := !long && strings.Trim(text, "0123456789.") == ""
	if digits == "" || strings.Trim(digits, hexDigits) != "" || likeIPv4 {
		return nil
	}
	if b, err := config.ParseHardware(text); err == nil && len(b) == ethernetLen {
		return []string{config.FormatHardware(b), hex.EncodeToString(b)}
	}
	last := len(groups) - 1
	for i := 1; i < last; i++ {
		if len(groups[i]) == 1 {
			groups[i] = "0" + groups[i]
		} else if groups[i] == "" || len(groups[i])%2 != 0 {
			return nil
		}
	}
	digits = strings.Join(groups, "")
	// The text may begin and end within an octet, but a separator is always between two octets.
	half := len(groups[0])%2 != 0
	forms = []string{withColons(digits, half)}
	switch {
	case last == 0 && half:
		forms = append(forms, withColons(digits, false))
	case last > 0 && len(groups[last]) == 1: // Some programs omit leading zeros.
		forms = append(forms, withColons(digits[:len(digits)-1]+"0"+groups[last], half))
	}
	if !strings.Contains(forms[0], ":") && last > 0 { // One octet alone would match too much.
		return []string{strings.Join(groups, ":")}
	}
	if len(digits) >= groupLen {
		forms = append(forms, digits)
	}
	return forms
}

// withColons puts colons between the octets of digits. half is true if the first digit ends an octet.
func withColons(digits string, half bool) string {
	var b []byte
	for i := range len(digits) {
		if i > 0 && (i%2 != 0) == half {
			b = append(b, ':')
		}
		b = append(b, digits[i])
	}
	return string(b)
}

// Forms returns the notations of the text in lower case, beginning with the typed one. The caller must not
// change the slice.
func (t Text) Forms() []string { return t.forms }

// IsEmpty reports whether t matches everything.
func (t Text) IsEmpty() bool { return len(t.forms) == 0 }

// IsIdentifier reports whether t consists only of the characters of addresses and of hex digits.
func (t Text) IsIdentifier() bool {
	return slices.ContainsFunc(t.forms, func(f string) bool { return strings.Trim(f, hexDigits+":-./ ") == "" })
}

// In reports whether one of texts contains t.
func (t Text) In(texts ...string) bool {
	for _, s := range texts {
		if s = Fold(s); s != "" && s == t.address {
			return true
		}
		for _, form := range t.forms {
			if strings.Contains(s, form) {
				return true
			}
		}
	}
	return t.IsEmpty()
}

// Is reports whether one of texts is t in one of its notations.
func (t Text) Is(texts ...string) bool {
	return slices.ContainsFunc(texts, func(s string) bool { return slices.Contains(t.forms, Fold(s)) })
}

// Names reports whether t is one of names. Either may have a domain that the other lacks.
func (t Text) Names(names ...string) bool {
	return !t.IsEmpty() && slices.ContainsFunc(names, func(name string) bool {
		name = Fold(name)
		return name != "" && (begins(name, t.forms[0]) || begins(t.forms[0], name))
	})
}

// begins reports whether name is host, with or without a domain.
func begins(name, host string) bool {
	rest, ok := strings.CutPrefix(name, host)
	return ok && (rest == "" || rest[0] == '.')
}

// Resembles reports whether one of the stored host names may come from a name that contains t. That is a
// guess, because stored names lack accented letters.
func (t Text) Resembles(hostnames ...string) bool {
	return slices.ContainsFunc(t.stored, func(stored string) bool {
		return slices.ContainsFunc(hostnames, func(name string) bool {
			name = strings.ToLower(name)
			return begins(name, stored) || len(stored) >= partLenMin && strings.Contains(name, stored)
		})
	})
}

// Subnets returns the subnets of c that have this name. Case matters only if it tells two subnets apart.
func Subnets(c *config.Compiled, name string) []*config.CompiledSubnet {
	name = textfile.Trim(name)
	if name == "" {
		return nil
	}
	var exact, similar []*config.CompiledSubnet
	folded := Fold(name)
	for _, s := range c.Subnets() {
		if s.Name == name {
			exact = append(exact, s)
		} else if Fold(textfile.Trim(s.Name)) == folded {
			similar = append(similar, s)
		}
	}
	if len(exact) > 0 {
		return exact
	}
	return similar
}
