package lint

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// direct returns the third-party modules that a go.mod requires directly, in order.
func direct(mod string) []string {
	var out []string
	for _, m := range regexp.MustCompile(`(?m)^(?:require )?\s*(\S+) v\S+$`).FindAllStringSubmatch(mod, -1) {
		if foreign(m[1]) {
			out = append(out, m[1])
		}
	}
	slices.Sort(out)
	return out
}

// docs/dependencies.md gives the purpose, the licence and the maintainer of every library.
func TestDependencies_AreExplained(t *testing.T) {
	var required []string
	for _, name := range []string{"../../go.mod", "../../ops/terraform/go.mod"} {
		mod, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		found := direct(string(mod))
		if len(found) == 0 {
			t.Errorf("%s has no direct requirements: the parser is probably broken", name)
		}
		required = append(required, found...)
	}
	slices.Sort(required)
	page, err := os.ReadFile("../../docs/dependencies.md")
	if err != nil {
		t.Fatal(err)
	}
	explained := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^\| (\S+\.\S+) \|(.*)\|$`).FindAllStringSubmatch(string(page), -1) {
		cells := strings.Split(m[2], "|")
		if len(cells) != 3 || slices.ContainsFunc(cells, func(c string) bool { return strings.TrimSpace(c) == "" }) {
			t.Errorf("docs/dependencies.md: %s: give its purpose, its licence and its maintainer", m[1])
		}
		explained[m[1]] = true
	}
	for _, module := range slices.Compact(required) {
		if !explained[module] {
			t.Errorf("docs/dependencies.md: %s of go.mod is missing: add a row with its purpose, or remove the dependency", module)
		}
		delete(explained, module)
	}
	for module := range explained {
		t.Errorf("docs/dependencies.md: %s is not required by go.mod: remove its row", module)
	}
}

func TestDependencies_DirectOnly(t *testing.T) {
	const mod = "module port67\n\ngo 1.26.0\n\nrequire a.org/x v1.2.3\nrequire (\n\tb.org/y v0.1.0\n" +
		"\tc.org/z v0.0.1 // indirect\n\tport67 v0.0.0\n)\n"
	if got := direct(mod); !slices.Equal(got, []string{"a.org/x", "b.org/y"}) {
		t.Errorf("direct requirements %q", got)
	}
}

// foreign reports whether an import path belongs to a third-party module.
func foreign(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	return strings.Contains(first, ".")
}
