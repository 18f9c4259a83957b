package kea

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"

	"port67/internal/textfile"
	"port67/ops/importer"
)

// Limits for a configuration, so that a typing mistake cannot exhaust the memory or the stack.
const (
	octetsMax   = 64 << 20 // total size of all files
	depthMax    = 64       // nesting depth of values
	includesMax = 10       // nesting depth of includes, as in Kea
)

// form is the JSON type of a value.
type form uint8

const (
	isObject form = iota + 1
	isList
	isText
	isNumber
	isBool
	isNull
)

// String returns the name of the type for messages.
func (f form) String() string {
	return [...]string{"nothing", "an object", "a list", "text", "a number", "true or false", "null"}[f]
}

// node is one value of the file. text holds the bytes of a string, or the digits of a number as written.
type node struct {
	form    form
	text    string
	yes     bool
	members []member
	items   []*node

	file         string
	line, column int
	position     int // in the order of reading, across all files
	parent       *node
	element      string // for example subnet4[0].pools[1].pool
	told         bool   // the report covers the node and all its descendants
	asked        bool   // get has returned the node
	whole        bool   // the remark about the node also covers the members that get has not returned
	// Remarks about the node with an index below revoked are withdrawn. Those below untaken are withdrawn if
	// their verdict is Imported.
	revoked, untaken int
}

// member is a key of an object with its value.
type member struct {
	key   string
	value *node
}

// get returns the value of a key, or nil if the key is missing.
func (n *node) get(key string) *node {
	if n == nil || n.form != isObject {
		return nil
	}
	for i := range n.members {
		if n.members[i].key == key {
			n.members[i].value.asked = true
			return n.members[i].value
		}
	}
	return nil
}

// ask marks members as read, so that the report does not list them as unknown.
func (n *node) ask(keys ...string) {
	for _, key := range keys {
		n.get(key)
	}
}

// empty reports whether n is unset. Kea writes unset values as "", 0, false, or an empty list or object.
func (n *node) empty() bool {
	switch n.form {
	case isText:
		return n.text == "" || n.text == "0.0.0.0"
	case isNumber:
		return strings.Trim(n.text, "0.") == ""
	case isBool:
		return !n.yes
	}
	return len(n.members)+len(n.items) == 0
}

// position is a line and column in a file. Columns count bytes, starting at 1.
type position struct {
	file         string
	line, column int
}

// source is one file that is being read.
type source struct {
	text string
	at   int
	position
}

// parser reads one configuration and the files that it includes.
type parser struct {
	open   importer.Open
	stack  []source // the innermost file last
	octets int
	// inPlace is set if no copy stands in for a missing include.
	inPlace bool
	parseResult
	err *importer.SyntaxError
}

// parseResult is a parsed configuration, with the irregularities to report.
type parseResult struct {
	root      *node
	twice     []*node // duplicate members of an object, except the first
	elsewhere []*node // includes found next to the file instead of at their path; text is the path used
}

// parse parses a file, which must contain exactly one value.
func parse(name string, src []byte, open importer.Open) (*parseResult, error) {
	return (&parser{open: open}).file(name, src)
}

// file parses the main file.
func (p *parser) file(name string, src []byte) (*parseResult, error) {
	p.push(name, src)
	p.root = p.value(nil, "", 0)
	if p.err == nil {
		p.space()
		if c, ok := p.peek(); ok && p.err == nil {
			p.fail("unexpected %q after the end of the configuration, which must be one object in braces", c)
		}
	}
	if p.err != nil {
		return nil, p.err
	}
	return &p.parseResult, nil
}

func (p *parser) push(name string, src []byte) {
	p.stack = append(p.stack, source{position: position{name, 1, 1}})
	if p.octets += len(src); p.octets > octetsMax {
		p.fail("the files have more than %d bytes in total, which is too large for a Kea configuration", octetsMax)
		return
	}
	s, err := textfile.DecodeAny(src)
	if wrong, ok := errors.AsType[*textfile.Error](err); ok {
		p.failAt(position{name, wrong.Line, wrong.Column}, "%s", wrong.Text)
		return
	}
	p.stack[len(p.stack)-1].text = s
}

func (p *parser) here() position { return p.stack[len(p.stack)-1].position }

func (p *parser) fail(format string, args ...any) { p.failAt(p.here(), format, args...) }

func (p *parser) failAt(at position, format string, args ...any) {
	if p.err == nil {
		p.err = &importer.SyntaxError{
			File: at.file, Line: at.line, Column: at.column, Text: fmt.Sprintf(format, args...),
		}
	}
}

