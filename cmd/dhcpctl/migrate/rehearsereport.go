package migrate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/internal/humanize"
	"port67/ops/capture"
	"port67/ops/importer"
	"port67/ops/rehearse"
	"port67/server/rehearsal"
)

// groupsShown is the maximum number of groups that are printed without -o wide.
const groupsShown = 20

// finding is a group of differences, with its place in the old server's files.
type finding struct {
	*rehearsal.Group
	place rehearse.Place
	// places is set instead of the clients for statements that could not be checked.
	places []string
}

// reportRehearsal prints the result. It returns an error with the exit code if clients would notice the move,
// or could not be checked.
func reportRehearsal(inv *invocation.Invocation, j *rehearseJob, k *importJob, r *rehearse.Result,
	leases *importer.Report,
) error {
	noticed, harmless := r.Groups()
	var findings []finding
	if len(noticed)+len(r.Statements) > 0 {
		sources := rehearse.ReadSources(&k.report, k.readAgain)
		for _, g := range noticed {
			findings = append(findings, finding{g, sources.Find(g), nil})
		}
		for _, s := range r.Statements {
			findings = append(findings, finding{&s.Group, sources.Find(&s.Group), s.Places})
		}
	}
	notes := rehearsalNotes(j, k, r, leases, noticed)
	summary, complete := rehearsalSummary(j, r, leases)
	err := inv.ShowFields(rehearsalFields(r, summary, findings, harmless, notes), func(wide bool) error {
		fmt.Fprintln(inv.Out, summary)
		for i := range findings {
			if i == groupsShown && !wide {
				fmt.Fprintf(inv.Out, "\n-o wide shows %s.\n",
					rehearsal.Counted(len(findings)-i, "more group", "more groups"))
				break
			}
			fmt.Fprintf(inv.Out, "\n%s\n", findings[i].Title())
			if err := findings[i].pairs(wide).Print(inv.Out); err != nil {
				return err
			}
		}
		if wide && len(harmless) > 0 {
			fmt.Fprintln(inv.Out, "\nHarmless differences:")
			for _, g := range harmless {
				clients := rehearsal.Counted(len(g.Clients), "client", "clients")
				fmt.Fprintf(inv.Out, "  %s, %s: %s\n", g.What, clients, g.Harmless)
			}
		}
		_, err := fmt.Fprintf(inv.Out, "\n%s\n", strings.Join(notes, "\n"))
		return err
	})
	if err == nil && (len(findings) > 0 || !complete) {
		return invocation.Exit(invocation.ExitDifferences)
	}
	return err
}

// rehearsalSummary returns the first line, and whether everything could be read and checked.
func rehearsalSummary(j *rehearseJob, r *rehearse.Result, leases *importer.Report) (string, bool) {
	line, unread, partial := r.Headline(), leases.Count(importer.Omitted), 0
	for _, c := range j.readers {
		partial += c.Fragmented
	}
	add := func(n int, one, many string) {
		if n > 0 {
			line += " " + rehearsal.Counted(n, one, many) + "."
		}
	}
	add(uncheckedStatements(r), "statement could not be checked", "statements could not be checked")
	add(unread, "lease could not be read", "leases could not be read")
	add(partial, "message is incomplete", "messages are incomplete")
	add(r.Absent, "more client keeps its address, but is not in the capture",
		"more clients keep their address, but are not in the capture")
	return line, r.Unchecked+unread+partial == 0
}

func uncheckedStatements(r *rehearse.Result) (n int) {
	for _, s := range r.Statements {
		n += len(s.Places)
	}
	return n
}

// Title returns the finding in words.
func (f *finding) Title() string {
	if f.places == nil {
		return f.Group.Title()
	}
	return rehearsal.Counted(len(f.places), f.Keyword+" statement", f.Keyword+" statements") +
		" could not be checked"
}

// where returns the place as file:line, or "".
func (f *finding) where() string {
	if f.place.Line == 0 {
		return ""
	}
	return fmt.Sprintf("%s:%d", f.place.File, f.place.Line)
}

// omission returns why the import has left out the line, or "".
func (f *finding) omission() string {
	if e := f.place.Omitted; e != nil {
		return e.Element + " was not imported: " + e.Reason()
	}
	return ""
}

// pairs returns the lines below the title.
func (f *finding) pairs(wide bool) *output.Pairs {
	var p output.Pairs
	if f.places == nil || f.Keyword != rehearsal.CauseOmitted {
		p.Add("  example", fmt.Sprintf("%s: %s before, %s after", f.Example, cmp.Or(f.Before, "none"),
			cmp.Or(f.After, "none")))
	}
	p.Add("  cause", f.Why)
	if f.place.Line > 0 {
		p.Add("  place", fmt.Sprintf("%s: %.100s", f.where(), f.place.Text))
	}
	p.Add("  import", f.omission())
	p.Add("  remedy", f.Remedy)
	if wide {
		p.Add("  clients", strings.Join(f.Clients, " "))
		p.Add("  places", strings.Join(f.places, ", "))
	}
	return &p
}

