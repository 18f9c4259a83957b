package dhcp4

import (
	"net/netip"

	"port67/server/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Probe is an address that somebody may use, and how to ask.
type Probe struct {
	Addr      netip.Addr
	ICMP, ARP bool
	Millis    uint32 // for how long an answer is waited for
	// Must says that the address is not offered before it was asked for, however many wait: the cluster lost
	// track of who has it (storage.View.Doubt).
	Must bool
}

// Probes is what this node has found out by probing, lent to Decide. Its methods may be called while the
// state is lent.
type Probes interface {
	// Of returns what is known of a. silent says that nobody answered; inUse that somebody did, whose hardware
	// address is in raw octets and empty if a router stands between. Neither is set if a was not probed lately.
	Of(a netip.Addr) (silent, inUse bool, hardware string)
	// Spare returns addresses of pool p for which nobody answered, the first to be offered first. The caller
	// does not change them.
	Spare(p *config.CompiledPool) []netip.Addr
}

// plentyFree is how many addresses of a pool are free if nodes offer any of them without asking the log. They
// tell each other what they offer within 25 ms, and where they begin to look depends on the client. So with
// so many it is rare that two of them choose the same address, of which one client would hear a NAK. Where
// addresses are probed they ask nevertheless: another node may be finding out that it is in use.
const plentyFree = 1024

// passedOverMax is how many addresses in a row that are in use are passed over.
const passedOverMax = 64

// discover looks for an address to offer (RFC 2131 §4.3.1, V4-100 … V4-107).
//
// An offer from this node's own part of the free addresses costs nothing: it is held here. Where that part is
// empty any free address is offered in the same way if there are plenty, or else the log is asked for one. A
// client that asks again is offered the same (V4-107). A server identifier in the message is ignored
// (V4-114).
func (c *chooser) discover() Decision {
	if _, ok := c.query.Options.Get(optServerID); ok {
		c.Irregular = outcome.ServerInDiscover
	}
	if o := c.meet(netip.Addr{}); o != 0 {
		return noAnswer(o)
	}
	minSecs := c.minSecs()
	if lease.Seconds(c.query.secs()) < minSecs {
		return noAnswer(outcome.TooEarly)
	}
	if !c.self.InTouch {
		return c.offerBooked(minSecs)
	}
	if ahead := c.ahead(minSecs); len(ahead) > 0 {
		return Decision{Ahead: ahead}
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
		// What is free in nobody's part is not asked for: a flood would fill the log with refusals.
		return noAnswer(outcome.Exhausted) // V4-105
	}
	d := Decision{Reply: OfferMsg, Probe: probe, Answer: Answer{use: c.use(a)}}
	if ours {
		d.Answer.Hold, d.Answer.Result.Lease.Addr = true, a
		d.Answer.Firm, d.Answer.Result.Told = c.firm(a)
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
// booking gets an offer: the rest of that booking (HA-012).
func (c *chooser) offerBooked(minSecs lease.Seconds) Decision {
	client := c.client()
	answer := c.restOfBooking(&client, netip.Addr{})
	if !answer.Booked {
		return noAnswer(outcome.OutOfTouch)
	}
	if ahead := c.ahead(minSecs); len(ahead) > 0 {
		return Decision{Ahead: ahead}
	}
	if instead, settings := c.without(answer.Result.Lease.Addr); instead != 0 { // V4-105
		return Decision{Reply: OfferMsg, Answer: Answer{Instead: instead, settings: settings}}
	}
	return Decision{Reply: OfferMsg, Answer: answer}
}

// plenty says whether the pool of a has plentyFree.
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

// minSecs returns for how long the client has to have been trying (V4-115). Nobody is expected to have
// answered it before that.
func (c *chooser) minSecs() lease.Seconds {
	if !c.Config.Patient {
		return 0
	}
	return c.settingsFor(netip.Addr{}).MinSecs
}

// commitsRapidly says whether the address a, which the client would be offered, is bound to it at once: it
// asks for that, and it is so configured (RFC 4039, V4-111). Only the node whose turn it is comes here. What
// it found is no more than a wish: to the log, the client has the address that another node may have bound to
// it meanwhile.
func (c *chooser) commitsRapidly(a netip.Addr) bool {
	_, asks := c.query.Options.Get(optRapidCommit)
	return asks && c.settingsFor(a).RapidCommit
}

// probed says whether addresses are probed before they are offered, at least some. probes says that this node
// can do so.
func (c *chooser) probed() bool { return c.Config.Probes() || c.view.Doubt() != 0 }
func (c *chooser) probes() bool { return c.self.Probes != nil && c.probed() }

// suitable returns the address that the client should be offered. Where addresses are probed it is none that
// is known to be in use, and a Probe if it has to be probed first.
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

// spare returns an address of the same pool that may be offered instead of a, which is any free one, without
// a wait: it has been probed ahead. What is promised to the client, was its own or is wished for has none.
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
			continue // That was too long ago.
		}
		// Its own address comes before the wish; then no other spare is given, either.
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

// current says whether a is what the client has now: then it may well answer, and is not probed (V4-109). An
// uncertain lease from a backup does not count, because another client may have got the address since.
func (c *chooser) current(a netip.Addr) bool {
	l, ok := c.view.Lease(a)
	if !ok || l.Status == lease.Offered || l.FreeFrom() <= c.view.Clock() || l.Restored == lease.Uncertain {
		return false
	}
	firm, _ := c.firm(a)
	return firm
}

// itself says whether who answers for a is the client, which uses the address although its lease has ended
// (W-013, W-014). Behind a router nobody shows its hardware address: there it is believed to be the client if
// the address was its own.
func (c *chooser) itself(a netip.Addr, client *storage.Client, hardware string) bool {
	if hardware != "" {
		return hardware == client.CHAddr
	}
	l, ok := c.view.Lease(a)
	return ok && l.Client == client.Key
}

// Conflicts says whether somebody else than the last holder of address a answers for it. The last holder who
// uses it beyond its lease gets it back when it asks (W-014); until then others are not offered it. Behind a
// router nobody shows a hardware address: there it is believed to be the last holder if there was one.
func Conflicts(view storage.View, a netip.Addr, hardware string) bool {
	l, ok := view.Lease(a)
	return !ok || l.Status == lease.Declined || hardware != "" && l.CHAddr != hardware
}

// firm says whether a, which is suitable for the client, is so because it is reserved or booked for it, and
// what is left of the client's lease of it.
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
			return true, 0 // It is taken over: the lease begins anew.
		}
		return true, l.Remaining(c.view.Clock())
	}
	return booked || reserved, 0
}

// use returns how much of the pool of a is in use, if that makes lease times shorter; else 0.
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