// peek returns the next byte of the innermost file. At the end of an included file, it continues in the
// including file.
func (p *parser) peek() (byte, bool) {
	for {
		s := &p.stack[len(p.stack)-1]
		if p.err == nil && s.at < len(s.text) {
			return s.text[s.at], true
		}
		if p.err != nil || len(p.stack) == 1 {
			return 0, false
		}
		p.stack = p.stack[:len(p.stack)-1]
	}
}

// skip advances n bytes in the innermost file.
func (p *parser) skip(n int) {
	s := &p.stack[len(p.stack)-1]
	for i := range n {
		if s.text[s.at+i] == '\n' {
			s.line, s.column = s.line+1, 1
		} else {
			s.column++
		}
	}
	s.at += n
}

// rest returns the unread part of the innermost file.
func (p *parser) rest() string {
	s := &p.stack[len(p.stack)-1]
	return s.text[s.at:]
}

// space skips white space and comments, and follows includes.
func (p *parser) space() {
	for {
		c, ok := p.peek()
		if !ok {
			return
		}
		rest := p.rest()
		switch {
		case c == ' ' || c == '\t' || c == '\r' || c == '\n':
			p.skip(1)
		case c == '#' || strings.HasPrefix(rest, "//"):
			end := strings.IndexByte(rest, '\n')
			if end < 0 {
				end = len(rest)
			}
			p.skip(end)
		case strings.HasPrefix(rest, "/*"):
			end := strings.Index(rest[2:], "*/")
			if end < 0 {
				p.fail("unterminated comment: close it with */")
				return
			}
			p.skip(end + 4)
		case strings.HasPrefix(rest, "<?"):
			p.include()
		default:
			return
		}
	}
}

// include continues reading in the file that <?include "NAME"?> names.
func (p *parser) include() {
	at := p.here()
	inside, _, found := strings.Cut(p.rest(), "?>")
	name, isInclude := strings.CutPrefix(strings.TrimSpace(strings.TrimPrefix(inside, "<?")), "include")
	name = strings.TrimSpace(name)
	if !found || !isInclude || len(name) < 3 || name[0] != '"' || name[len(name)-1] != '"' {
		p.fail(`invalid include: use the form <?include "subnets.json"?>`)
		return
	}
	name = name[1 : len(name)-1]
	p.skip(len(inside) + 2)
	full, octets, err := p.find(at.file, name)
	if err != nil && p.inPlace {
		p.failAt(at, "include %q: %v: restore the file, or correct its name", name, err)
		return
	}
	if err != nil {
		p.failAt(at, "include %q: %v: copy the file next to the configuration, or correct its name", name, err)
		return
	}
	if filepath.IsAbs(name) && full != name {
		p.elsewhere = append(p.elsewhere, &node{
			form: isText, text: full, element: "include " + name, file: at.file, line: at.line, column: at.column,
		})
	}
	for i := range p.stack {
		if p.stack[i].file == full {
			p.failAt(at, "include %q: the file includes itself: remove one of the includes", name)
			return
		}
	}
	if len(p.stack) > includesMax {
		p.failAt(at, "include %q: includes are nested more than %d levels deep", name, includesMax)
		return
	}
	p.push(full, octets)
}

// find opens an included file. It tries the given name, which Kea resolves from its working directory, and
// the directory of the including file, where the file is if both were copied.
func (p *parser) find(from, name string) (string, []byte, error) {
	beside := filepath.Dir(from)
	names := []string{name}
	if !filepath.IsAbs(name) {
		names = []string{filepath.Join(beside, name), filepath.Clean(name)}
	}
	if !p.inPlace {
		names = append(names, filepath.Join(beside, filepath.Base(name)))
	}
	var first error
	var tried []string
	for _, full := range names {
		if slices.Contains(tried, full) {
			continue
		}
		octets, err := p.open(full)
		if err == nil {
			return full, octets, nil
		}
		first = cmp.Or(first, err)
		tried = append(tried, full)
	}
	return "", nil, fmt.Errorf("%w; tried %s", first, strings.Join(tried, ", then "))
}

// value reads one value.
func (p *parser) value(parent *node, element string, depth int) *node {
	p.space()
	c, ok := p.peek()
	at := p.here()
	n := &node{parent: parent, element: element, file: at.file, line: at.line, column: at.column}
	switch {
	case p.err != nil:
	case !ok:
		p.fail("expected a value, found the end of the file: is the file truncated?")
	case depth > depthMax:
		p.fail("values are nested more than %d levels deep", depthMax)
	case c == '{':
		n.form = isObject
		p.object(n, depth)
	case c == '[':
		n.form = isList
		p.list(n, depth)
	case c == '"':
		n.form, n.text = isText, p.string()
	default:
		p.word(n)
	}
	return n
}

