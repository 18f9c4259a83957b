package dhcp4

import (
	"net/netip"

	"port67/internal/feature"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// With rapid commit (RFC 4039), a node that takes over from another can propose a second address for the same
// DISCOVER. So the address in the Bind is only a preference, as it is for BOOTP.
//
// If Apply refuses, the client gets no answer: a DISCOVER never gets a NAK, and an OFFER of the refused
// address would end in one. Above the limit for unknown clients the node sends an ordinary OFFER, so a flood
// with option 80 fills the log and the pool no faster than a flood of REQUESTs.
//
// Rapid commit is off by default, because each server on the link would bind an address, and because each
// DISCOVER costs a log entry.
//
// An OFFER without an address waits for the node's turn like any other, because nodes can differ in the
// addresses that they have left.

// plentyFree is the number of free addresses in a pool from which a node may offer any of them without the
// log. Nodes report their offers to each other within 25 ms, and the start of the search depends on the
// client. So two nodes rarely choose the same address, which would cost one client a NAK. If addresses are
// probed, nodes still use the log, because another node may be about to find the address in use.
const plentyFree = 1024

// discover looks for an address to offer (RFC 2131 §4.3.1, V4-100 … V4-107).
//
// An offer from this node's own share of the free addresses needs no log entry, only a local hold. If that
// share is empty, any free address is offered in the same way, provided that there are plenty; otherwise the
// offer goes through the log. A client that asks again is offered the same address (V4-107). A server
// identifier in the message is ignored (V4-114).
func (c *chooser) discover() Decision {
	if _, ok := c.query.ServerID(); ok {
		c.Irregular = outcome.ServerInDiscover
	}
	if o := c.meet(netip.Addr{}); o != 0 {
		return noAnswer(o)
	}
	minSecs := c.minSecs()
	if lease.Seconds(c.query.secs()) < minSecs {
		return noAnswer(outcome.TooEarly)
	}
	if c.self.NoQuorumCopy != nil {
		return c.withoutQuorum(OfferMsg, minSecs)
	} else if !c.self.InTouch {
		return c.offerBooked(minSecs)
	}
	if c.waits() {
		return Decision{}
	}
	asked, _ := c.query.addr(opt4.RequestedAddress)
	wish, taken := asked, c.self.Offers.Held()
	if held, ok := c.self.Offers.Of(c.Holder, c.Path.Link); ok {
		wish, taken = held.Addr, taken.Without(held.Addr)
	}
	client := c.client()
	chosen := c.choose(&client, wish, taken)
	a := chosen.addr
	if instead, settings := c.without(a); instead != 0 { // V4-105
		return Decision{Reply: OfferMsg, Answer: Answer{Instead: instead, settings: settings}}
	}
	switch {
	case chosen.refusal == storage.OverLimit:
		return noAnswer(outcome.OverLimit)
	case chosen.refusal != storage.Granted && len(c.PassedOver) > 0:
		return noAnswer(outcome.AddressesInUse)
	case chosen.refusal != storage.Granted:
		// No share has a free address, so skip the log: a flood would fill it with refusals.
		return noAnswer(c.Lack(outcome.Exhausted, outcome.NoOpenPool)) // V4-105
	}
	d := Decision{Reply: OfferMsg, Probe: chosen.probe, Answer: Answer{use: c.use(a)}}
	// The log knows no holds. Without one, concurrent exchanges would propose the same address, and the log
	// would give all but the first an address that may be on offer to another client.
	d.Answer.Hold, d.Answer.Result.Lease.Addr = true, a
	if chosen.ours {
		d.Answer.Firm, d.Answer.Result.AckedTime = c.firm(a)
		d.Answer.afterBOOTP = d.Answer.Firm && c.followsBOOTP(a)
	} else {
		d.Proposal.Command = storage.Offer{Client: client, Link: c.Path.Link, Wish: a, Asked: asked}
		d.Proposal.Stranger = !c.holds(a)
	}
	if c.commitsRapidly(a) {
		d.Reply, d.Drop = ACK, true
		d.Proposal = Proposal{Rapid: true, offer: d.Proposal.Command, Stranger: !c.holds(a), Command: storage.Bind{
			Client: client, Link: c.Path.Link, Addr: a, Mode: storage.Rapid, AskedLease: c.query.asked(),
			VendorClass: c.vendorClass(),
		}}
	}
	return d
}

// offerBooked decides about a DISCOVER while this node is out of touch with the leader. Only a client with a
// firm booking gets an offer, and only when it repeats its message, because a majority elsewhere would have
// answered the first. The offer is the rest of that booking (HA-012).
func (c *chooser) offerBooked(minSecs lease.Seconds) Decision {
	client := c.client()
	answer := c.restOfBooking(&client, netip.Addr{})
	if !answer.Booked || c.premature(minSecs) {
		return noAnswer(outcome.OutOfTouch)
	}
	if c.waits() {
		return Decision{}
	}
	if instead, settings := c.without(answer.Result.Lease.Addr); instead != 0 { // V4-105
		return Decision{Reply: OfferMsg, Answer: Answer{Instead: instead, settings: settings}}
	}
	return Decision{Reply: OfferMsg, Answer: answer}
}

// plenty reports whether the pool of a has at least plentyFree free addresses.
func (c *chooser) plenty(a netip.Addr) bool {
	sub, ok := c.Config.SubnetOf(a)
	if !ok {
		return false
	}
	pool, ok := sub.PoolOf(a)
	if !ok {
		return false
	}
	use := c.view.PoolUsage(pool)
	return use.Size >= use.Held+plentyFree
}

// minSecs returns how long the client must have been trying before it is answered (V4-115). No node is
// expected to have answered it earlier.
func (c *chooser) minSecs() lease.Seconds {
	if !c.Config.Patient {
		return 0
	}
	return c.settingsFor(netip.Addr{}).MinSecs
}

// commitsRapidly reports whether a is bound at once instead of being offered: the client asks for rapid
// commit, and the configuration allows it (RFC 4039, V4-111). Only the node whose turn it is gets here. a is
// only a preference: if another node has bound an address to the client meanwhile, the log returns that
// address.
func (c *chooser) commitsRapidly(a netip.Addr) bool {
	_, asks := c.query.Options.Get(opt4.RapidCommit)
	return asks && c.settingsFor(a).RapidCommit
}

// firm reports whether a, which is suitable for the client, is reserved or booked for it. It also returns the
// remaining time of the client's lease of a.
func (c *chooser) firm(a netip.Addr) (bool, lease.Seconds) {
	s, ok := c.Config.SubnetOf(a)
	if !ok {
		return false, 0
	}
	_, reserved := s.ReservationAt(a)
	l, _ := c.leaseAt(a)
	booked := isBooked(&l, s, c.view.Clock())
	if booked && l.Status == lease.Bound {
		_, known := c.reservation(c.place.link)
		if !known && !l.BOOTP && !c.owns(&l) {
			return true, 0 // The client takes the lease over, so the lease starts anew.
		}
		return true, l.Remaining(c.view.Clock())
	}
	return booked || reserved, 0
}

// isBooked reports whether l, a lease in s, keeps its address from other clients at now.
func isBooked(l *lease.Lease, s *config.CompiledSubnet, now lease.Instant) bool {
	return l.FreeFrom() > now && !(s.EarlyReuse && l.GivenBack())
}

// IsBookedForOther reports whether the log keeps a for another client than k.
func IsBookedForOther(v storage.View, a netip.Addr, k lease.Key) bool {
	s, ok := v.Config().SubnetOf(a)
	l, _ := v.Lease(a)
	return ok && l.Client != k && isBooked(&l, s, v.Clock())
}

// followsBOOTP reports whether keep-expiry gives at most the usual lease time for a, because its lease began
// with BOOTP.
func (c *chooser) followsBOOTP(a netip.Addr) bool {
	l, _ := c.leaseAt(a)
	return l.BOOTP && c.view.Level() >= feature.Ceilings
}

// use returns the utilization of the pool of a if utilization can shorten lease times, otherwise 0.
func (c *chooser) use(a netip.Addr) config.Permille {
	if !c.Config.Pressure {
		return 0
	}
	if s, ok := c.Config.SubnetOf(a); ok {
		if pool, ok := s.PoolOf(a); ok {
			return c.view.Use(pool)
		}
	}
	return 0
}