// rehearsalNotes returns sentences on what the forecast is based on, and what it leaves out.
func rehearsalNotes(j *rehearseJob, k *importJob, r *rehearse.Result, leases *importer.Report,
	noticed []*rehearsal.Group,
) []string {
	notes := []string{"Without a capture, only addresses are compared. Add --capture to compare settings too."}
	if r.Messages > 0 {
		notes[0] = fmt.Sprintf("Compared %s of %s (%s), from %s in %s.",
			rehearsal.Counted(r.Compared, "answer", "answers"), k.server, output.Join(r.Servers),
			rehearsal.Counted(r.Messages, "message", "messages"),
			humanize.Duration(r.Last.Sub(r.First).Round(time.Second)))
	}
	note := func(n int, one, many, rest string) {
		if n > 0 {
			notes = append(notes, rehearsal.Counted(n, one, many)+rest)
		}
	}
	note(len(r.Others), "other server was", "other servers were", " ignored: "+output.Join(r.Others)+".")
	note(r.Unanswered, "client is", "clients are", " not checked, because the capture lacks answers of the "+
		"old server. If another server keeps these clients, name the old servers with --old-server. Otherwise "+
		"record on each old server with "+capture.Command)
	note(r.Unserved, "client gets", "clients get", " no address before or after the migration.")
	note(r.Absent, "client with a lease or reservation is", "clients with a lease or reservation are",
		" not in the capture: the address stays, and the settings are not compared.")
	note(r.Unjudged, "lease or reservation is", "leases or reservations are", " not checked, because the "+
		"address depends on a class or a relay agent, and no message of the client is known.")
	if j.config == "" {
		note(k.report.Count(importer.Omitted), "element of the configuration was", "elements of the "+
			"configuration were", fmt.Sprintf(" not imported: see dhcpctl import %s.", k.command))
	}
	note(leases.Count(importer.Omitted), "lease", "leases", " could not be read: see dhcpctl import "+k.command+
		" --leases.")
	if k.command == "microsoft" && j.mclt == "" &&
		slices.ContainsFunc(noticed, func(g *rehearsal.Group) bool { return g.What == rehearsal.WhatLeaseTime }) {
		notes = append(notes, "A failover pair gives new clients its MCLT as the lease time. If the old server is "+
			"part of a pair, add --mclt before you change a lease time.")
	}
	for _, c := range j.readers {
		if c.CutOff {
			notes = append(notes, c.Name+" ends inside a packet. The packets before the end were used.")
		}
		note(c.Fragmented, "message", "messages", " in "+c.Name+" had missing fragments: record the capture with "+
			capture.Command)
	}
	return append(notes, j.bootNotes...)
}

// rehearsalFields returns the result for JSON and YAML output.
func rehearsalFields(r *rehearse.Result, summary string, findings []finding, harmless []*rehearsal.Group,
	notes []string,
) []output.Field {
	list := func(words []string) []any {
		out := make([]any, len(words))
		for i, w := range words {
			out[i] = w
		}
		return out
	}
	groups, quiet := []any{}, []any{}
	for i := range findings {
		f := &findings[i]
		groups = append(groups, []output.Field{
			{Name: "title", Value: f.Title()}, {Name: "what", Value: f.What}, {Name: "cause", Value: f.Keyword},
			{Name: "reason", Value: f.Why}, {Name: "remedy", Value: f.Remedy}, {Name: "place", Value: f.where()},
			{Name: "import", Value: f.omission()}, {Name: "example", Value: f.Example},
			{Name: "before", Value: f.Before},
			{Name: "after", Value: f.After}, {Name: "clients", Value: list(f.Clients)},
			{Name: "places", Value: list(f.places)},
		})
	}
	for _, g := range harmless {
		quiet = append(quiet, []output.Field{
			{Name: "what", Value: g.What}, {Name: "reason", Value: g.Harmless},
			{Name: "client_count", Value: len(g.Clients)},
		})
	}
	all, unchanged := r.Clients()
	return []output.Field{
		{Name: "summary", Value: summary}, {Name: "client_count", Value: all},
		{Name: "unchanged_count", Value: unchanged},
		{Name: "unanswered_count", Value: r.Unanswered}, {Name: "absent_count", Value: r.Absent},
		{Name: "unchecked_count", Value: r.Unjudged}, {Name: "message_count", Value: r.Messages},
		{Name: "compared_count", Value: r.Compared}, {Name: "old_servers", Value: list(r.Servers)},
		{Name: "other_servers", Value: list(r.Others)},
		{Name: "differences", Value: groups}, {Name: "harmless", Value: quiet}, {Name: "notes", Value: list(notes)},
		{Name: "unserved_count", Value: r.Unserved},
		{Name: "unchecked_statement_count", Value: uncheckedStatements(r)},
	}
}
