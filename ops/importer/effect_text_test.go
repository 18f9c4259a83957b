package importer_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// This file lists the changes for formats that have one element per line.

func readSample(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/full/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// byElement turns lists of exempt elements, by reason, into reasons by element.
func byElement(lists map[string][]string) map[string]string {
	out := make(map[string]string)
	for reason, elements := range lists {
		for _, element := range elements {
			out[element] = reason
		}
	}
	return out
}

// sampleLine is a line of a sample, without its indentation.
type sampleLine struct {
	text       string
	start, end int // end is after the block that the line opens, if it opens one
	path       string
	parents    []int
}

// linesOf returns the lines that begin an element. nameOf returns the part of a line in the paths.
func linesOf(sample string, nameOf func(text string) string) []*sampleLine {
	var out, open []*sampleLine
	next := 0
	for whole := range strings.Lines(sample) {
		text := strings.TrimSpace(whole)
		start := next + strings.Index(whole, text)
		next += len(whole)
		if strings.IndexAny(text, "}]") == 0 {
			open[len(open)-1].end = start + len(text) - len(strings.TrimLeft(text, "}],"))
			open = open[:len(open)-1]
			start += len(text)
			text = strings.TrimLeft(text, "}], ")
			start -= len(text)
		}
		if text == "" || text[0] == '#' {
			continue
		}
		l := &sampleLine{text: text, start: start, end: start + len(text), path: nameOf(text)}
		if len(open) > 0 {
			parent := open[len(open)-1]
			l.path = strings.Trim(parent.path+"."+l.path, ".")
			l.parents = append(slices.Clone(parent.parents), parent.start)
		}
		out = append(out, l)
		if l.opens() {
			open = append(open, l)
		}
	}
	return out
}

func (l *sampleLine) opens() bool {
	return strings.HasSuffix(l.text, "{") || strings.HasSuffix(l.text, "[")
}

// replace returns the change that puts text in place of l.text[from:to].
func (l *sampleLine) replace(how string, from, to int, text string) change {
	return change{
		element: l.path, how: how, text: text,
		from: l.start + from, to: l.start + to, start: l.start, parents: l.parents,
	}
}

func (l *sampleLine) remove() change { return l.replace(removed, 0, l.end-l.start, "") }

var lastDigit = regexp.MustCompile(`\d\D*$`)

// another returns a value of the same form: the opposite, or with another last digit, or with one more letter.
func another(value string) string {
	for _, pair := range [][]string{{"true", "false"}, {"on", "off"}} {
		if i := slices.Index(pair, value); i >= 0 {
			return pair[1-i]
		}
	}
	if at := lastDigit.FindStringIndex(value); at != nil {
		return value[:at[0]] + string("1234567898"[value[at[0]]-'0']) + value[at[0]+1:]
	}
	word := strings.TrimRight(value, `"'`)
	return word + "x" + value[len(word):]
}
