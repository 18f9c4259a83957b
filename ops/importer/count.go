package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"port67/internal/humanize"
)

// Kind is a category of elements that a report counts, such as subnets or leases.
type Kind uint8

// The kinds, in the order in which a report lists them.
const (
	Subnet Kind = iota + 1
	Range
	Reservation
	Class
	Option
	LeaseKind
	BootFile // a statement that names a boot file; if it is an option, it also counts as an Option

	lastKind = BootFile
)

// String returns the name of the kind in the singular.
func (k Kind) String() string {
	switch k {
	case Subnet:
		return "subnet"
	case Range:
		return "range"
	case Reservation:
		return "reservation"
	case Class:
		return "class"
	case Option:
		return "option"
	case LeaseKind:
		return "lease"
	case BootFile:
		return "boot file"
	}
	return "element"
}

// Plural returns the name of the kind in the plural.
func (k Kind) Plural() string {
	if k == Class {
		return "classes"
	}
	return k.String() + "s"
}

// sourcePosition is the position of an element in a source file, without the element's name.
type sourcePosition struct {
	file         string
	line, column int
}

func positionOf(at Place) sourcePosition { return sourcePosition{at.File, at.Line, at.Column} }

// Had records that the source file has an element of kind k at a position, and whether it was imported. Calls
// with the same position refer to one element, which counts as imported if any part of it was imported.
func (r *Report) Had(k Kind, at Place, came bool) {
	if at.Line == 0 || k == 0 || k > lastKind {
		return // The element is not in the source file.
	}
	if r.had[k] == nil {
		r.had[k] = make(map[sourcePosition]bool)
	}
	r.had[k][positionOf(at)] = came || r.had[k][positionOf(at)]
}

// Lose records that an element of kind k was not imported.
func (r *Report) Lose(k Kind, at Place, why, todo string) {
	r.Say(at, Omitted, why, todo)
	r.Had(k, at, false)
}

// Add appends the entries and counts of another report to r.
func (r *Report) Add(by *Report) {
	r.Entries = append(r.Entries, by.Entries...)
	r.Hosts = append(r.Hosts, by.Hosts...)
	r.Borrowed = append(r.Borrowed, by.Borrowed...)
	r.addCounts(by)
}

// addCounts adds the counts of another report to r.
func (r *Report) addCounts(by *Report) {
	for k := Subnet; k <= lastKind; k++ {
		for at, came := range by.had[k] { //lint:sorted the result is a set
			r.Had(k, Place{File: at.file, Line: at.line, Column: at.column}, came)
		}
	}
}

// withoutGenerated returns the counts of r without the classes that the report of the source file does not
// count. An importer generates such classes for conditions.
func (r *Report) withoutGenerated(source *Report) *Report {
	out := Report{had: r.had}
	out.had[Class] = make(map[sourcePosition]bool)
	for at := range source.had[Class] { //lint:sorted the result is a set
		out.had[Class][at] = r.had[Class][at]
	}
	return &out
}

// Came returns the number of imported elements of kind k, and the total number of elements of that kind.
func (r *Report) Came(k Kind) (came, of int) {
	for _, yes := range r.had[k] { //lint:sorted the order does not affect a sum
		if yes {
			came++
		}
	}
	return came, len(r.had[k])
}

// Heading returns the imported and total counts of each kind, for example "12 of 12 subnets, 15 of 16
// ranges". It is empty if nothing was counted.
func (r *Report) Heading() string {
	var parts []string
	for k := Subnet; k <= lastKind; k++ {
		came, of := r.Came(k)
		if of == 0 && (k > Range || len(r.had[Subnet]) == 0) {
			continue
		}
		word := k.Plural()
		if of == 1 {
			word = k.String()
		}
		parts = append(parts, fmt.Sprintf("%s of %s %s", humanize.Count(came), humanize.Count(of), word))
	}
	if len(parts) == 0 {
		return ""
	}
	return "imported: " + strings.Join(parts, ", ")
}

// Group holds the entries that have the same verdict and reason, in report order.
type Group struct {
	Reason  string // the parts that differ between the entries are replaced with …
	Entries []*Entry
}

// Groups returns the entries with verdict v, grouped by reason. Causes come before their consequences, and
// otherwise the largest group comes first.
func (r *Report) Groups(v Verdict) []Group {
	var out []Group
	known := make(map[string]int)
	for i := range r.Entries {
		e := &r.Entries[i]
		if e.Verdict != v {
			continue
		}
		reason := reasonOf(e)
		n, ok := known[reason]
		if !ok {
			n = len(out)
			known[reason] = n
			out = append(out, Group{Reason: e.Reason()})
		}
		if out[n].Entries = append(out[n].Entries, e); out[n].Reason != e.Reason() {
			out[n].Reason = reason
		}
	}
	slices.SortStableFunc(out, func(a, b Group) int {
		return cmp.Or(r.distance(a.Entries[0])-r.distance(b.Entries[0]), len(b.Entries)-len(a.Entries))
	})
	return out
}

// distance returns 0 for an entry with a reason of its own, and more for a consequence of another omission.
// Classes are nearer to the cause than other consequences, because other elements depend on classes.
func (r *Report) distance(e *Entry) int {
	if !strings.Contains(e.Why, Omitted.String()) {
		return 0
	}
	if _, class := r.had[Class][sourcePosition{e.File, e.Line, e.Column}]; class {
		return 1
	}
	return 2
}

// reasonOf returns the reason and the remedy without the words that are specific to one element: addresses,
// numbers, quoted names and names with dots.
func reasonOf(e *Entry) string {
	words := strings.Fields(e.Reason())
	for i, w := range words {
		core := strings.TrimRight(w, ",;:.")
		if strings.ContainsAny(core, `0123456789"./`) && core != "" {
			words[i] = "…" + w[len(core):]
		}
	}
	return strings.Join(words, " ")
}

// WhyLost returns the most frequent reason why elements of the given kinds were not imported, or "" if there
// is no such reason.
func (r *Report) WhyLost(kinds ...Kind) string {
	only := Report{}
	for _, e := range r.Entries {
		for _, k := range kinds {
			if came, there := r.had[k][sourcePosition{e.File, e.Line, e.Column}]; there && !came {
				only.Entries = append(only.Entries, e)
				break
			}
		}
	}
	for _, of := range []*Report{&only, r} {
		if groups := of.Groups(Omitted); len(groups) > 0 {
			return groups[0].Entries[0].Place() + ": " + groups[0].Entries[0].Reason()
		}
	}
	return ""
}
