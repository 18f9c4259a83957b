package main

import (
	"fmt"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// surface holds the packages and the protocol that a module offers to other programs.
type surface struct {
	packages map[string]*types.Package // those that other modules can import, by path
	protocol definitions
}

// adoptMovedTypes declares in p each type that p offers as an alias of a type below its own internal folder.
// Other programs cannot tell the difference, but apidiff would report the move instead of comparing the
// fields and methods. The types of server/spreadsheet are in a folder that dhcpctl can import too.
func adoptMovedTypes(p *types.Package) {
	for _, name := range p.Scope().Names() {
		alias, ok := p.Scope().Lookup(name).(*types.TypeName)
		if !ok || !alias.IsAlias() {
			continue
		}
		if t, ok := types.Unalias(alias.Type()).(*types.Named); ok && t.Obj().Name() == name &&
			(strings.HasPrefix(t.Obj().Pkg().Path(), p.Path()+"/internal/") ||
				t.Obj().Pkg().Path() == "port67/internal/server/sheet" && p.Path() == "port67/server/spreadsheet") {
			*t.Obj() = *types.NewTypeName(alias.Pos(), p, name, t)
		}
	}
}

// expected matches the changes that apidiff calls incompatible, but that any new feature needs: a new method
// of a gRPC client, and a higher feature level. PairAdvice promised more than a take-over can keep.
var expected = regexp.MustCompile(
	`^\./proto/[\w/]+\.\w+Client\.\w+: added$|^\./(storage\.Level|server/findings\.PairAdvice): value changed`)

// compare returns one sorted line for each incompatible change.
func compare(old, now *surface) (out []string) {
	module := func(s *surface) *apidiff.Module {
		return &apidiff.Module{Path: "port67", Packages: slices.Collect(maps.Values(s.packages))}
	}
	for _, c := range apidiff.ModuleChanges(module(old), module(now)).Changes {
		if !c.Compatible && !expected.MatchString(c.Message) {
			out = append(out, c.Message)
		}
	}
	for name, was := range old.protocol {
		if is, kept := now.protocol[name]; !kept {
			out = append(out, name+": removed")
		} else if is != was {
			out = append(out, fmt.Sprintf("%s: changed from %s to %s", name, was, is))
		}
	}
	slices.Sort(out)
	return out
}
