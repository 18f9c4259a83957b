package dhcp6

import (
	"slices"

	"port67/internal/server/turn"
	"port67/storage"
)

// holdsBack reports whether a node without a quorum leaves the client to the other nodes, instead of sending
// a REPLY with a short lease (design/cut-off.md#dhcp).
func (c *chooser) holdsBack(d *Decision, f *turn.Facts) bool {
	if d.Reply != Reply || !d.Booked || !f.ServedElsewhere() || !slices.ContainsFunc(d.IAs, c.short) {
		return false
	}
	if c.Private {
		return c.query.Type == Renew
	}
	return c.query.Elapsed() < repeatsAfter && f.FirstAttempt(turn.RetryMax)
}

// short reports whether an IA gets a lease with at most half of its lease time.
func (c *chooser) short(a Answer) bool {
	return slices.ContainsFunc(a.Results, func(r storage.Result) bool {
		return r.Refusal == storage.Granted && r.Told <= c.settings(r.Lease.Addr).LeaseTime(0)/2
	})
}
