package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// loader reads the declarations of modules. It compiles nothing and skips the bodies of functions, so its
// speed does not depend on the build cache. A library that two modules share is read only once.
type loader struct {
	fset    *token.FileSet
	checked map[string]*types.Package // by the names of its files and the identities of its imports
	listed  map[*packages.Package]*types.Package
}

func newLoader() *loader {
	return &loader{token.NewFileSet(), map[string]*types.Package{}, map[*packages.Package]*types.Package{}}
}

// load reads the module in a folder.
func (l *loader) load(dir string) (*surface, error) {
	const mode = packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps
	env := append(os.Environ(), "CGO_ENABLED=0")
	all, err := packages.Load(&packages.Config{Dir: dir, Mode: mode, Env: env}, "./client", "./proto/...")
	if err != nil {
		return nil, err
	}
	s := &surface{map[string]*types.Package{}, definitions{}}
	for _, p := range all {
		declared, err := l.check(p)
		if err != nil {
			return nil, err
		}
		if err := s.protocol.addPackage(declared); err != nil {
			return nil, err
		}
		if p.PkgPath == "port67/client" || strings.HasPrefix(p.PkgPath, "port67/proto/admin/") {
			s.packages[p.PkgPath] = declared
		}
	}
	return s, nil
}

// check returns the declarations of a package.
func (l *loader) check(p *packages.Package) (_ *types.Package, err error) {
	switch {
	case p.PkgPath == "unsafe":
		return types.Unsafe, nil
	case len(p.Errors) > 0:
		return nil, p.Errors[0]
	case l.listed[p] != nil:
		return l.listed[p], nil
	}
	key, imports := fmt.Sprint(p.GoFiles), importer{}
	for _, path := range slices.Sorted(maps.Keys(p.Imports)) {
		if imports[path], err = l.check(p.Imports[path]); err != nil {
			return nil, err
		}
		key += fmt.Sprintf(" %p", imports[path])
	}
	if l.checked[key] == nil {
		files := make([]*ast.File, len(p.GoFiles))
		for i, name := range p.GoFiles {
			if files[i], err = parser.ParseFile(l.fset, name, nil, parser.SkipObjectResolution); err != nil {
				return nil, err
			}
		}
		config := types.Config{Importer: imports, IgnoreFuncBodies: true}
		if l.checked[key], err = config.Check(p.PkgPath, l.fset, files, nil); err != nil {
			return nil, err
		}
	}
	l.listed[p] = l.checked[key]
	return l.listed[p], nil
}

// importer holds the imports of one package.
type importer map[string]*types.Package

func (i importer) Import(path string) (*types.Package, error) {
	if i[path] == nil {
		return nil, fmt.Errorf("go list did not report the import %s", path)
	}
	return i[path], nil
}
