package csvfile

import (
	"strings"
	"unicode/utf8"

	"port67/internal/textfile"
)

// Scanner reads rows from the front of a text.
type Scanner struct {
	Rest      string
	Separator rune // 0 for a list with any white space between its cells
	Most      int  // the maximum number of cells that are kept; in a list, the last has the rest of the line

	// These fields describe the current row. Next overwrites Cells.
	Number  int      // as a spreadsheet shows it, starting at 1; empty rows are counted
	Cells   []string // without surrounding white space
	Cut     bool     // a cell beyond Most is not empty
	Comment string   // in a list, the text after a # that follows a cell
}

// Next reads the next row that is not empty, and reports whether there is one.
func (s *Scanner) Next() bool {
	for empty := true; empty; {
		if s.Rest == "" {
			return false
		}
		s.Number, s.Cells, s.Cut = s.Number+1, s.Cells[:0], false
		if s.Separator == 0 {
			s.words()
			empty = len(s.Cells) == 0
			continue
		}
		for more := true; more; {
			var cell string
			cell, more = s.cell()
			if empty = empty && cell == ""; len(s.Cells) < s.Most {
				s.Cells = append(s.Cells, cell)
			} else if cell != "" {
				s.Cut = true
			}
		}
	}
	return true
}

// words reads a line of a list.
func (s *Scanner) words() {
	var line string
	line, s.Rest, _ = strings.Cut(s.Rest, "\n")
	for s.Comment, line = "", textfile.Trim(line); line != ""; {
		if line[0] == '#' && len(s.Cells) > 0 {
			s.Comment = textfile.Trim(line[1:])
			return
		}
		end := strings.IndexAny(line, " \t")
		if len(s.Cells) == s.Most-1 {
			end = strings.Index(strings.ReplaceAll(line, "\t", " "), " #")
		}
		if end < 0 {
			end = len(line)
		}
		s.Cells, line = append(s.Cells, textfile.Trim(line[:end])), strings.TrimLeft(line[end:], " \t")
	}
}

// cell reads the next cell, and reports whether another cell follows in the same row.
func (s *Scanner) cell() (text string, more bool) {
	begin := strings.TrimLeft(s.Rest, " ")
	if strings.HasPrefix(begin, `"`) {
		if text, rest, ok := s.quoted(begin[1:]); ok {
			s.Rest = rest
			return textfile.Trim(text), s.next()
		}
	}
	end := strings.IndexFunc(s.Rest, func(r rune) bool { return r == '\n' || r == s.Separator })
	if end < 0 {
		end = len(s.Rest)
	}
	text, s.Rest = s.Rest[:end], s.Rest[end:]
	return textfile.Trim(text), s.next()
}

// next consumes the separator or the line end after a cell.
func (s *Scanner) next() (more bool) {
	r, size := utf8.DecodeRuneInString(s.Rest)
	s.Rest = s.Rest[size:]
	return size > 0 && r == s.Separator
}

// quoted returns a cell up to its closing quote, and the remaining text. Two quotes in a row represent one.
// If the closing quote is not at the end of the cell, as in "A" wing, the cell is treated as unquoted and ok
// is false. Without this rule, all rows up to the next quote would be lost.
func (s *Scanner) quoted(text string) (cell, rest string, ok bool) {
	end := 0
	for ; ; end += 2 {
		i := strings.IndexByte(text[end:], '"')
		if i < 0 {
			return "", "", false
		}
		if end += i; !strings.HasPrefix(text[end+1:], `"`) {
			break
		}
	}
	rest = strings.TrimLeft(text[end+1:], " ")
	if r, size := utf8.DecodeRuneInString(rest); size > 0 && r != s.Separator && r != '\n' {
		return "", "", false
	}
	return strings.ReplaceAll(text[:end], `""`, `"`), rest, true
}
