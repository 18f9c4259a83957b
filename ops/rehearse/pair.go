package rehearse

import (
	"bytes"
	"cmp"
	"regexp"
	"strconv"

	"port67/ops/importer"
	"port67/server/rehearsal"
	"port67/storage/lease"
)

// Pair says whether the old server is half of a failover pair. Such a server limits a lease to the MCLT until
// its partner knows the lease, so the first lease of a client does not show the configured lease time.
type Pair struct {
	Paired bool
	MCLT   lease.Seconds // 0 if it is unknown
}

// The statements of ISC dhcpd, outside comments.
var (
	peerStatement = regexp.MustCompile(`(?m)^[^#\n]*\bfailover\s+peer\b`)
	mcltStatement = regexp.MustCompile(`(?m)^[^#\n]*\bmclt\s+(\d{1,9})\s*;`)
)

// ReadPair finds the failover pair in the files that the report of an import from ISC dhcpd names. A
// secondary has the MCLT only in its lease file. Files that open cannot read are skipped.
func ReadPair(report *importer.Report, leaseFiles []string, open func(string) ([]byte, error)) (p Pair) {
	read := func(name string) {
		b, _ := open(name)
		if !bytes.Contains(b, []byte("failover")) { // The patterns are slow on large files.
			return
		}
		p.Paired = p.Paired || peerStatement.Match(b)
		if found := mcltStatement.FindSubmatch(b); found != nil && p.MCLT == 0 {
			n, _ := strconv.Atoi(string(found[1]))
			p.MCLT = lease.Seconds(n)
		}
	}
	for _, name := range filesOf(report) {
		read(name)
	}
	for _, name := range leaseFiles {
		if p.Paired && p.MCLT == 0 {
			read(name)
		}
	}
	return p
}

// guessMCLT takes the most frequent lease time of starting clients that is shorter than configured, if the
// files of a pair do not have the MCLT.
func (m *Move) guessMCLT() {
	if !m.Pair.Paired || m.Pair.MCLT != 0 {
		return
	}
	counts := make(map[lease.Seconds]int)
	for _, c := range m.order {
		if p := c.shorter; p != nil && p.chosen != "" && p.before.LeaseTime < m.configuredTime(p) {
			t := p.before.LeaseTime
			if counts[t]++; counts[t] > counts[m.Pair.MCLT] {
				m.Pair.MCLT = t
			}
		}
	}
}

// isFirstLease reports whether the old server's answer has the MCLT, or the remainder of the MCLT.
func (m *Move) isFirstLease(p *played) bool {
	t, mclt := p.before.LeaseTime, m.Pair.MCLT
	return !p.key.ipv6 && (t == mclt || m.TellsRemainder && t < mclt && t >= mclt-mclt/4)
}

// configuredTime returns the lease time of the client under the imported configuration.
func (m *Move) configuredTime(p *played) lease.Seconds {
	if m.asImported == nil {
		var err error
		if m.asImported, err = rehearsal.NewStage(m.Imported, m.stage.Now()); err != nil {
			return p.before.LeaseTime
		}
	}
	first := m.asImported.StartOver(&p.Message, p.before.Leases[0].Addr)
	return cmp.Or(m.asImported.Try(&first).LeaseTime, p.after.LeaseTime)
}

// filesOf returns the files that a report names.
func filesOf(report *importer.Report) (names []string) {
	seen := make(map[string]bool)
	for i := range report.Entries {
		if name := report.Entries[i].File; !seen[name] {
			seen[name], names = true, append(names, name)
		}
	}
	return names
}
