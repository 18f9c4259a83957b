package isc

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"port67/internal/textfile"
	"port67/ops/importer"
)

// Limits for a configuration, so that a typing mistake cannot exhaust the memory or the stack.
const (
	octetsMax = 64 << 20 // total size of all files
	depthMax  = 64       // nesting depth of blocks and includes
)

// word is a token of a statement. For a quoted string, text holds the decoded bytes.
type word struct {
	text   string
	quoted bool
}

// is reports whether w is the given keyword. dhcpd ignores case.
func (w word) is(keyword string) bool { return !w.quoted && strings.EqualFold(w.text, keyword) }

// statement is a statement that ends with a semicolon or a block.
type statement struct {
	importer.Place
	words []word
	block []*statement
	whole bool // the statement has a block
	// starts holds the position of each word, until the statement is complete.
	starts []position
}

// position is a position in a file.
type position struct{ line, column int }

// key returns the first keyword of s in lower case.
func (s *statement) key() string {
	if len(s.words) == 0 || s.words[0].quoted {
		return ""
	}
	return strings.ToLower(s.words[0].text)
}

// word returns the i-th word of s, or an empty word. s may be nil.
func (s *statement) word(i int) word {
	if s != nil && i >= 0 && i < len(s.words) {
		return s.words[i]
	}
	return word{}
}

// parser reads one file.
type parser struct {
	importer.Place
	text   string
	at     int
	open   importer.Open
	octets *int // total size of all files read so far
	depth  int
	root   string // the name of the main configuration file
	// inPlace is set if no copy stands in for a missing include.
	inPlace bool
	say     func(at importer.Place, v importer.Verdict, why, todo string)
	err     error
	// grammar is nil for a lease file, because dhcpd has written it.
	grammar *grammar
}

// parse reads a configuration and the files that it includes.
func (t *translator) parse(name string, src []byte, open importer.Open) ([]*statement, error) {
	p := newParser(name, src, open)
	p.root, p.say = name, t.Say
	p.inPlace = t.site.InPlace
	p.grammar = &grammar{report: &t.Report, forms: standardForms()}
	out := p.statements("")
	return out, p.err
}

// newParser returns a parser for a file in any of the common text encodings.
func newParser(name string, src []byte, open importer.Open) *parser {
	content, err := textfile.DecodeAny(src)
	p := parserOf(name, content)
	p.open = open
	if wrong := new(textfile.Error); errors.As(err, &wrong) {
		p.Line, p.Column = wrong.Line, wrong.Column
		p.fail(p.Place, "%s", wrong.Text)
	}
	return p
}

func parserOf(name, content string) *parser {
	octets := len(content)
	return &parser{
		Place: importer.Place{File: name, Line: 1, Column: 1}, text: content, octets: &octets,
	}
}

func (p *parser) fail(at importer.Place, format string, args ...any) {
	if p.err == nil {
		p.err = &importer.SyntaxError{
			File: at.File, Line: at.Line, Column: at.Column, Text: fmt.Sprintf(format, args...),
		}
	}
	p.at = len(p.text)
}

// skip advances n bytes.
func (p *parser) skip(n int) {
	for _, c := range []byte(p.text[p.at : p.at+n]) {
		if p.Column++; c == '\n' {
			p.Line, p.Column = p.Line+1, 1
		}
	}
	p.at += n
}

// space skips white space and comments. It returns the next byte, or 0 at the end of the file.
func (p *parser) space() byte {
	for p.at < len(p.text) {
		switch c := p.text[p.at]; {
		case c == '#':
			end := strings.IndexByte(p.text[p.at:], '\n')
			if end < 0 {
				end = len(p.text) - p.at
			}
			p.skip(end)
		case c == ' ', c == '\t', c == '\r', c == '\n':
			p.skip(1)
		default:
			return c
		}
	}
	return 0
}

