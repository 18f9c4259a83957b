package dhcp4

import (
	"net/netip"

	"port67/internal/feature"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// decline handles a client that found its new address in use (RFC 2131 §4.3.3, V4-170 … V4-176). There is no
// reply. RFC 1541 clients put the address in ciaddr.
func (c *chooser) decline() Decision {
	a, ok := c.query.addr(opt4.RequestedAddress)
	if !ok {
		a = c.query.CIAddr
	}
	if a.IsUnspecified() {
		return noAnswer(outcome.NothingAsked) // V4-171
	}
	if o := c.locate(netip.Addr{}); o != 0 {
		return noAnswer(o)
	}
	held := c.onHold(a)
	switch {
	case c.otherServer():
		return noAnswer(outcome.OtherServer) // V4-174
	case !held && c.heldByOther(a):
		return noAnswer(outcome.NotHolder) // V4-172
	}
	if c.waits() {
		return Decision{}
	}
	command := storage.Decline{
		Addr: a, Key: c.Key, Held: held, HType: c.query.HType, CHAddr: string(c.query.Hardware()),
	}
	if c.view.Level() >= feature.Arrivals {
		command.Heard, command.Knew = c.leaving(a)
		command.Heard = dhcp.Believed(command.Heard, command.Knew, c.self.Late)
	}
	return Decision{Drop: held, Proposal: Proposal{Command: command}}
}

// onHold reports whether this node holds a for the client, because a was offered or just granted to it.
func (c *chooser) onHold(a netip.Addr) bool {
	to, _, held := c.self.Offers.To(a)
	return held && to == c.Holder
}

// heldByOther reports whether another client evidently holds a, so that a forged message need not reach the
// log. Unknown and expired leases are left to the log, because this node may lag and the address may have
// been reassigned since. A client with a reservation may hold a under another of its keys.
func (c *chooser) heldByOther(a netip.Addr) bool {
	l, ok := c.leaseAt(a)
	if !ok || c.owns(&l) || l.FreeFrom() <= dhcp.Present(c.view, c.self.Upper, c.self.Anchored) {
		return false
	}
	_, reserved := c.reservation(c.place.link)
	return !reserved
}

// release handles a client that gives its address back (RFC 2131 §4.3.4, V4-180 … V4-183). There is no reply.
// A requested address in the message is ignored, and a missing server identifier is tolerated.
func (c *chooser) release() Decision {
	a := c.query.CIAddr
	if a.IsUnspecified() {
		return noAnswer(outcome.NothingAsked)
	}
	if o := c.locate(a); o != 0 {
		return noAnswer(o)
	}
	src := c.ingress.Src.Addr()
	switch {
	case c.otherServer():
		return noAnswer(outcome.OtherServer)
	case !c.query.Relayed() && src.IsValid() && !src.IsUnspecified() && src != a:
		return noAnswer(outcome.WrongSource)
	case !c.onHold(a) && c.heldByOther(a):
		return noAnswer(outcome.NotHolder)
	}
	if c.waits() {
		return Decision{}
	}
	command := storage.Release{Addr: a, Key: c.Key, HType: c.query.HType, CHAddr: string(c.query.Hardware())}
	if c.view.Level() >= feature.Arrivals {
		command.XID = c.query.XID
		command.Heard, command.Knew = c.leaving(a)
	}
	return Decision{Proposal: Proposal{Command: command}}
}

// leaving returns the approximate arrival time of the message, and when the holder of a was last answered.
func (c *chooser) leaving(a netip.Addr) (heard, knew lease.Instant) {
	now := dhcp.Present(c.view, c.self.Upper, c.self.Anchored)
	heard = dhcp.Arrival(c.view, now, c.self.Late, c.self.InTouch && c.self.Leader != "")
	return heard, dhcp.LastAcked(c.view, a, c.onHold(a), now)
}

// inform answers a client that got its address by other means with options but no lease (RFC 2131 §4.3.5,
// V4-190 … V4-198). No lease is looked up or created.
func (c *chooser) inform() Decision {
	has := c.query.CIAddr
	if has.IsUnspecified() && !c.query.Relayed() {
		has = c.ingress.Src.Addr() // V4-192
	}
	if !unicast(has) {
		has = netip.Addr{}
		if !c.query.Relayed() {
			return noAnswer(outcome.NothingAsked) // V4-194
		}
	}
	if o := c.meet(has); o != 0 {
		return noAnswer(o)
	}
	if has.IsValid() && !c.place.link.Contains(has) {
		return noAnswer(outcome.OffLink) // V4-195
	}
	if c.waits() {
		return Decision{}
	}
	c.named = has
	d := Decision{Reply: ACK}
	d.Answer.Result.Lease.Addr = has
	return d
}
