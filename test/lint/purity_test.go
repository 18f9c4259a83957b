package lint

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// pureStd lists the standard packages that a pure package may import. None of them depends on time,
// randomness, scheduling or the machine.
var pureStd = []string{
	"bytes", "cmp", "container/heap", "crypto/hmac", "crypto/sha256", "encoding/binary", "encoding/hex", "errors", "fmt",
	"hash/crc32", "hash/fnv", "io", "iter", "maps", "math", "math/bits", "net/netip", "slices", "sort", "strconv", "strings",
	"unicode", "unicode/utf8",
}

// allowance lets one pure package import a further package, or all packages below a path that ends in /...
type allowance struct{ dir, path, why string }

var pureMore = []allowance{
	{"storage/internal/tree", "github.com/tidwall/btree", "tables that can be copied in O(1)"},
	{"storage/configfile/scriptsyntax", "github.com/goccy/go-yaml/...", "it checks a filled-in script, and Apply fills in none"},
	{"storage/configfile/scriptsyntax", "go.yaml.in/yaml/v3", "the same"},
	{"storage/config", "encoding/json", "the form of a Config in log and snapshots; depends on its input alone (design/configuration.md#stored-form)"},
	{"storage/config", "net/url", "it works on texts, and Apply does not depend on the names of boot files"},
	{"storage/config", "reflect", "DeepEqual skips equal reservations in the audit trail; it depends on its input alone"},
	{"storage/lease", "hash/maphash", "where an index keeps a value, as in a map; it is looked up and never walked"},
	{"storage/reservation", "hash/maphash", "the same"},
	{"storage/reservation", "sync", "replies are made from a configuration while the log may go on; nothing that is found depends on it"},
	{"storage/reservation", "sync/atomic", "the same"},
	{"storage/configfile/scriptsyntax", "encoding/json", "it checks a filled-in script, and Apply fills in none"},
	{"storage/configfile/scriptsyntax", "encoding/xml", "the same"},
	{"storage/configfile/scriptsyntax", "regexp", "the same"},
	{"storage/configfile/scriptsyntax", "path", "it works on texts, and touches no file"},
	{"server/boot", "encoding/json", "it checks a filled-in script, and Apply fills in none"},
	{"server/boot", "regexp", "the same"},
	{"server/boot", "path", "it works on texts, and touches no file"},
	{"storage/config/placeholder", "path", "it works on texts, and touches no file"},
	{"storage/config/placeholder", "regexp", "a match depends on its input alone, and Apply matches nothing"},
	{"storage/membership", "time", "times that a node has measured, to be shown; no clock"},
	{"cluster/policy/leadership", "time", "times that a node has measured; no clock"},
	{"cluster/policy/arbitration", "time", "times that a node has measured; no clock"},
	{"storage/membership/redundancy", "time", "the length of a wait; no clock"},
	{"server/dhcp", "time", "the age of a message; no clock"},
	{"server/dhcp/turn", "time", "the lengths of waits; no clock"},
	{"internal/humanize", "time", "a Duration, to be shown; no clock"},
	{"server/diag/explain", "time", "a Duration, to be shown; no clock"},
	{"server/dhcp4", "crypto/md5", "the one digest that RFC 6704 knows"},
}

func TestPurity_Imports(t *testing.T) {
	r := load(t)
	for _, dir := range r.packagesOf(pure) {
		for _, f := range r.in(dir) {
			for _, p := range f.imports() {
				to, own := strings.CutPrefix(p, module+"/")
				listed := slices.ContainsFunc(pureMore, func(m allowance) bool {
					return m.dir == dir && covered(p, []string{m.path})
				})
				if !listed && !slices.Contains(pureStd, p) && (!own || r.kindOf(to) != pure) {
					t.Errorf("%s imports %s, which is not allowed in a pure package", f.path, p)
				}
			}
		}
	}
}

func TestPurity_NoWordsOfConcurrency(t *testing.T) {
	r := load(t)
	for _, dir := range r.packagesOf(pure) {
		for _, f := range r.in(dir) {
			ast.Inspect(f.ast, func(n ast.Node) bool {
				word := ""
				switch n := n.(type) {
				case *ast.GoStmt:
					word = "go"
				case *ast.ChanType:
					word = "chan"
				case *ast.SelectStmt:
					word = "select"
				case *ast.SendStmt:
					word = "<-"
				case *ast.UnaryExpr:
					if n.Op == token.ARROW {
						word = "<-"
					}
				}
				if word != "" {
					t.Errorf("%s: %s in a pure package", r.fset.Position(n.Pos()), word)
				}
				return true
			})
		}
	}
}

// Spine and codec packages do not start goroutines, and do not open files or sockets.
func TestPurity_SpineStartsNothing(t *testing.T) {
	r := load(t)
	banned := []string{"net", "net/http", "os", "math/rand", "math/rand/v2", "crypto/rand", "syscall", "runtime", "unsafe"}
	for _, dir := range r.packagesOf(spine, codec) {
		for _, f := range r.in(dir) {
			for _, p := range f.imports() {
				if slices.Contains(banned, p) && !f.generated() {
					t.Errorf("%s imports %s, which is not allowed in a spine or a codec", f.path, p)
				}
			}
			ast.Inspect(f.ast, func(n ast.Node) bool {
				if _, ok := n.(*ast.GoStmt); ok {
					t.Errorf("%s: a go statement is not allowed in %s", r.fset.Position(n.Pos()), dir)
				}
				return true
			})
		}
	}
}

