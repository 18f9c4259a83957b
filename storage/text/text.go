// Package text reads text files as people and their programs save them: UTF-8 with or without a byte-order
// mark, as Notepad writes it, UTF-16, as PowerShell does, and any line ends. Whoever reads a file that people
// write reads it with Decode.
//
// This package is a codec.
package text

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Error is what keeps octets from being text. Line and Column count from 1, Column in characters.
type Error struct {
	Line, Column int
	Text         string // what is there, and what to do
}

// Error returns the problem with its place.
func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Text)
}

// Decode returns the text that a file holds as UTF-8, without a byte-order mark and with lines that end as on
// Unix. The error is an *Error: nothing is guessed of octets in Latin-1, Windows-1252 and the like, because a
// wrong guess is a wrong name in a configuration.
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
			return "", errorAt(s, i, "NUL character: this is not a text file")
		}
	}
	return s, nil
}

// Lenient is Decode for files in which programs keep what clients said of themselves: octets that are no
// UTF-8 stay as they are, for the reader to judge where they stand.
func Lenient(file []byte) string {
	var s string
	switch order, mark := utf16Order(file); {
	case order != nil:
		s = fromUTF16(file[mark:], order)
	default:
		s = strings.TrimPrefix(string(file), "\ufeff")
	}
	if strings.Contains(s, "\r") {
		s = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(s)
	}
	return s
}

// Trim removes the blanks around a word that was pasted: also no-break spaces, and those that have no width.
func Trim(word string) string {
	return strings.TrimFunc(word, func(r rune) bool {
		return unicode.IsSpace(r) || r == '\u200b' || r == '\u2060' || r == '\ufeff'
	})
}

// utf16Order returns the order of octets of a text in UTF-16, nil if it is none, and how long its mark is.
// Without a mark its first character tells: whatever we read begins with one of ASCII.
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

// fromUTF16 returns the text as UTF-8. Half a character at the end, as a file that was cut off has it, stays
// an octet that Decode refuses.
func fromUTF16(octets []byte, order binary.ByteOrder) string {
	units := make([]uint16, len(octets)/2)
	for i := range units {
		units[i] = order.Uint16(octets[2*i:])
	}
	s := string(utf16.Decode(units))
	if len(octets)%2 != 0 {
		s += "\xff"
	}
	return s
}

// latin says what an octet is in the character set that it most probably comes from.
func latin(octet byte) string {
	if octet < 0xa0 {
		return ""
	}
	return fmt.Sprintf(" (%c in Latin-1)", rune(octet))
}

// errorAt returns an Error at the octet i of s.
func errorAt(s string, i int, what string) *Error {
	before := s[:i]
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return &Error{
		Line: strings.Count(before, "\n") + 1, Column: utf8.RuneCountInString(line) + 1, Text: what,
	}
}
