package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"
	"golang.org/x/term"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/cmd/internal/cli"
)

// none is the placeholder for an empty table cell.
const none = "-"

// checkFlags validates the global flags before a command runs.
func (t *tool) checkFlags(c *cobra.Command) error {
	if t.wait < 0 {
		return &usageError{text: fmt.Sprintf("--timeout %v: must not be negative", t.wait), command: "dhcpctl"}
	}
	if slices.Contains(outputFormats(), t.format) || t.format == formatCSV && c.Annotations[formatCSV] != "" {
		return nil
	}
	if t.format == formatCSV {
		return usagef(c, "%s: -o csv is only for dhcpctl reservation list and dhcpctl lease list",
			c.CommandPath())
	}
	return &usageError{
		text: fmt.Sprintf("-o %s: must be one of %s", t.format, joinList(outputFormats())), command: "dhcpctl",
	}
}

// formatCSV is the value of -o for spreadsheet output. Only some list commands support it.
const formatCSV = "csv"

// tabular marks a command as supporting -o csv.
func tabular(c *cobra.Command) *cobra.Command { return annotate(c, formatCSV) }

// annotate gives a command a property.
func annotate(c *cobra.Command, property string) *cobra.Command {
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations[property] = "yes"
	return c
}

// outputFormats returns the values of -o that every command supports.
func outputFormats() []string { return []string{"table", "wide", "json", "yaml"} }

// show prints a message in the format selected with -o. For table and wide output it calls people.
func (t *tool) show(m proto.Message, people func(wide bool) error) error {
	return t.showFields(fieldsOf(m.ProtoReflect()), people)
}

// showFields is like show, for data that is not an API message.
func (t *tool) showFields(fields []field, people func(wide bool) error) error {
	switch t.format {
	case "json":
		return writeJSON(t.out, fields)
	case "yaml":
		return writeYAML(t.out, fields)
	}
	return people(t.format == "wide")
}

// report prints a message as JSON or YAML, or else one formatted line, which is marked in a dry run.
func (t *tool) report(m proto.Message, format string, args ...any) error {
	return t.show(m, func(bool) error {
		line := fmt.Sprintf(format, args...)
		if t.dryRun {
			line = "dry run, nothing changed: " + line
		}
		_, err := fmt.Fprintln(t.out, line)
		return err
	})
}

// columns is a human-readable table. Columns whose name begins with + are shown only with -o wide.
type columns struct {
	names []string
	rows  [][]any
}

// add appends a row.
func (c *columns) add(cells ...any) {
	for i, cell := range cells {
		if words, ok := cell.(string); ok { // The widths depend on the text as it is printed.
			cells[i] = oneLine(words)
		}
	}
	c.rows = append(c.rows, cells)
}

// oneLine is like escaped, but also escapes line breaks and tabs, so that a text adds no row to a table.
func oneLine(words string) string { return breaks.Replace(escaped(words)) }

// breaks never changes.
var breaks = strings.NewReplacer("\n", `\u000a`, "\t", `\u0009`, "\u2028", `\u2028`, "\u2029", `\u2029`)

