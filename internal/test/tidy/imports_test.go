package tidy

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestImports_EveryPackageHasItsRow(t *testing.T) {
	r := load(t)
	var rows []string
	for _, row := range table {
		if slices.Contains(rows, row.dir) {
			t.Errorf("%s is listed twice in the table", row.dir)
		}
		rows = append(rows, row.dir)
		if len(r.in(row.dir)) == 0 {
			t.Errorf("%s is in the table, but there is no such package: remove its row", row.dir)
		}
	}
	for _, dir := range r.packages() {
		if !slices.Contains(rows, dir) {
			t.Errorf("%s has no row in the table: add one with its kind and its allowed imports", dir)
		}
	}
}

// docs/ARCHITECTURE.md names only files that exist.
func TestImports_ArchitectureNamesFiles(t *testing.T) {
	page, err := os.ReadFile("../../../docs/ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile("`([a-z0-9_]+/[a-z0-9_/]+\\.go)`").FindAllSubmatch(page, -1) {
		if _, err := os.Stat("../../../" + string(m[1])); err != nil {
			t.Errorf("docs/ARCHITECTURE.md names %s: there is no such file", m[1])
		}
	}
}

// forAll lists the packages that every package may import. They are pure, and import none of our packages.
var forAll = []string{"internal/condition", "internal/feature", "internal/prose"}

func TestImports_OnlyWhatTheTableAllows(t *testing.T) {
	r := load(t)
	for _, row := range table {
		for _, f := range r.in(row.dir) {
			for _, p := range f.imports() {
				dir, own := strings.CutPrefix(p, module+"/")
				switch {
				case own && !covered(dir, row.ours) && !slices.Contains(forAll, dir):
					t.Errorf("%s imports %s: the table allows %v", f.path, dir, row.ours)
				case foreign(p) && !covered(p, row.foreign):
					t.Errorf("%s imports %s: the table allows %v", f.path, p, row.foreign)
				}
			}
		}
		if len(row.foreign) > 0 && row.why == "" {
			t.Errorf("%s may import %v, but the table does not say why", row.dir, row.foreign)
		}
	}
}

func TestImports_NoProductNeedsTestMachinery(t *testing.T) {
	kindOf := make(map[string]kind)
	for _, row := range table {
		kindOf[row.dir] = row.kind
	}
	for _, row := range table {
		for _, to := range row.ours {
			if kindOf[to] == machinery && row.kind != machinery && !strings.HasSuffix(row.why, "no product") {
				t.Errorf("%s imports %s, which is test machinery", row.dir, to)
			}
		}
	}
}

func TestImports_KindIsTheLastSentence(t *testing.T) {
	r := load(t)
	for _, row := range table {
		if row.kind == generated {
			continue
		}
		comment := ""
		for _, f := range r.in(row.dir) {
			if f.ast.Doc != nil {
				if comment != "" {
					t.Errorf("%s: a second package comment in %s", row.dir, f.path)
				}
				comment = strings.Join(strings.Fields(f.ast.Doc.Text()), " ")
			}
		}
		want := string(row.kind)
		if row.kind == former {
			want += " " + module + "/" + row.ours[0] + "."
		}
		if !strings.HasSuffix(comment, want) {
			t.Errorf("%s: the package comment does not end with %q", row.dir, want)
		}
	}
}
