package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
)

// The markers that enclose the tables in a page.
const (
	pageBegin = "<!-- measured: begin -->\n"
	pageEnd   = "<!-- measured: end -->\n"
)

const legend = `New clients /s: the rate at which 99 of 100 clients have their address within half a second in half of the trials.
Clean: the highest number of exchanges completed per second while at most 0.1 % of DISCOVERs and REQUESTs went
unanswered for 1 s. Peak: the highest number regardless of losses. At twice: the number completed when the load is twice
the clean rate. Renewals: the clean rate for clients that already have a lease. Delays: the 50th and 99th percentile at
half the clean rate. Failover: how long no client gets an address after the leader is killed at 80 % of the clean rate.
Power-on: how long clients wait when 50,000 of them are switched on within one second (median, 99th percentile, maximum).
`

// tell prints the results, and also writes them into a page if one is given.
func tell(found map[string][]figures, opts options) error {
	var tables []table.Writer
	for _, dhcp6 := range []bool{false, true} {
		for _, t := range []table.Writer{
			capacities(found, dhcp6), rates(found, dhcp6), moments(found, dhcp6), waits(found, dhcp6),
		} {
			if t.Length() > 0 {
				tables = append(tables, t)
			}
		}
	}
	for _, t := range tables {
		t.SetStyle(table.StyleLight)
		fmt.Println(t.Render())
	}
	fmt.Print(legend)
	if opts.page == "" {
		return nil
	}
	b, err := os.ReadFile(opts.page)
	if err != nil {
		return err
	}
	before, rest, ok := strings.Cut(string(b), pageBegin)
	_, after, closed := strings.Cut(rest, pageEnd)
	if !ok || !closed {
		return fmt.Errorf("%s: no marks for the table", opts.page)
	}
	text := before + pageBegin
	for _, t := range tables {
		text += t.RenderMarkdown() + "\n\n"
	}
	return os.WriteFile(opts.page, []byte(text+legend+pageEnd+after), 0o644)
}

// rates returns the table of exchanges per second, if they were measured.
func rates(found map[string][]figures, dhcp6 bool) table.Writer {
	others, prefix, answer := []string{keaSingle, keaPair, dhcpd, blind}, "", "ACK"
	if dhcp6 {
		others, prefix, answer = others[:3], six, "REPLY"
	}
	t := table.NewWriter()
	header := table.Row{"server", "clean /s", "peak /s", "at twice /s"}
	for _, other := range others {
		header = append(header, "÷ "+other)
	}
	t.AppendHeader(append(header, "lease storage at the "+answer))
	each(found, dhcp6, func(s subject, f figures) {
		if f.Peak == 0 {
			return
		}
		row := table.Row{s.name, f.Clean, f.Peak, f.Twice}
		for _, other := range others {
			row = append(row, ratio(f.Clean, median(found[prefix+other]).Clean))
		}
		t.AppendRow(append(row, s.commit))
	})
	return t
}

// moments returns the table of delays at half the clean rate, renewals and failover.
func moments(found map[string][]figures, dhcp6 bool) table.Writer {
	offer, answer := "OFFER", "ACK"
	if dhcp6 {
		offer, answer = "ADVERTISE", "REPLY"
	}
	t := table.NewWriter()
	t.AppendHeader(table.Row{"server", offer + " p50, p99", answer + " p50, p99", "renewals /s", "renewal p50, p99", "failover"})
	each(found, dhcp6, func(s subject, f figures) {
		if f.Peak == 0 {
			return
		}
		t.AppendRow(table.Row{s.name, f.Offer, f.Ack, orNone(f.Renewals > 0, f.Renewals), orNone(f.Renewals > 0, f.Renewal),
			orNone(f.Failover > 0, f.Failover.Round(10*time.Millisecond))})
	})
	return t
}

// each calls do with the servers of one protocol that were measured.
func each(found map[string][]figures, dhcp6 bool, do func(subject, figures)) {
	for _, s := range subjects() {
		if len(found[s.name]) > 0 && strings.HasPrefix(s.name, six) == dhcp6 {
			do(s, median(found[s.name]))
		}
	}
}

// orNone returns the figure if it was measured, and otherwise a dash.
func orNone(measured bool, figure any) any {
	if !measured {
		return "-"
	}
	return figure
}

func ratio(a, b int) string {
	if b == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", float64(a)/float64(b))
}

// median returns the figures of the round whose clean rate is in the middle.
func median(fs []figures) figures {
	if len(fs) == 0 {
		return figures{}
	}
	fs = slices.Clone(fs)
	slices.SortFunc(fs, func(a, b figures) int { return a.Clean - b.Clean })
	return fs[len(fs)/2]
}

// delays are the median and the 99th percentile of response times.
type delays struct{ P50, P99 time.Duration }

// String returns both values in milliseconds.
func (d delays) String() string {
	return fmt.Sprintf("%.2f, %.1f ms", d.P50.Seconds()*1000, d.P99.Seconds()*1000)
}

func delaysOf(all []time.Duration) delays {
	if len(all) == 0 {
		return delays{}
	}
	slices.Sort(all)
	return delays{all[len(all)/2], all[len(all)*99/100]}
}
