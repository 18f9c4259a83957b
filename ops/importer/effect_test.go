package importer_test

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/configfile"
	"port67/test/bulk"
)

// effects demands that nothing counts as imported unless it has an effect. It changes each element of a
// sample in turn. The import must then fail, give another configuration, or name the element in its report.
type effects struct {
	read func(src []byte) (*kea.Imported, error)
	// sample has each element on lines of its own, because the lines tell which element an entry is about.
	sample  string
	changes func(sample string) []change
	// exempt holds the reason why a change needs no effect. Its key is an element, or "element: how", in
	// which * stands for any text without a slash.
	exempt map[string]string
}

// The ways to change an element.
const (
	otherValue = "other value"
	removed    = "removed"
	surplus    = "surplus"
)

// change replaces sample[from:to] with text.
type change struct {
	element, how string
	from, to     int
	text         string // has no line break
	// start is the offset at which the element begins. The element's lines reach from there to the change's end.
	start int
	// parents holds the offsets at which the enclosing elements begin. Their omission covers the element.
	parents []int
}

// apply returns the changed sample, in which all other elements are still on their lines.
func (c change) apply(sample string) string {
	breaks := strings.Repeat("\n", strings.Count(sample[c.from:c.to], "\n"))
	return sample[:c.from] + c.text + breaks + sample[c.to:]
}

// outcome is the result of an import. The configuration includes its comments.
type outcome struct {
	config  string
	remarks []importer.Entry // the entries for changed and omitted elements
}

func (e effects) outcomeOf(t *testing.T, src string) (outcome, error) {
	t.Helper()
	in, err := e.read([]byte(src))
	if err != nil {
		return outcome{}, err
	}
	text, err := configfile.Encode(in.Config)
	if err != nil {
		t.Fatal(err)
	}
	imported := func(e importer.Entry) bool { return e.Verdict == importer.Imported }
	return outcome{in.Report.Annotate(string(text)), slices.DeleteFunc(in.Report.Entries, imported)}, nil
}

// names reports whether the report has an entry for the changed element, or omits one of its parents.
func (o outcome) names(c change, sample string) bool {
	line := func(offset int) int { return 1 + strings.Count(sample[:offset], "\n") }
	first, last := line(c.start), line(c.to)
	var parents []int
	for _, offset := range c.parents {
		parents = append(parents, line(offset))
	}
	return slices.ContainsFunc(o.remarks, func(e importer.Entry) bool {
		return first <= e.Line && e.Line <= last || e.Verdict == importer.Omitted && slices.Contains(parents, e.Line)
	})
}

// shows reports whether a change has an effect on the import, whose outcome for the sample is before.
func (e effects) shows(t *testing.T, c change, before outcome) bool {
	t.Helper()
	if before.names(c, e.sample) {
		return true
	}
	after, err := e.outcomeOf(t, c.apply(e.sample))
	if err != nil || after.config != before.config || after.names(c, e.sample) {
		return true
	}
	sameRemark := func(a, b importer.Entry) bool { return a.Line == b.Line && a.Reason() == b.Reason() }
	return !slices.EqualFunc(before.remarks, after.remarks, sameRemark)
}

// exemptionOf returns the key that exempts a change, or "".
func exemptionOf(c change, keys []string) string {
	for _, name := range []string{c.element + ": " + c.how, c.element} {
		for _, key := range keys {
			if matches, _ := path.Match(key, name); matches || key == name {
				return key
			}
		}
	}
	return ""
}

// check fails for each change without an effect, and for each exemption that no change needs. A short run
// tries only a sample of the changes that are not exempt.
func (e effects) check(t *testing.T) {
	t.Helper()
	before, err := e.outcomeOf(t, e.sample)
	if err != nil {
		t.Fatal(err)
	}
	changes := e.changes(e.sample)
	if len(changes) == 0 {
		t.Fatal("the sample has no elements")
	}
	keys := slices.Sorted(maps.Keys(e.exempt))
	needless := maps.Clone(e.exempt)
	for i, c := range changes {
		exemption := exemptionOf(c, keys)
		_, unproven := needless[exemption]
		wanted := unproven || exemption == "" && i%bulk.Size(1, 23) == 0
		if !wanted || e.shows(t, c, before) {
			continue
		}
		delete(needless, exemption)
		if exemption == "" {
			t.Errorf("line %d: %s: %s: %q in place of %.60q changes neither the configuration nor the report",
				1+strings.Count(e.sample[:c.from], "\n"), c.element, c.how, c.text, e.sample[c.from:c.to])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(needless)) {
		t.Errorf("%s: every change has an effect, so remove the exemption", key)
	}
}
