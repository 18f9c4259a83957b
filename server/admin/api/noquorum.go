package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"port67/internal/humanize"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/membership"
)

// Awaited returns the names of the members that cannot confirm a change now.
func Awaited(st *membership.Status) (names []string) {
	for i := range st.Members {
		if m := &st.Members[i]; !m.Node.Removed && (!m.Alive || m.Halted || m.Lagging || m.Deaf && !m.Leader) {
			names = append(names, m.Node.Name)
		}
	}
	return names
}

// DescribeWait describes when another device can get an address whose reservation was served without a
// quorum, with leases of up to span. It is a clause that can follow "only".
func (b Backend) DescribeWait(span lease.Seconds) string {
	st, after := b.Cluster.Status(), config.FormatSeconds(span)+" and the grace period after "
	if away := Awaited(&st); len(away) > 0 {
		return after + "every node has applied the change. That waits for " + humanize.List(away, "and") +
			": start the node, or switch it off and remove it"
	}
	return after + "every node has applied the change"
}

// Effects is what a change of the configuration or of records does to the addresses that are served without a
// quorum (safety.md §3, rules 6 and 7).
type Effects struct {
	Waits     map[netip.Addr]lease.Seconds // the short lease for which each address waits
	Separated []netip.Addr
	Refusal   string
}

// AddEffects adds to e what next does to the addresses. It reads a few at a time, so that the log does not
// wait.
func (b Backend) AddEffects(e *Effects, next *config.Compiled, addresses []netip.Addr) {
	const batch = 100
	if e.Waits == nil {
		e.Waits = map[netip.Addr]lease.Seconds{}
	}
	for some := range slices.Chunk(addresses, batch) {
		b.Cluster.Read(func(v storage.View) {
			for _, a := range some {
				one := v.EffectOf(next, a)
				e.Refusal = cmp.Or(e.Refusal, one.Refusal)
				if one.Wait > 0 {
					e.Waits[a] = one.Wait
				}
				if one.Separates {
					e.Separated = append(e.Separated, a)
				}
			}
		})
	}
}

// EffectWarnings describes the waits and the separations of e.
func (b Backend) EffectWarnings(e Effects) []string {
	return append(b.WaitWarnings(e.Waits), b.SeparationWarnings(e.Separated)...)
}

// WaitWarnings returns the warning about the addresses that wait, if there are any.
func (b Backend) WaitWarnings(waits map[netip.Addr]lease.Seconds) []string {
	var longest lease.Seconds
	for _, span := range waits {
		longest = max(longest, span)
	}
	switch all := slices.SortedFunc(maps.Keys(waits), netip.Addr.Compare); len(all) {
	case 0:
		return nil
	case 1:
		return []string{fmt.Sprintf("another device can get %v only %s", all[0], b.DescribeWait(longest))}
	default:
		return []string{fmt.Sprintf("other devices can get %s only %s", formatAddresses(all),
			b.DescribeWait(longest))}
	}
}

// SeparationWarnings warns that a change separates the clients of these addresses (safety.md §3, rule 6). It
// does so even if all members seem well, because a node that was just cut off is not missed yet.
func (b Backend) SeparationWarnings(shared []netip.Addr) []string {
	if len(shared) == 0 {
		return nil
	}
	slices.SortFunc(shared, netip.Addr.Compare)
	nodes := "a node that is cut off"
	if away := Awaited(new(b.Cluster.Status())); len(away) > 0 {
		nodes = humanize.List(away, "and")
	}
	return []string{fmt.Sprintf("this change separates clients that have shared %s, but %s may still give them "+
		"one address: do not run them at the same time until every node has applied the change",
		formatAddresses(slices.Compact(shared)), nodes)}
}

// formatAddresses names the first of some reserved addresses, and counts the others.
func formatAddresses(all []netip.Addr) string {
	if len(all) <= 2 {
		return humanize.List(humanize.Each(all, netip.Addr.String), "and")
	}
	return fmt.Sprintf("%v and %d more reserved addresses", all[0], len(all)-1)
}

// Served returns b for a call that reads this node's own copy. If the node serves alone after a restart, the
// result reads the state from which it serves, because the state that it has applied is old or empty.
func (b Backend) Served() Backend {
	if c := b.Cluster.NoQuorumCopy(); c != nil && b.Cluster.Status().Unapplied > 0 {
		b.Cluster.Cluster = fixedState{b.Cluster.Cluster, c.View()}
	}
	return b
}

// fixedState is a cluster whose state never changes.
type fixedState struct {
	Cluster
	view storage.View
}

// Read is part of Cluster.
func (c fixedState) Read(f func(storage.View)) { f(c.view) }

// Wall is part of Cluster. It counts from the last entry, because this node does not know the cluster time.
func (c fixedState) Wall(i lease.Instant) time.Time {
	if i == 0 || i == lease.Never {
		return time.Time{}
	}
	last := time.Now()
	if wall, known := c.view.Wall(); known && wall < last.Unix() {
		last = time.Unix(wall, 0)
	}
	return last.Add(time.Duration(i-c.view.Clock()) * time.Second).Round(time.Second)
}
