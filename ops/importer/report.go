// Package importer contains what all importers share: source files, the leases of the old server, and the
// report, which lists the result for every element of a source file. An importer never drops anything
// silently: if it does not understand an element, or our configuration cannot express it, the report lists
// the element with its line number.
//
// An importer that guesses gives addresses to the wrong clients, and one that stops at the first unknown
// keyword is useless. A result beyond a size limit is refused as a whole, because the subnets that happen to
// come last are no less important than the others. The report never says that the old server would reject a
// value, because that depends on its version.
//
// Kea, dhcpd and dnsmasq read bytes, so their files need not be UTF-8. Strings keep their bytes, and no
// encoding is guessed for them.
//
// A site relies on defaults that its file does not show, such as dhcpd's ping. An import sets a default that
// one of our settings reproduces. If the setting can give one address to two devices, the import only names
// it, because the file does not show whether the setting's assumption holds. It also only names a setting
// that is merely similar to the default.
//
// Each lease is imported by a TakeLease command with its remaining time, so wall time stays out of the log.
// That time counts from the newest entry of the lease file, because neither the old server's clock nor the
// importing host's is known to be right.
//
// This package is a codec.
package importer

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Verdict is the result of importing one element of another server's configuration.
type Verdict uint8

// The verdicts.
const (
	Imported Verdict = iota + 1 // the element has the same meaning here, or is not needed
	Changed                     // the element was imported in a different form
	Omitted                     // the element was not imported; the entry gives the reason
)

// String returns the verdict as it appears in a text report.
func (v Verdict) String() string {
	switch v {
	case Imported:
		return "imported"
	case Changed:
		return "changed"
	case Omitted:
		return "not imported"
	}
	return "none"
}

// Key returns the verdict for machine-readable output. The words are fixed since the first release.
func (v Verdict) Key() string {
	switch v {
	case Imported:
		return "taken"
	case Omitted:
		return "left"
	}
	return v.String()
}

// Concern is the subject of an entry. A rehearsal needs it to judge an element that was not imported.
type Concern uint8

// The concerns. The default is ForClients, so that a new kind of omission is not overlooked.
const (
	ForClients Concern = iota // the element can change an answer
	// ForOthers is for the node, its API, logs, scripts, DNS and timing, for elements that the old server does
	// not use either, and for the server's DUID, which a rehearsal checks itself.
	ForOthers
	// ForBootFiles is for the delivery of boot files. An omission matters if the nodes deliver the files.
	ForBootFiles
)

// NoLeaseFile is the reason of the entry for a setting with which the old server writes no leases.
const NoLeaseFile = "the old server writes no lease file, so its clients may get other addresses"

// Entry is the result for one element of a source file. Line and Column start at 1.
type Entry struct {
	File    string
	Line    int
	Column  int
	Element string // for example subnet4[0].pools[1].pool
	Verdict Verdict
	Concern Concern
	// Why is the difference, or the reason for the omission; it may be empty for Imported. It contains the words
	// "not imported" if the reason is the omission of another element.
	Why  string
	Todo string // the action that the operator should take; empty if there is none
	// Addr is the address of a lease, if the entry is about that lease alone.
	Addr netip.Addr
}

// Place returns the position of the element, for example kea-dhcp4.conf:14:7.
func (e Entry) Place() string { return fmt.Sprintf("%s:%d:%d", e.File, e.Line, e.Column) }

// String returns the entry as one line.
func (e Entry) String() string {
	s := e.Place() + ": " + e.Element + ": " + e.Verdict.String()
	if e.Why != "" {
		s += ": " + e.Why
	}
	if e.Todo != "" {
		s += ": " + e.Todo
	}
	return s
}

// Reason returns the reason, followed by the remedy.
func (e Entry) Reason() string {
	if e.Todo == "" {
		return e.Why
	}
	return e.Why + ": " + e.Todo
}

// Report lists the result for every element, in file order, and then for the old server's defaults.
type Report struct {
	Entries []Entry
	// Hosts holds the hosts of the source file, and Borrowed the subnets that were taken from the Site.
	Hosts    []Host
	Borrowed []netip.Prefix
	had      [lastKind + 1]map[sourcePosition]bool // the elements of each kind, and whether they were imported
	notes    map[string]string                     // comments for lines of the configuration, set by Note
}

// Count returns the number of entries with verdict v.
func (r *Report) Count(v Verdict) int {
	n := 0
	for i := range r.Entries {
		if r.Entries[i].Verdict == v {
			n++
		}
	}
	return n
}

// Summary returns the counts as text: 12 imported, 3 changed, 1 not imported.
func (r *Report) Summary() string {
	return fmt.Sprintf("%d imported, %d changed, %d not imported", r.Count(Imported), r.Count(Changed),
		r.Count(Omitted))
}

// Text returns the entries with the given verdicts, one per line, followed by the summary.
func (r *Report) Text(verdicts ...Verdict) string {
	var b strings.Builder
	for i := range r.Entries {
		for _, v := range verdicts {
			if r.Entries[i].Verdict == v {
				b.WriteString(r.Entries[i].String() + "\n")
			}
		}
	}
	b.WriteString(r.Summary() + "\n")
	return b.String()
}

// Join merges r with the report that package kea made for another server's configuration after its conversion
// to Kea's format. The entries are in file order, without duplicates. If part of an element was changed or
// omitted, the element is not also listed as imported.
func (r *Report) Join(by *Report, server string, order map[string]int) Report {
	all := slices.Clone(r.Entries)
	theirs := strings.NewReplacer("Kea's file", "the file", "Kea", server)
	for _, e := range by.Entries {
		if e.Line == 0 && e.Verdict != Omitted {
			continue // The entry is about a default that is not in the file.
		}
		e.Why, e.Todo = theirs.Replace(e.Why), theirs.Replace(e.Todo)
		all = append(all, e)
	}
	place := func(a, b Entry) int {
		return cmp.Or(cmp.Compare(order[a.File], order[b.File]), a.Line-b.Line, a.Column-b.Column)
	}
	slices.SortStableFunc(all, func(a, b Entry) int {
		return cmp.Or(place(a, b), int(b.Verdict)-int(a.Verdict))
	})
	var out Report
	out.addCounts(r)
	out.addCounts(by.withoutGenerated(r))
	out.notes = r.notes
	out.Hosts = r.Hosts
	out.Borrowed = r.Borrowed
	for _, e := range all {
		n := len(out.Entries)
		for n > 0 && place(out.Entries[n-1], e) == 0 && out.Entries[n-1] != e && e.Verdict != Imported {
			n--
		}
		if n == 0 || place(out.Entries[n-1], e) != 0 {
			out.Entries = append(out.Entries, e)
		}
	}
	return out
}

// Hostname returns a client's host name without the trailing dot. It returns false if the name is too long or
// contains characters that are unsafe to display.
func Hostname(s string) (string, bool) {
	name := strings.TrimSuffix(s, ".")
	bad := func(r rune) bool { return r < ' ' || r == 0x7f || r == 0xfffd }
	if len(name) > 255 || strings.ContainsFunc(name, bad) {
		return "", false
	}
	return name, true
}
