package configfile

import (
	"strconv"
	"strings"
)

// piece is a YAML value and its extent in the text: from its first byte to just after its last byte, without
// a trailing comment or line ending.
type piece struct {
	kind     pieceKind
	flow     bool // in brackets
	bare     bool // a mapping without braces in a flow list, as in [range: 10.0.0.1-10.0.0.9]
	from, to int
	parts    []part // of a list or a mapping
}

type pieceKind uint8

const (
	aNothing pieceKind = iota
	aScalar
	aList
	aMapping
)

// part is an element of a list or a pair of a mapping.
type part struct {
	from  int    // the start of its dash or key; in a flow list, of its value
	key   string // without quotes
	after int    // just after the dash or colon
	value piece
}

// get returns the index of the part of p with that key, or -1. The keys of a list are its indexes.
func (p *piece) get(key string) int {
	if i, err := strconv.Atoi(key); err == nil && p.kind == aList && i < len(p.parts) {
		return i
	}
	for i := range p.parts {
		if p.parts[i].key == key {
			return i
		}
	}
	return -1
}

// outline returns the extent of every value in a text. The YAML library decodes a text, but does not report
// which bytes belong to which value. outline does not guess: it returns false for syntax that a configuration
// cannot have (anchors, tags) or rarely has (explicit keys with a question mark).
func outline(text string) (piece, bool) {
	o := &outliner{s: text}
	for o.skip(); o.at < len(o.s) && o.s[o.at] == '%'; o.skip() { // a directive
		o.at = lineEnd(o.s, o.at) - 1
		if o.s[o.at] != '\n' {
			return piece{}, false
		}
	}
	if strings.HasPrefix(o.s[o.at:], "---") && o.at == o.begin && o.blankAt(o.at+3) {
		o.at += 3
		o.skip()
	}
	for _, marker := range []string{"\n...", "\n---"} { // the end of the document
		if i := strings.Index(o.s[o.at:], marker); i >= 0 && o.blankAt(o.at+i+len(marker)) {
			o.s = o.s[:o.at+i+1]
		}
	}
	if o.at == len(o.s) {
		return piece{from: o.at, to: o.at}, true
	}
	p, ok := o.block(-1)
	o.skip()
	return p, ok && o.at == len(o.s)
}

// outliner scans a text in one pass.
type outliner struct {
	s     string
	at    int
	begin int // of the current line
	depth int
}

func (o *outliner) column() int { return o.at - o.begin }

// blankAt reports whether byte i is white space or beyond the end of the text.
func (o *outliner) blankAt(i int) bool {
	return i >= len(o.s) || strings.IndexByte(" \t\r\n", o.s[i]) >= 0
}

// skip advances to the next byte that is neither white space nor part of a comment.
func (o *outliner) skip() {
	for o.at < len(o.s) {
		switch c := o.s[o.at]; {
		case c == '\n':
			o.at++
			o.begin = o.at
		case c == ' ' || c == '\t' || c == '\r':
			o.at++
		case c == '#' && (o.at == o.begin || o.blankAt(o.at-1)):
			o.at = lineEnd(o.s, o.at)
			if o.s[o.at-1] == '\n' {
				o.begin = o.at
			}
		default:
			return
		}
	}
}

// deeper increases the nesting depth until the returned function is called. It returns false at a depth that
// Decode refuses, too.
func (o *outliner) deeper() (func(), bool) {
	o.depth++
	return func() { o.depth-- }, o.depth <= 2*DepthMax
}

// dash reports whether an element of a list begins here.
func (o *outliner) dash() bool { return o.at < len(o.s) && o.s[o.at] == '-' && o.blankAt(o.at+1) }

// block reads the value that begins here. parent is the column of the enclosing key or dash.
func (o *outliner) block(parent int) (piece, bool) {
	up, ok := o.deeper()
	defer up()
	if !ok {
		return piece{}, false
	}
	if o.dash() {
		return o.list(o.column())
	}
	if c := o.s[o.at]; c != '[' && c != '{' {
		if _, _, ok := o.key(); ok {
			return o.mapping(o.column())
		}
	}
	return o.leaf(parent)
}

// list reads a block list whose dashes are at column.
func (o *outliner) list(column int) (piece, bool) {
	l := piece{kind: aList, from: o.at}
	for o.at < len(o.s) && o.column() == column && o.dash() {
		e := part{from: o.at, after: o.at + 1}
		o.at++
		var ok bool
		if e.value, ok = o.value(column, e.after, false); !ok {
			return l, false
		}
		l.parts, l.to = append(l.parts, e), e.value.to
		o.skip()
	}
	return l, o.at == len(o.s) || o.column() <= column
}

