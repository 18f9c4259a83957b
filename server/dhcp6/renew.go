package dhcp6

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// An IA has one address, even on a link with several prefixes. After a rollback, an IA can name two leases
// that it may keep. Only the newer lease is extended, because the client usually prefers it already. The
// older lease is sent with a preferred lifetime of 0 and the rest of its booking, or is omitted if only the
// log may answer. The answering node decides this, because Apply does not know which leases the client still
// has.

// renew extends the leases of each IA (RFC 9915 §18.3.4, §18.3.5). If the bookings cover a lease time for all
// of them, the answer is sent at once and the bookings are extended afterwards. Otherwise the cluster is
// asked for every IA: first whether the client keeps the leases it names, then what it can have instead. That
// can be the same address even if the lease was unknown, because some clients never recover from NoBinding
// (V6-062).
//
// A rebinding client may belong to another server. It gets the addresses that it names if they are free, and
// no other answer (V6-074). But if any of its IAs is known here, the client is ours, and an empty IA is a new
// one: a host that becomes a router adds such an IA to its REBIND.
func (c *chooser) renew() Decision {
	d := Decision{Reply: Reply}
	all, ours := true, false
	for i := range c.query.IAs {
		a := Answer{Key: c.query.key(&c.query.IAs[i]), ia: &c.query.IAs[i]}
		a.known = c.name(&a)
		hinted := c.hintedLength(&a)
		c.keepOne(&a, hinted)
		if !a.namesLength(hinted) {
			if _, keeps := c.overridesHint(&a, hinted); !keeps {
				a.newLength = hinted
			}
		}
		all = c.renewal(&a) && a.newLength == 0 && all
		d.Stranger = d.Stranger || !a.known
		ours = ours || a.known
		d.IAs = append(d.IAs, a)
	}
	switch {
	case len(d.IAs) == 0:
		return noAnswer(outcome.NothingAsked)
	case all:
		d.Stranger = false
		return d
	case !c.self.InTouch && d.keepBookings(): // A proposal would only delay the answer.
		d.Stranger, d.Booked = false, true
		return d
	}
	c.keepsName = false
	for i := range d.IAs {
		a := &d.IAs[i]
		a.creates = c.query.Type == Renew || a.known || ours && len(a.named) == 0
		c.ask(a)
	}
	return d
}

// ask adds the commands for the leases that an IA names, and for a possible replacement.
func (c *chooser) ask(a *Answer) {
	for _, l := range a.named {
		a.commands = append(a.commands, c.bind(a.Key, l.Addr, l.Bits, c.mode(a, l)))
	}
	if !a.creates {
		return
	}
	_, wish, bits := c.answer(a.ia)
	switch {
	case a.known && a.newLength != 0:
		wish = netip.Addr{}
		bits = a.newLength
	case len(a.named) > 0:
		wish = a.named[0].Addr
		bits = a.named[0].Bits
	}
	a.commands = append(a.commands, c.bind(a.Key, wish, bits, storage.Rapid))
}

// mode returns the mode in which an IA asks for l, a lease that it names. After a restore, Renewing and
// Rebinding prove that the client has the lease. Selecting proves nothing, but gets a lease that is free.
func (c *chooser) mode(a *Answer, l Lease) storage.Mode {
	if c.query.Type == Renew {
		return storage.Renewing
	}
	if c.query.mayBoot() && c.needsProof(a.Key, l) {
		return storage.Selecting
	}
	if a.known || c.elsewhere(l.Addr) || c.displaced(a.Key, l) {
		return storage.Rebinding
	}
	rebinding := c.bind(a.Key, l.Addr, l.Bits, storage.Rebinding)
	if !c.query.mayBoot() && c.view.Outlook(rebinding).Refusal == storage.Granted {
		return storage.Rebinding
	}
	return storage.Selecting
}

// needsProof reports whether a recovery keeps l from the IA with key k, unless the client proves that it
// has l.
func (c *chooser) needsProof(k lease.Key, l Lease) bool {
	selecting := c.bind(k, l.Addr, l.Bits, storage.Selecting)
	return c.view.Recovery() != 0 && c.view.Outlook(selecting).Refusal == storage.HolderWaits
}

// bootRebindMax is the maximum elapsed time in the REBIND of a router that boots, in hundredths of a second.
// It is twice the 10 s after which such a router gives up (RFC 9915 §18.2.12). A running client repeats its
// REBIND after about 10 s and 30 s.
const bootRebindMax = 2000

// mayBoot reports whether q, a REBIND, may come from a client that boots. Only a router rebinds then, and a
// host sends a CONFIRM (design/backups.md#recovery).
func (q *Query) mayBoot() bool {
	router := slices.ContainsFunc(q.IAs, func(ia IA) bool { return ia.Kind == IAPD })
	return router && q.Elapsed() <= bootRebindMax
}

// displaced reports whether another client has taken l over from the IA with key k. Such an IA is not new,
// although it has no lease, and its REBIND shows that it runs.
func (c *chooser) displaced(k lease.Key, l Lease) bool {
	held, _ := c.view.Lease(l.Addr)
	client := c.client(k)
	return c.view.Displaced(&held, &client)
}

