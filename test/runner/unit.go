package main

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// tooling matches the packages that check the repository, drive other tests, or hold the tables with which
// the lab compares DHCP servers. No program that users get contains them.
var tooling = regexp.MustCompile(`^port67/test/(bench|chaos|clients|compat|conformance|doctest|forecasts|` +
	`fuzz|lab|lint|oracle|runner|sim/mutants|testenv)(/|$)`)

// sampling matches the imports with which tests do less under go test -short.
var sampling = regexp.MustCompile(`port67/test/bulk|pgregory\.net/rapid`)

// raced matches the packages that make ci plays whole under the race detector, so they need no bulk run.
var raced = regexp.MustCompile(`^port67/(client|cluster)$`)

// waiting matches the packages whose tests wait longest for clocks and disks. They start first, so that no
// processor idles at the end.
var waiting = regexp.MustCompile(`^port67/(cluster|storage/disk)$`)

// unitPackages divides the packages that have tests between make test and make ci.
type unitPackages struct {
	quick []string // make test runs these with -short
	bulk  []string // make ci runs these whole
}

// dividePackages reads a list with one package per line, each followed by the imports of its tests.
func dividePackages(list string) (u unitPackages) {
	for line := range strings.Lines(list) {
		name, imports, _ := strings.Cut(line, " ")
		isTool := tooling.MatchString(name)
		if waiting.MatchString(name) {
			u.quick = append([]string{name}, u.quick...)
		} else if !isTool {
			u.quick = append(u.quick, name)
		}
		if isTool || sampling.MatchString(imports) && !raced.MatchString(name) {
			u.bulk = append(u.bulk, name)
		}
	}
	return u
}

// unitPart returns a part that runs the call of go test that choose returns.
func unitPart(name string, choose func(unitPackages) goTest) part {
	const format = "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.TestImports}}{{.XTestImports}}{{end}}"
	return part{name, func(ctx context.Context, log io.Writer) []result {
		var messages strings.Builder
		list := command(ctx, "go", "list", "-f", format, "./...")
		list.Stderr = io.MultiWriter(log, &messages)
		out, err := list.Output()
		if err != nil {
			return []result{{name: name, status: failed, output: fmt.Sprint(&messages, err), repeat: "go list ./..."}}
		}
		return choose(dividePackages(string(out))).run(ctx, log)
	}}
}

// quickUnit runs the unit tests of the product, with a sample of each bulk test.
func (s *suite) quickUnit() part {
	return unitPart("unit", func(u unitPackages) goTest {
		return goTest{short: true, packages: u.quick, cached: s.cached}
	})
}

// bulkUnit runs all unit tests that quickUnit omits or shortens, except those of raced.
func bulkUnit() part {
	return unitPart("bulk", func(u unitPackages) goTest { return goTest{packages: u.bulk} })
}
