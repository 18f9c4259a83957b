package dhcp4

import (
	"port67/internal/server/turn"
	"port67/server/timers"
	"port67/storage"
	"port67/storage/lease"
)

const (
	// retransmissionMin is the shortest time for which a client that renews or rebinds should wait before it
	// repeats its message (RFC 2131 §4.4.5).
	retransmissionMin lease.Seconds = 60
	// rebindableMin is the shortest lease during which a client that counts whole minutes still rebinds.
	rebindableMin lease.Seconds = 300
)

// holdsBack reports whether a node without a quorum leaves the client to the other nodes, instead of sending
// the short ACK of d (design/cut-off.md#dhcp).
//
// A short rest of a booking ends about when the client's lease ends anyway. A lease under without-quorum adds
// time, so the client must be able to get it later if the sign is wrong.
func (c *chooser) holdsBack(d *Decision) bool {
	if d.Reply != ACK || !d.Answer.Booked {
		return false
	}
	f := c.ownFacts()
	if !f.ServedElsewhere() {
		return false
	}
	told, alone := d.Answer.Result.Told, d.Answer.Alone
	usual := c.settingsFor(c.named).LeaseTimeAt(c.query.asked(), c.use(c.named))
	if !alone && told > usual/2 {
		return false
	}
	switch c.mode {
	case storage.Renewing:
		return !alone || told >= rebindableMin
	case storage.Rebinding:
		if alone && !c.canRebindTwice(told) {
			return false
		}
		f.Trying = 0 // Most clients count from their first renewal.
		// A renewal through a relay agent can look like a rebind. The next one comes after half of the lease.
		return f.FirstAttempt(max(usual/5*2, 2*retransmissionMin))
	}
	return f.FirstAttempt(turn.RetryMax)
}

// canRebindTwice reports whether a lease of told seconds leaves the client the time to repeat its rebind.
func (c *chooser) canRebindTwice(told lease.Seconds) bool {
	settings := c.settingsFor(c.named)
	_, t2 := timers.Of(told, settings, timers.ShareOf(c.Key, settings.TimerSpread))
	return told-t2 > retransmissionMin
}
