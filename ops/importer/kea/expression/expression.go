// Package expression translates the tests of Kea's client classes into our expression language.
//
// expression.go parses a test, and say.go translates it. packet6.go translates the fields of DHCPv6 messages,
// and literal.go formats string and byte literals.
//
// This package is a codec.
package expression

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"
)

// Error describes a part of a test that cannot be translated. Column is the position in the test, from 1.
type Error struct {
	Column int
	Text   string
}

// Error returns the position and the text.
func (e *Error) Error() string { return fmt.Sprintf("column %d: %s", e.Column, e.Text) }

// The limits of an expression.
const (
	expressionMax      = 8192 // bytes
	expressionDepthMax = 64
)

// token is a token of an expression. kind is i for an identifier, s for a quoted string, x for hex, n for a
// number, a for an address, or the punctuation character itself.
type token struct {
	kind byte
	text string // the decoded bytes for s and x; otherwise the source text
	at   int
}

// term is a node of the syntax tree. op is one of option, relay4, pkt, pkt4, vendor, vendor-class, member,
// text, number, address, and, or, not and ==, or the name of a function.
type term struct {
	op    string
	words []string // the indexes in brackets and the fields after dots, in order
	text  string   // the bytes of a literal
	args  []*term
	at    int
}

// parseExpression parses a test.
func parseExpression(s string) (*term, *Error) {
	p := &parser{src: s}
	if len(s) > expressionMax {
		return nil, &Error{1, fmt.Sprintf("the expression is longer than %d bytes", expressionMax)}
	}
	p.next()
	out := p.either(0)
	if p.err == nil && p.token.kind != 0 {
		p.fail("unexpected %q after the end of the expression", p.token.text)
	}
	return out, p.err
}

// parser parses one test.
type parser struct {
	src   string
	at    int
	token token
	err   *Error
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = &Error{p.token.at + 1, fmt.Sprintf(format, args...)}
	}
	p.token.kind = 0
}

// next reads the next token; its kind is 0 at the end.
func (p *parser) next() {
	for p.at < len(p.src) && strings.IndexByte(" \t\r\n", p.src[p.at]) >= 0 {
		p.at++
	}
	p.token = token{at: p.at}
	if p.at == len(p.src) || p.err != nil {
		return
	}
	rest := p.src[p.at:]
	switch c := rest[0]; {
	case c == '\'':
		end := strings.IndexByte(rest[1:], '\'')
		if end < 0 {
			p.fail("unterminated string: close the single quotes")
			return
		}
		p.take('s', end+2)
		p.token.text = rest[1 : end+1]
	case strings.HasPrefix(rest, "=="):
		p.take('=', 2)
	case strings.IndexByte("()[].,+*", c) >= 0:
		p.take(c, 1)
	default:
		p.word(rest)
	}
}

func (p *parser) take(kind byte, n int) {
	p.token.kind, p.token.text = kind, p.src[p.at:p.at+n]
	p.at += n
}

// word reads a keyword, a name, a number, hex or an address.
func (p *parser) word(rest string) {
	if n := addressPrefix(rest); n > 0 {
		p.take('a', n)
		return
	}
	n := 0
	for n < len(rest) && (letter(rest[n]) || rest[n] == '-' || rest[n] == '_') {
		n++
	}
	if n == 0 {
		p.fail("unexpected character %q", rest[0])
		return
	}
	switch word := rest[:n]; {
	case strings.HasPrefix(word, "0x") || strings.HasPrefix(word, "0X"):
		digits := word[2:]
		if len(digits)%2 == 1 {
			digits = "0" + digits
		}
		octets, err := hex.DecodeString(digits)
		p.take('x', n)
		if err != nil {
			p.fail("%q is not valid hex", word)
			return
		}
		p.token.text = string(octets)
	case word != "-" && !strings.ContainsFunc(strings.TrimPrefix(word, "-"), isNoDigit):
		p.take('n', n)
	default:
		p.take('i', n)
	}
}

func isNoDigit(r rune) bool { return r < '0' || r > '9' }

func letter(c byte) bool {
	return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z'
}

