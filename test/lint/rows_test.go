package lint

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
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

// protocolPage is the page that lists the rows. Each row is a table line with the ID in the first column and
// the tests in the last.
var (
	protocolPage = filepath.Join("..", "..", "docs", "protocol.md")
	protocolRow  = regexp.MustCompile(`(?m)^(\| ([A-Z0-9]+-[0-9]{3}) \|.*\| )([^|\n]*) \|$`)
)

// rowsOnPage returns the row IDs of docs/protocol.md in order, and the text of the page.
func rowsOnPage(t *testing.T) (ids []string, text string) {
	t.Helper()
	src, err := os.ReadFile(protocolPage)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range protocolRow.FindAllStringSubmatch(string(src), -1) {
		ids = append(ids, m[2])
	}
	return ids, string(src)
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

// testsOf returns the last column of a row: the files of the tests that cite the row.
func testsOf(c *mention) string {
	if c == nil || len(c.tests) == 0 {
		return "none"
	}
	var files []string
	for _, place := range c.tests {
		file, _, _ := strings.Cut(place, " ")
		files = append(files, "`"+file+"`")
	}
	slices.Sort(files)
	return strings.Join(slices.Compact(files), "<br>")
}

// withTests returns the page with the current tests in the last column.
func withTests(page string, rows cited) string {
	return protocolRow.ReplaceAllStringFunc(page, func(line string) string {
		m := protocolRow.FindStringSubmatch(line)
		return m[1] + testsOf(rows[m[2]]) + " |"
	})
}

// Every row ID in a comment, a test or a page is in docs/protocol.md, and the page lists the tests of each
// row. Every row has at least one test.
func TestRows_Page(t *testing.T) {
	ids, page := rowsOnPage(t)
	_, rows := citations(t)
	want := withTests(page, rows)
	if *update && want != page {
		if err := os.WriteFile(protocolPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if want != page {
		t.Error("docs/protocol.md: the column of tests is out of date: run make docs")
	}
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

func TestRows_TestsOfToday(t *testing.T) {
	rows := cited{"V4-002": {tests: []string{"b_test.go TestB", "a_test.go TestA", "a_test.go TestC"}}}
	const (
		page = "| V4-002 | a | RFC 1 | old |\n| V4-003 | b | choice | old |\n| no row | old |\n"
		want = "| V4-002 | a | RFC 1 | `a_test.go`<br>`b_test.go` |\n| V4-003 | b | choice | none |\n| no row | old |\n"
	)
	if got := withTests(page, rows); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}

func TestRows_AreFoundInNamesAndText(t *testing.T) {
	const text = "TestX_V4_001_V4_002_Y HA_010_HA-011, V4-003 … V4-005; W_020W V6_1234 XV4_006 v4-007"
	want := []string{"V4-001", "V4-002", "HA-010", "HA-011", "V4-003", "V4-005"}
	if got := rowsIn(text); !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}
