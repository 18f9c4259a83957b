package dhcp6

import (
	"net/netip"
	"slices"

	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/option/opt6"
)

// namedMost is the maximum number of named addresses that are handled per IA. Each needs a command, the IA
// needs one more to find another address, and a message has at most storage.BatchCommandsMax commands.
const namedMost = 3

// repeatsAfter is the earliest time at which a client repeats its SOLICIT, in hundredths of a second
// (RFC 9915 §7.6).
const repeatsAfter = 100

// answer returns a new Answer for an IA and the IA's hint: the first address or prefix that it names, and the
// prefix length that a router would like.
func (c *chooser) answer(ia *IA) (a Answer, wish netip.Addr, bits uint8) {
	a = Answer{Key: c.query.key(ia), ia: ia}
	for _, l := range ia.Leases {
		if ia.Kind == IAPD && bits == 0 && int(l.Bits) < netip.IPv6Unspecified().BitLen() {
			bits = l.Bits // V6-100
		}
		if !l.Addr.IsUnspecified() && (ia.Kind == IANA || lease.ValidPrefix(l.Addr, l.Bits)) {
			return a, l.Addr, l.Bits
		}
	}
	if ia.Kind == IANA {
		bits = 0
	}
	return a, netip.Addr{}, bits
}

// hint returns the length that a router asks for with the prefix :: in ia, or 0 (RFC 8168 §3.1).
func (ia *IA) hint() uint8 {
	for _, l := range ia.Leases {
		if l.Addr.IsUnspecified() && lease.ValidPrefix(l.Addr, l.Bits) {
			return l.Bits
		}
	}
	return 0
}

// hintedLength returns the prefix length that an IA would get for its hint (V6-100). It returns 0 if the IA
// has no hint, or would get no prefix.
func (c *chooser) hintedLength(a *Answer) uint8 {
	hint := a.ia.hint()
	if hint == 0 || a.namesLength(hint) {
		return hint
	}
	_, bits, _ := c.view.SuitableIA(c.client(a.Key), c.Path.Link, netip.Addr{}, hint, nil, nil)
	return bits
}

// overridesHint returns a prefix that an IA names next to its hint, and that it can have. The hint counts
// only if there is no such prefix (RFC 8168 §3.2). Among several, a prefix of length hinted is preferred.
func (c *chooser) overridesHint(a *Answer, hinted uint8) (named Lease, found bool) {
	if a.ia.hint() == 0 {
		return Lease{}, false
	}
	for _, l := range a.ia.Leases[:min(len(a.ia.Leases), namedMost+1)] {
		if l.Addr.IsUnspecified() || !lease.ValidPrefix(l.Addr, l.Bits) || found && l.Bits != hinted {
			continue
		}
		if c.view.Outlook(c.bind(a.Key, l.Addr, l.Bits, storage.Selecting)).Refusal == storage.Granted {
			named = l
			found = true
		}
	}
	return named, found
}

// suitable is View.SuitableIA, but passes over the address of the relay agent, unless the IA has had it,
// names it or has reserved it.
func (c *chooser) suitable(client *storage.Client, wish netip.Addr, bits uint8, own *lease.BucketSet,
	taken *lease.Space, given []netip.Addr,
) (netip.Addr, uint8, storage.Refusal) {
	a, length, refusal := c.view.SuitableIA(*client, c.Path.Link, wish, bits, own, taken, given...)
	isRelayAgents := a.IsValid() && length == 0 && a == c.query.RelayAddress(c.ingress.Src.Addr())
	if isRelayAgents && a != wish && !c.holds(client.Key, a) {
		return c.view.SuitableIA(*client, c.Path.Link, wish, bits, own, taken.With(a), given...)
	}
	return a, length, refusal
}

// newDecision returns a Decision with room for the Answers of all IAs, and one Result for each of them.
func (c *chooser) newDecision(reply MessageType) (Decision, []storage.Result) {
	n := len(c.query.IAs)
	return Decision{Reply: reply, IAs: zeroed(&c.room.answers, n)[:0]}, zeroed(&c.room.results, n)
}

// solicit finds the address or prefix that a later REQUEST would get for each IA (V6-030). As in DHCPv4,
// offers from this node's own share are held locally, and other offers go through the log.
func (c *chooser) solicit() Decision {
	if !c.self.InTouch {
		// A majority elsewhere would have answered the first SOLICIT.
		repeated := c.query.Elapsed() >= repeatsAfter || c.self.Peers.Unanswered(c.self.Exchange)
		if d, ok := c.booked(Advertise); ok && repeated {
			return d
		}
		return noAnswer(outcome.OutOfTouch)
	}
	d, results := c.newDecision(Advertise)
	_, rapid := c.query.Option(opt6.RapidCommit)
	rapid = rapid && !c.self.OfferOnly
	taken, own := c.self.Offers.Held(), c.view.BucketsOf(c.self.Node)
	var given []netip.Addr
	for i := range c.query.IAs {
		a, wish, bits := c.answer(&c.query.IAs[i])
		if held, ok := c.self.Offers.Of(a.Key, c.Path.Link); ok {
			wish, bits = held.Addr, held.Bits
			taken = taken.WithoutPrefix(held.Addr, held.Bits)
		}
		hinted := c.hintedLength(&a)
		if named, ok := c.overridesHint(&a, hinted); ok {
			wish, bits = named.Addr, named.Bits
			hinted = 0
		} else if hinted != 0 && hinted != bits {
			wish = netip.Addr{}
			bits = a.ia.hint()
		}
		client := c.client(a.Key)
		addr, length, refusal := c.suitable(&client, wish, bits, &own, taken, given)
		// A prefix that fits better may be free only in the share of another node.
		ours := refusal == storage.Granted && (hinted == 0 || length == hinted)
		if !ours {
			addr, length, refusal = c.suitable(&client, wish, bits, nil, taken, given)
		}
		r := storage.Result{Refusal: refusal}
		if refusal == storage.Granted {
			r.Lease.Addr, r.Lease.Bits = addr, length
			settings := c.settings(addr)
			r.AckedTime = settings.LeaseTime(0)
			if slices.ContainsFunc(c.query.IAs[i+1:], func(o IA) bool { return o.Kind == a.ia.Kind }) {
				taken, given = taken.WithPrefix(addr, length), append(given, addr)
			}
			known := c.holds(a.Key, addr)
			d.Stranger = d.Stranger || !known
			if a.Hold = ours && !c.revealsFirmware(&client, addr); !a.Hold {
				a.commands = []storage.Command{
					storage.Offer{Client: client, Link: c.Path.Link, Wish: addr, Bits: length},
				}
			}
			a.Firm = known || c.reserved(addr)
			d.Rapid = d.Rapid || rapid && settings.RapidCommit
		}
		results[i] = r
		a.Results = results[i : i+1 : i+1]
		d.IAs = append(d.IAs, a)
	}
	if d.Rapid {
		c.bindAtOnce(&d)
	}
	return d
}

