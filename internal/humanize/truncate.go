package humanize

import "strings"

// Truncate returns the valid UTF-8 among the first bytes of s, so it never leaves a part of a character. The
// state machine stores such texts, so the result must not change between releases.
func Truncate(s string, bytes int) string {
	return strings.ToValidUTF8(s[:min(len(s), bytes)], "")
}

// Abbreviate truncates a text that has more than that many bytes, and then appends "…".
func Abbreviate(s string, bytes int) string {
	if len(s) <= bytes {
		return s
	}
	return Truncate(s, bytes) + "…"
}
