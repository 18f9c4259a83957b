package rehearse

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"port67/internal/textfile"
	"port67/ops/importer"
	"port67/server/rehearsal"
)

// Place is the line of the old server's configuration that a difference most likely comes from.
type Place struct {
	File string
	Line int // 0 if no line was found
	Text string
	// Omitted is the import's entry for the line, if the line was not imported.
	Omitted *importer.Entry
}

// Sources holds the lines of the old server's configuration. The importers do not record where each value
// comes from, so a place is found by the words of the difference, which all four formats spell alike.
type Sources struct {
	report *importer.Report
	lines  []sourceLine
}

// sourceLine is a line that is not a comment.
type sourceLine struct {
	Place
	words []string
}

// word matches names, addresses, prefixes and paths. dashed matches the dash between two addresses, and
// renamed the suffix that an importer adds to the name of a class.
var (
	word    = regexp.MustCompile(`[\w./:\\-]+`)
	dashed  = regexp.MustCompile(`([.:][0-9a-f]+)-([0-9a-f]+[.:])`)
	renamed = regexp.MustCompile(`-\d+$`)
)

func wordsOf(s string) []string {
	s = strings.NewReplacer("set:", " ", "tag:", " ", "option:", " ").Replace(strings.ToLower(s))
	return word.FindAllString(dashed.ReplaceAllString(s, "$1 $2"), -1)
}

// ReadSources reads the files that the report of an import names. It skips files that open cannot read.
func ReadSources(report *importer.Report, open func(string) ([]byte, error)) *Sources {
	s := &Sources{report: report}
	for _, name := range filesOf(report) {
		b, _ := open(name)
		text, _ := textfile.Lenient(b) // The import has already read the file.
		for n, l := range strings.Split(text, "\n") {
			if l = strings.TrimSpace(l); l != "" && l[0] != '#' && !strings.HasPrefix(l, "//") {
				s.lines = append(s.lines, sourceLine{Place{File: name, Line: n + 1, Text: l}, wordsOf(l)})
			}
		}
	}
	return s
}

// Find returns the place of a group of differences.
func (s *Sources) Find(g *rehearsal.Group) Place {
	if g.Keyword == rehearsal.CauseOmitted {
		return s.omission(g)
	}
	value, subnet := "", -1
	if words := wordsOf(g.Before); len(words) > 0 {
		value = words[0]
	}
	if g.Subnet.IsValid() {
		subnet = s.search(-1, func(w []string) bool {
			return slices.Contains(w, g.Subnet.String()) || slices.Contains(w, g.Subnet.Addr().String()) ||
				slices.Contains(w, "dhcp-range") && slices.ContainsFunc(w, func(word string) bool { // dnsmasq
					a, _ := netip.ParseAddr(word)
					return g.Subnet.Contains(a)
				})
		})
	}
	has := func(all ...string) func([]string) bool {
		return func(w []string) bool {
			return !slices.ContainsFunc(all, func(one string) bool { return !slices.Contains(w, one) })
		}
	}
	var tests []func([]string) bool
	if class := strings.ToLower(g.Class); class != "" {
		for _, name := range []string{class, renamed.ReplaceAllString(class, "")} {
			tests = append(tests, has("class", name), has("name", name), has(name))
		}
	}
	a, err := netip.ParseAddr(strings.Split(value, "/")[0])
	switch {
	case g.What == rehearsal.WhatLeaseTime:
		tests = append(tests, has("default-lease-time"), has("valid-lifetime"), has("leaseduration"))
	case g.What != rehearsal.WhatAddress && g.What != rehearsal.WhatAnswer:
		tests = append(tests, has(g.What, value), s.omitted(g.What), has(value), has(g.What))
		switch g.What {
		case rehearsal.WhatNextServer: // dnsmasq names itself if this line names no server.
			tests = append(tests, has("dhcp-boot"))
		case rehearsal.WhatBootFile: // The names in ISC dhcpd, which can compute the value.
			tests = append(tests, s.omitted("filename"), s.omitted("bootfile-name"))
		}
	case err == nil && g.Keyword != rehearsal.CauseServed:
		tests = append(tests, has(value), func(w []string) bool { return spans(w, a, g.Subnet) })
	}
	for _, test := range tests {
		if i := s.search(subnet, test); i >= 0 {
			return s.place(i, g.What)
		}
	}
	if subnet >= 0 {
		return s.place(subnet, g.What)
	}
	return Place{}
}

// omitted returns a test for a line that has a word, if the import has left out an element with that word.
func (s *Sources) omitted(name string) func([]string) bool {
	lost := slices.ContainsFunc(s.report.Entries, func(e importer.Entry) bool {
		return e.Verdict == importer.Omitted && strings.Contains(e.Element, name)
	})
	return func(w []string) bool { return lost && slices.Contains(w, name) }
}

// spans reports whether a line has a range around a: two addresses, or a prefix other than the subnet.
func spans(words []string, a netip.Addr, subnet netip.Prefix) bool {
	var previous netip.Addr
	for _, w := range words {
		if p, err := netip.ParsePrefix(w); err == nil && p != subnet && p.Bits() > subnet.Bits() && p.Contains(a) {
			return true
		}
		last, _ := netip.ParseAddr(w)
		if previous.IsValid() && previous.Compare(a) <= 0 && a.Compare(last) <= 0 &&
			(!subnet.IsValid() || subnet.Contains(previous) && subnet.Contains(last)) {
			return true
		}
		previous = last
	}
	return false
}

// search returns the index of a line that passes the test, or -1. If subnet is the index of a subnet's line,
// it prefers the lines up to the next subnet, and then the lines of the same file.
func (s *Sources) search(subnet int, test func([]string) bool) int {
	passes := func(l sourceLine) bool { return test(l.words) }
	if subnet >= 0 {
		file := s.lines[subnet].File
		for i := subnet; i < len(s.lines) && s.lines[i].File == file; i++ {
			if i > subnet && slices.ContainsFunc(s.lines[i].words, beginsSubnet) {
				break
			}
			if passes(s.lines[i]) {
				return i
			}
		}
		if i := slices.IndexFunc(s.lines, func(l sourceLine) bool { return l.File == file && passes(l) }); i >= 0 {
			return i
		}
	}
	return slices.IndexFunc(s.lines, passes)
}

func beginsSubnet(word string) bool {
	return word == "subnet" || word == "subnet6" || word == "scopeid"
}

// place returns line i with the import's entry about the setting what. The report does not list the parts of
// an omitted element, so the entries of a line without entries are those of the last line before it.
func (s *Sources) place(i int, what string) Place {
	p := s.lines[i].Place
	var last []*importer.Entry
	for j := range s.report.Entries {
		switch e := &s.report.Entries[j]; {
		case e.File != p.File || e.Line > p.Line, e.Concern == importer.ForBootFiles:
		case len(last) == 0 || e.Line > last[0].Line:
			last = append(last[:0], e)
		case e.Line == last[0].Line:
			last = append(last, e)
		}
	}
	mixed := slices.ContainsFunc(last, func(e *importer.Entry) bool { return e.Verdict != importer.Omitted })
	for _, e := range last {
		if e.Verdict == importer.Omitted && (!mixed || strings.Contains(e.Element, what)) {
			p.Omitted = e
			break
		}
	}
	return p
}
