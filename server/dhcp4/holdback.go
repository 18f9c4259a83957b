package dhcp4

import (
	"port67/internal/server/turn"
	"port67/server/timers"
	"port67/storage"
	"port67/storage/lease"
)

// retransmissionMin is the shortest time for which a client that renews or rebinds should wait before it
// repeats its message (RFC 2131 §4.4.5).
const retransmissionMin lease.Seconds = 60

// holdsBack reports whether a node without a quorum leaves the client to the other nodes, instead of sending
// the short ACK of d (design/cut-off.md#dhcp).
func (c *chooser) holdsBack(d *Decision) bool {
	if d.Reply != ACK || !d.Answer.Booked {
		return false
	}
	f := c.ownFacts()
	if !f.ServedElsewhere() || !c.short(&d.Answer) {
		return false
	}
	told := d.Answer.Result.Told
	switch c.mode {
	case storage.Renewing:
		return true
	case storage.Rebinding:
		if d.Answer.Alone && !c.canRebindTwice(told) {
			return false
		}
		f.Trying = 0 // Most clients count from their first renewal.
		// A client waits for half of the time that it has left, so the rest of its booking exceeds the pause.
		return f.FirstAttempt(2 * told)
	}
	return f.FirstAttempt(turn.RetryMax)
}

// short reports whether an answer has at most half of the client's lease time, or is not even booked.
func (c *chooser) short(a *Answer) bool {
	usual := c.settingsFor(c.named).LeaseTimeAt(c.query.asked(), c.use(c.named))
	return a.Alone || a.Result.Told <= usual/2
}

// canRebindTwice reports whether a lease of told seconds leaves the client the time to repeat its rebind.
func (c *chooser) canRebindTwice(told lease.Seconds) bool {
	settings := c.settingsFor(c.named)
	_, t2 := timers.Of(told, settings, timers.ShareOf(c.Key, settings.TimerSpread))
	return told-t2 > retransmissionMin
}
