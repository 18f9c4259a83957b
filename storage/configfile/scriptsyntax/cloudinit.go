package scriptsyntax

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// This file lists the forms that PyYAML, the parser of cloud-init, is known to read.

// typedWord matches every word without quotes for which PyYAML constructs a number, a time or a special key.
// It reads all other words as text, a truth value or null, which cannot fail.
var typedWord = regexp.MustCompile(`^(?:[-+]?(?:0[bx][\da-fA-F_]+|[\d.][\d_:.]*(?:[eE][-+]\d+)?)|=|<<|` +
	`\d{4}-\d\d-\d\d|\d{4}-\d\d?-\d\d?(?:[Tt]| +)\d\d?:\d\d:\d\d(?:\.\d*)?(?: *(?:Z|[-+]\d\d?(?::\d\d)?))?)$`)

// knownNumber matches numbers that begin with a digit or a point, and words such as 10.67.0.1.
var knownNumber = regexp.MustCompile(
	`^[-+]?(?:0[bx][\da-fA-F][\da-fA-F_]*|\.|(?:\d|\.[\d.])[\d_:.]*(?:[eE][-+]\d+)?)$`)

// numberLenMax is far below the number of digits that Python refuses to convert.
const numberLenMax = 500

// IsKnownWord reports whether a word without quotes is text, a number, or a date or time that exists.
func IsKnownWord(word string) bool {
	if !typedWord.MatchString(word) {
		return true
	}
	return len(word) <= numberLenMax && knownNumber.MatchString(word) || isTime(word)
}

// listedWord matches the words of a list or a mapping that may be numbers or times.
var listedWord = regexp.MustCompile(`[\d.][^\[\]{},]*`)

// HasUnknownWord reports whether a value, or an element of a list in it, may fail IsKnownWord, or has a
// tag.
func HasUnknownWord(value string) bool {
	isUnknown := func(word string) bool { return !IsKnownWord(strings.TrimSpace(word)) }
	return isUnknown(value) || strings.Contains(value, "!!") ||
		slices.ContainsFunc(listedWord.FindAllString(value, -1), isUnknown)
}

func isTime(word string) bool {
	const day = 24 * 60 * 60
	layouts := []string{
		time.DateOnly, time.DateTime, time.RFC3339, "2006-01-02T15:04:05",
		time.DateTime + "Z07:00", time.DateTime + " Z07:00",
	}
	return slices.ContainsFunc(layouts, func(layout string) bool {
		t, err := time.Parse(layout, word)
		_, offset := t.Zone()
		return err == nil && t.Year() > 0 && max(offset, -offset) < day
	})
}

// countUnknown returns the number of nodes in n that have no known form. Documents count too, because
// cloud-init reads only one.
func countUnknown(n *yaml.Node) (count int) {
	if !isKnownNode(n) {
		count++
	}
	for i, child := range n.Content {
		isKey := n.Kind == yaml.MappingNode && i%2 == 0
		if isKey && child.Kind != yaml.ScalarNode {
			count++
		}
		count += countUnknown(child)
	}
	return count
}

func isKnownNode(n *yaml.Node) bool {
	switch {
	case n.Style&yaml.TaggedStyle != 0:
		return n.Kind == yaml.ScalarNode && n.Tag == "!!str"
	case n.Kind == yaml.ScalarNode:
		return n.Style != 0 || n.Value != "" && IsKnownWord(n.Value)
	}
	return n.Kind == yaml.SequenceNode || n.Kind == yaml.MappingNode
}