// TestPurity_Types runs the checks that need type information: floats, iteration over maps, and assignments
// to package variables.
func TestPurity_Types(t *testing.T) {
	r := load(t)
	imports := exportData(t, r.packagesOf(pure))
	for _, dir := range r.packagesOf(pure) {
		files := r.in(dir)
		info := &types.Info{
			Types: make(map[ast.Expr]types.TypeAndValue),
			Uses:  make(map[*ast.Ident]types.Object),
			Defs:  make(map[*ast.Ident]types.Object),
		}
		conf := types.Config{Importer: imports(r.fset)}
		var parsed []*ast.File
		for _, f := range files {
			parsed = append(parsed, f.ast)
		}
		pkg, err := conf.Check(module+"/"+dir, r.fset, parsed, info)
		if err != nil {
			t.Fatalf("%s: %v", dir, err)
		}
		c := &checker{t: t, repo: r, info: info, pkg: pkg}
		for _, f := range files {
			c.marks = marksOf(r.fset, f.ast)
			ast.Inspect(f.ast, c.node)
		}
	}
}

// exportData returns a function that creates importers for the compiler's export data.
func exportData(t *testing.T, dirs []string) func(*token.FileSet) types.Importer {
	t.Helper()
	args := []string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}
	for _, dir := range dirs {
		args = append(args, "./"+dir)
	}
	cmd := exec.Command("go", args...)
	cmd.Dir = "../.."
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	at := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		path, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		at[path] = name
	}
	return func(fset *token.FileSet) types.Importer {
		return importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
			if at[path] == "" {
				return nil, fmt.Errorf("no export data for %s", path)
			}
			return os.Open(at[path])
		})
	}
}

// mark is the comment that allows a range over a map. It is followed by the reason why the order does not
// matter, and is on the same line or the line before.
const mark = "//lint:sorted "

func marksOf(fset *token.FileSet, f *ast.File) map[int]bool {
	out := make(map[int]bool)
	for _, g := range f.Comments {
		for _, c := range g.List {
			if strings.HasPrefix(c.Text, mark) {
				line := fset.Position(c.Pos()).Line
				out[line], out[line+1] = true, true
			}
		}
	}
	return out
}

// checker checks one type-checked package.
type checker struct {
	t     *testing.T
	repo  *repo
	info  *types.Info
	pkg   *types.Package
	marks map[int]bool
	// sorted holds the calls whose result is passed directly to a sort function.
	sorted []ast.Node
}

func (c *checker) errorf(n ast.Node, format string, args ...any) {
	c.t.Errorf("%s: %s", c.repo.fset.Position(n.Pos()), fmt.Sprintf(format, args...))
}

func (c *checker) node(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.RangeStmt:
		if _, isMap := c.info.TypeOf(n.X).Underlying().(*types.Map); isMap && n.Key != nil {
			if !c.marks[c.repo.fset.Position(n.Pos()).Line] {
				c.errorf(n, "range over a map: sort its keys first, or say %sREASON", mark)
			}
		}
	case *ast.CallExpr:
		c.call(n)
	case *ast.AssignStmt:
		for _, l := range n.Lhs {
			c.assigned(l)
		}
	case *ast.IncDecStmt:
		c.assigned(n.X)
	case *ast.UnaryExpr:
		if n.Op == token.AND {
			c.assigned(n.X)
		}
	}
	if e, ok := n.(ast.Expr); ok {
		c.float(e)
	}
	return true
}

// call reports iterators over maps that are not passed directly to a sort function.
func (c *checker) call(n *ast.CallExpr) {
	switch name := c.callee(n); name {
	case "slices.Sorted", "slices.SortedFunc", "slices.SortedStableFunc":
		if len(n.Args) > 0 {
			c.sorted = append(c.sorted, n.Args[0])
		}
	case "maps.Keys", "maps.Values", "maps.All":
		if !slices.Contains(c.sorted, ast.Node(n)) && !c.marks[c.repo.fset.Position(n.Pos()).Line] {
			c.errorf(n, "%s outside slices.Sorted: the order of a map decides nothing", name)
		}
	}
}

func (c *checker) callee(n *ast.CallExpr) string {
	s, ok := n.Fun.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	f, ok := c.info.Uses[s.Sel].(*types.Func)
	if !ok || f.Pkg() == nil {
		return ""
	}
	return f.Pkg().Path() + "." + f.Name()
}

// assigned reports assignments to package-level variables, which must not change after their initialisation.
func (c *checker) assigned(e ast.Expr) {
	for {
		switch x := e.(type) {
		case *ast.IndexExpr:
			e = x.X
			continue
		case *ast.SelectorExpr:
			e = x.X
			continue
		case *ast.StarExpr:
			e = x.X
			continue
		case *ast.ParenExpr:
			e = x.X
			continue
		case *ast.Ident:
			if v, ok := c.info.Uses[x].(*types.Var); ok && v.Parent() == c.pkg.Scope() {
				c.errorf(e, "package variable %s is changed, or its address is given away", v.Name())
			}
		}
		return
	}
}

func (c *checker) float(e ast.Expr) {
	tv, ok := c.info.Types[e]
	if !ok || tv.Type == nil {
		return
	}
	if b, ok := tv.Type.Underlying().(*types.Basic); ok && b.Info()&(types.IsFloat|types.IsComplex) != 0 {
		c.errorf(e, "a float: its rounding may differ between machines")
	}
}
