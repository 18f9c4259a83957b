package dhcp4

import (
	"net/netip"

	"port67/internal/feature"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Probe is an address that may be in use, and the methods for probing it.
type Probe struct {
	Addr      netip.Addr
	ICMP, ARP bool
	Millis    uint32 // how long to wait for an answer
	// Must is true if the address may not be offered without a probe, even under load, because the cluster
	// has lost track of its holder (storage.View.Doubt).
	Must bool
}

// Probes gives Decide access to this node's probe results. Its methods may be called under the state's read
// lock.
type Probes interface {
	// Of returns the probe result for a. silent means that no device answered. inUse means that one did;
	// hardware is its address in raw octets, or empty behind a router. Both are false if a was not probed
	// recently.
	Of(a netip.Addr) (silent, inUse bool, hardware string)
	// Spare returns addresses of pool p for which no device answered, in the order in which to offer them.
	// The caller must not modify the slice.
	Spare(p *config.CompiledPool) []netip.Addr
}

// plentyFree is the number of free addresses in a pool from which a node may offer any of them without the
// log. Nodes report their offers to each other within 25 ms, and the start of the search depends on the
// client. So two nodes rarely choose the same address, which would cost one client a NAK. If addresses are
// probed, nodes still use the log, because another node may be about to find the address in use.
const plentyFree = 1024

// passedOverMax is the maximum number of consecutive addresses that are skipped because they are in use.
const passedOverMax = 64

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
	asked, _ := c.query.addr(optRequestedAddress)
	wish, taken := asked, c.self.Offers.Held()
	if held, ok := c.self.Offers.Of(c.Holder, c.Path.Link); ok {
		wish, taken = held.Addr, taken.Without(held.Addr)
	}
	client, own := c.client(), c.view.BucketsOf(c.self.Node)
	a, probe, refusal := c.suitable(client, wish, &own, taken)
	ours := refusal == storage.Granted
	if !ours {
		a, probe, refusal = c.suitable(client, wish, nil, taken)
		ours = refusal == storage.Granted && !c.probes() && c.plenty(a)
	}
	if instead, settings := c.without(a); instead != 0 { // V4-105
		return Decision{Reply: OfferMsg, Answer: Answer{Instead: instead, settings: settings}}
	}
	switch {
	case refusal == storage.OverLimit:
		return noAnswer(outcome.OverLimit)
	case refusal != storage.Granted:
		// No share has a free address, so skip the log: a flood would fill it with refusals.
		return noAnswer(c.Lack(outcome.Exhausted, outcome.NoOpenPool)) // V4-105
	}
	d := Decision{Reply: OfferMsg, Probe: probe, Answer: Answer{use: c.use(a)}}
	// The log knows no holds. Without one, concurrent exchanges would propose the same address, and the log
	// would give all but the first an address that may be on offer to another client.
	d.Answer.Hold, d.Answer.Result.Lease.Addr = true, a
	if ours {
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
	_, asks := c.query.Options.Get(optRapidCommit)
	return asks && c.settingsFor(a).RapidCommit
}

// probed reports whether at least some addresses are probed before they are offered. probes reports whether,
// in addition, this node is able to probe.
func (c *chooser) probed() bool { return c.Config.Probes() || c.view.Doubt() != 0 }
func (c *chooser) probes() bool { return c.self.Probes != nil && c.probed() }

// suitable returns the address to offer to the client. If addresses are probed, it skips those known to be in
// use, and also returns a Probe if the address must be probed first.
func (c *chooser) suitable(client storage.Client, wish netip.Addr, own *lease.BucketSet,
	taken *lease.Space,
) (netip.Addr, Probe, storage.Refusal) {
	a, refusal := c.view.Suitable(client, c.Path.Link, wish, own, taken)
	if !c.probes() {
		return a, Probe{}, refusal
	}
	doubt := c.view.Doubt() != 0
	for range passedOverMax {
		if refusal != storage.Granted {
			return a, Probe{}, refusal
		}
		p := c.settingsFor(a).Probe.InDoubt(doubt)
		if !p.Wanted() || c.current(a) { // V4-109
			return a, Probe{}, refusal
		}
		silent, inUse, hardware := c.self.Probes.Of(a)
		if inUse && !c.itself(a, &client, hardware) && !taken.Has(a) {
			taken = taken.With(a)
			a, refusal = c.view.Suitable(client, c.Path.Link, wish, own, taken)
			continue
		}
		if silent || inUse {
			return a, Probe{}, refusal
		}
		if spare, ok := c.spare(client, a, wish, own, taken); ok {
			return spare, Probe{}, refusal
		}
		return a, Probe{Addr: a, ICMP: p.ICMP, ARP: p.ARP, Millis: p.TimeoutMillis, Must: doubt}, refusal
	}
	return netip.Addr{}, Probe{}, storage.Exhausted
}

// spare returns an address that was probed in advance, from the same pool as a, so that the client need not
// wait for a probe. It returns false if there is none, or if a is not an arbitrary free address: a is
// promised to the client, was the client's before, or was requested.
func (c *chooser) spare(client storage.Client, a, wish netip.Addr, own *lease.BucketSet, taken *lease.Space,
) (netip.Addr, bool) {
	if a == wish {
		return a, false
	}
	sub, _ := c.Config.SubnetOf(a)
	pool, ok := sub.PoolOf(a)
	if !ok {
		return a, false
	}
	for _, spare := range c.self.Probes.Spare(pool) {
		if taken.Has(spare) || own != nil && !own.Has(lease.AddrBucket(spare)) {
			continue
		}
		if silent, _, _ := c.self.Probes.Of(spare); !silent {
			continue // The probe result has expired.
		}
		// The client's own address takes precedence over a wish, and thus over every spare.
		switch b, _ := c.view.Suitable(client, c.Path.Link, spare, own, taken); b {
		case spare:
			return spare, true
		case a:
			if l, known := c.view.Lease(a); known && l.Client == client.Key {
				return a, false
			}
		}
	}
	return a, false
}

// current reports whether the client has a now. Such an address is not probed, because the client itself may
// answer (V4-109). An uncertain lease from a backup does not count, because another client may have got the
// address since.
func (c *chooser) current(a netip.Addr) bool {
	l, ok := c.view.Lease(a)
	if !ok || l.Status == lease.Offered || l.FreeFrom() <= c.view.Clock() || l.Restored == lease.Uncertain {
		return false
	}
	firm, _ := c.firm(a)
	return firm
}

// itself reports whether the device that answers for a is the client, which still uses the address after its
// lease has ended (W-013, W-014). Behind a router the hardware address is unknown, so the device is assumed
// to be the client if the client held a last.
func (c *chooser) itself(a netip.Addr, client *storage.Client, hardware string) bool {
	if hardware != "" {
		return hardware == client.CHAddr
	}
	l, ok := c.view.Lease(a)
	return ok && l.Client == client.Key
}

// Conflicts reports whether a device other than the last holder of a answers for it. A last holder that uses
// a beyond its lease gets it back on request (W-014), and until then a is not offered to others. Behind a
// router the hardware address is unknown, so the device is assumed to be the last holder, if there was one.
func Conflicts(view storage.View, a netip.Addr, hardware string) bool {
	l, ok := view.Lease(a)
	return !ok || l.Status == lease.Declined || hardware != "" && l.CHAddr != hardware
}

// firm reports whether a, which is suitable for the client, is reserved or booked for it. It also returns the
// remaining time of the client's lease of a.
func (c *chooser) firm(a netip.Addr) (bool, lease.Seconds) {
	s, ok := c.Config.SubnetOf(a)
	if !ok {
		return false, 0
	}
	_, reserved := s.ReservationAt(a)
	l, ok := c.view.Lease(a)
	booked := ok && l.FreeFrom() > c.view.Clock() && !(s.EarlyReuse && l.GivenBack())
	if booked && l.Status == lease.Bound {
		_, known := c.reservation(c.place.link)
		if !known && !l.BOOTP && !c.owns(&l) {
			return true, 0 // The client takes the lease over, so the lease starts anew.
		}
		return true, l.Remaining(c.view.Clock())
	}
	return booked || reserved, 0
}

// followsBOOTP reports whether keep-expiry gives at most the usual lease time for a, because its lease began
// with BOOTP.
func (c *chooser) followsBOOTP(a netip.Addr) bool {
	l, _ := c.view.Lease(a)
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
