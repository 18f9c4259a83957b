package scriptsyntax

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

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

// knownTime matches a date with an optional time and offset. Its groups are the year, the month and the day.
var knownTime = regexp.MustCompile(`^(\d{4})-(0[1-9]|1[0-2])-(\d\d)` +
	`(?:[T ](?:[01]\d|2[0-3])(?::[0-5]\d){2}(?:\.\d+)?(?: ?(?:Z|[-+](?:[01]\d|2[0-3]):[0-5]\d))?)?$`)

// isTime reports whether word matches knownTime, and its day exists.
func isTime(word string) bool {
	parts := knownTime.FindStringSubmatch(word)
	if parts == nil {
		return false
	}
	year, _ := strconv.Atoi(parts[1])
	month, _ := strconv.Atoi(parts[2])
	day, _ := strconv.Atoi(parts[3])
	days := [...]int{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}[month-1]
	isLeapYear := year%4 == 0 && (year%100 != 0 || year%400 == 0)
	if month == 2 && isLeapYear {
		days++
	}
	return year > 0 && day > 0 && day <= days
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
