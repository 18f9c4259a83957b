package configfile

import (
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml/ast"
)

// The YAML library needs up to 300 times the size of a text. So each long list is cut out of the text, and
// parsed in pieces while it is read. An alias takes its place, which no reader can mistake for a value.
//
// Lists of 32 KiB or more are cut out of the text, and parsed in pieces while they are read. The rest may
// have 1 MiB. Reading ends after 1,000 problems, and texts of more than 256 KiB are read one at a time.

const (
	// pieceLen is the size in bytes from which a list is cut out, and at which a piece ends with its element.
	pieceLen = 32 << 10
	// uncutMax limits the size of what is left. No configuration comes near it.
	uncutMax = 1 << 20
	// paddingMax limits the spaces that keep the columns after a list in flow style.
	paddingMax = 1024
	// cutName begins the name of each alias.
	cutName = "-cut-"
)

// span is a part of the file, with the lines above it and the columns before it.
type span struct {
	text           string
	lines, columns int
}

// after returns the rest of s after n bytes.
func (s span) after(n int) span {
	head := s.text[:n]
	if last := strings.LastIndexByte(head, '\n'); last >= 0 {
		s.lines, s.columns, head = s.lines+strings.Count(head, "\n"), 0, head[last+1:]
	}
	return span{s.text[n:], s.lines, s.columns + utf8.RuneCountInString(head)}
}

// first returns the first n bytes of s.
func (s span) first(n int) span { return span{s.text[:n], s.lines, s.columns} }

// outline returns s without its long lists, and adds those to d.cut. The lines keep their numbers.
func (d *decoder) outline(s span) span {
	if len(s.text) >= d.pieceLen {
		s.text = d.withoutBlockLists(s)
		s.text = d.withoutFlowLists(s)
	}
	return s
}

// alias records a list that is cut out, and returns its replacement.
func (d *decoder) alias(list span) string {
	d.aliases++
	name := cutName + strconv.Itoa(d.aliases)
	d.cut[name] = list
	return "*" + name
}

func (d *decoder) withoutBlockLists(s span) string {
	var b strings.Builder
	for s.text != "" {
		key, _, _ := strings.Cut(s.text, "\n")
		end := min(len(key)+1, len(s.text))
		end += blockTextLen(key, s.text[end:])
		b.WriteString(s.text[:end])
		s = s.after(end)
		if key, _, _ = strings.Cut(key, " #"); !strings.HasSuffix(strings.TrimSpace(key), ":") {
			continue
		}
		if list, column := listAt(s.text, len(key)-len(strings.TrimLeft(key, " -"))); len(list) >= d.pieceLen {
			b.WriteString(strings.Repeat(" ", column) + "- " + d.alias(s.first(len(list))))
			b.WriteString(strings.Repeat("\n", strings.Count(list, "\n")))
			s = s.after(len(list))
		}
	}
	return b.String()
}

// blockTextHeader matches a line after which a text in block style begins, such as a script. Its group is the
// indentation of the key or dash to which the text belongs.
var blockTextHeader = regexp.MustCompile(`^([ -]*?)(?:-|[^ #-].*:)[ \t]+[|>]$`)

// blockTextLen returns the length of the text in block style with which rest begins, if line announces one.
func blockTextLen(line, rest string) (length int) {
	line, _, _ = strings.Cut(line, " #")
	line = strings.TrimRight(line, "-+123456789 \t\r")
	if !strings.HasSuffix(line, "|") && !strings.HasSuffix(line, ">") {
		return 0
	}
	header := blockTextHeader.FindStringSubmatch(line)
	if header == nil {
		return 0
	}
	for next := range strings.Lines(rest) {
		if indent, _, _ := shapeOf(next); indent <= len(header[1]) && strings.TrimSpace(next) != "" {
			break
		}
		length += len(next)
	}
	return length
}

// listAt returns the list in block style with which text begins, and the indentation of its dashes, which is
// at least least.
func listAt(text string, least int) (list string, column int) {
	end, column := 0, -1
	for line := range strings.Lines(text) {
		indent, dash, empty := shapeOf(line)
		if column < 0 && dash && indent >= least {
			column = indent
		}
		if !empty && (column < 0 || indent < column || indent == column && !dash) {
			break
		}
		end += len(line)
	}
	if column < 0 {
		return "", 0
	}
	return text[:end], column
}

// shapeOf returns the indentation of a line, whether it begins an element, and whether it is only white space
// or a comment.
func shapeOf(line string) (indent int, dash, empty bool) {
	rest := strings.TrimLeft(line, " ")
	content := strings.TrimSpace(rest)
	dash = content == "-" || strings.HasPrefix(rest, "- ")
	return len(line) - len(rest), dash, content == "" || content[0] == '#'
}

