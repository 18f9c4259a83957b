package configfile

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/token"

	"port67/internal/textfile"
)

// SourceLenMax is the maximum length of a configuration text in bytes. The replicated state, which also keeps
// earlier texts, accepts no more.
const SourceLenMax = 24 << 20

// Text decodes a configuration file with internal/textfile. The result goes into the replicated state, where
// every user can read it. Text returns a problem if the file is not text or is longer than the state accepts.
// Decode calls Text too, so no input bypasses these checks.
func Text(name string, file []byte) (string, []Problem) {
	problem := func(format string, args ...any) []Problem {
		return []Problem{{File: name, Text: fmt.Sprintf(format, args...)}}
	}
	const utf16Factor = 2 // ASCII text is twice as long in UTF-16
	if len(file) > utf16Factor*SourceLenMax+utf16Factor {
		return "", problem("%d bytes: a configuration can have at most %d", len(file), SourceLenMax)
	}
	s, _, err := DecodeYAML(file)
	var at *textfile.Error
	switch {
	case errors.As(err, &at):
		return "", []Problem{{File: name, Line: at.Line, Column: at.Column, Text: at.Text}}
	case err != nil:
		return "", problem("%v", err)
	case len(s) > SourceLenMax:
		return "", problem("%d bytes: a configuration can have at most %d", len(s), SourceLenMax)
	}
	return s, nil
}

// DecodeYAML is like textfile.Decode, but reads comments that are not UTF-8 as Windows-1252, because no
// setting depends on a comment. tolerated is the position of the first such byte, or nil.
func DecodeYAML(file []byte) (s string, tolerated *textfile.Error, err error) {
	s, err = textfile.Decode(file)
	if !errors.As(err, &tolerated) {
		return s, nil, err
	}
	s, notText := textfile.DecodeAny(file)
	if notText != nil || !invalidOnlyInComments(s) {
		return "", nil, err
	}
	return textfile.Legible(s), tolerated, nil
}

// invalidOnlyInComments reports whether all bytes of a YAML text that are not UTF-8 are in comments. It
// returns false if the YAML library panics.
func invalidOnlyInComments(s string) (only bool) {
	defer func() { only = recover() == nil && only }()
	const mark = string(utf8.RuneError)
	s = strings.ToValidUTF8(s, mark)
	left := strings.Count(s, mark)
	for _, t := range lexer.Tokenize(PastedBlanks(s)) {
		if t.Type == token.CommentType {
			left -= strings.Count(t.Value, mark)
		}
	}
	return left == 0
}

// TrimValue removes the white space around a pasted value. Spaces at the end of text:NAME, or of a key such
// as circuit-id:text:NAME, belong to the name, because some switches pad their identifiers.
func TrimValue(s string) string {
	trimmed := textfile.Trim(s)
	if strings.HasPrefix(trimmed, "text:") || strings.Contains(trimmed, "id:text:") {
		return s[strings.Index(s, trimmed):]
	}
	return trimmed
}

// PastedBlanks replaces the no-break spaces of web pages and word processors with ordinary spaces where YAML
// needs them: in the indentation, and after a colon or dash. Columns do not change.
func PastedBlanks(s string) string {
	const noBreak, narrow = "\u00a0", "\u202f"
	if !strings.Contains(s, noBreak) && !strings.Contains(s, narrow) {
		return s
	}
	var b strings.Builder
	b.Grow(len(s))
	wanted := true // a space is significant here
	for _, r := range s {
		switch r {
		case '\u00a0', '\u202f':
			if wanted {
				r = ' '
			}
		case '\n', ':', '-':
			wanted = true
		case ' ':
		default:
			wanted = false
		}
		b.WriteRune(r)
	}
	return b.String()
}
