package lint

import (
	"go/ast"
	"go/token"
	"go/types"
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
		if strings.HasSuffix(f.path, "_test.go") || covered(f.dir(), []string{"internal/feature", "test/..."}) {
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
	number := regexp.MustCompile(
		`\b(Node|SetLevel)\{([^{}]|\{[^{}]*\})*\bLevel: +[1-9]|\b(newWorldAt|NewAt|SampleAt)\(t, [0-9]`)
	// The tests of these packages have the samples of earlier releases, or records without a state.
	exempt := []string{"cluster/logcodec", "cluster/policy", "proto/peer/v1"}
	for _, f := range load(t).files {
		if !f.test() || slices.Contains(exempt, f.dir()) {
			continue
		}
		for _, found := range number.FindAllString(f.src, -1) {
			t.Errorf("%s: %q: use storage.Level, or a constant of internal/feature", f.path, found)
		}
	}
}

// The old rules of the state machine have one form, so that a search for a feature finds all of them:
// s.before(feature.X) for the level of a state, and level < feature.X for any other level.
func TestLevels_OldRulesHaveOneForm(t *testing.T) {
	ofState := regexp.MustCompile(`(^|\.)s\.level$`)
	for _, f := range load(t).files {
		if f.test() || !strings.HasPrefix(f.path, "storage/") {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if n, ok := n.(*ast.BinaryExpr); ok {
				hasForm := n.Op == token.LSS && isFeature(n.Y) && !ofState.MatchString(types.ExprString(n.X))
				if (isFeature(n.X) || isFeature(n.Y)) && !hasForm {
					t.Errorf("%s: %s: write s.before(feature.X), or level < feature.X without a state", f.path,
						types.ExprString(n))
				}
			}
			return true
		})
	}
}

// A search for a feature finds all its uses only if the feature has no second name.
func TestLevels_FeaturesHaveOneName(t *testing.T) {
	for _, f := range load(t).files {
		if f.test() || covered(f.dir(), []string{"internal/feature", "test/..."}) {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if n, ok := n.(*ast.ValueSpec); ok && slices.ContainsFunc(n.Values, isFeature) {
				t.Errorf("%s: %s is a second name of a feature: name the feature itself", f.path, n.Names[0])
			}
			return true
		})
	}
}

// isFeature reports whether e names a feature of internal/feature.
func isFeature(e ast.Expr) bool {
	s, ok := e.(*ast.SelectorExpr)
	return ok && types.ExprString(s.X) == "feature" && s.Sel.Name != "Latest"
}
