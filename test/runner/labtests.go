package main

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// need is the share of the machine that a lab test needs. Tests start in this order.
type need int

const (
	first need = iota // builds the programs for all other tests, so nothing runs next to it
	long              // mostly waits, but for minutes, so it must not start last
	heavy             // keeps one processor busy
	light             // mostly waits
	alone             // floods the nodes or judges tight limits, so nothing runs next to it
)

// labsPerProcessor is the number of light tests that one processor carries.
const labsPerProcessor = 3

// weight returns how many of the jobs of a run the test occupies.
func (n need) weight(jobs int) int64 {
	return int64([]int{first: jobs, long: 1, heavy: min(labsPerProcessor, jobs), light: 1, alone: jobs}[n])
}

// labTest is a top-level test in a file with the build tag lab. The directives in its comment say what it
// needs (test/lab/doc.go).
type labTest struct {
	dir, name string
	need      need
	quick     bool // make ci runs it
}

func (t labTest) resultName() string { return testID{"port67/" + t.dir, t.name}.String() }

// labPackages returns the folders that have such tests.
func labPackages() []string {
	return []string{"test/lab", "test/conformance", "test/conformance/table6", "test/conformance/imports"}
}

// findLabTests returns the tests in the folders whose names match a pattern, in the order in which they
// start. If quick is set, it returns only the tests of make ci.
func findLabTests(dirs []string, pattern string, quick bool) ([]labTest, error) {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return nil, err
	}
	var tests []labTest
	for _, dir := range dirs {
		files, _ := filepath.Glob(filepath.Join(dir, "*_test.go")) // The pattern is valid.
		for _, file := range files {
			found, err := labTestsIn(file)
			if err != nil {
				return nil, err
			}
			tests = append(tests, found...)
		}
	}
	unwanted := func(t labTest) bool { return !wanted.MatchString(t.name) || quick && !t.quick }
	tests = slices.DeleteFunc(tests, unwanted)
	if len(tests) == 0 {
		return nil, fmt.Errorf("no test of the lab matches %q: see the names in test/lab/*_test.go", pattern)
	}
	slices.SortStableFunc(tests, func(a, b labTest) int { return cmp.Compare(a.need, b.need) })
	return tests, nil
}

// labTestsIn returns the lab tests of a file.
func labTestsIn(file string) (tests []labTest, _ error) {
	src, err := os.ReadFile(file)
	if err != nil || !bytes.HasPrefix(src, []byte("//go:build lab")) {
		return nil, err
	}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, src, parser.ParseComments)
	if err != nil {
		return nil, err
	}
	for _, d := range parsed.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok || !isTest(f) {
			continue
		}
		t := labTest{dir: filepath.Dir(file), name: f.Name.Name, need: light}
		for _, c := range cmp.Or(f.Doc, &ast.CommentGroup{}).List {
			if word, ok := strings.CutPrefix(c.Text, "//lab:"); ok && !t.declare(word) {
				return nil, fmt.Errorf("%s: %s: %s is unknown or a second need: use one of first, long, heavy "+
					"and alone, and quick", file, t.name, c.Text)
			}
		}
		tests = append(tests, t)
	}
	return tests, nil
}

// declare applies a directive, and reports whether it is valid for t.
func (t *labTest) declare(word string) bool {
	if word == "quick" {
		t.quick = true
		return true
	}
	n, known := map[string]need{"first": first, "long": long, "heavy": heavy, "alone": alone}[word]
	if !known || t.need != light {
		return false
	}
	t.need = n
	return true
}
