package whole

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"port67/internal/test/promise"
)

// bootsAndMustLeave is the one reason for a denial that is right only if the client gets another address.
const bootsAndMustLeave = "it boots with an address that it must leave"

// onItsWay is the time for which a reply may have been on its way.
const onItsWay = 2 * replyWait

// reasonToDeny returns why the cluster may deny the running lease of a, or "" (proof.md#accepted-denials).
func (o *office) reasonToDeny(c *client, a netip.Prefix) string {
	if !a.IsSingleIP() {
		return ""
	}
	if c.replugged.Load() && !c.six {
		return "it has left its reserved port"
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	own := lastOctet(a.Addr())
	plans := maps.Clone(o.former)
	plans[o.done], plans[o.pending] = o.w.now(), o.w.now()
	var mustLeave, hasEnded bool
	for p, until := range plans {
		resident := slices.IndexFunc(p.residents[:], func(r *client) bool { return slices.Equal(r.card, c.card) })
		reserved := 0
		if resident >= 0 {
			reserved = p.reserved[resident]
		}
		recent := o.w.now()-until <= onItsWay
		switch {
		case recent && reserved != 0 && reserved != own:
			return "another address is reserved"
		case recent && c.boots && !p.allows(resident, a.Addr()):
			mustLeave = true
		case o.alone && !c.six && reserved == own && o.pending.reserved[resident] != own:
			hasEnded = true
		}
	}
	switch {
	case hasEnded:
		return "the reservation under without-quorum has ended"
	case mustLeave:
		return bootsAndMustLeave
	}
	return ""
}

// startAgain requires an address for a client that was denied its running lease at a boot.
func (c *client) startAgain() {
	since := c.w.now() - onItsWay
	c.sentAway = false
	c.only = netip.Addr{}
	c.missesReply = false
	if c.getsACK((*client).start) {
		c.w.count("served after a denial at a boot")
		return
	}
	if excuse := c.w.office.excuse(c, since); excuse != "" {
		c.w.count("unserved after a denial at a boot: " + excuse)
		return
	}
	c.w.tell(func(j *promise.Judge) { j.Stranded(c.w.now(), c.card.String()) })
}

// excuse returns what may have taken the free address away from c since a moment, or "".
func (o *office) excuse(c *client, since time.Duration) string {
	if time.Duration(o.w.disturbed.Load()) >= since {
		return "a fault"
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.pending != o.done {
		return "a change"
	}
	for p, until := range o.former {
		if until >= since && !p.hasTheAddressesOf(&o.done) {
			return "a change"
		}
	}
	for other, at := range o.arrivals {
		if at >= since && other != c && other.six == c.six {
			return "another client was quicker"
		}
	}
	for _, offer := range o.offers {
		if offer.heldUntil >= since && offer.client != c && offer.client.six == c.six {
			return "a free address is on offer to another client"
		}
	}
	return ""
}

func (p *plan) hasTheAddressesOf(other *plan) bool {
	return p.first == other.first && p.last == other.last && p.reserved == other.reserved
}

// noteArrival records that a reply offers or grants a to the client.
func (c *client) noteArrival(a netip.Prefix) {
	if c.link != officeLink || !a.IsSingleIP() || c.leases[a] > c.w.now() {
		return
	}
	o := c.w.office
	o.mu.Lock()
	defer o.mu.Unlock()
	o.arrivals[c] = c.w.now()
}

// offerHeldFor is the time for which the nodes keep an offered address from other clients.
const offerHeldFor = 2 * time.Minute

// offer is the last offer of an address. The log counts the address as free until the client takes it.
type offer struct {
	client    *client
	heldUntil time.Duration // 0 if the client has taken the address
}

// noteOffer records that a node offers a to the client, or grants it.
func (c *client) noteOffer(a netip.Prefix, granted bool) {
	if c.link != officeLink || !a.IsSingleIP() {
		return
	}
	o := c.w.office
	o.mu.Lock()
	defer o.mu.Unlock()
	taken := offer{client: c}
	if granted || o.offers[a] == taken {
		o.offers[a] = taken
		return
	}
	o.offers[a] = offer{client: c, heldUntil: c.w.now() + offerHeldFor}
}
