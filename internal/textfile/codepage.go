package textfile

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// FromWindows1252 converts text in Windows-1252 to UTF-8. No byte is lost: the five bytes that the code page
// leaves undefined become control characters, as they do on Windows.
func FromWindows1252(s string) string {
	var b strings.Builder
	b.Grow(len(s))
	for i := range len(s) {
		b.WriteRune(windows1252(s[i]))
	}
	return b.String()
}

// IsWindows1252 reports whether all bytes of s are defined in Windows-1252, and none of them form a character
// of UTF-8 beyond ASCII. Such a character indicates a damaged UTF-8 file.
func IsWindows1252(s string) bool {
	for i, r := range s {
		if r >= utf8.RuneSelf && (r != utf8.RuneError || charmap.Windows1252.DecodeByte(s[i]) == r) {
			return false
		}
	}
	return true
}

// Legible returns s as UTF-8 without a byte-order mark, by reading all other bytes as Windows-1252. Use it
// only for text that people read, such as comments.
func Legible(s string) string { return legible(s, windows1252) }

// LegibleLatin1 is like Legible, but reads the other bytes as Latin-1. It is for bytes that do not come from
// a file: the names that clients send, and the texts that early releases stored.
func LegibleLatin1(s string) string { return legible(s, charmap.ISO8859_1.DecodeByte) }

func legible(s string, decode func(byte) rune) string {
	s = strings.TrimPrefix(s, "\ufeff")
	if utf8.ValidString(s) {
		return s
	}
	var b strings.Builder
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if size == 1 {
			r = decode(s[0])
		}
		b.WriteRune(r)
		s = s[size:]
	}
	return b.String()
}

func windows1252(c byte) rune {
	if r := charmap.Windows1252.DecodeByte(c); r != utf8.RuneError {
		return r
	}
	return rune(c)
}
