package output

import (
	"strings"
	"testing"
)

func TestInert(t *testing.T) {
	const text, want = "a\x1b[2J\tü§\u009b\r\n", `a\u001b[2J` + "\tü§" + `\u009b\u000d` + "\n"
	for cut := range len(text) {
		var got strings.Builder
		w := &inert{to: &got}
		for _, part := range []string{text[:cut], "", text[cut:]} {
			if n, err := w.Write([]byte(part)); n != len(part) || err != nil {
				t.Fatal(n, err)
			}
		}
		if got.String() != want {
			t.Errorf("cut after %d bytes: got %q, want %q", cut, got.String(), want)
		}
	}
}
