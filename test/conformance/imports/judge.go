package imports

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/configfile"
)

// Generator returns a small valid configuration and its clients. The result depends only on r.
type Generator func(r *rand.Rand) Case

// Judge plays one generated file for each of n seeds from first on. It fails the test for each file with a
// difference that is neither intended nor reported, and logs the number of files for each kind of difference.
func (b *Bench) Judge(s *Server, generate Generator, first uint64, n int) {
	b.t.Helper()
	counts := make(map[string]int)
	for i := range uint64(n) {
		kinds := make(map[string]bool)
		if err := b.judge(s, generate(rand.New(rand.NewPCG(first+i, 67))), kinds); err != nil {
			b.t.Errorf("%s, seed %d: %v", s.Name, first+i, err)
		}
		for kind := range kinds {
			counts[kind]++
		}
	}
	var text strings.Builder
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&text, "\n%6d  %s", counts[kind], kind)
	}
	b.t.Logf("%s, %d files from seed %d; files by kind of difference:%s", s.Name, n, first, &text)
}

// judge plays a case, and adds the kinds of its differences to kinds. If the report lists statements as not
// imported, the differences must disappear together with these statements.
func (b *Bench) judge(s *Server, c Case, kinds map[string]bool) error {
	found, in, err := b.play(s, c)
	if err != nil {
		kinds["WRONG: not played"] = true
		return fmt.Errorf("%w\n%s", err, c.describe(s))
	}
	omitted := slices.DeleteFunc(slices.Clone(in.Report.Entries), func(e importer.Entry) bool {
		return e.Verdict != importer.Omitted
	})
	if len(omitted) > 0 {
		kinds["--strict refuses the file"] = true
	}
	open := s.unexplained(found, omitted, kinds)
	if len(open) == 0 {
		return nil
	}
	if rest := c.without(s, omitted); rest.describe(s) != c.describe(s) {
		if err := b.judge(s, rest, kinds); err != nil {
			return fmt.Errorf("without %s: %w", omitted, err)
		}
		for _, d := range open {
			kinds["reported: "+d.What] = true
		}
		return nil
	}
	var list strings.Builder
	for _, d := range open {
		kinds["WRONG: "+d.What] = true
		list.WriteString(d.String() + "\n")
	}
	text, _ := configfile.Encode(in.Config) // The text only illustrates the failure.
	return fmt.Errorf("differences that the report does not explain:\n%s%s--- imported\n%s%s", &list,
		c.describe(s), text, in.Report.Text(importer.Changed, importer.Omitted))
}

// unexplained returns the differences that are neither intended nor announced by one of the entries, and adds
// the kinds of the others to kinds.
func (s *Server) unexplained(found []Difference, omitted []importer.Entry, kinds map[string]bool,
) []Difference {
	var open []Difference
	for _, d := range found {
		explains := func(e importer.Entry) bool { return s.Explains != nil && s.Explains(e, &d) }
		switch why := s.usual(&d); {
		case why != "":
			kinds["intended: "+why] = true
		case slices.ContainsFunc(omitted, explains):
			kinds["reported: "+d.What] = true
		default:
			open = append(open, d)
		}
	}
	return open
}

// describe returns the files of the case.
func (c Case) describe(s *Server) string {
	text := "--- " + s.File + "\n" + c.Config + "\n"
	for _, name := range slices.Sorted(maps.Keys(c.Files)) {
		text += "--- " + name + "\n" + c.Files[name] + "\n"
	}
	return text
}

// without returns the case without the statements of the entries.
func (c Case) without(s *Server, entries []importer.Entry) Case {
	reduce := func(name, text string) string {
		var offsets []int
		lines := strings.SplitAfter(text, "\n")
		for _, e := range entries {
			if s.Partial != nil && s.Partial(e) {
				continue
			}
			if e.File == name && e.Line > 0 && e.Line <= len(lines) {
				offsets = append(offsets, len(strings.Join(lines[:e.Line-1], ""))+max(e.Column-1, 0))
			}
		}
		return s.Without(text, offsets)
	}
	c.Config = reduce(s.File, c.Config)
	c.Files = maps.Clone(c.Files)
	for name, text := range c.Files {
		c.Files[name] = reduce(name, text)
	}
	return c
}
