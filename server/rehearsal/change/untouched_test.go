package change

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"port67/internal/storage/fit"
	"port67/internal/test/bulk"
	"port67/server/internal/touched"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// findings returns everything in a result but the clients that notice nothing.
func findings(r *Result) []string {
	all, same := r.Clients()
	lines := []string{fmt.Sprint(all-same, " affected ", r.Unheard, r.AtRisk, r.Unrouted)}
	for _, v := range r.Unshown {
		lines = append(lines, "unshown "+v.String())
	}
	groups, _ := r.Groups()
	for _, g := range groups {
		for _, name := range g.Clients {
			name, _, _ = strings.Cut(name, onAnotherLink)
			lines = append(lines, fmt.Sprintln(name, g.What, g.Keyword))
		}
	}
	for a, cause := range r.Holders {
		if cause != nil {
			lines = append(lines, fmt.Sprint(a, " is lost"))
		}
	}
	slices.Sort(lines)
	return lines
}

// unread returns the leases and records that the change harms, although the admin API would skip them.
func unread(t *testing.T, o *Options, r *Result) (lines []string) {
	state, err := o.State.Fork()
	if err != nil {
		t.Fatal(err)
	}
	v := storage.ViewOf(state)
	old, records := v.Config(), v.Reservations()
	next, _ := config.Compile(o.Config)
	next.Beside(records)
	for l := range v.Leases(lease.Lease{}.Addr) {
		sub, ok := old.SubnetOf(l.Addr)
		if ok && l.Status == lease.Bound && r.UntouchedLinks[sub.Link.Name] && next.Strands(old, &l) != "" {
			lines = append(lines, fmt.Sprint("lease ", l.Addr))
		}
	}
	read := map[uint64]bool{}
	for record := range touched.Records(old, records, touched.Compare(old, next).Untouched()) {
		read[record.Number] = true
	}
	for record := range records.All(0) {
		if !read[record.Number] && fit.LossOf(old, records, &record) != fit.LossOf(next, records, &record) {
			lines = append(lines, fmt.Sprint("record ", record.Number))
		}
	}
	return lines
}

func TestRehearse_SkippingLinksGivesTheResultOfPlayingAll(t *testing.T) {
	var trials, telling int
	for seed := range bulk.Size(600, 40) {
		d, o := drawnSite(t, seed)
		for n := 0; d != nil && n < 12; n++ {
			next := d.edited(n)
			if o.Config = next.config(); o.Config == nil {
				continue
			}
			quick, err := Rehearse(o)
			if err != nil || len(quick.UntouchedLinks) == 0 {
				continue
			}
			all := o
			all.everyLink = true
			full, _ := Rehearse(all)
			got, want := append(findings(quick), unread(t, &o, quick)...), findings(full)
			if !slices.Equal(got, want) || quick.Unchecked > full.Unchecked {
				t.Fatalf("seed %d, edit %d %v, untouched %v:\ngot  %q\nwant %q", seed, n, next.edits,
					quick.UntouchedLinks, got, want)
			}
			trials++
			if len(want) > 1 {
				telling++
			}
		}
	}
	if t.Log(trials, telling); telling < 20 {
		t.Errorf("%d changes have skipped links, and clients noticed only %d of them", trials, telling)
	}
}
