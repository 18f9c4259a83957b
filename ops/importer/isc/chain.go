package isc

import (
	"slices"
	"strings"
)

// chain holds the tests of the earlier branches of a conditional.
type chain struct {
	tests []branchTest
	// byExpression and byValue count the tests by their first requirement.
	byExpression map[string]int
	byValue      map[[2]string]int
}

// add adds the test of the next branch, and returns the earlier tests that its clients must fail. Tests that
// they cannot pass anyway are left out.
func (c *chain) add(next branchTest) (not []string) {
	differs := func(x [2]string) bool { return c.byExpression[x[0]] == len(c.tests) && c.byValue[x] == 0 }
	if !slices.ContainsFunc(next.requires, differs) {
		for _, earlier := range c.tests {
			if !earlier.excludes(next) {
				not = append(not, earlier.test)
			}
		}
	}
	if next.test == "" {
		return not
	}
	if c.tests == nil {
		c.byExpression, c.byValue = make(map[string]int), make(map[[2]string]int)
	}
	c.tests = append(c.tests, next)
	if len(next.requires) > 0 {
		c.byExpression[next.requires[0][0]]++
		c.byValue[next.requires[0]]++
	}
	return not
}

// branchTest is the test of a branch, with the values that it requires.
type branchTest struct {
	test     string
	requires [][2]string // pairs of an expression and a constant
}

func branchTestOf(test string) branchTest {
	out := branchTest{test: test}
	if slices.ContainsFunc([]string{" or ", "not ", "ifelse(", "match("}, func(s string) bool {
		return strings.Contains(test, s)
	}) {
		return out
	}
	for part := range strings.SplitSeq(test, " and ") {
		if of, value, ok := strings.Cut(strings.Trim(part, "()"), " == 0x"); ok {
			out.requires = append(out.requires, [2]string{of, value})
		}
	}
	return out
}

// excludes reports whether two tests require different values of one expression, so that no client passes
// both.
func (b branchTest) excludes(other branchTest) bool {
	for _, x := range b.requires {
		for _, y := range other.requires {
			if x[0] == y[0] && x[1] != y[1] {
				return true
			}
		}
	}
	return false
}
