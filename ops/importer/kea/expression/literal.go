package expression

import (
	"encoding/hex"
	"strings"
)

// ASCII reports whether s contains only ASCII characters.
func ASCII(s string) bool { return !strings.ContainsFunc(s, func(r rune) bool { return r >= 0x80 }) }

// BytesLiteral formats s as a bytes literal, with \x… escapes for unprintable characters.
func BytesLiteral(s string) string {
	var b strings.Builder
	b.Grow(4*len(s) + 3)
	b.WriteString(`b"`)
	for i := range len(s) {
		writeOctet(&b, s[i])
	}
	b.WriteByte('"')
	return b.String()
}

// TextLiteral formats the ASCII text s as a string literal.
func TextLiteral(s string) string {
	return strings.TrimPrefix(BytesLiteral(s), "b")
}

func writeOctet(b *strings.Builder, c byte) {
	switch {
	case c == '"' || c == '\\':
		b.WriteByte('\\')
		b.WriteByte(c)
	case c < ' ' || c > '~':
		b.Write(hex.AppendEncode([]byte(`\x`), []byte{c}))
	default:
		b.WriteByte(c)
	}
}
