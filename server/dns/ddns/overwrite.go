package ddns

import (
	"net/netip"
	"slices"

	"port67/storage/config"
)

// looksMax is the maximum number of times that a Course queries a name whose update keeps failing.
const looksMax = 3

// overwrites reports whether the addresses of an existing name decide if the client may take the name
// (design/dns.md#names-of-servers).
func (c *Change) overwrites() bool { return c.Zone.Conflict == config.ConflictOverwrite }

// beginOverwrite returns the first step. A name that is probably new needs no query.
func (c *Change) beginOverwrite() Step {
	if len(c.Ours) == 0 && c.isDynamic(c.Addr) {
		return Create
	}
	return Look
}

// afterOverwriteLook returns the step that follows from the records of the name.
func (c *Course) afterOverwriteLook(a Answer) Step {
	alias := slices.ContainsFunc(a.Found, func(r RR) bool { return r.Type == TypeCNAME })
	static := alias || slices.ContainsFunc(c.seen, c.marksServer)
	resolves := slices.Contains(c.seen, c.Addr)
	switch {
	case static && resolves && c.isDynamic(c.Addr):
		return Stands // The record stays noted, so that it is removed when the lease ends.
	case static && resolves:
		return Static
	case (static || len(c.seen) == 0) && !c.created:
		return Create // The answer may come from a wildcard, which prerequisites ignore (RFC 2136 §1.1.3).
	case static:
		return Static
	}
	return Replace
}

// lookAgain returns the step after an update has failed, because the name exists or has changed since the
// query.
func (c *Course) lookAgain() Step {
	if c.looks < looksMax {
		return Look
	}
	return Static
}

// marksServer reports whether a, which is an address of the name, shows that the name belongs to a host with
// a static address. A DHCPv4 client can form its own IPv6 address (RFC 4862). So where the cluster assigns no
// IPv6 addresses, an AAAA record does not keep a client from its A record.
func (c *Course) marksServer(a netip.Addr) bool {
	if a.Is6() && c.Addr.Is4() {
		if s, ok := c.Config.SubnetOf(a); !ok || s.Delegates || len(s.Pools) == 0 {
			return false
		}
	}
	return !c.isDynamic(a)
}

// isDynamic reports whether a is in a pool, is reserved, or was written by the cluster. An address in a
// delegated prefix does not count, because the cluster does not know its host.
func (c *Change) isDynamic(a netip.Addr) bool {
	if slices.Contains(c.Ours, a) {
		return true
	}
	s, ok := c.Config.SubnetOf(a)
	if !ok || s.Delegates {
		return false
	}
	_, pooled := s.PoolOf(a)
	_, reserved := s.ReservationAt(a)
	return pooled || reserved
}
