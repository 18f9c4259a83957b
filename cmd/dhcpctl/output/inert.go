package output

import (
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// inert writes control characters other than tabs and line feeds as \uXXXX, so that no text from a node can
// control a terminal. JSON and YAML keep their meaning, because they have such characters only in strings.
type inert struct {
	to   io.Writer
	held bool // the last write ended with the first byte of a character that may be a control character
}

// Inert returns a writer that escapes control characters, and writes the result to w.
func Inert(w io.Writer) io.Writer { return &inert{to: w} }

// lead is the first byte of the control characters that take two bytes in UTF-8.
const lead = 0xc2

// Write implements io.Writer.
func (w *inert) Write(p []byte) (int, error) {
	text := string(p)
	if w.held {
		text = string([]byte{lead}) + text
	}
	if w.held = len(p) > 0 && p[len(p)-1] == lead || w.held && len(p) == 0; w.held {
		text = text[:len(text)-1]
	}
	if _, err := io.WriteString(w.to, escaped(text)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// escaped returns a text as inert writes it.
func escaped(text string) string {
	var out []byte
	done := 0
	for i, r := range text {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			out, done = fmt.Appendf(append(out, text[done:i]...), `\u%04x`, r), i+utf8.RuneLen(r)
		}
	}
	if out == nil {
		return text
	}
	return string(out) + text[done:]
}

// Raw returns the stream below w, for files, for other programs, and for our own escape sequences.
func Raw(w io.Writer) io.Writer {
	if i, ok := w.(*inert); ok {
		return i.to
	}
	return w
}
