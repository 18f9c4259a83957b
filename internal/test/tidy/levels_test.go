package tidy

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Only internal/feature gives a number to a feature level. The simulator has its own numbers, because it
// checks the product.
func TestLevels_ComeFromTheTable(t *testing.T) {
	number := regexp.MustCompile(
		`(\blevel|Level\(\)) [<>]=? [2-9]|(?m:^(const |\t)\w*Level( uint32)? += [2-9]$)|Since: [2-9]`)
	for _, f := range load(t).files {
		if strings.HasSuffix(f.path, "_test.go") || strings.HasPrefix(f.path, "internal/") ||
			strings.HasPrefix(f.path, "ops/") {
			continue
		}
		for _, found := range number.FindAllString(f.src, -1) {
			t.Errorf("%s: %q: use a constant of internal/feature", f.path, found)
		}
	}
}

// A fixture begins at the newest feature level, which every new cluster has. A test of an older level names
// that level with a constant of internal/feature.
func TestLevels_FixturesBeginAtTheNewest(t *testing.T) {
	firstLevel := regexp.MustCompile(`\badmintest\.(New|Sample|Crowd)\b`)
	number := regexp.MustCompile(
		`\b(Node|SetLevel)\{([^{}]|\{[^{}]*\})*\bLevel: +[1-9]|\b(newWorldAt|NewAt|SampleAt)\(t, [0-9]`)
	// The tests of these packages have the samples of earlier releases, or records without a state.
	exempt := []string{"cluster/logcodec", "cluster/policy", "proto/peer/v1"}
	for _, f := range load(t).files {
		if !f.test() || slices.Contains(exempt, f.dir()) {
			continue
		}
		for _, found := range firstLevel.FindAllString(f.src, -1) {
			t.Errorf("%s: %s begins at the first feature level: use internal/test/fixture", f.path, found)
		}
		for _, found := range number.FindAllString(f.src, -1) {
			t.Errorf("%s: %q: use storage.Level, or a constant of internal/feature", f.path, found)
		}
	}
}
