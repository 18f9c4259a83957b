package conformance

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Column is a server in the matrix, with its result for every vector.
type Column struct {
	Name, Version string
	Verdicts      []Verdict
}

// AsTheRow reports whether the server behaved as vector i expects, or was not tested with it.
func (c *Column) AsTheRow(i int) bool {
	return !c.Verdicts[i].Played || c.Verdicts[i].cell() == asTheRow
}

// Played returns the number of vectors that were played to the server.
func (c *Column) Played() (n int) {
	for _, v := range c.Verdicts {
		if v.Played {
			n++
		}
	}
	return n
}

// differs reports whether any server behaved differently from what vector i expects.
func differs(columns []Column, i int) bool {
	return slices.ContainsFunc(columns, func(c Column) bool { return !c.AsTheRow(i) })
}

// Unexplained returns the vectors at which a server differs, and that have no note.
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

// asTheRow is the cell of a vector whose expectations were all met.
const asTheRow = "as expected"

// cell returns the text of the verdict's cell in the matrix.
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

// totals returns the table that counts the expected answers of every server.
func totals(columns []Column, missing []string) string {
	var b strings.Builder
	b.WriteString("\n| server | version | vectors | as expected |\n| --- | --- | --- | --- |\n")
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
	return b.String()
}

// differences returns the vectors at which one of the judged servers differs, with the answers of all servers
// and the notes. It returns "" if there is no such vector.
func differences(table []Question, columns, judged []Column) string {
	var differing []int
	for i := range table {
		if differs(judged, i) {
			differing = append(differing, i)
		}
	}
	if differing == nil {
		return ""
	}
	var b strings.Builder
	b.WriteString("\n| rules | test and expected answer |")
	rule := "| --- | --- |"
	for _, c := range columns {
		fmt.Fprintf(&b, " %s |", c.Name)
		rule += " --- |"
	}
	b.WriteString("\n" + rule + "\n")
	var notes []string
	numbers := map[string]int{}
	for _, i := range differing {
		v := table[i]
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
	b.WriteString("\n")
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

// WriteResults writes the results for one protocol into the repository at root. The first column is Port67.
// Its differences and all totals go into docs/conformance.md, and the differences of all servers into a file
// in build. missing lists the servers that are not installed.
func WriteResults(root, protocol string, table []Question, columns []Column, missing []string) error {
	counts := totals(columns, missing)
	chapter := counts + differences(table, columns, columns[:1])
	if err := writeChapter(filepath.Join(root, "docs", "conformance.md"), protocol, chapter); err != nil {
		return err
	}
	folder := filepath.Join(root, "build")
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	all := "# Conformance: " + protocol + "\n" + counts + differences(table, columns, columns)
	all = strings.ReplaceAll(all, "](", "](../docs/") // The links in the notes are relative to docs.
	name := "conformance-" + strings.ToLower(protocol) + ".md"
	return os.WriteFile(filepath.Join(folder, name), []byte(all), 0o644)
}

// writeChapter replaces the chapter of one protocol, and leaves the other chapter unchanged.
func writeChapter(page, protocol, chapter string) error {
	old, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	_, chapters, _ := strings.Cut(string(old), heading(DHCPv4))
	four, six, _ := strings.Cut(chapters, heading(DHCPv6))
	if protocol == DHCPv4 {
		four = chapter
	} else {
		six = chapter
	}
	return os.WriteFile(page, []byte(preface+heading(DHCPv4)+four+heading(DHCPv6)+six), 0o644)
}

func heading(protocol string) string { return "\n## " + protocol + "\n" }

const preface = `<!-- Written by make conformance. -->
# Conformance

The rules of [protocol.md](protocol.md) have test messages, called vectors, each with its expected answer.
This page counts the expected answers of each server, and lists the vectors in which Port67 gives another
answer.
The messages are sent to several servers in network namespaces. All servers have the same network and
equivalent configurations, for [DHCPv4](../test/conformance/network) and for
[DHCPv6](../test/conformance/table6/network). Each vector is one test with its own clients. The tests are
defined next to these two folders, in the files whose names begin with "table". Unless a row says otherwise,
the client is on the server's link, requests nothing in particular, and does not set the broadcast bit.

A difference is not necessarily a fault: where the RFCs leave a choice, the expected answer is our choice,
and other choices can be just as valid. Tests that must advance the clock run only against Port67's protocol
code, without a running server. RARP tests run only against Port67, because the other servers lack RARP.

The tables cover only behaviour that a packet and its reply reveal. They do not cover other nodes, a second
interface, configuration changes, or effects without a reply.

To repeat the tests, run "make conformance" as root on Debian 12. That command writes this page. It also
writes the differences of all servers, with notes on which server is right, to build/conformance-dhcpv4.md
and build/conformance-dhcpv6.md. A dash in those tables means that a test was not run.
"make ci" runs the same tests against the protocol code, and "make lab" runs them against port67d.

## Differences from forge

ISC's test suite forge expects the answers of Kea. Port67 answers differently on purpose in these cases:

| forge expects | Port67 | reason |
| --- | --- | --- |
| the preference in a REPLY, on request | only if listed in "always-send6" | RFC 8415 §21.7, appendix B |
| NoBinding for a whole RELEASE | NoBinding only in the IA | RFC 9915 §18.3.7 |
| one option 125 per enterprise, in reverse order | one option, sorted by number | equivalent, RFC 3925 §4 |
| an ACK for a REQUEST of 0.0.0.0 with option 108 | silence | RFC 8925 §3.2, V4-105 |
| an answer to a unicast DISCOVER from 0.0.0.0 | silence | Linux drops the datagram |
| the server unicast option, also from a relay agent | never sent | obsolete, V6-095 |
| an address is free when its lease or quarantine ends | free after its booking | [safety.md](safety.md) |
| a late renewal gets the whole lease time | the rest of its booking | [safety.md](safety.md) |
| a lifetime of 0 for a replaced address | a preferred lifetime of 0 | V6-061 |
| one free address is advertised to several IAs or clients | to one IA | V6-035 |
| a refusal for a client on an unknown link | silence | V6-036 |
| prefixes are delegated from the /64 of a link | the pool is refused | hosts use these addresses |
`
