package main

import (
	"fmt"
	"go/types"
	"maps"
	"regexp"
	"slices"

	"golang.org/x/exp/apidiff"
)

// surface holds the packages and the protocol that a module offers to other programs.
type surface struct {
	packages map[string]*types.Package // those that other programs may rely on, by path
	protocol definitions
}

// expected matches a change that apidiff calls incompatible, but that any new call needs: a new method of a
// gRPC client.
var expected = regexp.MustCompile(`^\./proto/[\w/]+\.\w+Client\.\w+: added$`)

// removed matches the names that this release removes on purpose. The release notes have the upgrade step for
// each. The pattern is emptied at each release.
var removed = regexp.MustCompile(
	`GetStatusResponse\)?\.((Get)?(LossesBearable|WayBack)|losses_bearable|way_back)\b|` +
		`ExplainRequest\)?\.((Get)?Asked|asked)\b`)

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
	return slices.DeleteFunc(out, removed.MatchString)
}
