package dhcp4

import (
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/storage"
	"port67/storage/lease"
)

// Most DHCPv4 clients count secs from their first renewal, so the node recognizes a repeated rebind only from
// its own memory of messages.
//
// Some clients need two minutes after T2 to rebind twice. So a node without a quorum moves T2 of a shortened
// lease forward, with or without a sign, but not into the first half of the lease. If the client's usual
// lease leaves less time, as a lease below 16 minutes does by default, the node answers the first rebind. It
// also answers the renewals of a lease under without-quorum that is shorter than five minutes.

const (
	// twoRebinds is the time from T2 in which a client rebinds twice, if it counts whole minutes or waits for a
	// minute between two requests (RFC 2131 §4.4.5).
	twoRebinds lease.Seconds = 120
	// rebindableMin is the shortest lease in which such a client rebinds at all, with the default timers.
	rebindableMin lease.Seconds = 300
)

// leaveToOthers adapts the decision of a node without a quorum, so that the client reaches the other nodes if
// they serve (design/cut-off.md#dhcp).
func (c *chooser) leaveToOthers(d *Decision) {
	if c.self.InTouch || d.Reply != ACK || d.Proposal.Command != nil || d.Answer.Result.AckedTime == 0 {
		return
	}
	usual := c.settingsFor(c.named).LeaseTimeAt(c.query.asked(), c.use(c.named))
	d.Answer.shortened = d.Answer.Result.AckedTime < usual
	if c.holdsBack(&d.Answer, usual) {
		*d = noAnswer(outcome.OutOfTouch)
	}
}

// holdsBack reports whether the client does not get an answer for now. usual is its lease time.
//
// A short rest of a booking ends about when the client's lease ends anyway, so the first attempt that other
// nodes may have answered is always left to them. Silence needs a sign if the client has asked no other node,
// or if a lease under without-quorum would add time. The client must be able to get that lease later if the
// sign is wrong.
func (c *chooser) holdsBack(a *Answer, usual lease.Seconds) bool {
	short := a.WithoutQuorum || a.Booked && a.Result.AckedTime <= usual/2
	f := c.ownFacts()
	needsSign := a.WithoutQuorum || c.mode == storage.Renewing
	if !short || needsSign && !f.ServedElsewhere() {
		return false
	}
	switch c.mode {
	case storage.Renewing:
		return !a.WithoutQuorum || a.Result.AckedTime >= rebindableMin
	case storage.Rebinding:
		f.Trying = 0 // Most clients count from their first renewal.
		rebindsFor := c.afterT2(usual)
		return rebindsFor >= twoRebinds && f.FirstAttempt(rebindsFor)
	}
	return f.FirstAttempt(turn.RetryMax)
}

// afterT2 returns the time from T2 to the end of a lease of valid seconds.
func (c *chooser) afterT2(valid lease.Seconds) lease.Seconds {
	_, t2 := sentTimers(valid, c.settingsFor(c.named), c.Key, false)
	if t2 == 0 {
		return valid / 8 // The client uses its default.
	}
	return valid - t2
}
