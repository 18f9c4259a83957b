package lint

import (
	"go/ast"
	"strings"
	"testing"
	"unicode/utf8"
)

// The size limits. Generated files are exempt from all of them. Test files are subject only to fileLinesMax.
const (
	functionLinesMax = 70
	fileLinesMax     = 1000
	columnsMax       = 110
)

// exceptions lists the code that exceeds a limit, with the reason. An exception that is no longer needed
// fails the test, so that the list shrinks. Unneeded exceptions for line lengths are only logged.
var exceptions = map[string]string{
	"cmd/port67d columns": wrapped,
	"test/bench columns":  wrapped,
	"test/lab columns":    wrapped,
	"ops/load columns":    wrapped,

	"storage/apply.go dispatch":                       table,
	"cluster/logcodec/encodecommand.go encodeCommand": table,
	"cluster/logcodec/decodecommand.go command":       table,
}

const table = "a table with one case for each kind of command"

const wrapped = "lines of up to 117 columns that predate the check"

// excused reports whether place has an exception, and records that the exception was needed.
func excused(used map[string]bool, place string) bool {
	used[place] = true
	return exceptions[place] != ""
}

func TestNames_Lengths(t *testing.T) {
	r := load(t)
	used := make(map[string]bool)
	for _, f := range r.files {
		if f.generated() {
			continue
		}
		if !f.test() {
			for _, d := range f.ast.Decls {
				fn, ok := d.(*ast.FuncDecl)
				if !ok {
					continue
				}
				lines := r.fset.Position(fn.End()).Line - r.fset.Position(fn.Pos()).Line + 1
				if lines > functionLinesMax && !excused(used, f.path+" "+fn.Name.Name) {
					t.Errorf("%s: %s has %d lines, at most %d", r.fset.Position(fn.Pos()), fn.Name.Name, lines, functionLinesMax)
				}
			}
		}
		lines := strings.Split(strings.TrimSuffix(f.src, "\n"), "\n")
		if len(lines) > fileLinesMax && !excused(used, f.path) {
			t.Errorf("%s: %d lines, at most %d", f.path, len(lines), fileLinesMax)
		}
		for i, l := range lines {
			if n := utf8.RuneCountInString(l); n > columnsMax && !f.test() && !excused(used, f.dir()+" columns") {
				t.Errorf("%s:%d: %d columns, at most %d", f.path, i+1, n, columnsMax)
			}
		}
	}
	for place, why := range exceptions {
		if !used[place] && why == wrapped {
			t.Logf("%s is within the limit: remove the exception", place)
		} else if !used[place] {
			t.Errorf("%s has an exception, but is within the limits: remove the exception", place)
		}
	}
}
