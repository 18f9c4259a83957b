package isc

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file converts tests. operand.go converts the values that they compare.

// expression converts a test or a value to Kea's syntax.
func (t *translator) expression(words []word) (string, error) {
	return (&expression{t: t, words: words}).whole()
}

// template converts the expression of spawn with. Only the differences between its values matter, so the
// result may yield octets where dhcpd formats them as text.
func (t *translator) template(words []word) (string, error) {
	return (&expression{t: t, words: words, raw: true}).whole()
}

// whole reads all words.
func (e *expression) whole() (string, error) {
	out := e.either()
	if e.err == nil && len(e.words) > 0 {
		e.fail("unexpected %q after the end of the expression", e.words[0].text)
	}
	return out.text, e.err
}

// expression parses one expression. words holds the words that have not been read yet.
type expression struct {
	t     *translator
	words []word
	raw   bool // binary-to-ascii may be replaced with the octets that it formats
	depth int
	err   error
}

// term is a test or a value in Kea's syntax. In dhcpd both can be null, for example the value of an option
// that the client did not send. Kea has no null, so the text of such a test is false, and a value is empty.
type term struct {
	text    string
	present string // a test for the clients for which the term is not null; "" for all clients
	partial bool   // the text of a null value need not be empty
	joint   string // "and" or "or" if that is the outermost operator of text
}

// null is the value that no client has.
var null = term{text: "''", present: nobody}

// termMax is the maximum length of a term. The length can double with each nested negation.
const termMax = 16 << 10

func (e *expression) fail(format string, args ...any) term {
	if e.err == nil {
		e.err = fmt.Errorf(format, args...)
	}
	e.words = nil
	return term{}
}

// next consumes the next word if it is one of words, and returns it in lower case. Otherwise it returns "".
func (e *expression) next(words ...string) string {
	if len(e.words) == 0 || e.words[0].quoted {
		return ""
	}
	w := strings.ToLower(e.words[0].text)
	if !slices.Contains(words, w) {
		return ""
	}
	e.words = e.words[1:]
	return w
}

func (e *expression) want(sign string) {
	if e.next(sign) == "" {
		e.fail("%s is missing", sign)
	}
}

// either reads a test with its operators.
func (e *expression) either() term {
	if e.depth++; e.depth > depthMax {
		return e.fail("the expression is nested more than %d levels deep", depthMax)
	}
	defer func() { e.depth-- }()
	first, _ := e.negated()
	return e.chain(first)
}

// chain reads the operators after left. In dhcpd "and" and "or" have the same precedence. They group from the
// left, but a comparison takes the whole rest with it: A and x = y or B means A and (x = y or B).
func (e *expression) chain(left term) term {
	for joint := e.next("and", "or"); joint != ""; joint = e.next("and", "or") {
		right, comparison := e.negated()
		if comparison {
			right = e.chain(right)
		}
		left = e.join(left, joint, right)
	}
	return left
}

// join joins two tests. In dhcpd a conjunction is null, not false, if its first operand is false.
func (e *expression) join(a term, joint string, b term) term {
	out := term{text: a.under(joint) + " " + joint + " " + b.under(joint), joint: joint}
	if joint == "or" {
		out.present = anyOf(a.present, b.present)
	} else {
		out.present = allOf(a.under(joint), b.present)
	}
	if len(out.text)+len(out.present) > termMax {
		return e.fail("the test is too long")
	}
	return out
}

// under returns the text of a as an operand of "and" or "or".
func (a term) under(joint string) string {
	if a.joint != "" && a.joint != joint {
		return "(" + a.text + ")"
	}
	return a.text
}

// allOf and anyOf join two tests, of which "" is true for all clients.
func allOf(a, b string) string {
	if a == "" || b == "" || a == b {
		return max(a, b)
	}
	return a + " and " + b
}

func anyOf(a, b string) string {
	if a == "" || b == "" {
		return ""
	}
	return "(" + a + " or " + b + ")"
}

// not returns the opposite of a test, of which "" is true for all clients.
func not(test string) string {
	if test == "" {
		return nobody
	}
	if inner, ok := strings.CutPrefix(test, "not ("); ok && strings.IndexAny(inner, "()") == len(inner)-1 {
		return "(" + inner
	}
	return "not (" + test + ")"
}

// negated reads an operand of "and" or "or", and reports whether it is a comparison. The negation of null is
// null.
func (e *expression) negated() (out term, comparison bool) {
	if e.next("not") == "" {
		return e.compared()
	}
	inner, _ := e.compared()
	out = term{text: not(inner.text), present: inner.present}
	if inner.present != "" {
		out.text = "(" + allOf(inner.present, out.text) + ")"
	}
	if len(out.text) > termMax {
		return e.fail("the test is too long"), false
	}
	return out, false
}

// compared reads a comparison or a single operand, and reports whether it is a comparison.
func (e *expression) compared() (out term, comparison bool) {
	if test, ok := e.comparedText(); ok {
		return term{text: test}, true
	}
	if e.next("extract-int") != "" {
		return e.comparedNumber(), true
	}
	left := e.value()
	switch e.next("=", "!=", "~", "~~") {
	case "=":
		return term{text: equal(left, e.value())}, true
	case "!=":
		return term{text: not(equal(left, e.value()))}, true
	case "~":
		e.want("=")
		return e.matched(left, "(?s)"), true
	case "~~":
		return e.matched(left, "(?si)"), true
	}
	return left, false
}

// equal compares two values. Null is equal to null, and differs from the empty string.
func equal(a, b term) string {
	switch {
	case a == null:
		return not(b.present)
	case b == null:
		return not(a.present)
	}
	test := a.text + " == " + b.text
	if present := allOf(a.present, b.present); present != "" &&
		(a.partial || b.partial || a.text == "0x" || b.text == "0x") {
		return "(" + present + " and " + test + ")"
	}
	return test
}

// comparedNumber reads the comparison of extract-int with a number.
func (e *expression) comparedNumber() term {
	e.want("(")
	of := e.value()
	e.want(",")
	bits := e.count()
	e.want(")")
	sign := e.next("=", "!=")
	if sign == "" || len(e.words) == 0 || bits != 8 && bits != 16 && bits != 32 {
		return e.fail("extract-int is supported only in a comparison with a number")
	}
	octets, err := e.t.number(e.words[:1], bits)
	if err != nil {
		return e.fail("%w", err)
	}
	e.words = e.words[1:]
	of.text = fmt.Sprintf("substring(%s, 0, %d)", of.text, bits/8)
	test := equal(of, term{text: fmt.Sprintf("0x%x", octets)})
	if sign == "!=" {
		test = not(test)
	}
	return term{text: test}
}

// matched reads a regular expression, which dhcpd matches anywhere in a value.
func (e *expression) matched(value term, flags string) term {
	pattern, ok := e.quoted()
	if !ok || strings.ContainsAny(pattern, "'\n") {
		return e.fail("the regular expression must be a quoted string without apostrophes or line breaks")
	}
	out := term{present: value.present}
	out.text = "match('" + flags + ".*(?:" + pattern + ").*', " + value.text + ")"
	if empty, _ := regexp.MatchString(pattern, ""); value.present != "" && (empty || value.partial) {
		out.text = "(" + value.present + " and " + out.text + ")"
	}
	return out
}
