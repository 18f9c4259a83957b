//go:build lab

package lab

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"port67/internal/humanize"
)

// checkEverythingIsPlayed checks that the comparison has every command, API method and configuration key of a
// release, except for those in unplayed.yaml. The release's generated pages and its routes list them.
func checkEverythingIsPlayed(t *testing.T, r release, questions []question) {
	t.Helper()
	file := func(path string) string {
		text, err := git(t, "show", r.commit+":"+path)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	var site any
	readComparisonYAML(t, "dhcp.yaml", &site)
	lines := humanize.Each(questions, func(q question) string { return q.text })
	played := strings.Join(slices.Concat(lines, keyPaths("key ", site)), "\n")
	var reasons map[string]string
	readComparisonYAML(t, "unplayed.yaml", &reasons)
	for path, read := range map[string]func(string) map[string]string{
		"docs/dhcpctl.md":                 commandPatterns,
		"docs/configuration.md":           keyPatterns,
		"proto/admin/v1/rest/routes.yaml": methodPatterns,
	} {
		patterns := read(file(path))
		if len(patterns) < 50 {
			t.Errorf("%s of %s lists only %d names: adapt the test to its layout", path, r.version, len(patterns))
		}
		for name, pattern := range patterns {
			if regexp.MustCompile("(?m)" + pattern).MatchString(played) {
				continue
			}
			if reasons[name] == "" {
				t.Errorf("%s lacks %q: play it, or give the reason in unplayed.yaml", comparisonData, name)
			}
			delete(reasons, name)
		}
	}
	for name := range reasons {
		t.Errorf("unplayed.yaml: %q is played or does not exist, so delete its line", name)
	}
}

// commandPatterns returns, for each command, the pattern of a question that runs the command.
func commandPatterns(page string) map[string]string {
	patterns := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^## (dhcpctl .+)`).FindAllStringSubmatch(page, -1) {
		patterns[m[1]] = m[1] + "( |$)"
	}
	return patterns
}

// methodPatterns returns, for each API method, the pattern of a question that calls the method.
func methodPatterns(routes string) map[string]string {
	route := regexp.MustCompile(`(?s)selector: port67\.admin\.v1\.([\w.]+).*?(\w+): "?(/v1(?:[\w/:-]|\{.*?\})+)`)
	patterns := map[string]string{}
	for _, m := range route.FindAllStringSubmatch(routes, -1) {
		path := regexp.MustCompile(`\{.*?\}`).ReplaceAllString(m[3], `[^\s:]+`)
		patterns[m[1]] = "^" + strings.ToUpper(m[2]) + " " + path + "([ ?]|$)"
	}
	return patterns
}

// keyPatterns returns, for each configuration key, the pattern of its line in keyPaths. The keys of a section
// belong to the first list that links to the section.
func keyPatterns(page string) map[string]string {
	const key = "(?m)^\\| `([\\w.-]+)` \\| "
	patterns := map[string]string{}
	for _, section := range strings.Split(page, "\n## ")[1:] {
		heading, _, _ := strings.Cut(section, "\n")
		anchor := strings.ToLower(strings.ReplaceAll(heading, " ", "-"))
		list := ""
		if m := regexp.MustCompile(key + `\[list of \w+\]\(#` + anchor + `\)`).FindStringSubmatch(page); m != nil {
			list = m[1] + "."
		}
		for _, m := range regexp.MustCompile(key).FindAllStringSubmatch(section, -1) {
			patterns[list+m[1]] = `^key .*\.` + regexp.QuoteMeta(list+m[1]) + "$"
		}
	}
	return patterns
}

// keyPaths returns the path of every key in a YAML value, such as .subnets.pools.range.
func keyPaths(path string, value any) []string {
	paths := []string{path}
	switch v := value.(type) {
	case map[string]any:
		for key, inner := range v {
			paths = append(paths, keyPaths(path+"."+key, inner)...)
		}
	case []any:
		for _, inner := range v {
			paths = append(paths, keyPaths(path, inner)...)
		}
	}
	return paths
}
