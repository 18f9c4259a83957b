package dhcp4

import (
	"net/netip"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/pinned"
)

// The results of probes are kept per node for one minute, so a node that takes over a client probes again.
// With a thousand pools, each has only a few probed addresses. If the node's proposed address was taken and
// Apply chooses another, that address is offered unprobed.
//
// After a recovery, the nodes use ARP even where the site has not asked for it, so they can meet a router
// with proxy ARP. If one card answers ARP but no ping for more than three addresses, its answers quarantine
// nothing, and these addresses are offered after the silent ones. Fewer such answers are believed, because a
// host with a firewall gives them too.
//
// After a restore, a node skips no probe because of its rate. If "timeout" is above 200ms, the next node may
// assume that the probing node is down, and make a second offer.

// Probe is an address that may be in use, and the methods for probing it.
type Probe struct {
	Addr      netip.Addr
	ICMP, ARP bool
	Millis    uint32 // how long to wait for an answer
	// Must is true if the address may not be given without a probe, even under load, because the cluster
	// has lost track of its holder (storage.View.Doubt).
	Must bool
	// Wary is true if the configuration does not ask for ARP, so that the link may have a router with proxy ARP.
	Wary bool
	// Brief is true for the ping of the default settings, whose answer only changes the order of offers.
	Brief bool
	// Instead is true if the address replaces the lease of a clone's identifier. It may be offered only after
	// it has proved silent.
	Instead bool
}

// Finding is what a node knows about the use of an address.
type Finding uint8

// The findings.
const (
	Unprobed Finding = iota // no recent result
	Silent                  // no device has answered
	Pinged                  // a device has answered a brief ping
	Doubtful                // a device has answered a probe, but it answers for too many addresses
	InUse                   // a device has answered a probe
)

// Probes gives Decide access to this node's probe results. Its methods may be called under the state's read
// lock.
type Probes interface {
	// Of returns the finding for a. hardware is the address of the device that answered, in raw octets. It is
	// empty behind a router.
	Of(a netip.Addr) (found Finding, hardware string)
	// Spare returns addresses of pool p that are Silent or Doubtful, in the order in which to offer them.
	// The caller must not modify the slice.
	Spare(p *config.CompiledPool) []netip.Addr
}

const (
	// briefMillis is the time for which a client waits for a brief ping.
	briefMillis = 20
	// AnswersMax is the number of addresses that may answer a brief ping before one of them is offered.
	AnswersMax = 8
	// passedOverMax is the maximum number of consecutive addresses that are skipped because they are in use.
	passedOverMax = 64
)

// NewProbe returns the probe of a with the settings p. doubt is as in config.EffectiveProbe.InDoubt.
func NewProbe(a netip.Addr, p config.EffectiveProbe, doubt bool) Probe {
	how := p.InDoubt(doubt)
	return Probe{
		Addr:   a,
		ICMP:   how.ICMP,
		ARP:    how.ARP,
		Millis: how.TimeoutMillis,
		Must:   doubt,
		Wary:   doubt && !p.ARP,
	}
}

func briefPing(a netip.Addr) Probe {
	return Probe{Addr: a, ICMP: true, Millis: briefMillis, Brief: true}
}

// choice is the result of a search for an address to offer.
type choice struct {
	addr    netip.Addr
	refusal storage.Refusal
	probe   Probe // its Addr is valid if addr must be probed first
	ours    bool  // addr can be offered without the log
	// answers is 0, unless a device has answered for addr, and no silent address was found. It is then the
	// number of addresses that have answered.
	answers int
}

// probed reports whether the configuration or a recovery demands probes for at least some addresses. probes
// reports whether, in addition, this node is able to probe.
func (c *chooser) probed() bool { return c.Config.Probes() || c.view.Doubt() != 0 }
func (c *chooser) probes() bool { return c.self.Probes != nil && c.probed() }