// statements reads up to the closing brace or the end of the file. in is the name of the enclosing block.
func (p *parser) statements(in string) []*statement {
	var out []*statement
	for {
		switch c := p.space(); {
		case c == 0 && in != "" && p.err == nil:
			p.fail(p.Place, "the file ends before the block of %s is closed: a } is missing", in)
			return out
		case c == 0, c == '}' && in != "":
			return out
		case c == '}':
			p.fail(p.Place, "unmatched }: remove it, or add the missing { before it")
			return out
		case c == ';':
			p.skip(1)
			continue
		}
		list := []*statement{p.words()}
		if p.grammar != nil && p.err == nil {
			list = p.grammar.split(list[0], in)
		}
		for _, s := range list {
			p.complete(s, in)
			if s.key() == "include" && len(s.words) == 2 && !s.whole {
				out = append(out, p.include(s, in)...)
			} else {
				out = append(out, s)
			}
		}
	}
}

// statement reads one statement.
func (p *parser) statement(in string) *statement {
	s := p.words()
	p.complete(s, in)
	return s
}

// words reads a statement up to its semicolon, or up to the start of its block.
func (p *parser) words() *statement {
	s := &statement{Place: p.Place}
	inRecord := false // Option definitions use braces for records.
	for {
		c := p.space()
		last := s.word(len(s.words) - 1)
		switch {
		case c == 0, c == '}' && !inRecord:
			p.fail(s.Place, "%.40q is not terminated: a semicolon is missing", s.heading())
			return s
		case c == ';', c == '{' && (s.key() != "option" || !last.is("=") && !last.is("of")):
			p.skip(1)
			s.whole = c == '{'
			return s
		case c == '{', c == '}':
			inRecord = c == '{'
		}
		start := position{p.Line, p.Column}
		s.add(p.word(c))
		if p.grammar != nil && len(s.starts) < len(s.words) {
			s.starts = append(s.starts, start)
		}
		if s.isLabel() {
			return s
		}
	}
}

// complete names a statement whose words have been read, and reads its block if it has one.
func (p *parser) complete(s *statement, in string) {
	s.starts = nil
	s.name(in)
	if !s.whole {
		return
	}
	p.depth++
	if p.depth > depthMax {
		p.fail(s.Place, "blocks are nested more than %d levels deep", depthMax)
		return
	}
	for _, k := range s.block { // The heading had surplus words.
		k.name(s.Element)
	}
	s.block = append(s.block, p.statements(s.Element)...)
	p.depth--
	if p.space() == '}' {
		p.skip(1)
	}
}

// add appends a word. Colon-separated octets can continue on the next line.
func (s *statement) add(w word) {
	if n := len(s.words); n > 0 && !w.quoted && !s.words[n-1].quoted {
		last := &s.words[n-1]
		if strings.HasSuffix(last.text, ":") && !strings.HasSuffix(last.text, "::") && isHex(last.text) {
			last.text += w.text
			return
		}
	}
	s.words = append(s.words, w)
}

// isHex reports whether s is all or part of a list of colon-separated hex octets.
func isHex(s string) bool { return strings.Trim(s, "0123456789abcdefABCDEF:") == "" && len(s) > 1 }

// heading returns the keyword of s, followed by its name if it has one.
func (s *statement) heading() string {
	switch key := s.key(); {
	case len(s.words) < 2 || key == "if" || key == "elsif" || key == "else":
		return key
	case key == "allow", key == "deny", key == "ignore":
		return phrase(s.words)
	case s.whole, key == "option", key == "subclass":
		return key + " " + s.words[1].text
	default:
		return key
	}
}

// name sets the element name of s to its heading, prefixed with the enclosing block unless s is a named
// block.
func (s *statement) name(in string) {
	s.Element = s.heading()
	if in != "" && (!s.whole || len(s.words) == 1) {
		s.Element = in + ": " + s.Element
	}
}

// signs holds the characters that are tokens on their own.
const signs = "(){}=,"

// word reads one word, whose first byte is c.
func (p *parser) word(c byte) word {
	if c == '"' {
		return p.string()
	}
	n := 1
	switch rest := p.text[p.at:]; {
	case strings.HasPrefix(rest, "!="):
		n = 2
	case strings.IndexByte(signs, c) < 0:
		if n = strings.IndexAny(rest, signs+"\"#; \t\r\n"); n <= 0 {
			n = len(rest)
		}
		if n > 1 && strings.HasPrefix(rest[n-1:], "!=") {
			n--
		}
	}
	w := word{text: unpadded(p.text[p.at : p.at+n])}
	p.skip(n)
	return w
}

