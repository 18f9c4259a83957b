package lint

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// rowID matches the ID of a row of the conformance table. It accepts underscores as boundaries, because they
// separate the words in test names but \b treats them as letters.
var rowID = regexp.MustCompile(`(?:\b|_)(V4|BP|RP|V6|LQ|DD|HA|W)[-_]([0-9]{3})(?:\b|_)`)

// rowsIn returns the row IDs in a text, in order. The search restarts after each number, because adjacent IDs
// share an underscore.
func rowsIn(text string) []string {
	var ids []string
	for {
		m := rowID.FindStringSubmatchIndex(text)
		if m == nil {
			return ids
		}
		ids = append(ids, text[m[2]:m[3]]+"-"+text[m[4]:m[5]])
		text = text[m[5]:]
	}
}

// protocolPage is the page that lists the rows. Each row is a table line with the ID in the first column.
var (
	protocolPage = filepath.Join("..", "..", "docs", "protocol.md")
	protocolRow  = regexp.MustCompile(`(?m)^\| ([A-Z0-9]+-[0-9]{3}) \|`)
)

// rowsOnPage returns the row IDs of docs/protocol.md in order.
func rowsOnPage(t *testing.T) (ids []string) {
	t.Helper()
	src, err := os.ReadFile(protocolPage)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range protocolRow.FindAllStringSubmatch(string(src), -1) {
		ids = append(ids, m[1])
	}
	return ids
}

// scripts calls f with the path and the text of every txtar script in the repository.
func scripts(t *testing.T, f func(name, text string)) {
	t.Helper()
	root := filepath.Join("..", "..")
	found := 0
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err == nil && made(root, name, d) {
			return fs.SkipDir
		}
		if err != nil || d.IsDir() || filepath.Ext(name) != ".txtar" {
			return err
		}
		src, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, name)
		f(filepath.ToSlash(rel), string(src))
		found++
		return err
	})
	if err != nil || found == 0 {
		t.Fatalf("%d scripts, %v", found, err)
	}
}

// Every row ID in a comment, a test or a page is in docs/protocol.md, and every row has at least one test.
func TestRows_Page(t *testing.T) {
	ids := rowsOnPage(t)
	_, rows := citations(t)
	for i, id := range ids {
		if slices.Contains(ids[:i], id) {
			t.Errorf("docs/protocol.md: %s is listed twice", id)
		}
		if rows[id] == nil || len(rows[id].tests) == 0 {
			t.Errorf("docs/protocol.md: no test names %s", id)
		}
	}
	for id, c := range rows {
		if !slices.Contains(ids, id) {
			t.Errorf("%s: docs/protocol.md has no row %s", slices.Concat(c.code, c.tests)[0], id)
		}
	}
	for name, text := range pages(t) {
		for _, id := range rowsIn(text) {
			if !slices.Contains(ids, id) {
				t.Errorf("%s: docs/protocol.md has no row %s", name, id)
			}
		}
	}
}

func TestRows_AreFoundInNamesAndText(t *testing.T) {
	const text = "TestX_V4_001_V4_002_Y HA_010_HA-011, V4-003 … V4-005; W_020W V6_1234 XV4_006 v4-007"
	want := []string{"V4-001", "V4-002", "HA-010", "HA-011", "V4-003", "V4-005"}
	if got := rowsIn(text); !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}