// choose returns the address to offer. If the client's identifier has a lease on another card, and that
// address answers a ping, choose sets client.Clone and returns another address (design/clients.md#clones).
func (c *chooser) choose(client *storage.Client, wish netip.Addr, taken *lease.Space) choice {
	first := c.inAnyShare(client, wish, taken)
	if first.refusal != storage.Granted || !c.mayBeClone(client, first.addr) {
		return first
	}
	found, hardware := c.self.Probes.Of(first.addr)
	if found != Pinged {
		first.probe = briefPing(first.addr)
		return first
	}
	if hardware == client.CHAddr || c.self.StopsProbing {
		return first
	}
	clone := *client
	clone.Clone = true
	other := c.inAnyShare(&clone, wish, taken)
	if other.refusal != storage.Granted || other.answers > 0 {
		return first
	}
	*client = clone
	if found, _ := c.self.Probes.Of(other.addr); found == Silent && !other.probe.Addr.IsValid() {
		other.probe = briefPing(other.addr) // The router may have begun to answer for all addresses since.
	}
	other.probe.Instead = other.probe.Addr.IsValid()
	return other
}

// mayBeClone reports whether a, which is suitable for the client, is a pool address that its identifier has
// on another card, and may be pinged.
func (c *chooser) mayBeClone(client *storage.Client, a netip.Addr) bool {
	l, _ := c.view.Lease(a)
	if l.Client != client.Key || l.Status != lease.Bound || !pinned.CardsDiffer(l.CHAddr, client.CHAddr) {
		return false
	}
	if c.self.Probes == nil || c.view.Level() < feature.Cards || !c.current(a) || c.asksOrReserved(a) {
		return false
	}
	p := c.settingsFor(a).Probe
	return p.ICMP || !p.Written
}

// inAnyShare searches this node's share of the free addresses first, and then the shares of all nodes.
func (c *chooser) inAnyShare(client *storage.Client, wish netip.Addr, taken *lease.Space) choice {
	own := c.view.BucketsOf(c.self.Node)
	mine := c.suitable(client, wish, &own, taken)
	mine.ours = mine.refusal == storage.Granted
	if mine.ours && (mine.answers == 0 || mine.answers >= AnswersMax) {
		return mine
	}
	other := c.suitable(client, wish, nil, taken)
	if mine.ours && (other.answers > 0 || other.refusal != storage.Granted) {
		return mine
	}
	other.ours = other.refusal == storage.Granted && !c.probes() && c.plenty(other.addr)
	return other
}

// suitable returns the address for the client in the buckets own, or in all buckets if own is nil. It skips
// the addresses that are in use. It skips an address that has answered a brief ping only if another is left.
// If it skips an address that the log holds for the client, it sets client.OfferInUse.
func (c *chooser) suitable(client *storage.Client, wish netip.Addr, own *lease.BucketSet, taken *lease.Space,
) choice {
	var answering choice // the first address that has answered a brief ping
	refusal := storage.Exhausted
	for range passedOverMax {
		a, r := c.view.Suitable(*client, c.Path.Link, wish, own, taken)
		if r != storage.Granted {
			refusal = r
			break
		}
		probe, found := c.examine(client, a)
		firm := taken.Has(a) // Only a reserved or booked address is suitable although it is taken.
		if (found == Pinged || found == InUse) && !client.OfferInUse && c.mayLeaveOffer(a) {
			client.OfferInUse = true
			firm = false
		}
		switch {
		case found == Silent, found == InUse && firm:
			return choice{addr: a}
		case found == Unprobed && probe.Brief:
			return choice{addr: a, probe: probe}
		case found == Unprobed:
			return c.spareOr(choice{addr: a, probe: probe}, client, wish, own, taken)
		case found == Doubtful:
			return c.spareOr(choice{addr: a, answers: AnswersMax}, client, wish, own, taken)
		case found == Pinged && answering.answers == 0:
			answering = choice{addr: a, answers: 1}
		case found == Pinged:
			answering.answers++
		}
		if answering.answers == AnswersMax {
			break
		}
		taken = taken.With(a)
	}
	if answering.answers > 0 {
		return answering
	}
	return choice{refusal: refusal}
}

// mayLeaveOffer reports whether the log has only offered a, and can offer another address instead.
func (c *chooser) mayLeaveOffer(a netip.Addr) bool {
	l, _ := c.view.Lease(a)
	return l.Status == lease.Offered && c.view.Level() >= feature.HeldMoves
}

