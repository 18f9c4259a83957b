package csvfile

import (
	"encoding/csv"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"port67/internal/textfile"
)

// formula matches the beginning of a formula, with the guards that it already has. A spreadsheet that expects
// semicolons or tabs splits a cell there, and ignores the quotes around it, so each part can be a formula.
var formula = regexp.MustCompile(`(^|[;\t\n])([ "']*[=+\-@])`)

// guarded matches a formula to which Guard has added its apostrophe.
var guarded = regexp.MustCompile(`(^|[;\t\n])'([ "']*[=+\-@])`)

// Cell returns a text as it is after being written to a table and read back: without surrounding white space,
// and with Unix line ends.
func Cell(text string) string {
	text = strings.ReplaceAll(text, "\r\n", "\n")
	return textfile.Trim(strings.ReplaceAll(text, "\r", "\n"))
}

// Guard escapes a cell so that no spreadsheet treats it as a formula, because clients choose some of the
// values in tables. Unguard reverses it.
func Guard(text string) string {
	text = Cell(text)
	if isPlain(text) {
		return text
	}
	return formula.ReplaceAllString(text, "$1'$2")
}

// Unguard removes the apostrophes that Guard has added.
func Unguard(cell string) string {
	if !strings.Contains(cell, "'") {
		return cell
	}
	return guarded.ReplaceAllString(cell, "$1$2")
}

// isPlain reports whether a cell cannot contain a formula. That spares most cells the slower search.
func isPlain(cell string) bool {
	return cell == "" || !strings.ContainsAny(cell[:1], `=+-@"'`) && !strings.ContainsAny(cell, ";\t\n")
}

// Write writes rows as comma-separated values. If any character is not ASCII, the file begins with a
// byte-order mark, because Excel would otherwise show wrong characters.
func Write(w io.Writer, rows [][]string) error {
	plain := true
	for _, row := range rows {
		for i := range row {
			row[i] = Guard(row[i])
			plain = plain && !strings.ContainsFunc(row[i], func(r rune) bool { return r >= utf8.RuneSelf })
		}
	}
	if !plain {
		if _, err := io.WriteString(w, "\ufeff"); err != nil {
			return err
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}
