package dhcp6

import (
	"port67/server/answering"
	"port67/server/outcome"
	"port67/storage"
	"port67/storage/lease"
)

// confirm decides whether a client that may have moved can keep using its addresses (RFC 9915 §18.3.3). The
// answer depends only on the link, so no lease is looked up. A node that is out of touch with the leader does
// not answer, because its configuration may be outdated.
func (c *chooser) confirm() Decision {
	d, named := Decision{Reply: Reply, onLink: true}, false
	for i := range c.query.IAs {
		for _, l := range c.query.IAs[i].Leases {
			if c.query.IAs[i].Kind == IANA {
				named, d.onLink = true, d.onLink && c.link.Contains(l.Addr)
			}
		}
	}
	switch {
	case !named: // V6-052
		return noAnswer(outcome.NothingAsked)
	case !c.self.InTouch:
		return noAnswer(outcome.OutOfTouch)
	}
	return d
}

// leave handles a client that releases its leases, or found its new addresses in use (RFC 9915 §18.3.7,
// §18.3.8). A declined prefix is ignored, because a client cannot detect a conflict for it (V6-085).
func (c *chooser) leave() Decision {
	d := Decision{Reply: Reply}
	now := answering.Present(c.view, c.self.Upper, c.self.Anchored)
	heard := answering.Arrival(c.view, now, c.self.Late, c.self.InTouch && c.self.Leader != "")
	for i := range c.query.IAs {
		a := Answer{Key: c.query.key(&c.query.IAs[i]), ia: &c.query.IAs[i]}
		if c.query.Type == Decline && a.ia.Kind == IAPD {
			continue
		}
		for _, l := range a.ia.Leases[:min(len(a.ia.Leases), namedMost)] {
			to, offered, held := c.self.Offers.To(l.Addr)
			knew := answering.LastTold(c.view, l.Addr, held && to == a.Key, now)
			if c.query.Type == Decline {
				a.commands = append(a.commands, storage.Decline{
					Addr: l.Addr, Key: a.Key, Held: held && offered.Transaction.Key == c.Key,
					HType: c.htype, CHAddr: c.hardware,
					Heard: answering.Believed(heard, knew, c.self.Late), Knew: knew,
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
