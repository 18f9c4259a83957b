package conformance

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Writing the chapter of one protocol leaves the other chapter unchanged.
func TestWriteChapter(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(page, []byte("old\n\n## DHCPv4\n\nfour\n\n## DHCPv6\n\nsix\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	questions := []Question{{Rows: "row", Asks: "an address", Note: "It may differ."}}
	columns := []Column{
		{Name: "a", Version: "1", Verdicts: []Verdict{{Played: true}}},
		{Name: "b", Version: "2", Verdicts: []Verdict{{Played: true, Seen: []string{"silent"}}}},
	}
	if err := WriteChapter(page, DHCPv6, questions, columns, []string{"c"}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	_, chapters, _ := strings.Cut(string(text), "\n## DHCPv4\n")
	const want = `
four

## DHCPv6

| server | version | vectors | as expected |
| --- | --- | --- | --- |
| a | 1 | 1 | 1 |
| b | 2 | 1 | 0 |

Not installed, and therefore not compared: c.

### Vectors

| rules | test and expected answer | a | b |
| --- | --- | --- | --- |
| row | an address (1) | as expected | **silent** |

### Notes

1. It may differ.
`
	if chapters != want {
		t.Errorf("%s\nwant\n%s", chapters, want)
	}
}