// name selects the leases of an IA to answer: those that the client names or, if it names none, those that it
// has. It reports whether the IA has a lease on the link or in a removed subnet, as far as this node knows.
//
// An uncertain lease from a backup does not count, because a router also rebinds when it boots, and a client
// may name nothing.
func (c *chooser) name(a *Answer) (known bool) {
	for _, l := range a.ia.Leases {
		valid := !l.Addr.IsUnspecified() && (a.ia.Kind == IANA || lease.ValidPrefix(l.Addr, l.Bits))
		if valid && len(a.named) < namedMost && !a.names(l) {
			a.named = append(a.named, l)
		}
	}
	a.unnamed = len(a.named) == 0
	for _, l := range c.view.Held(a.Key) {
		here := c.link.Contains(l.Addr) || c.view.Level() >= feature.Clients && !c.elsewhere(l.Addr)
		if l.FreeFrom() <= c.view.Clock() || !here || l.Restored == lease.Uncertain {
			continue
		}
		known = true
		if a.unnamed && l.Status == lease.Bound && len(a.named) < namedMost {
			a.named = append(a.named, Lease{Addr: l.Addr, Bits: l.Bits})
		}
	}
	return known
}

// keepOne lets all but one of the named leases of an IA run out, if several could be extended (V6-065). The
// IA keeps a prefix of length hinted, or else its newest lease, which becomes the first in named.
func (c *chooser) keepOne(a *Answer, hinted uint8) {
	if len(a.named) < 2 {
		return
	}
	var extendable []lease.Lease
	var others []Lease
	for _, l := range a.named {
		r := c.view.Outlook(c.extend(a.Key, l))
		if r.Refusal == storage.Granted && c.link.Contains(l.Addr) && r.Lease.Restored != lease.Uncertain {
			extendable = append(extendable, r.Lease)
		} else {
			others = append(others, l)
		}
	}
	if len(extendable) == 0 {
		return
	}
	slices.SortFunc(extendable, func(x, y lease.Lease) int {
		return cmp.Or(cmp.Compare(y.Start, x.Start), x.Addr.Compare(y.Addr))
	})
	fitting := slices.IndexFunc(extendable, func(l lease.Lease) bool { return l.Bits == hinted })
	kept := extendable[max(fitting, 0)]
	a.named = append([]Lease{{Addr: kept.Addr, Bits: kept.Bits}}, others...)
	if a.unnamed || !c.repeatsBookings() { // An IA that names nothing may have released its leases.
		return
	}
	client := c.client(a.Key)
	for _, l := range extendable {
		_, _, _, remaining := c.view.Renewal(l.Addr, l.Bits, &client, 0, c.self.Upper)
		if l.Addr != kept.Addr && remaining >= storage.LeaseTimeMin {
			a.spare = append(a.spare, Lease{Addr: l.Addr, Bits: l.Bits, Valid: uint32(remaining)})
		}
	}
}

// repeatsBookings reports whether this node may give a client the rest of a booking without the log.
func (c *chooser) repeatsBookings() bool {
	return c.self.Anchored && c.Config.Config.Renewals != config.RenewalsCommitted
}

// extend returns the command that extends the booking of l for the IA with key k.
func (c *chooser) extend(k lease.Key, l Lease) storage.Extend {
	return storage.Extend{
		Addr: l.Addr, Bits: l.Bits, Key: k, Classes: c.Classes, RelayInfo: c.relayInfo,
		HType: c.htype, CHAddr: c.hardware, VendorClass: c.vendorClass(),
	}
}

// names reports whether l is named already: some clients name an address several times in one IA.
func (a *Answer) names(l Lease) bool {
	return slices.ContainsFunc(a.named, func(o Lease) bool { return o.Addr == l.Addr && o.Bits == l.Bits })
}

// namesLength reports whether a prefix of that length is named.
func (a *Answer) namesLength(bits uint8) bool {
	return slices.ContainsFunc(a.named, func(l Lease) bool { return l.Bits == bits })
}

// renewal computes the results that the IA can get within its bookings, and reports whether they are enough
// to answer at once. If not, they are the fallback for when the cluster is unavailable (HA-012).
func (c *chooser) renewal(a *Answer) (enough bool) {
	if !c.repeatsBookings() {
		return false
	}
	enough = len(a.named) > 0
	client := c.client(a.Key)
	for _, l := range a.named {
		told, extend, ok, remaining := c.view.Renewal(l.Addr, l.Bits, &client, 0, c.self.Upper)
		ok = ok && c.link.Contains(l.Addr)
		if a.unnamed { // The IA may have released the lease, so it asks like a client that boots.
			if held, _ := c.view.Lease(l.Addr); c.view.Revocable(&held) {
				ok, remaining = false, 0
			}
		}
		r := storage.Result{AckedTime: told, Lease: lease.Lease{Addr: l.Addr, Bits: l.Bits}}
		if !ok {
			enough, r.AckedTime = false, remaining
		}
		a.Results = append(a.Results, r)
		enough = enough && !c.renames(&client, l)
		if ok && (extend || c.view.NeedsEvent(l.Addr, c.self.Upper.Add(told))) {
			command := c.extend(a.Key, l)
			command.OnlyEvent = !extend
			a.Extend = append(a.Extend, command)
		}
	}
	return enough
}

// WithoutCluster turns d into the fallback answer to a renewal or REQUEST when the cluster is unavailable:
// the remaining bookings, where they are long enough to send. It returns false if none is.
func (d *Decision) WithoutCluster() bool {
	if d.query.Type != Renew && d.query.Type != Rebind && d.query.Type != Request {
		return false
	}
	return d.keepBookings()
}

// keepBookings reduces d to the bookings that are long enough to send, and reports whether there are any.
func (d *Decision) keepBookings() bool {
	left := false
	for i := range d.IAs {
		a := &d.IAs[i]
		a.commands, a.creates, a.Extend = nil, false, nil
		for j := range a.Results {
			if r := &a.Results[j]; r.AckedTime < storage.LeaseTimeMin {
				r.Refusal = storage.HolderWaits
				continue
			}
			left = true
		}
	}
	return left
}
