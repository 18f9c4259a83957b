// Package textfile turns the bytes of a file into text. A byte-order mark selects UTF-8 (Notepad) or UTF-16
// (PowerShell), and a file without a mark is UTF-8. The package guesses no encoding, and accepts any line
// ends. Use Decode for every file that people write.
//
// This package is a codec.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	xunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Error describes why a file is not valid text. Line and Column start at 1, and Column counts characters.
type Error struct {
	Line, Column int
	Text         string // the problem and the remedy
}

// Error returns the problem with its position.
func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Text)
}

// Decode returns the text of a file as UTF-8, without a byte-order mark and with Unix line ends. The error is
// an *Error. Encodings such as Latin-1 and Windows-1252 are not guessed, because a wrong guess would put a
// wrong name into a configuration.
func Decode(file []byte) (string, error) {
	s, err := Lenient(file)
	if err != nil {
		return "", err
	}
	for i, r := range s {
		if r == utf8.RuneError {
			if _, size := utf8.DecodeRuneInString(s[i:]); size == 1 {
				return "", errorAt(s, i,
					fmt.Sprintf("byte %#02x is not valid UTF-8%s: save the file as UTF-8", s[i], latin(s[i])))
			}
		}
		if r == 0 {
			return "", errorAt(s, i, notText)
		}
	}
	return s, nil
}

const notText = "NUL character: this is not a text file"

// DecodeAny is like Decode, for the files of programs that read bytes in no particular encoding. Bytes that
// are not valid UTF-8, such as Latin-1 in a comment, are kept.
func DecodeAny(file []byte) (string, error) {
	s, err := Lenient(file)
	if err != nil {
		return "", err
	}
	if i := strings.IndexByte(s, 0); i >= 0 {
		return "", errorAt(s, i, notText)
	}
	return s, nil
}

// Lenient is like Decode, for files in which programs store data from clients. Bytes that are not valid UTF-8
// and NUL characters are kept, so that the caller can judge them in context. The only error is the *Error for
// UTF-16 without a byte-order mark.
func Lenient(file []byte) (string, error) {
	if err := checkMark(file); err != nil {
		return "", err
	}
	if len(file) == 0 || file[0] < utf8.RuneSelf { // There is no byte-order mark.
		return unixLines(string(file)), nil
	}
	var b strings.Builder
	b.Grow(len(file))
	_, _ = io.Copy(&b, decoded(bytes.NewReader(file))) // Bytes in memory can always be read.
	return unixLines(b.String()), nil
}

// NewReader is like Lenient, for a file that may be too large for memory. It does not change line ends.
func NewReader(r io.Reader) (io.Reader, error) {
	b := bufio.NewReader(r)
	head, _ := b.Peek(2) // The next read reports a lasting error.
	if err := checkMark(head); err != nil {
		return nil, err
	}
	return decoded(b), nil
}

// Lines calls each for every line of the text that Lenient would return, including the line end, and stops at
// the first error.
func Lines(r io.Reader, each func(line string) error) error {
	r, err := NewReader(r)
	if err != nil {
		return err
	}
	b := bufio.NewReader(r)
	for {
		part, err := b.ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		for line := range strings.Lines(unixLines(part)) {
			if err := each(line); err != nil {
				return err
			}
		}
		if err != nil {
			return nil //nolint:nilerr // The file has ended.
		}
	}
}

// decoded returns the text of r in UTF-8. Unless r is in UTF-16, its bytes pass unchanged.
func decoded(r io.Reader) io.Reader {
	return transform.NewReader(r, wholeUnits{xunicode.BOMOverride(transform.Nop)})
}

// wholeUnits keeps the damage of a truncated UTF-16 file visible. The library turns half a character at the
// end into U+FFFD, which a value could contain unnoticed. wholeUnits writes a byte that is not UTF-8 instead.
type wholeUnits struct{ transform.Transformer }

// Transform implements transform.Transformer.
func (w wholeUnits) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = w.Transformer.Transform(dst, src, atEOF)
	replacement := []byte(string(utf8.RuneError))
	before, replaced := bytes.CutSuffix(dst[:nDst], replacement)
	if atEOF && err == nil && len(src)%2 == 1 && replaced && !bytes.HasSuffix(src, replacement) {
		nDst = len(append(before, 0xff))
	}
	return nDst, nSrc, err
}

// checkMark refuses a file that begins with an ASCII character in UTF-16, because the readers that tolerate
// NUL characters would misread the file.
func checkMark(file []byte) error {
	if len(file) < 2 || (file[0] == 0) == (file[1] == 0) || file[0]|file[1] >= utf8.RuneSelf {
		return nil
	}
	return &Error{
		Line:   1,
		Column: 1,
		Text:   "the file seems to be UTF-16 without a byte-order mark: save the file as UTF-8",
	}
}

// unixLines returns s with Unix line ends.
func unixLines(s string) string {
	if strings.Count(s, "\r") == strings.Count(s, "\r\n") {
		return strings.ReplaceAll(s, "\r\n", "\n")
	}
	var b strings.Builder // Two replacements would make two copies of a large file.
	b.Grow(len(s))
	for line, rest, more := strings.Cut(s, "\r"); ; line, rest, more = strings.Cut(rest, "\r") {
		if b.WriteString(line); !more {
			return b.String()
		}
		b.WriteByte('\n')
		rest = strings.TrimPrefix(rest, "\n")
	}
}

// Trim removes white space around a pasted word, including no-break and zero-width spaces.
func Trim(word string) string {
	return strings.TrimFunc(word, func(r rune) bool {
		return unicode.IsSpace(r) || r == '\u200b' || r == '\u2060' || r == '\ufeff'
	})
}

// latin describes a byte as a character in Latin-1, its most likely encoding.
func latin(octet byte) string {
	if octet < 0xa0 {
		return ""
	}
	return fmt.Sprintf(" (%c in Latin-1)", rune(octet))
}

// errorAt returns an Error at byte i of s.
func errorAt(s string, i int, what string) *Error {
	before := s[:i]
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return &Error{
		Line: strings.Count(before, "\n") + 1, Column: utf8.RuneCountInString(line) + 1, Text: what,
	}
}
