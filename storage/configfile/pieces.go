package configfile

import (
	"regexp"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// The YAML library needs a hundred times the size of a text. So a long list in block style is cut out of the
// text, and parsed in pieces while it is read.

// pieceLen is the size in bytes from which a list is cut out, and at which a piece ends with its element.
const pieceLen = 32 << 10

// longList matches the keys of lists that can be long.
var longList = regexp.MustCompile(`^[ -]*(subnets|reservations|classes|pools|shared-networks): *(#.*)?\s*$`)

// span is a run of whole lines.
type span struct {
	text   string
	before int // the number of lines above it in the file
}

// outline returns the text of s with one alias in place of each long list, so that no reader can mistake it
// for a value. It adds the lists to d.cut. The lines keep their numbers.
func (d *decoder) outline(s span) string {
	if len(s.text) < d.pieceLen {
		return s.text
	}
	var b strings.Builder
	for rest, line := s.text, s.before; rest != ""; {
		key, _, _ := strings.Cut(rest, "\n")
		end := min(len(key)+1, len(rest))
		b.WriteString(rest[:end])
		rest, line = rest[end:], line+1
		if !strings.Contains(key, "s:") || !longList.MatchString(key) { // The first test is only faster.
			continue
		}
		list, column := listAt(rest, len(key)-len(strings.TrimLeft(key, " -")))
		if len(list) < d.pieceLen {
			continue
		}
		lines := strings.Count(list, "\n")
		b.WriteString(strings.Repeat(" ", column) + "- *cut" + strings.Repeat("\n", lines))
		d.cut[line+1] = span{list, line}
		rest, line = rest[len(list):], line+lines
	}
	return b.String()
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

// elements yields the elements of a list, also if it was cut out.
func (d *decoder) elements(list *ast.SequenceNode) func(yield func(ast.Node) bool) {
	return func(yield func(ast.Node) bool) {
		line := positionOf(list.GetToken()).line
		rest, cut := d.cut[line]
		if cut && len(list.Values) > 0 && list.Values[0].Type() == ast.AliasType {
			delete(d.cut, line)
			_, column := listAt(rest.text, 0)
			for rest.text != "" && d.broken == nil {
				piece := span{firstPiece(rest.text, column, d.pieceLen), rest.before}
				rest = span{rest.text[len(piece.text):], rest.before + strings.Count(piece.text, "\n")}
				root, _ := d.parse(span{d.outline(piece), piece.before})
				if part, ok := root.(*ast.SequenceNode); ok {
					for _, v := range part.Values {
						if !yield(v) {
							return
						}
					}
				}
			}
			return
		}
		for _, v := range list.Values {
			if !yield(v) {
				return
			}
		}
	}
}

// firstPiece returns the first elements of a list that have at least size bytes together.
func firstPiece(list string, column, size int) string {
	end, begun := 0, false
	for line := range strings.Lines(list) {
		if indent, dash, _ := shapeOf(line); dash && indent == column {
			if begun && end >= size {
				break
			}
			begun = true
		}
		end += len(line)
	}
	return list[:end]
}