// addressPrefix returns the length of the IP address at the start of s, or 0 if there is none.
func addressPrefix(s string) int {
	n := 0
	for n < len(s) && (strings.IndexByte("0123456789abcdefABCDEF.:", s[n]) >= 0) {
		n++
	}
	if !strings.ContainsAny(s[:n], ".:") { // Most words are no addresses, and an error is expensive.
		return 0
	}
	if _, err := netip.ParseAddr(s[:n]); err != nil {
		return 0
	}
	return n
}

// expect consumes a token of the given kind and returns its text.
func (p *parser) expect(kind byte, what string) string {
	text := p.token.text
	if p.token.kind != kind {
		p.fail("found %s, expected %s", p.found(), what)
		return ""
	}
	p.next()
	return text
}

func (p *parser) found() string {
	if p.token.kind == 0 {
		return "the end of the expression"
	}
	return fmt.Sprintf("%q", p.token.text)
}

func (p *parser) isWord(word string) bool { return p.token.kind == 'i' && p.token.text == word }

// either parses a chain of "or" operands, each of which is a chain of "and" operands.
func (p *parser) either(depth int) *term {
	both := func() *term { return p.chain("and", depth, func() *term { return p.negated(depth) }) }
	return p.chain("or", depth, both)
}

func (p *parser) chain(word string, depth int, part func() *term) *term {
	if depth > expressionDepthMax {
		p.fail("the expression is nested more than %d levels deep", expressionDepthMax)
	}
	out := part()
	for p.err == nil && p.isWord(word) {
		at := p.token.at
		p.next()
		out = &term{op: word, args: []*term{out, part()}, at: at}
	}
	return out
}

func (p *parser) negated(depth int) *term {
	if p.isWord("not") {
		at := p.token.at
		p.next()
		if depth++; depth > expressionDepthMax {
			p.fail("the expression is nested more than %d levels deep", expressionDepthMax)
			return &term{}
		}
		return &term{op: "not", args: []*term{p.negated(depth)}, at: at}
	}
	return p.compared(depth)
}

// compared parses a comparison or a single operand.
func (p *parser) compared(depth int) *term {
	left := p.sum(depth)
	if p.token.kind != '=' {
		return left
	}
	at := p.token.at
	p.next()
	return &term{op: "==", args: []*term{left, p.sum(depth)}, at: at}
}

// sum parses operands joined by +, which means concat.
func (p *parser) sum(depth int) *term {
	out := p.single(depth)
	for p.err == nil && p.token.kind == '+' {
		at := p.token.at
		p.next()
		out = &term{op: "concat", args: []*term{out, p.single(depth)}, at: at}
	}
	return out
}

// single parses a literal, an expression in parentheses, a function call or a packet field.
func (p *parser) single(depth int) *term {
	t := &term{at: p.token.at, text: p.token.text}
	switch p.token.kind {
	case 's', 'x':
		t.op = "text"
		p.next()
	case 'n':
		t.op = "number"
		p.next()
	case 'a':
		t.op = "address"
		p.next()
	case '(':
		p.next()
		t = p.either(depth + 1)
		p.expect(')', "a closing parenthesis")
	case 'i':
		switch p.token.text {
		case "and", "or", "not", "text", "number", "address": // These names are the op of other kinds of term.
			p.fail("found %s, expected an expression", p.found())
			return t
		}
		t.op = p.token.text
		p.next()
		p.behind(t, depth)
	default:
		p.fail("found %s, expected an expression", p.found())
	}
	return t
}

// behind parses what follows an identifier: arguments, or indexes and fields.
func (p *parser) behind(t *term, depth int) {
	if p.token.kind == '(' {
		p.next()
		for p.err == nil && p.token.kind != ')' {
			t.args = append(t.args, p.either(depth+1))
			if p.token.kind != ',' {
				break
			}
			p.next()
		}
		p.expect(')', "a closing parenthesis")
		return
	}
	for p.err == nil {
		switch p.token.kind {
		case '[':
			p.next()
			word := p.token.text
			if k := p.token.kind; k != 'i' && k != 'n' && k != '*' && k != 'x' {
				p.fail("found %s, expected a name or a number", p.found())
				return
			}
			p.next()
			p.expect(']', "a closing bracket")
			t.words = append(t.words, word)
		case '.':
			p.next()
			t.words = append(t.words, "."+p.expect('i', "a field"))
		default:
			return
		}
	}
}