// string reads a quoted string with C escapes.
func (p *parser) string() word {
	at, rest := p.Place, p.text[p.at:]
	var b strings.Builder
	for i := 1; i < len(rest); i++ {
		c := rest[i]
		switch {
		case c == '"':
			p.skip(i + 1)
			return word{b.String(), true}
		case c == '\\' && i+1 < len(rest):
			i++
			if octal := octet(rest[i:], 3, 8); octal.n > 0 {
				b.WriteByte(octal.value)
				i += octal.n - 1
			} else if hex := octet(rest[i+1:], 2, 16); rest[i] == 'x' && hex.n > 0 {
				b.WriteByte(hex.value)
				i += hex.n
			} else if j := strings.IndexByte("tnrb", rest[i]); j >= 0 {
				b.WriteByte("\t\n\r\b"[j])
			} else {
				b.WriteByte(rest[i])
			}
		default:
			b.WriteByte(c)
		}
	}
	p.fail(at, "unterminated string: close the quotes")
	return word{}
}

// parsedOctet is a number at the start of a string: its number of digits and its value.
type parsedOctet struct {
	n     int
	value byte
}

// octet parses up to most digits in the given base.
func octet(s string, most, base int) (out parsedOctet) {
	for out.n < min(most, len(s)) {
		d := strings.IndexByte("0123456789abcdef", s[out.n]|0x20)
		if s[out.n] < '0' || d < 0 || d >= base {
			break
		}
		out.value = out.value*byte(base) + byte(d)
		out.n++
	}
	return out
}

// include returns the statements of another file.
func (p *parser) include(s *statement, in string) []*statement {
	name := s.words[1].text
	full, src, err := p.find(s, name)
	if err != nil && strings.HasSuffix(name, ".key") {
		p.say(s.Place, importer.Imported, "", "") // Key files are needed only for DNS updates.
		return nil
	}
	if err != nil && p.inPlace {
		p.fail(s.Place, "include %q: %v: restore the file, or correct its name", name, err)
		return nil
	}
	if err != nil {
		p.fail(s.Place, "include %q: %v; the file is not next to the configuration either: copy it there", name,
			err)
		return nil
	}
	inner := newParser(full, src, p.open)
	*p.octets += len(src)
	inner.octets, inner.depth, inner.root, inner.say = p.octets, p.depth+1, p.root, p.say
	inner.grammar = p.grammar
	inner.inPlace = p.inPlace
	if inner.depth > depthMax || *p.octets > octetsMax {
		p.fail(s.Place, "include %q: more than %d levels or %d MiB: does the file include itself?", name,
			depthMax, octetsMax>>20)
		return nil
	}
	out := inner.statements("")
	for _, k := range out {
		k.name(in)
	}
	if inner.err != nil {
		p.err, p.at = inner.err, len(p.text)
	}
	return out
}

// find opens an included file. If the file is not at its path, it may have been copied next to the
// configuration, either alone or with some of its parent folders.
func (p *parser) find(s *statement, name string) (full string, src []byte, err error) {
	full = name
	if !filepath.IsAbs(name) {
		full = filepath.Join(filepath.Dir(p.File), name)
	}
	if src, err = p.open(full); err == nil {
		return full, src, nil
	}
	if p.inPlace && filepath.IsAbs(name) {
		return "", nil, err
	}
	rest := strings.TrimPrefix(filepath.Clean(name), "/")
	for ; rest != ""; _, rest, _ = strings.Cut(rest, "/") {
		beside := filepath.Join(filepath.Dir(p.root), rest)
		if src, wrong := p.open(beside); wrong == nil {
			p.say(s.Place, importer.Changed, "the file does not exist at this path, so it was read from "+beside, "")
			return beside, src, nil
		}
		if p.inPlace {
			break // A relative name may start in the folder of the main file, but keeps its folders.
		}
	}
	return "", nil, err
}
