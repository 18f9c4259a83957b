package lint

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/token"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	update  = flag.Bool("update", false, "rewrite the documents that are made here")
	clauses = flag.String("clauses", "", "write where the clauses of RFCs are cited into this file")
)

var (
	// citation finds an RFC with one or more of its clauses in a text.
	citation = regexp.MustCompile(`RFC (\d+)((?:(?:,| and| to)? §[0-9A-Z][0-9A-Z.]*)+)`)
	clause   = regexp.MustCompile(`§([0-9A-Z](?:[0-9A-Z.]*[0-9A-Z])?)`)
	// named finds the clause in the name of a test.
	named = regexp.MustCompile(`RFC(\d+)((?:_\d+)+)`)
)

// mention lists the product declarations and the tests that cite a clause or a row.
type mention struct{ code, tests []string }

func (m *mention) add(test bool, place string) {
	list := &m.code
	if test {
		list = &m.tests
	}
	if !slices.Contains(*list, place) {
		*list = append(*list, place)
	}
}

// cited maps an RFC clause or a row ID to its mentions.
type cited map[string]*mention

func (c cited) note(key string, test bool, place string) {
	if c[key] == nil {
		c[key] = new(mention)
	}
	c[key].add(test, place)
}

// clausesIn returns the clauses that a text cites, as "2131 §4.3.2".
func clausesIn(text string) []string {
	text = strings.Join(strings.Fields(strings.ReplaceAll(text, "//", " ")), " ")
	var keys []string
	for _, m := range citation.FindAllStringSubmatch(text, -1) {
		for _, n := range clause.FindAllStringSubmatch(m[2], -1) {
			keys = append(keys, m[1]+" §"+n[1])
		}
	}
	for _, m := range named.FindAllStringSubmatch(text, -1) {
		keys = append(keys, m[1]+" §"+strings.ReplaceAll(m[2][1:], "_", "."))
	}
	return keys
}

// places calls f with the name and the text, including comments, of every declaration in a file. Text outside
// any declaration is passed under the name of the file.
func (r *repo) places(f *file, each func(name, text string)) {
	at := func(p token.Pos) int { return r.fset.Position(p).Offset }
	end := 0
	for _, d := range f.ast.Decls {
		from := at(d.Pos())
		name := ""
		switch d := d.(type) {
		case *ast.FuncDecl:
			name = d.Name.Name
			if d.Doc != nil {
				from = at(d.Doc.Pos())
			}
		case *ast.GenDecl:
			if d.Doc != nil {
				from = at(d.Doc.Pos())
			}
			if spec, ok := d.Specs[0].(*ast.TypeSpec); ok && len(d.Specs) == 1 {
				name = spec.Name.Name
			}
		}
		each("", f.src[end:from])
		end = at(d.End())
		each(name, f.src[from:end])
	}
	each("", f.src[end:])
}

// citations returns the RFC clauses and the rows that the repository cites.
func citations(t *testing.T) (clauses, rows cited) {
	t.Helper()
	clauses, rows = make(cited), make(cited)
	r := load(t)
	for _, f := range r.files {
		if f.generated() || f.dir() == "test/lint" {
			continue
		}
		r.places(f, func(name, text string) {
			place := f.path
			if name != "" {
				place += " " + name
			}
			for _, key := range clausesIn(text) {
				clauses.note(key, f.test(), place)
			}
			for _, id := range rowsIn(text) {
				rows.note(id, f.test(), place)
			}
		})
	}
	scripts(t, func(name, text string) {
		for _, key := range clausesIn(text) {
			clauses.note(key, true, name)
		}
		for _, id := range rowsIn(text) {
			rows.note(id, true, name)
		}
	})
	return clauses, rows
}

// order compares two clauses such as "2131 §4.3.2" numerically.
func order(a, b string) int {
	parts := func(s string) []string {
		return strings.FieldsFunc(s, func(c rune) bool { return c == ' ' || c == '§' || c == '.' || c == '-' })
	}
	return slices.CompareFunc(parts(a), parts(b), func(a, b string) int {
		x, errX := strconv.Atoi(a)
		y, errY := strconv.Atoi(b)
		if errX != nil || errY != nil {
			return strings.Compare(a, b)
		}
		return cmp.Compare(x, y)
	})
}

// clauseIndex returns for every clause of an RFC the places that cite it.
func clauseIndex(clauses cited) string {
	var b strings.Builder
	b.WriteString("# Clause, code, test\n\nWhere comments, names of tests and scripts cite a clause of an RFC.\n")
	rfc := ""
	for _, key := range slices.SortedFunc(maps.Keys(clauses), order) {
		number, clause, _ := strings.Cut(key, " ")
		if number != rfc {
			rfc = number
			fmt.Fprintf(&b, "\n## RFC %s\n\n| clause | code | tests |\n| --- | --- | --- |\n", rfc)
		}
		fmt.Fprintf(&b, "| %s | %s | %s |\n", clause, places(clauses[key].code), places(clauses[key].tests))
	}
	return b.String()
}

// places merges the mentions that are in the same file.
func places(list []string) string {
	slices.Sort(list)
	var out []string
	last := ""
	for _, p := range list {
		file, name, ok := strings.Cut(p, " ")
		switch {
		case file != last:
			out = append(out, strings.TrimSpace("`"+file+"` "+name))
		case ok:
			out[len(out)-1] += ", " + name
		}
		last = file
	}
	return strings.Join(out, "<br>")
}

// make clauses writes the index. It is not committed, because it changes with every new test.
func TestRFC_Index(t *testing.T) {
	found, _ := citations(t)
	index := clauseIndex(found)
	// Both code and tests cite this central clause, so a missing citation means that the search is broken.
	if c := found["2131 §4.3.2"]; c == nil || len(c.code) == 0 || len(c.tests) == 0 {
		t.Errorf("RFC 2131 §4.3.2 is cited by %v, want code and tests", c)
	}
	if *clauses != "" {
		if err := os.WriteFile(*clauses, []byte(index), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRFC_ClausesInTextAndNames(t *testing.T) {
	const text = "as RFC 2131 §4.3.2 and §4.1 say,\n// RFC 2132\n// §9.8; TestRequest_RFC2131_4_3_2_Selecting"
	want := []string{"2131 §4.3.2", "2131 §4.1", "2132 §9.8", "2131 §4.3.2"}
	if got := clausesIn(text); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
	index := clauseIndex(cited{
		"2131 §4.10": {code: []string{"a.go F"}}, "2131 §4.9": {tests: []string{"a_test.go T"}}, "951 §3": {},
	})
	if a, b, c := strings.Index(index, "RFC 951"), strings.Index(index, "§4.9"), strings.Index(index, "§4.10"); a < 0 ||
		b < a || c < b {
		t.Errorf("not in order:\n%s", index)
	}
}
