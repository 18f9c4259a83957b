package dhcp6

import (
	"net/netip"
	"slices"
	"strings"

	"port67/internal/feature"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// confirm decides whether a client that may have moved can keep using its addresses (RFC 9915 §18.3.3). The
// link decides, unless an address may belong to another machine, or the client should move: then the log
// does, as for INIT-REBOOT. A node that is out of touch with the leader does not answer, because its
// configuration may be outdated.
func (c *chooser) confirm() Decision {
	d, named := Decision{Reply: Reply, onLink: true}, false
	for i := range c.query.IAs {
		ia := &c.query.IAs[i]
		if ia.Kind != IANA {
			continue
		}
		a := Answer{Key: c.query.key(ia), ia: ia}
		client := c.client(a.Key)
		for _, one := range ia.Leases {
			named, d.onLink = true, d.onLink && c.link.Contains(one.Addr)
			l, _ := c.view.Lease(one.Addr)
			mode := storage.InitReboot
			next, moves := c.successor(&client, &l)
			if moves && c.classesDecide(l.Addr, next) {
				moves = false
				mode = storage.Selecting // In this mode the log sends no holder away.
			}
			if (moves || c.mayHaveLost(&client, one.Addr, &l)) && len(a.commands) < namedMost {
				a.commands = append(a.commands, c.bind(a.Key, one.Addr, 0, mode))
				d.Stranger = d.Stranger || l.Client != a.Key
			}
		}
		if a.commands != nil {
			d.IAs = append(d.IAs, a)
		}
	}
	switch {
	case !named: // V6-052
		return noAnswer(outcome.NothingAsked)
	case !c.self.InTouch:
		return noAnswer(outcome.OutOfTouch)
	case !d.onLink:
		d.IAs = nil
	}
	return d
}

// mayHaveLost reports whether address a, whose lease is l, may belong to another machine than client.
func (c *chooser) mayHaveLost(client *storage.Client, a netip.Addr, l *lease.Lease) bool {
	other := l.Client != client.Key || l.CHAddr != client.CHAddr && l.CHAddr != "" && client.CHAddr != ""
	if l.Reusable > c.view.Clock() {
		return other || c.view.Revocable(l)
	}
	return other && c.reserved(a)
}

// successor returns the address that client would get if it started again. It reports whether l is the
// client's lease, and the client must leave it for that address.
func (c *chooser) successor(client *storage.Client, l *lease.Lease) (netip.Addr, bool) {
	if l.Client != client.Key || c.view.Level() < feature.BootMoves {
		return netip.Addr{}, false
	}
	next, refusal := c.view.Suitable(*client, c.Path.Link, l.Addr, nil, nil)
	if refusal != storage.Granted || next == l.Addr {
		return netip.Addr{}, false
	}
	boot := c.bind(client.Key, l.Addr, 0, storage.InitReboot)
	return next, c.view.Outlook(boot).Refusal != storage.Granted
}

// classesDecide reports whether the client would move from address old to next only because it is not in some
// class. A CONFIRM cannot show that, because it may omit the options that classes test (V6-053).
func (c *chooser) classesDecide(old, next netip.Addr) bool {
	from, ok := c.Config.SubnetOf(old)
	if !ok {
		return false
	}
	if r, reserved := from.ReservationAt(old); reserved && len(r.Class) > 0 {
		return true
	}
	if !from.Open(c.Classes) {
		return c.dependsOnOptions(from.Open)
	}
	if c.reserved(next) {
		return false
	}
	if pool, ok := from.PoolOf(old); ok && !pool.Open(c.Classes) && c.dependsOnOptions(pool.Open) {
		return true
	}
	to, _ := c.Config.SubnetOf(next)
	pool, ok := to.PoolOf(next)
	return ok && c.dependsOnOptions(pool.Open)
}

// dependsOnOptions reports whether a guard would decide differently if the client were in one more class that
// options can decide. Dates and labels depend on no option, and known does only if a class has a reservation.
func (c *chooser) dependsOnOptions(open func(classes []string) bool) bool {
	differs := func(class string) bool { return open(append(slices.Clip(c.Classes), class)) != open(c.Classes) }
	if c.Config.ReservesClasses() && differs(config.Known) {
		return true
	}
	return slices.ContainsFunc(c.Config.Named, func(class string) bool {
		_, _, dated := config.DatedClass(class)
		return !dated && !strings.HasPrefix(class, "label:") && differs(class)
	})
}

// lost reports whether r, the result of a CONFIRM, says that the client no longer has one of its addresses.
func (d *Decision) lost(r *storage.Result) bool {
	for i := range d.IAs {
		for _, told := range d.IAs[i].PartOf(r) {
			switch told.Refusal {
			case storage.InUse, storage.Reserved, storage.UnknownClient, storage.NotYours, storage.Moved,
				storage.NotInPool:
				return true
			}
		}
	}
	return false
}

// leave handles a client that releases its leases, or found its new addresses in use (RFC 9915 §18.3.7,
// §18.3.8). A declined prefix is ignored, because a client cannot detect a conflict for it (V6-085).
func (c *chooser) leave() Decision {
	d := Decision{Reply: Reply}
	now := dhcp.Present(c.view, c.self.Upper, c.self.Anchored)
	heard := dhcp.Arrival(c.view, now, c.self.Late, c.self.InTouch && c.self.Leader != "")
	for i := range c.query.IAs {
		a := Answer{Key: c.query.key(&c.query.IAs[i]), ia: &c.query.IAs[i]}
		if c.query.Type == Decline && a.ia.Kind == IAPD {
			continue
		}
		for _, l := range a.ia.Leases[:min(len(a.ia.Leases), namedMost)] {
			to, offered, held := c.self.Offers.To(l.Addr)
			knew := dhcp.LastAcked(c.view, l.Addr, held && to == a.Key, now)
			if c.query.Type == Decline {
				a.commands = append(a.commands, storage.Decline{
					Addr: l.Addr, Key: a.Key, Held: held && offered.Transaction.Key == c.Key,
					HType: c.htype, CHAddr: c.hardware,
					Heard: dhcp.Believed(heard, knew, c.self.Late), Knew: knew,
				})
				continue
			}
			a.commands = append(a.commands, storage.Release{
				Addr: l.Addr, Bits: l.Bits, Key: a.Key, HType: c.htype, CHAddr: c.hardware, XID: c.query.XID,
				Heard: heard, Knew: knew,
			})
		}
		a.released = c.query.Type == Release && c.released(&a)
		d.IAs = append(d.IAs, a)
	}
	if len(d.IAs) == 0 && c.query.Type == Decline {
		return noAnswer(outcome.NothingAsked)
	}
	return d
}

// released reports whether all leases that the IA names are already released (V6-082).
func (c *chooser) released(a *Answer) bool {
	for _, named := range a.ia.Leases[:min(len(a.ia.Leases), namedMost)] {
		if l, ok := c.view.Lease(named.Addr); !ok || l.Status != lease.Released {
			return false
		}
	}
	return true
}
