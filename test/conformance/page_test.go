package conformance

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The page gets the totals and the differences of the first server, and keeps the other protocol's chapter.
// The file in build gets the differences of all servers.
func TestWriteResults(t *testing.T) {
	root := t.TempDir()
	page := filepath.Join(root, "docs", "conformance.md")
	if err := os.Mkdir(filepath.Dir(page), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(page, []byte("old\n\n## DHCPv4\n\nfour\n\n## DHCPv6\n\nsix\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	questions := []Question{
		{Rows: "row 1", Asks: "all agree", Note: "This note is not needed."},
		{Rows: "row 2", Asks: "an address", Note: "It may differ."},
		{Rows: "row 3", Asks: "only a is tested"},
		{Rows: "row 4", Asks: "only a is tested, and differs", Note: "It may differ."},
		{Rows: "row 5", Asks: "the test fails", Note: "It may [fail](safety.md)."},
	}
	expected := Verdict{Played: true}
	silent := Verdict{Played: true, Seen: []string{"silent"}}
	failed := Verdict{Played: true, Err: errors.New("no link")}
	skipped := Verdict{}
	columns := []Column{
		{Name: "a", Version: "1", Verdicts: []Verdict{expected, expected, expected, silent, expected}},
		{Name: "b", Version: "2", Verdicts: []Verdict{expected, silent, skipped, skipped, failed}},
	}
	if err := WriteResults(root, DHCPv6, questions, columns, []string{"c"}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	_, chapters, _ := strings.Cut(string(text), "\n## DHCPv4\n")
	const counts = `
| server | version | vectors | as expected |
| --- | --- | --- | --- |
| a | 1 | 5 | 4 |
| b | 2 | 3 | 1 |

Not installed, and therefore not compared: c.
`
	const wantChapters = "\nfour\n\n## DHCPv6\n" + counts + `
| rules | test and expected answer | a | b |
| --- | --- | --- | --- |
| row 4 | only a is tested, and differs (1) | **silent** | – |

1. It may differ.
`
	if chapters != wantChapters {
		t.Errorf("%s\nwant\n%s", chapters, wantChapters)
	}
	all, err := os.ReadFile(filepath.Join(root, "build", "conformance-dhcpv6.md"))
	if err != nil {
		t.Fatal(err)
	}
	const want = "# Conformance: DHCPv6\n" + counts + `
| rules | test and expected answer | a | b |
| --- | --- | --- | --- |
| row 2 | an address (1) | as expected | **silent** |
| row 4 | only a is tested, and differs (1) | **silent** | – |
| row 5 | the test fails (2) | as expected | not played |

1. It may differ.
2. It may [fail](../docs/safety.md).
`
	if string(all) != want {
		t.Errorf("%s\nwant\n%s", all, want)
	}
}
