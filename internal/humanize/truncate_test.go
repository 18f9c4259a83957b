package humanize

import "testing"

func TestTruncate(t *testing.T) {
	for text, want := range map[string][2]string{
		"":       {"", ""},
		"abcd":   {"abcd", "abcd"},
		"abcde":  {"abcd", "abcd…"},
		"abcü":   {"abc", "abc…"},
		"a\xfcb": {"ab", "a\xfcb"},
	} {
		if got := [2]string{Truncate(text, 4), Abbreviate(text, 4)}; got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
