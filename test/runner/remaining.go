package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// runRemaining runs the tests of g that have failed or have not run. It returns their results, and the
// earlier results of the other tests.
func (g goTest) runRemaining(ctx context.Context, log io.Writer) []result {
	packages, err := g.list(ctx)
	if err != nil {
		return []result{{name: "go list", status: failed, output: err.Error(), repeat: "go list ./..."}}
	}
	var results []result
	var calls []goTest
	whole := g // One call runs all packages without results, so that they run side by side.
	whole.packages = nil
	for _, p := range packages {
		kept, remaining := splitTests(ctx, slices.DeleteFunc(p.tests(), g.omits), p.resultName)
		results = append(results, kept...)
		switch {
		case len(kept) == 0:
			whole.packages = append(whole.packages, p.ImportPath)
		case len(remaining) > 0:
			some := g
			some.packages = []string{p.ImportPath}
			some.only = "^(" + strings.Join(remaining, "|") + ")$"
			calls = append(calls, some)
		}
	}
	if len(whole.packages) > 0 {
		whole.mayBeEmpty = len(results) > 0 // Packages without tests are only compiled.
		calls = append(calls, whole)
	}
	for _, call := range calls {
		results = append(results, call.runAll(ctx, log)...)
	}
	return results
}

// splitTests returns the earlier results of tests, and the tests that still have to run.
func splitTests[T any](ctx context.Context, tests []T, name func(T) string) (kept []result, remaining []T) {
	for _, t := range tests {
		r, found := recorderOf(ctx).earlier(name(t))
		if found {
			kept = append(kept, r)
		} else {
			remaining = append(remaining, t)
		}
	}
	return kept, remaining
}

// omits reports whether the patterns of g leave out a whole top-level test.
func (g goTest) omits(test string) bool {
	if g.skip != "" && regexp.MustCompile(g.skip).MatchString(test) {
		return true
	}
	return !regexp.MustCompile(g.only).MatchString(test)
}

// listedPackage is a package as go list prints it.
type listedPackage struct {
	ImportPath, Dir           string
	TestGoFiles, XTestGoFiles []string
}

// list returns the packages of g, with the test files that its flags select.
func (g goTest) list(ctx context.Context) ([]listedPackage, error) {
	argv := []string{"go", "list", "-e", "-json=ImportPath,Dir,TestGoFiles,XTestGoFiles"}
	cmd := g.command(ctx, slices.Concat(argv, g.flags, g.packages))
	var messages strings.Builder
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s%w", &messages, err)
	}
	var packages []listedPackage
	decoder := json.NewDecoder(bytes.NewReader(out))
	for decoder.More() {
		var p listedPackage
		err := decoder.Decode(&p)
		if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	return packages, nil
}

func (p listedPackage) resultName(test string) string { return testID{p.ImportPath, test}.String() }

// testFunction matches the names of tests and fuzz targets.
var testFunction = regexp.MustCompile(`^(Test|Fuzz)($|\P{Ll})`)

// tests returns the names of the tests, fuzz targets and examples that go test runs. It reads the source,
// because go test -list would link a program for each package. After a syntax error it returns no names, so
// that go test gets the whole package and reports the error.
func (p listedPackage) tests() (names []string) {
	for _, file := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, file), nil, parser.ParseComments)
		if err != nil {
			return nil
		}
		for _, d := range parsed.Decls {
			f, ok := d.(*ast.FuncDecl)
			if ok && isTest(f) {
				names = append(names, f.Name.Name)
			}
		}
		for _, e := range doc.Examples(parsed) {
			if e.Output != "" || e.EmptyOutput {
				names = append(names, "Example"+e.Name)
			}
		}
	}
	return names
}

func isTest(f *ast.FuncDecl) bool {
	return f.Recv == nil && f.Name.Name != "TestMain" && testFunction.MatchString(f.Name.Name)
}
