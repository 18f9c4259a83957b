package main

import (
	"fmt"
	"io"
	"text/tabwriter"
	"time"
)

// table prints the final summary of the faults and the checks.
func (s *experiment) table(out io.Writer) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nfault\ttimes\tlongest without an ACK\tleases run out\tlongest wait of a new client")
	total := 0
	for i, k := range kinds {
		if s.counts[i].times == 0 {
			continue
		}
		total += s.counts[i].times
		c := s.counts[i]
		wait := "-"
		if c.wait > 0 {
			wait = fmt.Sprintf("%.1f s", c.wait.Seconds())
		}
		fmt.Fprintf(w, "%s\t%d\t%.1f s\t%d\t%s\n", k.name, c.times, c.pause.Seconds(), c.ends, wait)
	}
	w.Flush()
	r := s.load.Report()
	exchanges := 0
	for _, n := range r.Answered {
		exchanges += n
	}
	k, six := s.load.Checker(), s.crowd6
	_, replies, overlaps, refusals := six.ledger.verdict()
	fmt.Fprintf(out, "\n%d faults and %d calls of the admin API checked, in %v\n", total, len(s.admins.history),
		s.now().Round(time.Second))
	fmt.Fprintf(out, "DHCPv4 and DHCPv6: %d and %d clients, %d and %d exchanges, %d and %d ACKs and REPLYs "+
		"checked for addresses and prefixes with two holders, %d and %d leases looked up\n", r.Bound,
		six.next.Load(), exchanges, six.answered.Load(), k.ACKs(), replies, s.judge.leases, s.judge.leases6)
	fmt.Fprintf(out, "held by two clients at once: %d and %d; rightful holders refused: %d and %d; refused "+
		"what another server had offered to somebody else, too: %d\n", len(k.Violations()), overlaps,
		len(wrongDenials(k.Denials())), refusals, k.Raced())
}
