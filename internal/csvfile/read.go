package csvfile

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"port67/internal/textfile"
)

// Row is a row that is not empty.
type Row struct {
	// Number is the row number that a spreadsheet shows, starting at 1. Empty rows are counted.
	Number int
	Cells  []string // without surrounding white space
}

// Separators are the characters that may separate cells. The array is never modified.
var Separators = [...]rune{',', ';', '\t', '|'}

// Decode returns the text of a file in UTF-8, UTF-16 or Windows-1252, which spreadsheets on Windows use for
// CSV. Windows-1252 can only be guessed. In that case guessed is a word from the file with which a person can
// check the guess.
func Decode(file []byte) (words, guessed string, err error) {
	t, err := DecodeText(file)
	if t.Garbled {
		_, err = textfile.Decode(file)
	}
	if err != nil {
		return "", "", err
	}
	return t.UTF8(t.Raw), t.Guessed, nil
}

// Named returns the separator that the first line declares, as in Excel's sep=;, and the text after that
// line, which spreadsheets hide. The separator is 0 if none is declared.
func Named(words string) (separator rune, rest string) {
	line, rest, _ := strings.Cut(words, "\n")
	line = strings.Trim(line, "\" ")
	name, ok := strings.CutPrefix(strings.ToLower(line[:min(len(line), 16)]), "sep=")
	if r, size := utf8.DecodeRuneInString(name); ok && size > 0 {
		return r, rest
	}
	return 0, words
}

// Split returns the rows of a text. most limits their number; 0 means no limit.
func Split(words string, separator rune, most int) (rows []Row) {
	s := Scanner{Rest: words, Separator: separator, Most: math.MaxInt}
	for (most == 0 || len(rows) < most) && s.Next() {
		rows = append(rows, Row{Number: s.Number, Cells: slices.Clone(s.Cells)})
	}
	return rows
}

// Letter returns the spreadsheet name of a zero-based column: A, B … Z, AA.
func Letter(column int) string {
	name := ""
	for ; column >= 0; column = column/26 - 1 {
		name = fmt.Sprintf("%c%s", 'A'+column%26, name)
	}
	return name
}
