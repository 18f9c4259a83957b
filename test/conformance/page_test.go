package conformance

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A chapter lists the vectors at which a server differs, with their notes, and counts the other vectors.
// Writing the chapter of one protocol leaves the other chapter unchanged.
func TestWriteChapter(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(page, []byte("old\n\n## DHCPv4\n\nfour\n\n## DHCPv6\n\nsix\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	questions := []Question{
		{Rows: "row 1", Asks: "all agree", Note: "This note is not needed."},
		{Rows: "row 2", Asks: "an address", Note: "It may differ."},
		{Rows: "row 3", Asks: "only a is tested"},
		{Rows: "row 4", Asks: "only a is tested, and differs", Note: "It may differ."},
		{Rows: "row 5", Asks: "the test fails", Note: "It may fail."},
	}
	expected := Verdict{Played: true}
	silent := Verdict{Played: true, Seen: []string{"silent"}}
	failed := Verdict{Played: true, Err: errors.New("no link")}
	skipped := Verdict{}
	columns := []Column{
		{Name: "a", Version: "1", Verdicts: []Verdict{expected, expected, expected, silent, expected}},
		{Name: "b", Version: "2", Verdicts: []Verdict{expected, silent, skipped, skipped, failed}},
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
| a | 1 | 5 | 4 |
| b | 2 | 3 | 1 |

Not installed, and therefore not compared: c.

### Differences

A server differs in 3 of 5 vectors. In the other 2, every server that was tested gives the expected answer.

| rules | test and expected answer | a | b |
| --- | --- | --- | --- |
| row 2 | an address (1) | as expected | **silent** |
| row 4 | only a is tested, and differs (1) | **silent** | – |
| row 5 | the test fails (2) | as expected | not played |

### Notes

1. It may differ.
2. It may fail.
`
	if chapters != want {
		t.Errorf("%s\nwant\n%s", chapters, want)
	}
}
