// Package output formats what dhcpctl prints: tables and pairs for people, and JSON and YAML for programs. It
// escapes control characters, because most texts come from clients.
//
// This package is a shell.
package output

import (
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// Table is a human-readable table. Columns whose name begins with + are shown only with -o wide.
type Table struct {
	Columns []string
	Rows    [][]any
}

// Add appends a row.
func (c *Table) Add(cells ...any) {
	for i, cell := range cells {
		if text, ok := cell.(string); ok { // The widths depend on the text as it is printed.
			cells[i] = OneLine(text)
		}
	}
	c.Rows = append(c.Rows, cells)
}

// OneLine is like escaped, but also escapes line breaks and tabs, so that a text adds no row to a table.
func OneLine(text string) string { return breaks.Replace(escaped(text)) }

// breaks never changes.
var breaks = strings.NewReplacer("\n", `\u000a`, "\t", `\u0009`, "\u2028", `\u2028`, "\u2029", `\u2029`)

// Print writes the table without borders, so that grep and awk can process it.
func (c *Table) Print(w io.Writer, wide bool) error {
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
			if wide || !strings.HasPrefix(c.Columns[i], "+") {
				row = append(row, cell)
			}
		}
		return row
	}
	header := make([]any, len(c.Columns))
	for i, n := range c.Columns {
		header[i] = strings.TrimPrefix(n, "+")
	}
	tw.AppendHeader(keep(header))
	if len(c.Rows) > 0 {
		for i, cell := range keep(c.Rows[0]) {
			if _, isText := cell.(string); !isText {
				aligned = append(aligned, table.ColumnConfig{
					Number: i + 1, Align: text.AlignRight, AlignHeader: text.AlignRight,
				})
			}
		}
	}
	tw.SetColumnConfigs(aligned)
	for _, r := range c.Rows {
		tw.AppendRow(keep(r))
	}
	for line := range strings.Lines(tw.Render() + "\n") {
		if _, err := fmt.Fprintln(w, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// Pairs is a human-readable list of names and values.
type Pairs [][2]string

// Add appends a pair unless the value is empty.
func (p *Pairs) Add(name, value string) {
	if value != "" {
		*p = append(*p, [2]string{name, value})
	}
}

// Print writes the pairs, values aligned. Further lines of a value are indented, so none looks like a pair.
func (p *Pairs) Print(w io.Writer) error {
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
