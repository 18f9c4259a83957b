package csvfile

import (
	"encoding/csv"
	"io"
	"strings"
	"unicode/utf8"

	"port67/internal/textfile"
)

// formula holds the characters that start a formula in a spreadsheet.
const formula = "=+-@"

// guard is the prefix that makes a spreadsheet treat a cell as text.
const guard = "'"

// Cell returns a text as it is after being written to a table and read back: without surrounding white space,
// and with Unix line ends.
func Cell(words string) string {
	words = strings.ReplaceAll(words, "\r\n", "\n")
	return textfile.Trim(strings.ReplaceAll(words, "\r", "\n"))
}

// Guard escapes a cell so that no spreadsheet treats it as a formula, because clients choose some of the
// values in tables. Unguard reverses it.
func Guard(words string) string {
	if words = Cell(words); isFormula(words) {
		return guard + words
	}
	return words
}

// Unguard removes the prefix that Guard has added.
func Unguard(cell string) string {
	if rest, ok := strings.CutPrefix(cell, guard); ok && isFormula(rest) {
		return rest
	}
	return cell
}

// isFormula reports whether a cell is a formula, or would be one without its guards.
func isFormula(cell string) bool {
	cell = strings.TrimLeft(cell, guard)
	return cell != "" && strings.IndexByte(formula, cell[0]) >= 0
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
