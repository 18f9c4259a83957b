package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// module is the prefix of the import paths of this repository's packages.
const module = "port67"

// repo holds all Go files of the repository.
type repo struct {
	root  string
	fset  *token.FileSet
	files []*file
}

// file is one Go file. Its path is relative to the root of the repository, with slashes.
type file struct {
	path string
	src  string
	ast  *ast.File
}

func (f *file) dir() string     { return filepath.ToSlash(filepath.Dir(f.path)) }
func (f *file) test() bool      { return strings.HasSuffix(f.path, "_test.go") }
func (f *file) generated() bool { return ast.IsGenerated(f.ast) }

// imports returns the import paths of f.
func (f *file) imports() []string {
	var out []string
	for _, s := range f.ast.Imports {
		if p, err := strconv.Unquote(s.Path.Value); err == nil {
			out = append(out, p)
		}
	}
	return out
}

// load returns the parsed repository. All tests share it, so none may change it.
func load(t *testing.T) *repo {
	t.Helper()
	r, err := parsedRepo()
	if err != nil {
		t.Fatal(err)
	}
	if len(r.files) == 0 {
		t.Fatal("no Go files found")
	}
	return r
}

var parsedRepo = sync.OnceValues(parseRepo)

// parseRepo parses every Go file of the repository, regardless of its build tags.
func parseRepo() (*repo, error) {
	r := &repo{root: filepath.Join("..", ".."), fset: token.NewFileSet()}
	err := filepath.WalkDir(r.root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		base := d.Name()
		if d.IsDir() {
			if base == "testdata" || made(r.root, name, d) {
				return fs.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(base, ".go") {
			return nil
		}
		src, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(r.root, name)
		if err != nil {
			return err
		}
		parsed, err := parser.ParseFile(r.fset, filepath.ToSlash(rel), src, parser.ParseComments)
		if err != nil {
			return err
		}
		r.files = append(r.files, &file{path: filepath.ToSlash(rel), src: string(src), ast: parsed})
		return nil
	})
	return r, err
}

// packages returns, sorted, the folders that contain Go files other than tests.
func (r *repo) packages() []string {
	var out []string
	for _, f := range r.files {
		if !f.test() && !slices.Contains(out, f.dir()) {
			out = append(out, f.dir())
		}
	}
	slices.Sort(out)
	return out
}

// in returns the files of one folder that are not tests.
func (r *repo) in(dir string) []*file {
	var out []*file
	for _, f := range r.files {
		if f.dir() == dir && !f.test() {
			out = append(out, f)
		}
	}
	return out
}

// ours returns the folders of this repository's packages that the files import, sorted and without
// duplicates.
func ours(files []*file) []string {
	var out []string
	for _, f := range files {
		for _, p := range f.imports() {
			if dir, ok := strings.CutPrefix(p, module+"/"); ok && !slices.Contains(out, dir) {
				out = append(out, dir)
			}
		}
	}
	slices.Sort(out)
	return out
}

// covered reports whether path equals one of patterns, or is below a pattern that ends in /...
func covered(path string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		if tree, ok := strings.CutSuffix(p, "/..."); ok {
			return path == tree || strings.HasPrefix(path, tree+"/")
		}
		return path == p
	})
}

// made reports whether name is a hidden folder or a folder of build output below root. Such folders are not
// part of the source.
func made(root, name string, d fs.DirEntry) bool {
	base := d.Name()
	return d.IsDir() && name != root && (strings.HasPrefix(base, ".") || base == "bin" || base == "build")
}

// Built programs belong in bin, where they are not committed by accident.
func TestRepo_HoldsNoPrograms(t *testing.T) {
	root := filepath.Join("..", "..")
	entries, err := os.ReadDir(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			t.Errorf("%s is a program: remove it, and build with go build -o bin/", e.Name())
		}
	}
}