// booked answers a client that boots while this node is out of touch with the leader: each IA gets the rest
// of its booking, and the reply leaves out the IAs that have none (HA-012). It is false if no IA has one.
func (c *chooser) booked(reply MessageType) (d Decision, ok bool) {
	d, results := c.newDecision(reply)
	d.Booked = true
	for i := range c.query.IAs {
		a, wish, _ := c.answer(&c.query.IAs[i])
		if reply == Advertise {
			wish = netip.Addr{} // In a SOLICIT it is only a hint.
		}
		results[i] = c.restOfBooking(a.Key, wish)
		a.Results = results[i : i+1 : i+1]
		ok = ok || a.Results[0].Refusal == storage.Granted
		d.IAs = append(d.IAs, a)
	}
	return d, ok
}

// restOfBooking returns the Result that an IA of a booting client can get without the log, for the
// address named or, if named is invalid, for any address.
func (c *chooser) restOfBooking(k lease.Key, named netip.Addr) storage.Result {
	client := c.client(k)
	if r, ok := c.view.RestOfBooking(&client, c.Path.Link, named, 0, c.self.Upper); ok && c.self.Anchored {
		return r
	}
	return storage.Result{Refusal: storage.HolderWaits}
}

// bindAtOnce turns the offers in d into a rapid commit (V6-031).
func (c *chooser) bindAtOnce(d *Decision) {
	d.Reply = Reply
	for i := range d.IAs {
		a := &d.IAs[i]
		r := &a.Results[0]
		if a.Hold = false; r.Refusal != storage.Granted {
			continue
		}
		a.commands = []storage.Command{c.bind(a.Key, r.Lease.Addr, r.Lease.Bits, storage.Rapid)}
	}
}

// request binds an address or a prefix to each IA. As in a rapid commit, the named address is only a hint,
// because DHCPv6 has no NAK that makes a client start over. But the client is told if all addresses that it
// names belong to another link (V6-041). If the log is unavailable, an IA gets the rest of its booking
// (HA-012).
func (c *chooser) request() Decision {
	if !c.self.InTouch {
		if d, ok := c.booked(Reply); ok {
			return d
		}
	}
	d, results := c.newDecision(Reply)
	for i := range c.query.IAs {
		a, wish, bits := c.answer(&c.query.IAs[i])
		mode := storage.Rapid
		if a.ia.Kind == IANA && wish.IsValid() && !c.query.IAs[i].onLink(c) {
			mode = storage.Selecting
		}
		a.commands = []storage.Command{c.bind(a.Key, wish, bits, mode)}
		results[i] = c.restOfBooking(a.Key, wish)
		a.Results = results[i : i+1 : i+1]
		held, offered := c.self.Offers.Of(a.Key, c.Path.Link)
		d.Stranger = d.Stranger || !(offered && held.Addr == wish) && !c.holds(a.Key, wish)
		d.IAs = append(d.IAs, a)
	}
	return d
}

// onLink reports whether any address of ia belongs to the client's link.
func (ia *IA) onLink(c *chooser) bool {
	return slices.ContainsFunc(ia.Leases, func(l Lease) bool { return c.link.Contains(l.Addr) })
}

// bind returns the command that gives an IA the address that it names, or another one.
func (c *chooser) bind(k lease.Key, a netip.Addr, bits uint8, mode storage.Mode) storage.Command {
	if !a.IsValid() && bits > 0 {
		a = netip.IPv6Unspecified() // Only the length is requested.
	}
	return storage.Bind{
		Client: c.client(k), Link: c.Path.Link, Addr: a, Bits: bits, Mode: mode, VendorClass: c.vendorClass(),
	}
}

// holds reports whether the last lease of a belongs to the IA, as far as this node knows.
func (c *chooser) holds(k lease.Key, a netip.Addr) bool {
	l, ok := c.view.Lease(a)
	return ok && l.Client == k
}

// reserved reports whether a is reserved. If a suits the client, the reservation can only be the client's.
func (c *chooser) reserved(a netip.Addr) bool {
	s, ok := c.Config.SubnetOf(a)
	if !ok {
		return false
	}
	_, ok = s.ReservationAt(a)
	return ok
}
