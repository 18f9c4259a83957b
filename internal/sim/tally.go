package sim

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"port67/server/outcome"
	"port67/storage"
)

// Tally counts what has occurred in many worlds.
type Tally struct {
	Worlds, ACKs, Leases, Reuses, Entries int
	StoodBy, DuringHandover               int
	Simmed, NodeTime                      time.Duration
	Faults, Outcomes, Refusals            map[string]int
}

// Add adds the counts of a world.
func (t *Tally) Add(v *Verdict) {
	t.Worlds++
	t.ACKs += v.ACKs
	t.Leases += v.Leases
	t.Reuses += v.Reuses
	t.Entries += v.Entries
	t.StoodBy += v.StoodBy
	t.DuringHandover += v.DuringHandover
	t.Simmed += v.Simmed
	t.NodeTime += v.NodeTime
	add := func(to *map[string]int, from map[string]int) {
		if *to == nil {
			*to = map[string]int{}
		}
		for name, n := range from {
			(*to)[name] += n
		}
	}
	add(&t.Faults, v.Faults)
	add(&t.Outcomes, v.Outcomes)
	add(&t.Refusals, v.Refusals)
}

// Print writes the counts as a table.
func (t *Tally) Print(w io.Writer) {
	row := func(name string, value any) { fmt.Fprintf(w, "  %-34s %12v\n", name, value) }
	row("worlds", t.Worlds)
	row("simulated hours", int(t.Simmed.Hours()))
	row("simulated node-hours", int(t.NodeTime.Hours()))
	row("log entries", t.Entries)
	row("ACKs, each held against all others", t.ACKs)
	row("leases judged after an entry", t.Leases)
	row("addresses used again by another", t.Reuses)
	row("messages left to another node", t.StoodBy)
	row("followers' exchanges in a handover", t.DuringHandover)
	for _, part := range []struct {
		head  string
		count map[string]int
	}{{"faults", t.Faults}, {"outcomes", t.Outcomes}, {"refusals", t.Refusals}} {
		fmt.Fprintf(w, "%s\n", part.head)
		for _, name := range slices.Sorted(maps.Keys(part.count)) {
			row(name, part.count[name])
		}
	}
	if missing := t.Missing(); len(missing) > 0 {
		fmt.Fprintln(w, "never seen")
		for _, m := range missing {
			fmt.Fprintf(w, "  %s\n", m)
		}
	}
}

// Enough is how many worlds show all that can occur.
const Enough = 20_000

// elsewhere are the outcomes and refusals that cannot occur here, and why.
var elsewhere = []struct{ why, words string }{
	{
		"RARP commits nothing: it is tested in package server and in the lab",
		"outcome answered_by_rarp, outcome left_to_others, outcome not_reserved, outcome reserved_elsewhere, " +
			"outcome reserved_but_held, outcome too_many",
	},
	{
		"connections for leasequery carry no promise, and are tested in package server and in the lab",
		"outcome leasequery_aborted, outcome leasequery_behind, outcome leasequery_not_ready",
	},
	{
		"FORCERENEW only makes clients renew, which they do here at any time anyway",
		"outcome renewed_when_asked, outcome asked_in_vain, outcome cannot_be_asked",
	},
	{
		"the log gives an address of a subnet that the node heard of only while it asked: tested in package dhcp4",
		"outcome reconfigured",
	},
	{
		"the leader refuses a second replacement before it asks the log: tested in package storage",
		"refusal too_soon",
	},
	{"accounts have no say in addresses: they are tested in package storage/access", "refusal bad_account"},
	{"names in the DNS have none either: they are tested in package storage", "refusal bad_key"},
	{"a failure wherever it occurs", "outcome panicked, refusal internal, refusal invalid_config"},
}

// Missing returns the faults, outcomes and refusals that did not occur and can.
func (t *Tally) Missing() (out []string) {
	excused := map[string]bool{}
	for _, e := range elsewhere {
		for _, word := range strings.Split(e.words, ", ") {
			excused[word] = true
		}
	}
	look := func(kind, name string, count map[string]int) {
		if word := kind + " " + name; count[name] == 0 && !excused[word] {
			out = append(out, word)
		}
	}
	for _, k := range kinds {
		look("fault", k.name, t.Faults)
	}
	for _, o := range outcome.All() {
		look("outcome", o.String(), t.Outcomes)
	}
	for _, r := range storage.Refusals() {
		look("refusal", r.String(), t.Refusals)
	}
	return out
}
