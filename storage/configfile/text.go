package configfile

import (
	"errors"
	"fmt"
	"strings"

	"port67/storage/text"
)

// SourceLenMax is the maximum length of a configuration text in bytes. The replicated state, which also keeps
// earlier texts, accepts no more.
const SourceLenMax = 24 << 20

// Text decodes a configuration file with storage/text. The result goes into the replicated state, where every
// user can read it. Text returns a problem if the file is not text or is longer than the state accepts.
// Decode calls Text too, so no input bypasses these checks.
func Text(name string, file []byte) (string, []Problem) {
	problem := func(format string, args ...any) []Problem {
		return []Problem{{File: name, Text: fmt.Sprintf(format, args...)}}
	}
	const utf16Factor = 2 // ASCII text is twice as long in UTF-16
	if len(file) > utf16Factor*SourceLenMax+utf16Factor {
		return "", problem("%d bytes: a configuration can have at most %d", len(file), SourceLenMax)
	}
	s, err := text.Decode(file)
	var at *text.Error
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
