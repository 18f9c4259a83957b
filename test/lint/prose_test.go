package lint

import (
	"go/ast"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"port67/storage/configfile"
)

// comments calls f for every line of every comment, except in generated files.
func (r *repo) comments(f func(file *file, line int, text string)) {
	for _, file := range r.files {
		if file.generated() {
			continue
		}
		for _, g := range file.ast.Comments {
			for _, c := range g.List {
				first := r.fset.Position(c.Pos()).Line
				for i, text := range strings.Split(c.Text, "\n") {
					f(file, first+i, text)
				}
			}
		}
	}
}

func TestProse_Comments(t *testing.T) {
	// An RFC is cited as RFC 2131 §4.3.2, so that a clause can be searched for.
	citation := regexp.MustCompile(`RFC(\d|-\d|s? \d+,? ([Ss]ec|[Cc]h|[Pp]ara))|\b[Rr]fc ?\d+`)
	todo := regexp.MustCompile(`\b(TODO|FIXME|XXX)\b`)
	todoWithNumber := regexp.MustCompile(`TODO\(#\d+\)`)
	address := regexp.MustCompile(`https?://`)
	r := load(t)
	r.comments(func(f *file, line int, text string) {
		if f.dir() == "test/lint" || strings.HasPrefix(text, "//go:") {
			return
		}
		if c := citation.FindString(text); c != "" {
			t.Errorf("%s:%d: %q: cite as RFC 2131 §4.3.2", f.path, line, c)
		}
		if todo.MatchString(text) && !todoWithNumber.MatchString(text) {
			t.Errorf("%s:%d: a TODO without its number: do it, or write TODO(#123)", f.path, line)
		}
		if address.MatchString(strings.ReplaceAll(text, "http://boot.example.org", "")) {
			t.Errorf("%s:%d: a URL in a comment: name the document", f.path, line)
		}
	})
}

// Every file that a comment names exists. If a package comment lists the package's files, the list is
// complete.
func TestProse_NamedFilesExist(t *testing.T) {
	name := regexp.MustCompile(`(?:^|[^\w*/.])((?:[a-z0-9_]+/)*[a-z0-9_]+\.go)\b`)
	line := regexp.MustCompile(`(?m)^\t[a-z0-9_]+\.go `)
	r := load(t)
	files := make(map[string]bool)
	for _, f := range r.files {
		files[f.path] = true
	}
	r.comments(func(f *file, line int, text string) {
		for _, m := range name.FindAllStringSubmatch(text, -1) {
			if !f.test() && !files[m[1]] && !files[f.dir()+"/"+m[1]] {
				t.Errorf("%s:%d: %s: there is no such file", f.path, line, m[1])
			}
		}
	})
	for _, f := range r.files {
		if f.ast.Doc == nil || f.test() || !line.MatchString(f.ast.Doc.Text()) {
			continue
		}
		listed := map[string]bool{"doc.go": true}
		for _, m := range name.FindAllStringSubmatch(f.ast.Doc.Text(), -1) {
			listed[m[1]] = true
		}
		for _, other := range r.in(f.dir()) {
			if base := strings.TrimPrefix(other.path, f.dir()+"/"); !listed[base] {
				t.Errorf("%s: the package comment lists the files of the package, but not %s", f.path, base)
			}
		}
	}
}

// Every exported function and type has a comment.
func TestProse_ExportedNamesHaveComments(t *testing.T) {
	r := load(t)
	for _, f := range r.files {
		if f.generated() || f.test() || f.ast.Name.Name == "main" {
			continue
		}
		for _, d := range f.ast.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Name.IsExported() && fn.Doc == nil && (fn.Recv == nil || exported(fn.Recv)) {
				t.Errorf("%s: %s has no comment", r.fset.Position(fn.Pos()), fn.Name.Name)
			}
			gen, ok := d.(*ast.GenDecl)
			if !ok || gen.Doc != nil {
				continue
			}
			for _, s := range gen.Specs {
				if s, ok := s.(*ast.TypeSpec); ok && s.Name.IsExported() && s.Doc == nil && s.Comment == nil {
					t.Errorf("%s: %s has no comment", r.fset.Position(s.Pos()), s.Name.Name)
				}
			}
		}
	}
}

// exported reports whether the type of a receiver is exported.
func exported(recv *ast.FieldList) bool {
	typ := recv.List[0].Type
	if p, ok := typ.(*ast.StarExpr); ok {
		typ = p.X
	}
	if x, ok := typ.(*ast.IndexExpr); ok {
		typ = x.X
	}
	id, ok := typ.(*ast.Ident)
	return ok && id.IsExported()
}

// A fixed sleep is too short on a slow machine, and wastes time on a fast one.
func TestProse_NoSleepInTests(t *testing.T) {
	r := load(t)
	for _, f := range r.files {
		if !f.test() {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if s, ok := n.(*ast.SelectorExpr); ok && s.Sel.Name == "Sleep" {
				if x, ok := s.X.(*ast.Ident); ok && x.Name == "time" {
					t.Errorf("%s: time.Sleep: wait for the condition instead", r.fset.Position(s.Pos()))
				}
			}
			return true
		})
	}
}

// Every configuration example in the documents is valid.
func TestProse_ExamplesDecode(t *testing.T) {
	block := regexp.MustCompile("(?ms)^```yaml\n(.*?)^```")
	replicated := regexp.MustCompile(`(?m)^(subnets|options|lease|shared-networks|booking|option-definitions):`)
	found := 0
	for name, src := range pages(t) {
		for _, m := range block.FindAllStringSubmatch(src, -1) {
			if !replicated.MatchString(m[1]) {
				continue
			}
			found++
			if _, problems := configfile.Decode(filepath.Base(name), []byte(m[1])); len(problems) > 0 {
				t.Errorf("%s: %v", name, problems)
			}
		}
	}
	if found == 0 {
		t.Error("no example found: the README should have one")
	}
}

// synctest.Test can crash the race detector; the comment of test/testenv says why.
func TestProse_VirtualTimeThroughBubble(t *testing.T) {
	r := load(t)
	for _, f := range r.files {
		if f.dir() != "test/testenv" && strings.Contains(f.src, "synctest."+"Test(") {
			t.Errorf("%s: call testenv.Bubble instead of synctest.Test", f.path)
		}
	}
}
