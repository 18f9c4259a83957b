package change

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/lease"
	"port67/test/bulk"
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
func unread(v storage.View, next *config.Compiled, r *Result) (lines []string) {
	old, records := v.Config(), v.Reservations()
	next.Beside(records)
	for l := range v.Leases(netip.Addr{}) {
		sub, ok := old.SubnetOf(l.Addr)
		if ok && l.Status == lease.Bound && r.UntouchedLinks[sub.Link.Name] && next.Strands(old, &l) != "" {
			lines = append(lines, fmt.Sprint("lease ", l.Addr))
		}
	}
	read := map[uint64]bool{}
	for record := range TouchedRecords(old, records, CompareLinks(old, next).Untouched()) {
		read[record.Number] = true
	}
	for record := range records.All(0) {
		if !read[record.Number] && crosscheck.LossOf(old, records, &record) != crosscheck.LossOf(next, records, &record) {
			lines = append(lines, fmt.Sprint("record ", record.Number))
		}
	}
	return lines
}

func TestRehearse_SkippingLinksGivesTheResultOfPlayingAll(t *testing.T) {
	var trials, telling int
	for seed := range bulk.Size(150, 12) {
		d, v, o := drawnSite(t, seed)
		for n := 0; d != nil && n < 12; n++ {
			next := d.edited(n)
			if o.Config = next.config(); o.Config == nil {
				continue
			}
			o.Config.Limits = v.Config().Config.Limits // The Stage of the site has changed them.
			compiled, _ := config.Compile(o.Config)
			if len(CompareLinks(v.Config(), compiled).Untouched()) == 0 {
				continue
			}
			quick, err := Rehearse(o)
			if err != nil || len(quick.UntouchedLinks) == 0 {
				continue
			}
			all := o
			all.everyLink = true
			full, _ := Rehearse(all)
			got, want := append(findings(quick), unread(v, compiled, quick)...), findings(full)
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
	if telling < 10 {
		t.Errorf("%d changes have skipped links, and clients noticed only %d of them", trials, telling)
	}
}

func TestRehearse_SkipsUntouchedLinks(t *testing.T) {
	s := newHall(t, "", "{hardware: '02:67:00:00:00:09', address: '2001:db8:67::9'}")
	s.boot(1, here)
	s.boot(2, there)
	s.boot(3, here)
	s.last["3 false"] = nil
	global := func(host string) string { return "subnets:>reservations: [{" + host + "}]\nsubnets:" }
	const skipped = " links are unchanged, so their clients were skipped."
	for edit, want := range map[string]string{
		"68.0.53>68.0.54":    "1 client: 0 keep, 1 gets another DNS server. 2" + skipped,
		"db8::53>db8::54":    "1 client: 0 keep, 1 gets another DNS server. 2" + skipped,
		"67.1.9>67.1.99":     "2 clients: 1 keeps, 1 could not be checked. 2" + skipped,
		"- {prefix: 10.68>#": "1 client: 0 keep, 1 gets no address. 2" + skipped,
		"subnets:>subnets:\n  - {prefix: 10.69.0.0/16}":             "3" + skipped,
		global("hardware: '02:67:00:00:00:07', address: 10.68.9.9"): "1 client: 1 keeps. 2" + skipped,
		global("hardware: '02:67:00:00:00:02', lease: 9h"):          "1 client: 0 keep, 1 gets another lease time. 2" + skipped,
		global("circuit-id: 'text:p1', lease: 9h"):                  "4 clients: 3 keep, 1 could not be checked.",
	} {
		r, err := Rehearse(s.options(strings.Split(edit, ">")...))
		if err != nil {
			t.Fatal(err)
		}
		got := strings.NewReplacer(" their address and settings", "", " its address and settings", "").
			Replace(r.Headline())
		if got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", edit, got, want)
		}
	}
}

// The class touches every link, and the client of the edited link has asked last.
func TestRehearse_PlaysEditedLinksFirst(t *testing.T) {
	s := newSite(t, siteYAML, strings.NewReplacer("HOSTS", "", "SIX", "", "67.1.9", "67.1.99").Replace(hallYAML))
	for n := range 60 {
		s.bind(n + 1)
	}
	s.boot(99, there)
	o := s.options("68.0.53", "68.0.54", "board.itb", "x")
	steps := 0
	o.Continue = func() bool { steps += batch; return steps < 96 }
	r, err := Rehearse(o)
	if err != nil {
		t.Fatal(err)
	}
	if all, same := r.Clients(); all-same != 1 || r.NotPlayed[Stopped] == 0 {
		t.Errorf("got %q, want one affected client before the time limit", r.Headline())
	}
}
