package checks

import (
	"strings"
	"testing"
)

// wantFault checks that got is one fault with a remedy and with text, or no fault if text is empty.
func wantFault(t *testing.T, name string, got []Fault, text string, broken bool) {
	t.Helper()
	if text == "" && len(got) == 0 {
		return
	}
	if text == "" || len(got) != 1 || !strings.Contains(got[0].Text, text) || got[0].Broken != broken ||
		got[0].Remedy == "" {
		t.Errorf("%s: got %+v, want %q, broken: %t", name, got, text, broken)
	}
}
