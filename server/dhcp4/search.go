package dhcp4

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/pinned"
)

// This file searches for the address to offer, and passes over the addresses that are in use.

const (
	// passedOverMax is the maximum number of addresses that one search passes over.
	passedOverMax = 256
	// rowMax is the number of addresses in use after which "allocation: lowest" begins to leave gaps.
	rowMax = 7
	// unusedMax is the number of addresses in use after which a search stops preferring those that were never
	// leased. In a pool that has served for a while, all of those were set by hand.
	unusedMax = 4
)

// PassedOver is an address that suits a client, but that somebody else uses.
type PassedOver struct {
	Addr netip.Addr
	User User
	// Card is the card that has answered, in raw octets. It is empty behind a router.
	Card string
}

// User is the kind of the user of an address.
type User uint8

// The users.
const (
	OtherDevice User = iota + 1
	RelayAgent
	Original // the device whose identifier the client sends
)

// Describe says who uses the address.
func (p PassedOver) Describe() string {
	who := "a device or firewall behind the router"
	if p.Card != "" {
		who = "the device " + config.FormatHardware([]byte(p.Card))
	}
	switch p.User {
	case RelayAgent:
		return "the relay agent has " + p.Addr.String()
	case Original:
		return who + " answers for " + p.Addr.String() + ", which the same identifier has leased on another " +
			"network card, so the client is a clone"
	case OtherDevice:
	}
	return who + " answers for " + p.Addr.String()
}

func (c *chooser) passOver(p PassedOver) {
	if !slices.Contains(c.PassedOver, p) {
		c.PassedOver = append(c.PassedOver, p)
	}
}

// choice is the result of a search for an address to offer.
type choice struct {
	addr    netip.Addr
	refusal storage.Refusal
	probe   Probe // its Addr is valid if addr must be probed first
	ours    bool  // addr can be offered without the log
}

// choose returns the address to offer. If the client's identifier has a lease on another card, and another
// device answers for that lease, choose sets client.Clone and returns another address
// (design/clients.md#clones).
func (c *chooser) choose(client *storage.Client, wish netip.Addr, taken *lease.Space) choice {
	first := c.inAnyShare(client, wish, taken)
	if first.refusal != storage.Granted || !c.mayBeClone(client, first.addr) {
		return first
	}
	ping := briefPing(first.addr)
	ping.Card = client.CHAddr
	found, card := c.self.Probes.Of(first.addr)
	if found != InUse {
		first.probe = ping
		return first
	}
	if ping.isOwn(card) {
		return first
	}
	clone := *client
	clone.Clone = true
	other := c.inAnyShare(&clone, wish, taken)
	if other.refusal != storage.Granted { // The client may be the one machine, with a new card.
		return first
	}
	*client = clone
	c.PassedOver = slices.Insert(c.PassedOver, 0, PassedOver{Addr: first.addr, User: Original, Card: card})
	return other
}

// mayBeClone reports whether a, which is suitable for the client, is a pool address that its identifier has
// on another card, and may be pinged.
func (c *chooser) mayBeClone(client *storage.Client, a netip.Addr) bool {
	l, _ := c.leaseAt(a)
	if l.Client != client.Key || l.Status != lease.Bound || !pinned.CardsDiffer(l.CHAddr, client.CHAddr) {
		return false
	}
	if c.self.Probes == nil || c.view.Level() < feature.Cards || !c.current(a) || c.asks(a) || c.isReserved(a) {
		return false
	}
	p := c.settingsFor(a).Probe
	return p.ICMP || !p.Written
}

// inAnyShare searches this node's share of the free addresses first, and then the shares of all nodes.
func (c *chooser) inAnyShare(client *storage.Client, wish netip.Addr, taken *lease.Space) choice {
	own := c.view.BucketsOf(c.self.Node)
	if mine := c.suitable(client, wish, &own, taken); mine.refusal == storage.Granted {
		mine.ours = true
		return mine
	}
	other := c.suitable(client, wish, nil, taken)
	other.ours = other.refusal == storage.Granted && !c.probes() && c.plenty(other.addr)
	return other
}

