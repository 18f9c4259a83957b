package isc

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// This file converts tests that format octets with binary-to-ascii and compare the text. The result compares
// the octets, with one alternative for each way to read the text.

// hardware is dhcpd's value for the hardware type and address of an Ethernet client, in Kea's syntax.
const hardware = "concat(0x01, pkt4.mac)"

// Limits for the readings of one text, and for the steps that it takes to find them.
const (
	readingsMax = 24
	stepsMax    = 4096
)

// formatted is a call of binary-to-ascii, with the functions around it.
type formatted struct {
	of         string // the octets, in Kea's syntax
	base, size int    // size is the number of octets in each number
	separator  string
	upper      bool // the text is converted to upper case
	// from and length select a part of the text; length is 0 for the whole text.
	from, length int
}

// format reads the arguments of binary-to-ascii.
func (e *expression) format() (f formatted) {
	if e.depth++; e.depth > depthMax {
		e.fail("the expression is nested more than %d levels deep", depthMax)
		return f
	}
	defer func() { e.depth-- }()
	e.want("(")
	f.base = e.count()
	e.want(",")
	bits := e.count()
	e.want(",")
	separator, ok := e.quoted()
	e.want(",")
	f.of, f.size, f.separator = e.value().text, bits/8, separator
	e.want(")")
	if !ok || f.base < 2 || f.base > 16 || bits != 8 && bits != 16 && bits != 32 {
		e.fail("binary-to-ascii requires a base from 2 to 16, a width of 8, 16 or 32, and a quoted separator")
	}
	return f
}

// count reads a small decimal number.
func (e *expression) count() int {
	if len(e.words) > 0 {
		if n, err := strconv.ParseUint(e.words[0].text, 10, 16); err == nil {
			e.words = e.words[1:]
			return int(n)
		}
	}
	e.fail("a number is missing")
	return 0
}

// quoted consumes the next word if it is a quoted string.
func (e *expression) quoted() (string, bool) {
	if len(e.words) == 0 || !e.words[0].quoted {
		return "", false
	}
	text := e.words[0].text
	e.words = e.words[1:]
	return text, true
}

// text reads binary-to-ascii, which may be inside parentheses, lcase, ucase and one substring.
func (e *expression) text(depth int) (f formatted) {
	key := e.next("binary-to-ascii", "(", "lcase", "ucase", "substring")
	switch {
	case key == "" || depth > depthMax:
		e.fail("the value is not formatted")
		return f
	case key == "binary-to-ascii":
		return e.format()
	case key != "(":
		e.want("(")
	}
	f = e.text(depth + 1)
	switch key {
	case "lcase", "ucase":
		f.upper = key == "ucase"
	case "substring":
		cut := f.length > 0
		e.want(",")
		f.from = e.count()
		e.want(",")
		if f.length = e.count(); cut || f.length == 0 {
			e.fail("the part of the text is not supported")
		}
	}
	e.want(")")
	return f
}

// comparedText reads a comparison of a formatted value with a string, in either order, such as
// binary-to-ascii(16, 8, ":", hardware) = "1:2:67:0:0:0:1". It consumes nothing if there is something else.
func (e *expression) comparedText() (string, bool) {
	try := *e
	try.raw = false
	want, reversed := try.quoted()
	sign, ok := "", reversed
	if reversed {
		sign = try.next("=", "!=")
	}
	f := try.text(0)
	if !reversed {
		sign = try.next("=", "!=")
		want, ok = try.quoted()
	}
	if try.err != nil || sign == "" || !ok {
		return "", false
	}
	e.words = try.words
	test, ok := f.equal(want)
	switch {
	case !ok:
		return e.fail("%.40q cannot be traced back to the octets that binary-to-ascii formats", want).text, true
	case sign == "!=":
		return "not (" + test + ")", true
	}
	return test, true
}

