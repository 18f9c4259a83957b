package conformance

import (
	"fmt"
	"os"
	"strings"
)

// Column is a server in the matrix, with what came of every vector.
type Column struct {
	Name, Version string
	Verdicts      []Verdict
}

// AsTheRow says whether the server did as the row of vector i says, or was not asked.
func (c *Column) AsTheRow(i int) bool {
	return !c.Verdicts[i].Played || c.Verdicts[i].cell() == asTheRow
}

// Played returns how many vectors the server was asked.
func (c *Column) Played() (n int) {
	for _, v := range c.Verdicts {
		if v.Played {
			n++
		}
	}
	return n
}

// Unexplained returns the vectors at which a server differs and of which no note says who is right.
func Unexplained(table []Question, columns []Column) []string {
	var list []string
	for i, q := range table {
		for _, c := range columns {
			if !c.AsTheRow(i) && q.Note == "" {
				list = append(list, fmt.Sprintf("without a note: %s: %s: %s", q.Title(), c.Name, c.Verdicts[i].cell()))
			}
		}
	}
	return list
}

// asTheRow is the cell of a vector of which nothing else was seen.
const asTheRow = "as the row"

// cell says in a few words what came of a vector.
func (v Verdict) cell() string {
	switch {
	case !v.Played:
		return "–"
	case v.Err != nil:
		return "not played"
	case len(v.Seen) == 0:
		return asTheRow
	}
	return "**" + strings.ReplaceAll(strings.Join(v.Seen, "; "), "|", `\|`) + "**"
}

// matrix returns a chapter of docs/conformance.md: what came of every vector at every server, and what is to
// be said of it.
func matrix(table []Question, columns []Column, missing []string) string {
	var b strings.Builder
	b.WriteString("\n| server | version | vectors | as the row |\n| --- | --- | --- | --- |\n")
	for _, c := range columns {
		right := 0
		for _, v := range c.Verdicts {
			if v.cell() == asTheRow {
				right++
			}
		}
		fmt.Fprintf(&b, "| %s | %s | %d | %d |\n", c.Name, c.Version, c.Played(), right)
	}
	if missing != nil {
		fmt.Fprintf(&b, "\nNot installed, and therefore not compared: %s.\n", strings.Join(missing, ", "))
	}
	b.WriteString("\n### Vectors\n\n| rows | asked |")
	rule := "| --- | --- |"
	for _, c := range columns {
		fmt.Fprintf(&b, " %s |", c.Name)
		rule += " --- |"
	}
	b.WriteString("\n" + rule + "\n")
	var notes []string
	numbers := map[string]int{}
	for i, v := range table {
		fmt.Fprintf(&b, "| %s | %s", v.Rows, v.Asks)
		if v.Note != "" {
			if numbers[v.Note] == 0 {
				notes = append(notes, v.Note)
				numbers[v.Note] = len(notes)
			}
			fmt.Fprintf(&b, " (%d)", numbers[v.Note])
		}
		b.WriteString(" |")
		for _, c := range columns {
			fmt.Fprintf(&b, " %s |", c.Verdicts[i].cell())
		}
		b.WriteString("\n")
	}
	b.WriteString("\n### Notes\n\n")
	for i, note := range notes {
		fmt.Fprintf(&b, "%d. %s\n", i+1, note)
	}
	return b.String()
}

// The headings of the chapters.
const (
	DHCPv4 = "DHCPv4"
	DHCPv6 = "DHCPv6"
)

// WriteChapter writes what came of the vectors of one protocol into its chapter of the page, and leaves the
// other one as it is. missing are the servers that are not installed.
func WriteChapter(page, protocol string, table []Question, columns []Column, missing []string) error {
	old, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	_, chapters, _ := strings.Cut(string(old), heading(DHCPv4))
	four, six, _ := strings.Cut(chapters, heading(DHCPv6))
	if protocol == DHCPv4 {
		four = matrix(table, columns, missing)
	} else {
		six = matrix(table, columns, missing)
	}
	return os.WriteFile(page, []byte(preface+heading(DHCPv4)+four+heading(DHCPv6)+six), 0o644)
}

func heading(protocol string) string { return "\n## " + protocol + "\n" }

const preface = `<!-- Written by make conformance. -->
# Conformance

The rules of [protocol.md](protocol.md) as tables of test messages, each with the expected answer, sent
to several servers in network namespaces. All servers have the same network and equivalent configurations,
for [DHCPv4](../ops/conformance/network) and for [DHCPv6](../ops/conformance/table6/network). The test
messages are in the files next to these folders whose names begin with table. Each test has its own clients.
Unless a row says otherwise, the client is on the link of the server, requests nothing in particular, and
does not set the broadcast bit.

Each cell says whether the server does what the row says, or what it did instead. A difference is not
necessarily a fault: where the RFCs leave a choice, the row is ours, and other servers may do well without
it. The notes say who is right where servers differ. A dash means that a test was not run: tests that need
time to pass run only against the protocol code, and RARP, which the other servers do not support, only
against ours.

The tables do not show what a packet and its reply do not show: what happens on other nodes, on a second
interface, with a changed configuration, or without a reply. [protocol.md](protocol.md) names the tests of
these rules.

To repeat the tests, run make conformance as root on Debian 12; it writes this page. make test runs the
same tables against the protocol code, and make lab against port67d.
`