// mapping reads a block mapping whose keys are at column.
func (o *outliner) mapping(column int) (piece, bool) {
	m := piece{kind: aMapping, from: o.at}
	for o.at < len(o.s) && o.column() == column {
		key, colon, ok := o.key()
		if !ok {
			return m, false
		}
		p := part{from: o.at, key: key, after: colon + 1}
		o.at = p.after
		if p.value, ok = o.value(column, p.after, true); !ok {
			return m, false
		}
		m.parts, m.to = append(m.parts, p), p.value.to
		o.skip()
	}
	return m, o.at == len(o.s) || o.column() < column
}

// key reads the key that begins here, without advancing. It returns false if no key begins here.
func (o *outliner) key() (key string, colon int, ok bool) {
	i := o.at
	if c := o.s[i]; c == '"' || c == '\'' {
		end := quoteEnd(o.s, i)
		if end < 0 || strings.Contains(o.s[i:end], "\n") {
			return "", 0, false
		}
		key = o.s[i+1 : end-1]
		for end < len(o.s) && o.s[end] == ' ' {
			end++
		}
		return key, end, end < len(o.s) && o.s[end] == ':' && o.blankAt(end+1)
	}
	if strings.IndexByte("&*!%@`|>", o.s[i]) >= 0 || o.s[i] == '?' && o.blankAt(i+1) {
		return "", 0, false
	}
	for ; i < len(o.s) && o.s[i] != '\n'; i++ {
		switch {
		case o.s[i] == ':' && o.blankAt(i+1):
			return strings.TrimRight(o.s[o.at:i], " \t"), i, true
		case o.s[i] == '#' && o.blankAt(i-1):
			return "", 0, false
		}
	}
	return "", 0, false
}

// value reads the value that follows a dash or colon ending at after, on the same line or below it.
func (o *outliner) value(column, after int, pair bool) (piece, bool) {
	line := o.begin
	o.skip()
	switch {
	case o.at == len(o.s):
		return piece{from: after, to: after}, true
	case o.begin == line && pair:
		return o.leaf(column)
	case o.begin == line, o.column() > column, pair && o.column() == column && o.dash():
		return o.block(column)
	}
	return piece{from: after, to: after}, true
}

// leaf reads a scalar or a flow collection.
func (o *outliner) leaf(parent int) (piece, bool) {
	switch c := o.s[o.at]; {
	case c == '[' || c == '{':
		return o.brackets()
	case c == '"' || c == '\'':
		return o.quoted()
	case c == '|' || c == '>':
		return o.literal(parent), true
	case strings.IndexByte("&*!%@`", c) >= 0, c == '?' && o.blankAt(o.at+1):
		return piece{}, false
	}
	p := piece{kind: aScalar, from: o.at, to: o.at}
	for {
		for o.at < len(o.s) && o.s[o.at] != '\n' && !(o.s[o.at] == '#' && o.blankAt(o.at-1)) {
			if o.at++; !o.blankAt(o.at - 1) {
				p.to = o.at
			}
		}
		if o.at == len(o.s) || o.s[o.at] == '#' {
			return p, true
		}
		next := *o // The scalar continues if the next line is indented.
		for next.at < len(o.s) && o.blankAt(next.at) {
			if next.at++; o.s[next.at-1] == '\n' {
				next.begin = next.at
			}
		}
		if next.at == len(o.s) || next.column() <= parent || o.s[next.at] == '#' {
			return p, true
		}
		*o = next
	}
}

// quoted reads a scalar in quotes.
func (o *outliner) quoted() (piece, bool) {
	p := piece{kind: aScalar, from: o.at, to: quoteEnd(o.s, o.at)}
	if p.to < 0 {
		return p, false
	}
	o.at = p.to
	if i := strings.LastIndexByte(o.s[p.from:p.to], '\n'); i >= 0 {
		o.begin = p.from + i + 1
	}
	return p, true
}

