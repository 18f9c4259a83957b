package main

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"port67/test/sim"
)

// mutant is a bug from mutants.txt.
type mutant struct {
	id       int // starting at 1
	name     string
	wrong    string
	changes  []change
	tests    [2]string // a package and a regular expression for its tests; empty to use the simulator
	aim      string    // of the worlds; empty for ordinary worlds
	real     bool      // worlds of real nodes judge it
	harmless bool
}

// change replaces lines in one file.
type change struct {
	file     string // relative to the root of the repository
	old, new []string
	imports  string
}

//go:embed mutants.txt
var list string

// parse returns the mutants of a list, or the first error in the list.
func parse(list string) (all []mutant, err error) {
	_, list, _ = strings.Cut(list, "\n#")
	for _, part := range strings.Split(list, "\n\n")[1:] {
		if strings.HasPrefix(part, "#") {
			continue
		}
		head, body, _ := strings.Cut(part, "\n")
		m := mutant{}
		m.name, m.wrong, _ = strings.Cut(head, ": ")
		for line := range strings.SplitSeq(strings.TrimSuffix(body, "\n"), "\n") {
			if !m.take(line) {
				return nil, fmt.Errorf("%s: %q is not a valid line", m.name, line)
			}
		}
		m.id = len(all) + 1
		all = append(all, m)
	}
	return all, nil
}

// take parses one of the lines after the mutant's name.
func (m *mutant) take(line string) bool {
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "in":
		m.changes = append(m.changes, change{file: rest})
		return true
	case "tests":
		m.tests[0], m.tests[1], _ = strings.Cut(rest, " ")
		return true
	case "aim":
		m.aim = rest
		return slices.Contains(sim.Aims(), rest)
	case "real":
		m.real = true
		m.tests = [2]string{"test/stories", "TestWorlds"}
		return true
	case "story":
		m.tests = [2]string{"test/stories", "TestStories/^" + rest + ".story$"}
		return true
	case "harmless":
		m.harmless = true
		return true
	}
	if len(m.changes) == 0 || line == "" {
		return false
	}
	c := &m.changes[len(m.changes)-1]
	switch {
	case word == "import":
		c.imports = rest
	case line[0] == '-':
		c.old = append(c.old, line[1:])
	case line[0] == '+':
		c.new = append(c.new, line[1:])
	default:
		return false
	}
	return true
}

// of applies c to the text of its file.
func (c *change) of(text string) (string, error) {
	lines, at := strings.Split(text, "\n"), -1
	same := func(a, b string) bool { return strings.TrimSpace(a) == strings.TrimSpace(b) }
	for i := range len(lines) - len(c.old) + 1 {
		if !slices.EqualFunc(lines[i:i+len(c.old)], c.old, same) {
			continue
		}
		if at >= 0 {
			return "", fmt.Errorf("%s has more than one match for %q", c.file, c.old)
		}
		at = i
	}
	if at < 0 {
		return "", fmt.Errorf("%s has no match for %q", c.file, c.old)
	}
	return strings.Join(slices.Replace(lines, at, at+len(c.old), c.new...), "\n"), nil
}