// examine returns the probe that a needs before the client gets it, and what is known for that kind of probe.
// An address counts as Silent if it needs no probe, or if the client itself has answered.
func (c *chooser) examine(client *storage.Client, a netip.Addr) (Probe, Finding) {
	if c.self.Probes == nil {
		return Probe{}, Silent
	}
	p := c.settingsFor(a).Probe
	doubt := c.view.Doubt() != 0
	brief := !doubt && !p.Written
	switch {
	case brief && c.claims(client, a):
		return Probe{}, Silent
	case !brief && (!doubt && !p.Wanted() || c.current(a)): // V4-109
		return Probe{}, Silent
	}
	found, hardware := c.self.Probes.Of(a)
	switch {
	case found > Silent && c.itself(a, client, hardware):
		return Probe{}, Silent
	case brief:
		return briefPing(a), min(found, Pinged)
	case found == Pinged:
		found = Unprobed
	}
	return NewProbe(a, p, doubt), found
}

// claims reports whether the client gets a, which is suitable for it, without a brief ping: the client asks
// for a, has reserved it, or was its last holder.
func (c *chooser) claims(client *storage.Client, a netip.Addr) bool {
	if c.asksOrReserved(a) {
		return true
	}
	l, ok := c.view.Lease(a)
	if !ok || l.Status == lease.Offered {
		return false
	}
	firm, _ := c.firm(a)
	return firm || c.owns(&l) || client.CHAddr != "" && l.Has(client.HType, client.CHAddr)
}

// asksOrReserved reports whether the client asks for a, which is suitable for it, or whether a is reserved.
func (c *chooser) asksOrReserved(a netip.Addr) bool {
	asked, _ := c.query.addr(optRequestedAddress)
	return a == asked || c.isReserved(a)
}

func (c *chooser) isReserved(a netip.Addr) bool {
	sub, ok := c.Config.SubnetOf(a)
	if ok {
		_, ok = sub.ReservationAt(a)
	}
	return ok
}

// spareOr returns an address that was probed in advance, from the same pool as that of first, so that the
// client need not wait for a probe. It returns first if there is none, or if first is not an arbitrary free
// address: it is promised to the client, was the client's before, or was requested.
func (c *chooser) spareOr(first choice, client *storage.Client, wish netip.Addr, own *lease.BucketSet,
	taken *lease.Space,
) choice {
	a := first.addr
	if a == wish {
		return first
	}
	sub, _ := c.Config.SubnetOf(a)
	pool, ok := sub.PoolOf(a)
	if !ok {
		return first
	}
	for _, spare := range c.self.Probes.Spare(pool) {
		if taken.Has(spare) || own != nil && !own.Has(lease.AddrBucket(spare)) {
			continue
		}
		found, _ := c.self.Probes.Of(spare)
		if found != Silent && found != Doubtful {
			continue // The probe result has expired.
		}
		// The client's own address takes precedence over a wish, and thus over every spare.
		b, _ := c.view.Suitable(*client, c.Path.Link, spare, own, taken)
		l, known := c.view.Lease(a)
		switch {
		case b == spare && found == Doubtful:
			return choice{addr: spare, answers: AnswersMax}
		case b == spare:
			return choice{addr: spare}
		case b == a && known && l.Client == client.Key:
			return first
		}
	}
	return first
}

// examineBoot returns the probe for a former holder that boots with a, and whether another device uses a. The
// address may have gone to that device after the backup or the last replicated entry.
func (c *chooser) examineBoot(client *storage.Client, a netip.Addr) (probe Probe, inUse bool) {
	if c.mode != storage.InitReboot || c.view.Doubt() == 0 || !c.holds(a) || c.isReserved(a) {
		return Probe{}, false
	}
	probe, found := c.examine(client, a)
	if found == Unprobed {
		return probe, false
	}
	return Probe{}, found == InUse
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
// to be the client if the client held a last, unless a recovery may have lost a later holder.
func (c *chooser) itself(a netip.Addr, client *storage.Client, hardware string) bool {
	if hardware != "" {
		return hardware == client.CHAddr
	}
	l, ok := c.view.Lease(a)
	return ok && l.Client == client.Key && l.Status != lease.Offered && c.view.Doubt() == 0
}

// Conflicts reports whether a device other than the last holder of a answers for it. A last holder that uses
// a beyond its lease gets it back on request (W-014), and until then a is not offered to others. Behind a
// router the hardware address is unknown, so the device is assumed to be the last holder, if there was one.
func Conflicts(view storage.View, a netip.Addr, hardware string) bool {
	l, ok := view.Lease(a)
	return !ok || l.Status == lease.Declined || hardware != "" && l.CHAddr != hardware
}
