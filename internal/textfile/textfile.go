// Package textfile reads text files as common programs save them: UTF-8 with or without a byte-order mark
// (Notepad), UTF-16 (PowerShell), and with any line ends. Use Decode for every file that people write.
//
// This package is a codec.
package textfile

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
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
	s := Lenient(file)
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
	s := Lenient(file)
	if i := strings.IndexByte(s, 0); i >= 0 {
		return "", errorAt(s, i, notText)
	}
	return s, nil
}

// Lines calls each for every line of the text that Lenient would return, including the line end, and stops at
// the first error. Only a file in UTF-16 is held in memory as a whole.
func Lines(r io.Reader, each func(line string) error) error {
	b := bufio.NewReader(r)
	head, _ := b.Peek(2) // ReadString reports a lasting error.
	if order, _ := utf16Order(head); order != nil {
		file, err := io.ReadAll(b)
		if err != nil {
			return err
		}
		b.Reset(strings.NewReader(Lenient(file)))
	}
	for mark := "\ufeff"; ; mark = "" {
		part, err := b.ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		for line := range strings.Lines(unixLines(strings.TrimPrefix(part, mark))) {
			if err := each(line); err != nil {
				return err
			}
		}
		if err != nil {
			return nil //nolint:nilerr // The file has ended.
		}
	}
}

// Lenient is like Decode, for files in which programs store data from clients. Bytes that are not valid UTF-8
// are kept, so that the caller can judge them in context.
func Lenient(file []byte) string {
	var s string
	switch order, mark := utf16Order(file); {
	case order != nil:
		s = fromUTF16(file[mark:], order)
	default:
		s = strings.TrimPrefix(string(file), "\ufeff")
	}
	return unixLines(s)
}

// Legible returns s as UTF-8 without a byte-order mark, by reading all other bytes as Latin-1. Use it only
// for text that people read, such as comments, because the encoding is a guess.
func Legible(s string) string {
	s = strings.TrimPrefix(s, "\ufeff")
	if utf8.ValidString(s) {
		return s
	}
	var b strings.Builder
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if size == 1 {
			r = rune(s[0])
		}
		b.WriteRune(r)
		s = s[size:]
	}
	return b.String()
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

// utf16Order returns the byte order of a UTF-16 text, or nil if the text is not UTF-16, and the length of its
// byte-order mark. Without a mark the first character decides, because all supported files begin with an
// ASCII character.
func utf16Order(file []byte) (order binary.ByteOrder, mark int) {
	switch {
	case len(file) < 2:
		return nil, 0
	case file[0] == 0xff && file[1] == 0xfe:
		return binary.LittleEndian, 2
	case file[0] == 0xfe && file[1] == 0xff:
		return binary.BigEndian, 2
	case file[0] != 0 && file[0] < utf8.RuneSelf && file[1] == 0:
		return binary.LittleEndian, 0
	case file[0] == 0 && file[1] != 0 && file[1] < utf8.RuneSelf:
		return binary.BigEndian, 0
	}
	return nil, 0
}

// fromUTF16 converts the text to UTF-8. Half a character at the end of a truncated file becomes a byte that
// Decode refuses.
func fromUTF16(octets []byte, order binary.ByteOrder) string {
	var b strings.Builder
	b.Grow(len(octets) / 2 * 3) // A unit gives at most three bytes.
	for ; len(octets) > 1; octets = octets[2:] {
		r := rune(order.Uint16(octets))
		if utf16.IsSurrogate(r) && len(octets) > 3 {
			if r = utf16.DecodeRune(r, rune(order.Uint16(octets[2:]))); r != utf8.RuneError {
				octets = octets[2:]
			}
		}
		b.WriteRune(r)
	}
	if len(octets) > 0 {
		b.WriteByte(0xff)
	}
	return b.String()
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
