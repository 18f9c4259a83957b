package lint

import (
	"go/ast"
	"path"
	"slices"
	"strings"
	"testing"
)

// An interface lists every method that its user calls. A type assertion that looks for a further method
// misses a renamed method in silence, and lets a fake run a fallback that no real node runs.
//
// Assertions may look for the methods of libraries, for the getters that are generated for messages, and for
// the kinds of a sum type.
func TestInterfaces_NoAssertionLooksForOurMethods(t *testing.T) {
	r := load(t)
	d := declarationsOf(r)
	for _, f := range r.files {
		if f.generated() {
			continue
		}
		for _, asserted := range assertedTypes(f) {
			if own := d.ownMethods(f, asserted); len(own) > 0 {
				t.Errorf("%s: a type assertion looks for %s: add that to the interface of the value",
					r.fset.Position(asserted.Pos()), strings.Join(own, ", "))
			}
		}
	}
}

// assertedTypes returns the types that the assertions and type switches of f name.
func assertedTypes(f *file) (out []ast.Expr) {
	for n := range ast.Preorder(f.ast) {
		switch n := n.(type) {
		case *ast.TypeAssertExpr:
			if n.Type != nil {
				out = append(out, n.Type)
			}
		case *ast.TypeSwitchStmt:
			for _, clause := range n.Body.List {
				out = append(out, clause.(*ast.CaseClause).List...)
			}
		}
	}
	return out
}

// declarations holds the types and methods that are written by hand. It is built from the syntax alone, so it
// covers all build tags and modules.
type declarations struct {
	types   map[typeName][]declaredType // several functions can declare types of one name
	methods map[string]bool
}

type typeName struct{ dir, name string }

type declaredType struct {
	in *file
	as ast.Expr
}

func declarationsOf(r *repo) declarations {
	d := declarations{types: map[typeName][]declaredType{}, methods: map[string]bool{}}
	for _, f := range r.files {
		if f.generated() {
			continue
		}
		for n := range ast.Preorder(f.ast) {
			switch n := n.(type) {
			case *ast.TypeSpec:
				name := typeName{f.dir(), n.Name.Name}
				d.types[name] = append(d.types[name], declaredType{f, n.Type})
			case *ast.FuncDecl:
				if n.Recv != nil {
					d.methods[n.Name.Name] = true
				}
			}
		}
	}
	return d
}

// ownMethods returns the methods that the type e in f requires, if it is an interface of this repository. It
// omits the methods that only libraries or generated code implement.
func (d declarations) ownMethods(f *file, e ast.Expr) (out []string) {
	var name typeName
	switch e := ast.Unparen(e).(type) {
	case *ast.InterfaceType:
		for _, m := range e.Methods.List {
			if len(m.Names) == 0 {
				out = append(out, d.ownMethods(f, m.Type)...)
			} else if d.methods[m.Names[0].Name] && !isMarker(m) {
				out = append(out, m.Names[0].Name)
			}
		}
		return out
	case *ast.IndexExpr:
		return d.ownMethods(f, e.X)
	case *ast.IndexListExpr:
		return d.ownMethods(f, e.X)
	case *ast.Ident:
		name = typeName{f.dir(), e.Name}
	case *ast.SelectorExpr:
		name = typeName{f.folderOf(e.X.(*ast.Ident).Name), e.Sel.Name}
	}
	for _, declared := range d.types[name] {
		out = append(out, d.ownMethods(declared.in, declared.as)...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// isMarker reports whether a method of an interface only marks the kinds of a sum type.
func isMarker(m *ast.Field) bool {
	signature := m.Type.(*ast.FuncType)
	return !m.Names[0].IsExported() && signature.Params.NumFields()+signature.Results.NumFields() == 0
}

// folderOf returns the folder of the package that f imports under a name, or "" if it is a library.
func (f *file) folderOf(name string) string {
	for i, p := range f.imports() {
		as := path.Base(p)
		if given := f.ast.Imports[i].Name; given != nil {
			as = given.Name
		}
		if dir, own := strings.CutPrefix(p, module+"/"); own && as == name {
			return dir
		}
	}
	return ""
}
