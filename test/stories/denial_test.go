package stories

import (
	"maps"
	"net/netip"
	"strings"
	"testing"
	"time"

	"port67/test/oracle"
)

// bootsAndMustLeave is the one reason for a denial that is right only if the client gets another address.
const bootsAndMustLeave = "it boots with an address that it must leave"

// onItsWay is the time for which a reply may have been on its way.
const onItsWay = 2 * replyWait

// reasonToDeny returns why the cluster may deny the running lease of a, or ""
// (design/testing.md#accepted-denials).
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
		resident := p.numberOf(c)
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
	c.w.tell(func(j *oracle.Judge) { j.Stranded(c.w.now(), c.card.String()) })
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
	for offered, h := range o.holds {
		a := offered.address
		free := o.leasedUntil[a] <= since && o.done.allows(o.done.numberOf(c), a.Addr())
		if free && h.until >= since && h.client != c && h.client.six == c.six {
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

// offerHeldFor is the time for which a node keeps an offered address from other clients.
const offerHeldFor = 2 * time.Minute

// offer is an address that one node has offered. The log knows nothing of the node's hold.
type offer struct {
	by      *machine
	address netip.Prefix
}

// hold says for whom a node keeps an offered address.
type hold struct {
	client *client
	until  time.Duration
}

// noteOffer records that a node offers a to the client.
func (c *client) noteOffer(by *machine, a netip.Prefix) {
	if c.link != officeLink || !a.IsSingleIP() {
		return
	}
	o := c.w.office
	o.mu.Lock()
	defer o.mu.Unlock()
	o.holds[offer{by, a}] = hold{c, c.w.now() + offerHeldFor}
}

// noteGrant records that a node grants a to the client. That ends only the hold of this node: if another node
// has offered the address too, its hold can outlast a short lease.
func (c *client) noteGrant(by *machine, a netip.Prefix, span time.Duration) {
	if c.link != officeLink || !a.IsSingleIP() {
		return
	}
	o := c.w.office
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.holds, offer{by, a})
	o.leasedUntil[a] = c.w.now() + span
}

func TestExcuse_AnAddressOnOffer(t *testing.T) {
	const lease = 36 * time.Second
	inPool := netip.PrefixFrom(officeAddr(false, firstHost), 32)
	for _, test := range []struct {
		name    string
		address netip.Prefix
		replies string        // to another client, in this order
		later   time.Duration // the time from these replies to the denial
		excused bool
	}{
		{"an open offer", inPool, "n1:OFFER", time.Minute, true},
		{"an expired offer", inPool, "n1:OFFER", offerHeldFor + time.Second, false},
		{"an offer outside the pool", netip.PrefixFrom(officeAddr(false, 200), 32), "n1:OFFER", time.Minute, false},
		{"an offer in the other family", netip.PrefixFrom(officeAddr(true, firstHost), 128), "n1:OFFER", 0, false},
		{"the only offer was accepted", inPool, "n2:OFFER n2:ACK", time.Minute, false},
		{"a second offer before the ACK", inPool, "n2:OFFER n1:OFFER n2:ACK", time.Minute, true},
		{"a second offer after the ACK", inPool, "n2:OFFER n2:ACK n1:OFFER", time.Minute, true},
		{"a second offer, but the lease runs", inPool, "n2:OFFER n1:OFFER n2:ACK", lease / 2, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := &world{began: time.Now().Add(-time.Second)}
			w.machines = []*machine{newMachine(w, "n1", 1), newMachine(w, "n2", 2)}
			w.office = w.newOffice(lease, nil)
			other := w.newClient(officeLink)
			other.six = test.address.Addr().Is6()
			for reply := range strings.FieldsSeq(test.replies) {
				if name, kind, _ := strings.Cut(reply, ":"); kind == "ACK" {
					other.noteGrant(w.machine(name), test.address, lease)
				} else {
					other.noteOffer(w.machine(name), test.address)
				}
			}
			excuse := w.office.excuse(w.newClient(officeLink), w.now()+test.later)
			if (excuse != "") != test.excused {
				t.Errorf("got the excuse %q, want one: %t", excuse, test.excused)
			}
		})
	}
}