func (d *decoder) withoutFlowLists(s span) string {
	var b strings.Builder
	done, open, depth, rest := 0, 0, 0, s
	for at, previous := range indicators(s.text) {
		switch c := s.text[at]; {
		case c == '[' && depth == 0 && previous == ':':
			open, depth = at, 1
		case c == '[' && depth > 0:
			depth++
		case c == ']' && depth > 0:
			if depth--; depth > 0 || at-open < d.pieceLen {
				continue
			}
			list := rest.after(open - done)
			rest = list.after(at - open)
			b.WriteString(s.text[done:open] + "[" + d.alias(list.first(at+1-open)) + " ")
			if done = at; rest.lines > list.lines {
				b.WriteString(strings.Repeat("\n", rest.lines-list.lines))
				b.WriteString(strings.Repeat(" ", min(rest.columns, paddingMax)))
			}
		}
	}
	return b.String() + s.text[done:]
}

// indicators yields the position of each bracket, brace and comma outside of quotes, comments and texts in
// block style, and the last character before it that is not white space.
func indicators(text string) iter.Seq2[int, byte] {
	return func(yield func(int, byte) bool) {
		previous := byte(',')
		lineStart := 0
		for i := 0; i < len(text); i++ {
			switch c := text[i]; c {
			case ' ', '\t', '\r':
				continue
			case '\n':
				i += blockTextLen(text[lineStart:i], text[i+1:])
				lineStart = i + 1
				continue
			case '#':
				if i == 0 || text[i-1] <= ' ' {
					comment, _, _ := strings.Cut(text[i:], "\n")
					i += len(comment) - 1
					continue
				}
			case '"', '\'':
				if strings.IndexByte(",:-[{'", previous) >= 0 {
					i += quotedLen(text[i:]) - 1
				}
			case '[', ']', '{', '}', ',':
				if !yield(i, previous) {
					return
				}
			}
			previous = text[i]
		}
	}
}

// quotedLen returns the length of the quoted text with which s begins. It ends with its line at the latest.
func quotedLen(s string) int {
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == s[0]:
			return i + 1
		case s[i] == '\n':
			return i
		case s[i] == '\\' && s[0] == '"':
			i++
		}
	}
	return len(s)
}

// cutOut returns the alias of a list that was cut out, or "".
func (d *decoder) cutOut(list *ast.SequenceNode) string {
	if len(list.Values) == 1 {
		a, ok := list.Values[0].(*ast.AliasNode)
		if ok && a.Value != nil && d.cut[a.Value.GetToken().Value].text != "" {
			return a.Value.GetToken().Value
		}
	}
	return ""
}

// elements yields the elements of a list, also if it was cut out. It ends early when no more problems would
// be reported.
func (d *decoder) elements(list *ast.SequenceNode) iter.Seq[ast.Node] {
	name := d.cutOut(list)
	if name == "" {
		return slices.Values(list.Values)
	}
	return func(yield func(ast.Node) bool) {
		whole, pieces := d.cut[name], blockPieces
		if delete(d.cut, name); list.IsFlowStyle {
			pieces = flowPieces
		}
		for piece := range pieces(whole, d.pieceLen) {
			root, _ := d.parse(d.outline(piece))
			part, ok := root.(*ast.SequenceNode)
			if !ok || d.broken != nil || len(d.problems) > problemsMax {
				return
			}
			for _, v := range part.Values {
				if !yield(v) {
					return
				}
			}
		}
	}
}

// blockPieces divides a list in block style into lists of at least size bytes.
func blockPieces(s span, size int) iter.Seq[span] {
	return func(yield func(span) bool) {
		end, column := 0, -1
		for line := range strings.Lines(s.text) {
			switch indent, dash, _ := shapeOf(line); {
			case dash && column < 0:
				column = indent
			case dash && indent == column && end >= size:
				if !yield(s.first(end)) {
					return
				}
				s, end = s.after(end), 0
			}
			end += len(line)
		}
		yield(s)
	}
}

// flowPieces is blockPieces for flow style. The comma between two pieces becomes their brackets.
func flowPieces(s span, size int) iter.Seq[span] {
	return func(yield func(span) bool) {
		text, begin, depth := s.text, 0, 0
		for at := range indicators(text) {
			switch text[at] {
			case '[', '{':
				depth++
			case ']', '}':
				depth = max(1, depth-1) // The library reports a brace too many.
			}
			if at == len(text)-1 || text[at] == ',' && depth == 1 && at-begin >= size {
				if !yield(span{"[" + text[begin+1:at] + "]", s.lines, s.columns}) {
					return
				}
				s, begin = s.after(at-begin), at
			}
		}
	}
}

// contentLen returns the size of a text without its comment lines and its indentation.
func contentLen(text string) (size int) {
	for line := range strings.Lines(text) {
		if indent, _, empty := shapeOf(line); !empty {
			size += len(line) - indent
		}
	}
	return size
}
