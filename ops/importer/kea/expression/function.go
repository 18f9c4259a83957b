package expression

import (
	"fmt"
	"strconv"
	"strings"
)

// function translates a function call.
func (s *Translator) function(t *term) Term {
	switch t.op {
	case "member":
		return s.classMember(t)
	case "match":
		return s.match(t)
	case "substring":
		return s.substring(t)
	case "concat":
		return s.concat(t)
	case "ifelse":
		return s.ifelse(t)
	case "hexstring":
		return s.hexString(t)
	case "lcase", "ucase":
		return s.letterCase(t)
	case "split":
		return s.split(t)
	case "addrtotext":
		return s.addressText(t)
	case "int8totext", "int16totext", "int32totext", "uint8totext", "uint16totext", "uint32totext":
		return s.numberText(t)
	}
	if len(t.args) == 0 {
		return s.fail(t, "%s is not a keyword of Kea's expression language", t.op)
	}
	return s.fail(t, "the function %s is not supported", t.op)
}

// arguments reports whether t has n arguments, and records an error otherwise.
func (s *Translator) arguments(t *term, n int) bool {
	if len(t.args) != n {
		s.fail(t, "%s requires %d arguments, but has %d", t.op, n, len(t.args))
		return false
	}
	return true
}

// number returns the value of an integer literal.
func (s *Translator) number(t *term) int {
	v, err := strconv.ParseInt(t.text, 10, 32)
	if t.op != "number" || err != nil {
		s.fail(t, "expected an integer")
		return 0
	}
	return int(v)
}

func (s *Translator) substring(t *term) Term {
	if !s.arguments(t, 3) {
		return Term{}
	}
	start, length := s.number(t.args[1]), -1
	if t.args[2].op != "all" {
		if length = s.number(t.args[2]); length < 0 {
			return s.fail(t.args[2], "a negative length, which counts backward, is not supported")
		}
	}
	p := s.say(t.args[0])
	of := func(inner string) string { return fmt.Sprintf("substring(%s, %d, %d)", inner, start, length) }
	if p.apply != "" { // Case conversion works per character, so it can be applied after substring.
		inner := of(p.inner)
		return Term{sort: words, text: p.apply + "(text(" + inner + "))", inner: inner, apply: p.apply}
	}
	return Term{sort: octets, text: of(s.bytes(t.args[0], p))}
}

func (s *Translator) concat(t *term) Term {
	if !s.arguments(t, 2) {
		return Term{}
	}
	p, q := s.say(t.args[0]), s.say(t.args[1])
	switch {
	case p.sort == literal && q.sort == literal:
		return Term{sort: literal, text: p.text + q.text}
	case p.sort == words || q.sort == words:
		return Term{
			sort: words, text: s.asWords(t.args[0], p) + " + " + s.asWords(t.args[1], q), ors: true,
		}
	}
	return Term{sort: octets, text: s.beside(t.args[0], p) + " + " + s.beside(t.args[1], q), ors: true}
}

// beside returns a phrase as bytes, in parentheses if it needs them next to an operator.
func (s *Translator) beside(t *term, p Term) string {
	text := s.bytes(t, p)
	if p.ors {
		return "(" + text + ")"
	}
	return text
}

func (s *Translator) ifelse(t *term) Term {
	if !s.arguments(t, 3) {
		return Term{}
	}
	cond, p, q := s.truth(t.args[0]), s.say(t.args[1]), s.say(t.args[2])
	out := Term{sort: octets, ors: true}
	var then, otherwise string
	switch {
	case p.sort == words || q.sort == words:
		out.sort = words
		then, otherwise = s.asWords(t.args[1], p), s.asWords(t.args[2], q)
	case p.sort == q.sort && (p.sort == whole || p.sort == dotted || p.sort == dotted6):
		out.sort = p.sort
		then, otherwise = p.text, q.text
	default:
		then, otherwise = s.beside(t.args[1], p), s.beside(t.args[2], q)
	}
	out.text = cond.Close() + " ? " + then + " : " + otherwise
	if out.sort == whole || out.sort == dotted || out.sort == dotted6 {
		out.text, out.ors = "("+out.text+")", false
	}
	return out
}

func (s *Translator) hexString(t *term) Term {
	if !s.arguments(t, 2) {
		return Term{}
	}
	inner, by := s.bytes(t.args[0], s.say(t.args[0])), t.args[1]
	if by.op != "text" || !ASCII(by.text) {
		return s.fail(by, "the separator must be a quoted string")
	}
	if by.text == "" {
		return Term{sort: words, text: "hex(" + inner + ")"}
	}
	return Term{sort: words, text: "hex(" + inner + ", " + TextLiteral(by.text) + ")"}
}

func (s *Translator) letterCase(t *term) Term {
	if !s.arguments(t, 1) {
		return Term{}
	}
	word := map[string]string{"lcase": "lower", "ucase": "upper"}[t.op]
	p := s.say(t.args[0])
	if p.sort == octets {
		return Term{sort: words, text: word + "(text(" + p.text + "))", inner: p.text, apply: word}
	}
	return Term{sort: words, text: word + "(" + s.asWords(t.args[0], p) + ")"}
}

func (s *Translator) split(t *term) Term {
	if !s.arguments(t, 3) {
		return Term{}
	}
	by := t.args[1]
	if by.op != "text" || len(by.text) != 1 || !ASCII(by.text) {
		return s.fail(by, "the delimiter must be one character in quotes; several delimiters are not supported")
	}
	field := s.number(t.args[2])
	if field < 1 {
		return s.fail(t.args[2], "field numbers start at 1")
	}
	value := s.asWords(t.args[0], s.say(t.args[0]))
	return Term{sort: words, text: fmt.Sprintf("split(%s, %s, %d)", value, TextLiteral(by.text), field)}
}

func (s *Translator) addressText(t *term) Term {
	if !s.arguments(t, 1) {
		return Term{}
	}
	p := s.say(t.args[0])
	if p.sort == dotted || p.sort == dotted6 {
		return Term{sort: words, text: p.text}
	}
	return Term{sort: words, text: "address(" + s.bytes(t.args[0], p) + ")"}
}

// numberText translates the conversion of a number to text. The result can be compared with digits.
func (s *Translator) numberText(t *term) Term {
	if !s.arguments(t, 1) {
		return Term{}
	}
	bits, _ := strconv.Atoi(strings.TrimSuffix(strings.TrimLeft(t.op, "uint"), "totext"))
	return Term{
		sort: digits, text: s.bytes(t.args[0], s.say(t.args[0])), width: bits / 8, sign: t.op[0] == 'i',
	}
}

// neverPrinted reports whether a is the text of the user class, and b is a literal that this text never
// equals. Kea prints the option as "type=077, len=004: 69:50:58:45".
func (s *Translator) neverPrinted(a, b *term) bool {
	if a.op != "option" || a.path() != "* .text" || b.op != "text" || b.text == "" ||
		strings.HasPrefix(b.text, "type=") {
		return false
	}
	userClass := 77
	if s.IPv6 {
		userClass = 15
	}
	if code, _, err := s.Option(a.words[0]); err != nil || code != userClass {
		return false
	}
	s.Note(".text of the user class never equals a name in Kea, so that comparison became false")
	return true
}
