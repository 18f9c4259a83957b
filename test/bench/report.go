package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
)

// tell prints the results, and also writes them into a page if one is given. Each kind of measurement has its
// own section, so that it can be measured alone. The comparison with the last release is only printed.
func tell(found map[string][]figures, opts options) error {
	return errors.Join(
		tellSection(opts.page, "rates", rates(found), capacities(found)),
		tellSection(opts.page, "delays", waits(found), powerOnTable(found)),
		tellSection(opts.page, "storms", stormTable(found)),
		tellSection(opts.page, "costs", costTable(found), secsTable(found)),
		tellSection(opts.page, "peaks", peakTable(found)),
		tellSection(opts.page, "failovers", failoverTable(found)),
		tellSection(opts.page, "pairs", pairTable(found)),
		tellSection(opts.page, "large site", siteTable(found, opts.size)),
		tellSection(opts.page, "data centre", centreTable(found, opts.racks)),
		tellSection(opts.page, "small changes", comparisonTable(found)),
		tellSection("", "", lastReleaseTable(found)))
}

// lastReleaseTable returns the figures that were also measured with the programs of -beside.
func lastReleaseTable(found map[string][]figures) table.Writer {
	t := newTable("figure", "this release", "last release", "ratio")
	add := func(name string, ours, last series) {
		if len(last) > 0 {
			t.AppendRow(table.Row{name, ours.text(1), last.text(1), ours.ratio(last)})
		}
	}
	for _, p := range peaks() {
		turns := found[p.name]
		for _, what := range []string{peakCost, peakRate} {
			add(p.name+": "+what, costSeries(turns, what), costSeries(turns, what+ofLastRelease))
		}
	}
	for _, rate := range ackRates() {
		turns := found[ackDelays]
		add(fmt.Sprintf("%s: median at %d clients/s, ms", ackDelays, rate),
			costSeries(turns, ackFigure(rate, "")), costSeries(turns, ackFigure(rate, ofLastRelease)))
	}
	each(found, func(s subject, protocol string, rounds []figures) {
		name, ok := strings.CutSuffix(s.name, inFailovers)
		if !ok {
			return
		}
		last := found[name+besideFailovers]
		for i, fault := range leaderFaults() {
			failover := "failover: " + protocol + fault.name
			add(failover+": no ACK, ms", pausesOf(rounds, i), pausesOf(last, i))
			add(failover+": clients that retransmit", retransmissionsOf(rounds, i), retransmissionsOf(last, i))
		}
	})
	for _, c := range comparisons() {
		if c.againstLastRelease() {
			rounds := found[inCentre+c.name]
			add(c.name+", ms", costSeries(rounds, costOurs), costSeries(rounds, costPeer))
		}
	}
	return t
}

// tellSection prints the tables that have rows. If there are any, they replace the text between the marks of
// a section of the page.
func tellSection(page, section string, tables ...table.Writer) error {
	tables = slices.DeleteFunc(tables, func(t table.Writer) bool { return t.Length() == 0 })
	for _, t := range tables {
		t.SetStyle(table.StyleLight)
		fmt.Println(t.Render())
	}
	if page == "" || len(tables) == 0 {
		return nil
	}
	b, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	begin, end := "<!-- "+section+": begin -->\n", "<!-- "+section+": end -->\n"
	before, rest, ok := strings.Cut(string(b), begin)
	_, after, closed := strings.Cut(rest, end)
	if !ok || !closed {
		return fmt.Errorf("%s: no marks for the section %q", page, section)
	}
	text := before + begin
	for _, t := range tables {
		text += t.RenderMarkdown() + "\n\n"
	}
	return os.WriteFile(page, []byte(strings.TrimSuffix(text, "\n")+end+after), 0o644)
}

// series holds one figure of a subject, sorted, with a value for each round.
type series []float64

func seriesOf(rounds []figures, figure func(figures) float64) (s series) {
	for _, f := range rounds {
		s = append(s, figure(f))
	}
	slices.Sort(s)
	return s
}

// median returns 0 if nothing was measured.
func (s series) median() float64 {
	if len(s) == 0 {
		return 0
	}
	return s[len(s)/2]
}

// text returns the median and the range, with the given number of decimals.
func (s series) text(decimals int) string {
	if len(s) == 0 || s[0] == s[len(s)-1] {
		return fmt.Sprintf("%.*f", decimals, s.median())
	}
	return fmt.Sprintf("%.*f (%.*f–%.*f)", decimals, s.median(), decimals, s[0], decimals, s[len(s)-1])
}

// orNone is text for a figure that only some subjects have.
func (s series) orNone(decimals int) string {
	if s.median() == 0 {
		return "-"
	}
	return s.text(decimals)
}

// ratio divides the medians.
func (s series) ratio(by series) string {
	if by.median() == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", s.median()/by.median())
}

// each calls do with the subjects that were measured. protocol is the prefix of their names.
func each(found map[string][]figures, do func(s subject, protocol string, rounds []figures)) {
	for _, s := range subjects() {
		protocol := ""
		if strings.HasPrefix(s.name, six) {
			protocol = six
		}
		if len(found[s.name]) > 0 {
			do(s, protocol, found[s.name])
		}
	}
}

