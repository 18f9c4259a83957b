// Package csvfile reads and writes text tables as spreadsheets save them, with cells separated by commas,
// semicolons, tabs or bars. It deals with quoting, but does not interpret the cells. A Scanner
// holds one row at a time, and converts only the cells that its caller uses, so its memory does not depend on
// what the file contains.
//
//	text.go     bytes → text, and a cell's text in UTF-8
//	scanner.go  text → rows of cells
//	read.go     rows, separators and the names of columns
//	write.go    rows of cells → text
//
// This package is a codec.
package csvfile

import (
	"bytes"
	"errors"
	"strings"
	"unicode/utf8"

	"port67/internal/textfile"
)

// Text is the content of a file.
type Text struct {
	Raw string // with Unix line ends; it is valid UTF-8 unless Guessed or Garbled is set
	// Guessed is set if the file is read as Windows-1252, which spreadsheets on Windows use for CSV. It is a
	// word from the file with which a person can check the guess.
	Guessed string
	Garbled bool // the file has bytes that are text in no encoding
}

// DecodeText returns the text of a file. A table that is not valid UTF-8 or UTF-16 is in Windows-1252.
func DecodeText(file []byte) (Text, error) {
	if kind := workbook(file); kind != "" {
		return Text{}, errors.New("this is " + kind + ": save the sheet as CSV and import that file, or " +
			"paste its cells in the console")
	}
	raw, err := textfile.Lenient(file)
	if err != nil {
		return Text{}, err
	}
	t := Text{Raw: raw}
	if t.Garbled = strings.Contains(t.Raw, "\x00"); t.Garbled || utf8.ValidString(t.Raw) {
		return t, nil
	}
	t.Garbled = !textfile.IsWindows1252(t.Raw)
	if t.Garbled {
		return t, nil
	}
	between := func(r rune) bool { return strings.ContainsRune(" \n\t,;|\"", r) }
	for word := range strings.FieldsFuncSeq(t.Raw, between) {
		if !utf8.ValidString(word) {
			t.Guessed = textfile.FromWindows1252(word[:min(len(word), 80)])
			break
		}
	}
	return t, nil
}

// UTF8 converts a part of Raw. Garbled bytes become U+FFFD.
func (t *Text) UTF8(part string) string {
	if t.Guessed != "" {
		return textfile.FromWindows1252(part)
	}
	return strings.ToValidUTF8(part, string(utf8.RuneError))
}

// workbook names the kind of a spreadsheet program's own file. It returns "" for other files.
func workbook(file []byte) string {
	has := func(part string) bool { return bytes.Contains(file, []byte(part)) }
	zipped := bytes.HasPrefix(file, []byte("PK\x03\x04"))
	switch {
	case zipped && has("xl/worksheets/"):
		return "an Excel workbook"
	case zipped && has("opendocument.spreadsheet"):
		return "an OpenDocument workbook"
	case zipped:
		return "a workbook or another ZIP archive"
	case bytes.HasPrefix(file, []byte("\xd0\xcf\x11\xe0")):
		return "an Excel workbook (.xls, or encrypted) or another Office document"
	}
	return ""
}
