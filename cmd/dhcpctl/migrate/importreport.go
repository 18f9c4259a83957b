package migrate

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/ops/importer"
	"port67/storage/config"
)

// firstOfGroup is the number of elements that are shown from a group with the same reason.
const firstOfGroup = 3

// checkNotEmpty returns an error if the converted configuration would assign no addresses although the old
// server did. It returns nil if the old configuration assigned none either, because some servers only provide
// options.
func checkNotEmpty(file string, c *config.Config, r *importer.Report) error {
	why := func(kinds ...importer.Kind) string {
		if s := r.WhyLost(kinds...); s != "" {
			return ": the most frequent reason is at " + s
		}
		return ""
	}
	if len(c.Subnets) == 0 {
		if _, of := r.Came(importer.Subnet); of > 0 {
			return fmt.Errorf("nothing was imported: %s has %s, and none of them could be converted%s", file,
				output.Count(uint64(of), "subnet"), why(importer.Subnet))
		}
		if len(c.Options6) > 0 {
			return nil // The server only provides options, for clients of any prefix.
		}
		return fmt.Errorf("nothing was imported: %s declares no subnet; give the old server's main configuration "+
			"file, and keep the files that it includes next to it%s", file, why())
	}
	for i := range c.Subnets {
		if len(c.Subnets[i].Pools) > 0 || givesAddress(c.Subnets[i].Reservations) {
			return nil
		}
	}
	_, ranges := r.Came(importer.Range)
	_, hosts := r.Came(importer.Reservation)
	if givesAddress(c.Reservations) || ranges+hosts == 0 {
		return nil
	}
	return fmt.Errorf("no address was imported: %s has %s and %s, and none of them could be converted%s", file,
		output.Count(uint64(ranges), "range"), output.Count(uint64(hosts), "reservation"),
		why(importer.Range, importer.Reservation))
}

func givesAddress(list []config.Reservation) bool {
	return slices.ContainsFunc(list, func(r config.Reservation) bool { return r.Address.IsValid() })
}

// reportImport prints the import report. If the configuration was neither written to a file nor applied, it
// goes to standard output, and the report goes to standard error.
func reportImport(inv *invocation.Invocation, k *importJob) error {
	printed := k.config != "" && k.out == "" && !k.apply
	var entries []any
	for i := range k.report.Entries {
		entries = append(entries, entryFields(&k.report.Entries[i]))
	}
	fields := []output.Field{
		{Name: "taken", Value: k.report.Count(importer.Imported)},
		{Name: "changed", Value: k.report.Count(importer.Changed)},
		{Name: "left", Value: k.report.Count(importer.Omitted)},
		{Name: "imported", Value: k.report.Count(importer.Imported)},
		{Name: "not_imported", Value: k.report.Count(importer.Omitted)}, {Name: "leases", Value: k.takes},
		{Name: "counts", Value: countFields(&k.report)}, {Name: "entries", Value: entries},
	}
	if printed {
		fields = append(fields, output.Field{Name: "source", Value: k.source})
	}
	return inv.ShowFields(fields, func(wide bool) error {
		w := inv.Out
		if printed {
			w = inv.Err
			if err := k.print(inv.Out); err != nil {
				return err
			}
		}
		if heading := k.report.Heading(); heading != "" {
			fmt.Fprintln(w, heading)
		}
		table := groupTable(&k.report, "--all")
		if k.all {
			table = reportTable(&k.report)
		}
		if len(table.Rows) > 0 {
			if err := table.Print(w, wide); err != nil {
				return err
			}
		}
		if k.config != "" || len(k.report.Entries) > 0 {
			fmt.Fprintln(w, k.report.Summary())
		}
		if len(k.leases) > 0 {
			verb := "imported"
			if inv.DryRun {
				verb = "would be imported (dry run)"
			}
			fmt.Fprintf(w, "%s %s\n", output.Count(k.takes, "lease"), verb)
		}
		return nil
	})
}

// print writes the configuration, unless it would assign no addresses.
func (k *importJob) print(w io.Writer) error {
	if k.nothing != nil {
		return nil
	}
	_, err := io.WriteString(w, k.source)
	return err
}

// reportColumns returns an empty table with the headings of the report.
func reportColumns() *output.Table {
	return &output.Table{Columns: []string{"PLACE", "RESULT", "ELEMENT", "REASON AND REMEDY"}}
}

// reportTable returns the complete report as a table.
func reportTable(r *importer.Report) *output.Table {
	table := reportColumns()
	for _, e := range r.Entries {
		table.Add(e.Place(), e.Verdict.String(), e.Element, e.Reason())
	}
	return table
}

// groupTable lists the elements that were not imported, then those that were changed, grouped by reason. It
// shows the first elements and the size of each group. flag is the flag that lists all elements.
func groupTable(r *importer.Report, flag string) *output.Table {
	table := reportColumns()
	for _, v := range []importer.Verdict{importer.Omitted, importer.Changed} {
		for _, g := range r.Groups(v) {
			shown := len(g.Entries)
			if shown > firstOfGroup+1 {
				shown = firstOfGroup
			}
			for _, e := range g.Entries[:shown] {
				table.Add(e.Place(), v.String(), e.Element, e.Reason())
			}
			if more := len(g.Entries) - shown; more > 0 {
				table.Add(fmt.Sprintf("and %d more", more), v.String(), "",
					fmt.Sprintf("%d in total, listed by %s: %s", len(g.Entries), flag, g.Reason))
			}
		}
	}
	return table
}

// countFields returns the imported and total number of elements of each kind, for JSON and YAML output.
func countFields(r *importer.Report) []output.Field {
	fields := []output.Field{}
	for k := importer.Subnet; k <= importer.BootFile; k++ {
		came, of := r.Came(k)
		fields = append(fields, output.Field{Name: strings.ReplaceAll(k.Plural(), " ", "_"), Value: []output.Field{
			{Name: "came", Value: came}, {Name: "imported", Value: came}, {Name: "of", Value: of},
		}})
	}
	return fields
}

// entryFields returns a report entry for JSON and YAML output.
func entryFields(e *importer.Entry) []output.Field {
	return []output.Field{
		{Name: "file", Value: e.File}, {Name: "line", Value: e.Line}, {Name: "column", Value: e.Column},
		{Name: "element", Value: e.Element}, {Name: "verdict", Value: e.Verdict.Key()},
		{Name: "result", Value: e.Verdict.String()}, {Name: "why", Value: e.Why}, {Name: "todo", Value: e.Todo},
	}
}
