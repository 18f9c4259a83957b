package csvfile

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Row is a row that is not empty.
type Row struct {
	// Number is the row number that a spreadsheet shows, starting at 1. Empty rows are counted.
	Number int
	Cells  []string // without surrounding white space
}

// Separators are the characters that may separate cells. The array is never modified.
var Separators = [...]rune{',', ';', '\t', '|'}

// Named returns the separator that the first line declares, as in Excel's sep=;, and the text after that
// line, which spreadsheets hide. The separator is 0 if none is declared.
func Named(text string) (separator rune, rest string) {
	line, rest, _ := strings.Cut(text, "\n")
	line = strings.Trim(line, "\" ")
	name, ok := strings.CutPrefix(strings.ToLower(line[:min(len(line), 16)]), "sep=")
	if r, size := utf8.DecodeRuneInString(name); ok && size > 0 {
		return r, rest
	}
	return 0, text
}

// Letter returns the spreadsheet name of a zero-based column: A, B … Z, AA.
func Letter(column int) string {
	name := ""
	for ; column >= 0; column = column/26 - 1 {
		name = fmt.Sprintf("%c%s", 'A'+column%26, name)
	}
	return name
}