// suitable returns the address for the client in the buckets own, or in all buckets if own is nil. It passes
// over the addresses that are in use. If the log holds such an address for the client, it sets
// client.OfferInUse.
func (c *chooser) suitable(client *storage.Client, wish netip.Addr, own *lease.BucketSet, taken *lease.Space,
) choice {
	next := wish
	row := 0 // the number of free addresses that were in use
	for range passedOverMax {
		a, refusal := c.view.Suitable(*client, c.Path.Link, next, own, taken)
		c.trace.searched(wish, next)
		if refusal != storage.Granted {
			return choice{refusal: refusal}
		}
		probe, found, passed := c.examine(client, a)
		firm := taken.Has(a) // Only a reserved or booked address is suitable although it is taken.
		if found == InUse && !client.OfferInUse && c.mayLeaveOffer(a) {
			client.OfferInUse = true
			firm = false
		}
		switch {
		case found == Unprobed && probe.Brief:
			return choice{addr: a, probe: probe}
		case found == Unprobed:
			return c.spareOr(choice{addr: a, probe: probe}, client, wish, own, taken)
		case found == Silent || firm:
			return choice{addr: a}
		}
		c.passOver(passed)
		taken = taken.With(a)
		if a == wish || passed.User == RelayAgent || c.holds(a) || c.isReserved(a) {
			continue // The wish may still be open.
		}
		if far, ok := c.beyond(a, row, own, taken); ok {
			next = far
		}
		row++
	}
	return choice{refusal: storage.Exhausted}
}

// beyond returns the free address at which the search goes on, after a and row earlier addresses were in use.
// Such addresses come in rows, so the steps grow. They differ for each client and attempt, because the silent
// addresses on a common path would soon be leased.
func (c *chooser) beyond(a netip.Addr, row int, own *lease.BucketSet, taken *lease.Space) (netip.Addr, bool) {
	pool, ok := c.Config.PoolOf(a)
	steps := row
	if ok && pool.Subnet.Allocation == config.AllocationLowest {
		steps -= rowMax
	}
	if !ok || steps < 0 {
		return netip.Addr{}, false
	}
	if own == nil {
		own = new(lease.AllBuckets()) // They lack the addresses that are offered last.
	}
	step := uint32((steps + 2) * (steps + 2) * (steps + 2))
	attempt := uint32(c.Key.Bucket())<<16 | uint32(c.query.secs())
	step += bits.RotateLeft32(attempt*goldenSection, 16) % step
	first := number(pool.Range.First)
	size := number(pool.Range.Last) - first + 1
	from := address(first + (number(a)-first+step)%size)
	if row < unusedMax {
		return c.view.FreeIn(pool, from, own, taken)
	}
	return c.view.NextFreeIn(pool, from, own, taken)
}

// goldenSection is 2³² divided by the golden ratio. Its multiples spread evenly.
const goldenSection uint32 = 0x9e3779b9

func number(a netip.Addr) uint32 { return binary.BigEndian.Uint32(a.AsSlice()) }

func address(n uint32) netip.Addr {
	return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, n)))
}

// mayLeaveOffer reports whether the log has only offered a, and can offer another address instead.
func (c *chooser) mayLeaveOffer(a netip.Addr) bool {
	l, _ := c.leaseAt(a)
	return l.Status == lease.Offered && c.view.Level() >= feature.HeldMoves
}

// spareOr returns an address that was probed in advance, from the same pool as that of first, so that the
// client need not wait for a probe. It returns first if there is none, or if first is not an arbitrary free
// address: it is promised to the client, was the client's before, or was requested.
func (c *chooser) spareOr(first choice, client *storage.Client, wish netip.Addr, own *lease.BucketSet,
	taken *lease.Space,
) choice {
	a := first.addr
	pool, ok := c.Config.PoolOf(a)
	if a == wish || !ok {
		return first
	}
	for _, spare := range c.self.Probes.Spare(pool) {
		if taken.Has(spare) || own != nil && !own.Has(lease.AddrBucket(spare)) || spare == c.query.GIAddr {
			continue
		}
		if found, _ := c.self.Probes.Of(spare); found != Silent {
			continue // The probe result has expired.
		}
		// The client's own address takes precedence over a wish, and thus over every spare.
		b, _ := c.view.Suitable(*client, c.Path.Link, spare, own, taken)
		l, known := c.leaseAt(a)
		switch {
		case b == spare:
			return choice{addr: spare}
		case b == a && known && l.Client == client.Key:
			return first
		}
	}
	return first
}