// sequence reads the items between brackets. Like Kea, it allows a trailing comma.
func (p *parser) sequence(closing byte, item func()) {
	opened := p.here()
	p.skip(1)
	for p.err == nil {
		p.space()
		c, ok := p.peek()
		switch {
		case p.err != nil:
			return
		case !ok:
			p.fail("the file ends without the %q that closes line %d", closing, opened.line)
			return
		case c == closing:
			p.skip(1)
			return
		case c == ',': // A surplus comma.
			p.skip(1)
			continue
		}
		item()
		p.space()
		c, ok = p.peek()
		if p.err == nil && ok && c != ',' && c != closing {
			p.fail("found %s, expected a comma or %q: is a comma missing on the previous line?", p.found(), closing)
		}
	}
}

// found describes the next character for an error message.
func (p *parser) found() string {
	if c, ok := p.peek(); ok {
		return fmt.Sprintf("%q", c)
	}
	return "the end of the file"
}

func (p *parser) object(n *node, depth int) {
	p.sequence('}', func() {
		if c, _ := p.peek(); c != '"' {
			p.fail("found %s, expected a key in double quotes", p.found())
			return
		}
		key := p.string()
		p.space()
		if c, _ := p.peek(); c != ':' {
			p.fail("found %s, expected a colon after the key %q", p.found(), key)
			return
		}
		p.skip(1)
		element := key
		if n.element != "" {
			element = n.element + "." + key
		}
		v := p.value(n, element, depth+1)
		if n.get(key) != nil {
			p.twice = append(p.twice, v)
			return
		}
		n.members = append(n.members, member{key, v})
	})
}

func (p *parser) list(n *node, depth int) {
	p.sequence(']', func() {
		n.items = append(n.items, p.value(n, fmt.Sprintf("%s[%d]", n.element, len(n.items)), depth+1))
	})
}

// word reads a number, true, false or null.
func (p *parser) word(n *node) {
	rest := p.rest()
	end := strings.IndexFunc(rest, func(r rune) bool {
		return !strings.ContainsRune("+-.0123456789", r) && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	})
	if end < 0 {
		end = len(rest)
	}
	n.text = rest[:end]
	switch {
	case n.text == "true" || n.text == "false":
		n.form, n.yes = isBool, n.text == "true"
	case n.text == "null":
		n.form = isNull
	case n.text != "" && strings.Trim(n.text, "+-.0123456789eE") == "":
		n.form = isNumber
	case n.text != "":
		p.fail("%q is not a string in double quotes, a number, true or false", n.text)
	default:
		p.fail(
			"found %s, expected a value: this is not JSON that Kea accepts; kea-dhcp4 -t FILE may give more details",
			p.found())
	}
	p.skip(end)
}

// string reads a string in double quotes.
func (p *parser) string() string {
	rest := p.rest()
	var b strings.Builder
	for i := 1; i < len(rest); i++ {
		switch c := rest[i]; {
		case c == '"':
			p.skip(i + 1)
			return b.String()
		case c == '\n':
			p.fail("unterminated string: close the quotes on the same line")
			return ""
		case c != '\\':
			b.WriteByte(c)
		default:
			n := p.escape(&b, rest[i:])
			if n == 0 {
				p.fail("invalid escape in a string: use one of \\\" \\\\ \\/ \\b \\f \\n \\r \\t \\u0000")
				return ""
			}
			i += n - 1
		}
	}
	p.fail("unterminated string: close the quotes")
	return ""
}

// escape decodes the escape at the start of s and returns its length, or 0 if the escape is invalid.
func (p *parser) escape(b *strings.Builder, s string) int {
	if len(s) < 2 {
		return 0
	}
	if i := strings.IndexByte(`"\/bfnrt`, s[1]); i >= 0 {
		b.WriteByte("\"\\/\b\f\n\r\t"[i])
		return 2
	}
	r, ok := codeUnit(s)
	if !ok {
		return 0
	}
	if low, _ := codeUnit(s[6:]); utf16.DecodeRune(r, low) != unicode.ReplacementChar {
		b.WriteRune(utf16.DecodeRune(r, low))
		return 12
	}
	if r < 0x100 { // Kea reads \u00XX as one octet, and supports no higher code points.
		b.WriteByte(byte(r))
	} else {
		b.WriteRune(r)
	}
	return 6
}

// codeUnit returns the UTF-16 code unit of the \u escape at the start of s.
func codeUnit(s string) (rune, bool) {
	if len(s) < 6 || !strings.HasPrefix(s, `\u`) {
		return 0, false
	}
	n, err := strconv.ParseUint(s[2:6], 16, 16)
	return rune(n), err == nil
}