// literal reads a block scalar, which begins with | or >.
func (o *outliner) literal(parent int) piece {
	p := piece{kind: aScalar, from: o.at, to: o.at + 1}
	o.at = lineEnd(o.s, o.at)
	for o.at < len(o.s) {
		end := lineEnd(o.s, o.at)
		line := o.s[o.at:end]
		if text := strings.TrimSpace(line); text != "" {
			if len(line)-len(strings.TrimLeft(line, " ")) <= parent {
				break
			}
			p.to = o.at + len(strings.TrimRight(line, " \t\r\n"))
		}
		o.at = end
	}
	o.begin = o.at
	return p
}

// brackets reads a flow list or flow mapping.
func (o *outliner) brackets() (piece, bool) {
	up, ok := o.deeper()
	defer up()
	p := piece{kind: aList, flow: true, from: o.at}
	closing := byte(']')
	if o.s[o.at] == '{' {
		p.kind, closing = aMapping, '}'
	}
	o.at++
	for ok {
		o.skip()
		if o.at == len(o.s) {
			return p, false
		}
		if o.s[o.at] == closing {
			o.at++
			p.to = o.at
			return p, true
		}
		e := part{from: o.at, after: o.at}
		pair := o.flowKey(&e)
		o.skip()
		if e.value, ok = o.flowValue(e.after); !ok || p.kind == aMapping && !pair {
			return p, false
		}
		if pair && p.kind == aList {
			bare := piece{kind: aMapping, flow: true, bare: true, from: e.from, to: e.value.to, parts: []part{e}}
			e = part{from: e.from, after: e.from, value: bare}
		}
		p.parts = append(p.parts, e)
		o.skip()
		if o.at < len(o.s) && o.s[o.at] == ',' {
			o.at++
		} else if o.at == len(o.s) || o.s[o.at] != closing {
			return p, false
		}
	}
	return p, false
}

// flowKey reads a key and its colon in a flow collection. It returns false if no key begins here.
func (o *outliner) flowKey(e *part) bool {
	i, key := o.at, ""
	if c := o.s[i]; c == '"' || c == '\'' {
		if i = quoteEnd(o.s, i); i < 0 {
			return false
		}
		key = o.s[o.at+1 : i-1]
		i = len(o.s) - len(strings.TrimLeft(o.s[i:], " "))
	} else {
		for i < len(o.s) && strings.IndexByte(",[]{}\n", o.s[i]) < 0 &&
			!(o.s[i] == ':' && o.blankAt(i+1)) && !(o.s[i] == '#' && o.blankAt(i-1)) {
			i++
		}
		key = strings.TrimSpace(o.s[o.at:i])
	}
	if i == len(o.s) || o.s[i] != ':' {
		return false
	}
	o.at = i + 1
	e.key, e.after = key, o.at
	return true
}

// flowValue reads a value in a flow collection. after is the position to use for a missing value.
func (o *outliner) flowValue(after int) (piece, bool) {
	if o.at == len(o.s) {
		return piece{}, false
	}
	switch c := o.s[o.at]; {
	case c == '[' || c == '{':
		return o.brackets()
	case c == '"' || c == '\'':
		return o.quoted()
	case c == ',' || c == ']' || c == '}':
		return piece{from: after, to: after}, true
	case strings.IndexByte("&*!%@`|>", c) >= 0:
		return piece{}, false
	}
	p := piece{kind: aScalar, from: o.at, to: o.at}
	for o.at < len(o.s) && strings.IndexByte(",[]{}", o.s[o.at]) < 0 {
		switch c := o.s[o.at]; {
		case c == ':' && o.blankAt(o.at+1):
			return p, false
		case c == '#' && o.blankAt(o.at-1):
			return p, true
		case c == '\n':
			o.begin = o.at + 1
		}
		if o.at++; !o.blankAt(o.at - 1) {
			p.to = o.at
		}
	}
	return p, true
}

// quoteEnd returns the end of the quoted text that begins at i, or -1 if the quote is not closed.
func quoteEnd(s string, i int) int {
	quote := s[i]
	for i++; i < len(s); i++ {
		switch {
		case s[i] == '\\' && quote == '"':
			i++
		case s[i] == quote && quote == '\'' && i+1 < len(s) && s[i+1] == quote:
			i++
		case s[i] == quote:
			return i + 1
		}
	}
	return -1
}

// lineBegin returns the start of the line that contains byte i.
func lineBegin(s string, i int) int { return strings.LastIndexByte(s[:i], '\n') + 1 }

// lineEnd returns the start of the line after the one that contains byte i.
func lineEnd(s string, i int) int {
	if n := strings.IndexByte(s[i:], '\n'); n >= 0 {
		return i + n + 1
	}
	return len(s)
}