// print writes the table without borders, so that grep and awk can process it.
func (c *columns) print(w io.Writer, wide bool) error {
	tw := table.NewWriter()
	style := table.StyleDefault
	style.Options = table.OptionsNoBordersAndSeparators
	style.Box.PaddingLeft, style.Box.PaddingRight = "", "  "
	style.Format.Header = text.FormatDefault
	tw.SetStyle(style)
	var aligned []table.ColumnConfig
	keep := func(cells []any) table.Row {
		row := table.Row{}
		for i, cell := range cells {
			if wide || !strings.HasPrefix(c.names[i], "+") {
				row = append(row, cell)
			}
		}
		return row
	}
	header := make([]any, len(c.names))
	for i, n := range c.names {
		header[i] = strings.TrimPrefix(n, "+")
	}
	tw.AppendHeader(keep(header))
	if len(c.rows) > 0 {
		for i, cell := range keep(c.rows[0]) {
			if _, isText := cell.(string); !isText {
				aligned = append(aligned, table.ColumnConfig{
					Number: i + 1, Align: text.AlignRight, AlignHeader: text.AlignRight,
				})
			}
		}
	}
	tw.SetColumnConfigs(aligned)
	for _, r := range c.rows {
		tw.AppendRow(keep(r))
	}
	for line := range strings.Lines(tw.Render() + "\n") {
		if _, err := fmt.Fprintln(w, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// list prints a table, or the notice empty if the table has no rows.
func (t *tool) list(c *columns, wide bool, empty string) error {
	if len(c.rows) == 0 {
		fmt.Fprintln(t.err, empty)
		return nil
	}
	return c.print(t.out, wide)
}

// pairs is a human-readable list of names and values.
type pairs [][2]string

// add appends a pair unless the value is empty.
func (p *pairs) add(name, value string) {
	if value != "" {
		*p = append(*p, [2]string{name, value})
	}
}

// print writes the pairs, values aligned. Further lines of a value are indented, so none looks like a pair.
func (p *pairs) print(w io.Writer) error {
	width := 0
	for _, kv := range *p {
		width = max(width, len(kv[0]))
	}
	for _, kv := range *p {
		value := strings.ReplaceAll(strings.TrimRight(kv[1], "\n"), "\n", "\n"+strings.Repeat(" ", width+2))
		if _, err := fmt.Fprintf(w, "%-*s  %s\n", width, kv[0], value); err != nil {
			return err
		}
	}
	return nil
}

// count formats a number with its noun: 1 lease, 2 leases.
func count(n uint64, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// orNone returns s, or the placeholder none if s is empty.
func orNone(s string) string { return cmp.Or(s, none) }

// clock formats a timestamp in the local time zone. It returns "" for nil.
func clock(ts *timestamppb.Timestamp) string {
	if ts == nil {
		return ""
	}
	return ts.AsTime().Local().Format("2006-01-02 15:04:05")
}

// span formats a duration in the notation of the configuration. It returns "" for nil.
func span(d *durationpb.Duration) string {
	if d == nil {
		return ""
	}
	return shortSpan(d.AsDuration())
}

// shortSpan drops the zero parts that time.Duration prints: 1h, not 1h0m0s.
func shortSpan(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// roughSpan formats a duration with at most two units: 3d4h, 5h20m, 12m.
func roughSpan(d time.Duration) string {
	const day = 24 * time.Hour
	if d < day {
		return shortSpan(d.Truncate(time.Minute))
	}
	text := fmt.Sprintf("%dd", d/day)
	if hours := d % day / time.Hour; hours > 0 {
		text += fmt.Sprintf("%dh", hours)
	}
	return text
}

// confirm asks for confirmation of an action that cannot be undone. It succeeds without asking with --yes and
// in a dry run, and fails if there is no terminal.
func (t *tool) confirm(c *cobra.Command, format string, args ...any) error {
	if t.yes || t.dryRun {
		return nil
	}
	question := fmt.Sprintf(format, args...)
	if !t.interactive {
		return usagef(c, "%s: needs confirmation, but there is no terminal: add --yes (%s)",
			c.CommandPath(), question)
	}
	fmt.Fprintf(t.err, "%s [y/N] ", question)
	line, err := bufio.NewReader(t.in).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	switch strings.ToLower(strings.TrimSpace(line)) {
	case "y", "yes":
		return nil
	}
	return errNotConfirmed
}

var errNotConfirmed = errors.New("nothing was changed: the answer was not yes")

// isTerminal reports whether f is a terminal.
func isTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }

// line returns the progress indicator for long operations, or nil for JSON and YAML output.
func (t *tool) line() *cli.Progress {
	if t.format == "json" || t.format == "yaml" {
		return nil
	}
	return cli.NewProgress(raw(t.err))
}

// spanOrInfinite formats a duration. It returns "infinite" for nil.
func spanOrInfinite(d *durationpb.Duration) string {
	if d == nil {
		return "infinite"
	}
	return span(d)
}