func newTable(header ...any) table.Writer {
	t := table.NewWriter()
	t.AppendHeader(header)
	return t
}

func cleanRate(f figures) float64 { return float64(f.Clean) }

// rates returns the table of clean rates.
func rates(found map[string][]figures) table.Writer {
	t := newTable("server", "clean /s", "÷ Kea pair", "÷ Kea single", "lease at the ACK")
	each(found, func(s subject, protocol string, rounds []figures) {
		if clean := seriesOf(rounds, cleanRate); s.commit != "" && clean.median() > 0 {
			t.AppendRow(table.Row{
				s.name, clean.text(0), clean.ratio(seriesOf(found[protocol+keaPair], cleanRate)),
				clean.ratio(seriesOf(found[protocol+keaSingle], cleanRate)), s.commit,
			})
		}
	})
	return t
}

// powerOnTable returns the table of power-on times.
func powerOnTable(found map[string][]figures) table.Writer {
	t := newTable("server", "power-on, s")
	limit := hallMax.Seconds()
	each(found, func(s subject, _ string, rounds []figures) {
		longest := seriesOf(rounds, func(f figures) float64 { return f.Hall.Seconds() })
		if longest.median() > 0 {
			text := strings.ReplaceAll(longest.text(1), fmt.Sprintf("%.1f", limit), fmt.Sprint("over ", limit))
			t.AppendRow(table.Row{s.name, text})
		}
	})
	return t
}

// waits returns the table of delays at equal rates.
func waits(found map[string][]figures) table.Writer {
	t := newTable("server", "clients /s", "offer p50, ms", "offer p99, ms", "ACK p50, ms", "ACK p99, ms")
	each(found, func(s subject, _ string, rounds []figures) {
		for i, rate := range equalRates()[:len(rounds[0].Equal)] {
			row := table.Row{s.name, rate}
			for column := range 4 {
				row = append(row, seriesOf(rounds, func(f figures) float64 {
					w := f.Equal[i]
					return 1000 * []time.Duration{w.Offer.P50, w.Offer.P99, w.Ack.P50, w.Ack.P99}[column].Seconds()
				}).text(2-column%2))
			}
			t.AppendRow(row)
		}
	})
	return t
}

// stormTable returns the table of storms.
func stormTable(found map[string][]figures) table.Writer {
	t := newTable("storm", "clients /s", "bound", "÷ one node", "elections", "renewal p90, s",
		"/readyz, s", "dhcpctl, s")
	each(found, func(s subject, protocol string, rounds []figures) {
		for i, rate := range stormRates()[:len(rounds[0].Storms)] {
			of := func(rounds []figures, figure func(stormResult) float64) series {
				return seriesOf(rounds, func(f figures) float64 { return figure(f.Storms[i]) })
			}
			bound := func(r stormResult) float64 { return float64(r.Bound) }
			t.AppendRow(table.Row{
				strings.TrimSuffix(s.name, inStorm), rate, of(rounds, bound).text(0),
				of(rounds, bound).ratio(of(found[protocol+"one node"+inStorm], bound)),
				of(rounds, func(r stormResult) float64 { return float64(r.Elections) }).text(0),
				of(rounds, func(r stormResult) float64 { return r.Renewal.Seconds() }).text(1),
				of(rounds, func(r stormResult) float64 { return r.Ready.Seconds() }).text(1),
				of(rounds, func(r stormResult) float64 { return r.Status.Seconds() }).text(1),
			})
		}
	})
	return t
}

// costTable returns the table of costs.
func costTable(found map[string][]figures) table.Writer {
	t := newTable(costsSubject, "")
	if rounds := found[costsSubject]; len(rounds) > 0 {
		for _, c := range rounds[0].Costs {
			t.AppendRow(table.Row{c.What, costText(rounds, c.What)})
		}
	}
	return t
}

// siteTable returns the table of the large site.
func siteTable(found map[string][]figures, leases int) table.Writer {
	t := newTable(fmt.Sprint(leases, " leases"), "one node", keaSingle)
	if rounds := slices.Concat(found[siteOfNode], found[siteOfKea]); len(rounds) > 0 {
		for _, c := range rounds[0].Costs {
			t.AppendRow(table.Row{c.What, costText(found[siteOfNode], c.What), costText(found[siteOfKea], c.What)})
		}
	}
	return t
}

// costSeries returns the values of one cost in all rounds.
func costSeries(rounds []figures, what string) series {
	return seriesOf(rounds, func(f figures) float64 {
		for _, c := range f.Costs {
			if c.What == what {
				return c.Value
			}
		}
		return 0
	})
}

// costText returns the median and the range of one cost.
func costText(rounds []figures, what string) string {
	values := costSeries(rounds, what)
	if values.median() < 10 {
		return values.orNone(1)
	}
	return values.text(0)
}

// capacities compares limited clusters with one limited node.
func capacities(found map[string][]figures) table.Writer {
	t := newTable("capacity", "new clients /s", "÷ one node")
	each(found, func(s subject, _ string, rounds []figures) {
		if rate := seriesOf(rounds, cleanRate); strings.Contains(s.name, limited) {
			t.AppendRow(table.Row{s.name, rate.text(0), rate.ratio(seriesOf(found["one node, "+limited], cleanRate))})
		}
	})
	return t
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
