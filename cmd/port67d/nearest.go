package main

import (
	"slices"
	"strings"

	"port67/storage/config"
)

// variablePrefix is the prefix of port67d's environment variables.
const variablePrefix = "PORT67_"

// toolVariable has the same prefix, but belongs to dhcpctl.
const toolVariable = "PORT67_CONTEXT"

// unknownVariables returns a problem for each unknown environment variable that starts with variablePrefix.
// Such a variable is probably misspelled, and would otherwise be ignored.
func unknownVariables(environ []string) settingProblems {
	var names []string
	for _, k := range settingKeys() {
		names = append(names, k.env())
	}
	var problems settingProblems
	for _, pair := range environ {
		name, _, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(name, variablePrefix) || slices.Contains(names, name) || name == toolVariable {
			continue
		}
		text := "unknown variable; the known variables are " + strings.Join(names, ", ")
		if near := nearest(name, names); near != "" {
			text = "unknown variable; did you mean " + near + "?"
		}
		problems = append(problems, settingProblem{Origin: name, Text: text})
	}
	return problems
}

// nearest returns the word in list that is closest to key, or "" if none is within an edit distance of two.
func nearest(key string, list []string) string {
	best, bestAway := "", 3
	for _, candidate := range list {
		if d := config.EditDistance(key, candidate); d < bestAway {
			best, bestAway = candidate, d
		}
	}
	return best
}