// equal returns a test for the clients whose text is want, or false if no short test exists.
func (f formatted) equal(want string) (string, bool) {
	if f.length > 0 && len(want) > f.length {
		return nobody, true
	}
	open := f.length > 0 && len(want) == f.length // The text may continue after want.
	if f.from > 0 {
		known := "1" + f.separator // the hardware type
		if f.of != hardware || f.size != 1 || f.from > len(known) {
			return "", false
		}
		want = known[:f.from] + want
	}
	r := reader{formatted: f, open: open, most: longest(f.of)}
	r.read(want, "")
	switch {
	case r.steps > stepsMax || len(r.tests) > readingsMax || want == "":
		return "", false
	case len(r.tests) == 0:
		return nobody, true // binary-to-ascii never produces this text.
	case len(r.tests) == 1:
		return r.tests[0], true
	}
	return "(" + strings.Join(r.tests, " or ") + ")", true
}

// reader finds the octets that produce a text. Without a separator there can be several readings.
type reader struct {
	formatted
	open  bool // the text is only the start of the formatted value
	most  int  // the maximum number of octets
	steps int
	tests []string
}

// read adds a test for each reading of text. before holds the octets so far, in hex.
func (r *reader) read(text, before string) {
	if r.steps++; r.steps > stepsMax || len(before)/2+r.size > r.most {
		return
	}
	if r.open {
		r.last(text, before)
	}
	for n := 1; n <= min(len(text), 8*r.size); n++ {
		v, err := strconv.ParseUint(text[:n], r.base, 8*r.size)
		if err != nil || r.digits(v) != text[:n] {
			return
		}
		octets := fmt.Sprintf("%s%0*x", before, 2*r.size, v)
		rest, separated := strings.CutPrefix(text[n:], r.separator)
		switch {
		case n == len(text) && !r.open:
			r.tests = append(r.tests, r.of+" == 0x"+octets)
		case n < len(text) && separated:
			r.read(rest, octets)
		}
	}
}

// last adds a test for each number whose digits begin with text, which is the end of an open text.
func (r *reader) last(text, before string) {
	starts := func(octets string) {
		r.tests = append(r.tests, fmt.Sprintf("substring(%s, 0, %d) == 0x%s", r.of, len(octets)/2, octets))
	}
	if text == "" {
		starts(before)
		return
	}
	first, err := strconv.ParseUint(text, r.base, 8*r.size)
	if err != nil || r.digits(first) != text {
		return
	}
	end := uint64(1) << (8 * r.size)
	for n := uint64(1); first < end; first, n = first*uint64(r.base), n*uint64(r.base) {
		for v := first; v < min(first+n, end) && len(r.tests) <= readingsMax; v++ {
			starts(fmt.Sprintf("%s%0*x", before, 2*r.size, v))
		}
		if first == 0 { // No other number begins with 0.
			return
		}
	}
}

// digits formats one number.
func (f formatted) digits(v uint64) string {
	if f.upper {
		return strings.ToUpper(strconv.FormatUint(v, f.base))
	}
	return strconv.FormatUint(v, f.base)
}

// bounded matches a substring of a fixed length, or a suffix.
var bounded = regexp.MustCompile(`^substring\(.*, (?:(\d+)|-(\d+), all)\)$`)

// longest returns the maximum number of octets in a value.
func longest(value string) int {
	if value == hardware {
		return 7
	}
	if m := bounded.FindStringSubmatch(value); m != nil {
		if n, err := strconv.Atoi(m[1] + m[2]); err == nil {
			return min(n, optionMax)
		}
	}
	return optionMax
}

// optionMax is the maximum length of a DHCPv4 option in octets.
const optionMax = 255

// padded reads the usual way to format one octet with two hex digits: suffix(concat("0", binary-to-ascii(16,
// 8, "", OCTET)), 2). It consumes nothing if there is something else.
func (e *expression) padded() (term, bool) {
	if len(e.words) < 7 || !e.words[0].is("suffix") || !e.words[2].is("concat") ||
		e.words[4] != (word{"0", true}) || !e.words[6].is("binary-to-ascii") {
		return term{}, false
	}
	e.words = e.words[7:]
	f := e.format()
	e.want(")")
	e.want(",")
	if e.count() != 2 || f.base != 16 || f.size != 1 || longest(f.of) != 1 {
		return e.fail("binary-to-ascii can be padded only to two hex digits of one octet"), true
	}
	e.want(")")
	return term{text: "hexstring(" + f.of + ", '')"}, true
}
