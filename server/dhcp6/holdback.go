package dhcp6

import (
	"slices"

	"port67/server/dhcp/turn"
	"port67/storage"
	"port67/storage/lease"
)

// firstPauseMax exceeds the time after which a client first repeats a message (RFC 9915 §7.6). A later
// message of the same type without an elapsed time begins a new exchange.
const firstPauseMax lease.Seconds = 15

// holdsBack reports whether a node without a quorum leaves the client to the other nodes, instead of sending
// a REPLY with a short lease (design/cut-off.md#dhcp).
func (c *chooser) holdsBack(d *Decision, f *turn.Facts) bool {
	if d.Reply != Reply || !d.Booked || !slices.ContainsFunc(d.IAs, c.short) {
		return false
	}
	if c.Private { // The client has asked no other node, so silence needs a sign.
		return c.query.Type == Renew && f.ServedElsewhere()
	}
	return c.query.Elapsed() < repeatsAfter && f.FirstAttempt(firstPauseMax)
}

// short reports whether an IA gets a lease with at most half of its lease time.
func (c *chooser) short(a Answer) bool {
	return slices.ContainsFunc(a.Results, func(r storage.Result) bool {
		return r.Refusal == storage.Granted && r.AckedTime <= c.settings(r.Lease.Addr).LeaseTime(0)/2
	})
}
