package storage

import (
	"net/netip"

	"port67/internal/feature"
	"port67/storage/lease"
)

// The IPv6 stack of UEFI firmware asks like any system. Only the next IA with its DUID shows that the machine
// is booting from the network. So a new lease of a reserved IPv6 address is provisional before it is firm: it
// can still get the mark of firmware (design/clients.md#firmware-handover).

// provisionalTime allows for firmware that first waits for other cards, or for answers over IPv4.
const provisionalTime lease.Seconds = 600

// provisional reports whether l is not firm yet. It depends only on the time of the last applied entry, so a
// node or a backup that sees a firm lease has missed no entry that could give the mark to that lease.
func (s *State) provisional(l *lease.Lease) bool {
	return l.Terms == lease.Firm && l.FirmUntil > s.clock
}

// unreserved reports whether no node can have repeated the booking of l to a client that boots.
func (s *State) unreserved(l *lease.Lease) bool {
	return !s.before(feature.Provisional) && (s.provisional(l) || s.mayRevoke(l))
}

// noteFirmware gives the mark to the provisional lease of a if the holder's boot code asks for an offer. Boot
// code that is offered no boot file sends no further message, and the machine starts its system.
func (c *linkClient) noteFirmware(a netip.Addr, from *Client) {
	if !from.Firmware || !c.ia {
		return
	}
	if l, _ := c.s.leases.Get(a); c.s.provisional(&l) && c.succeedsHolder(&l) {
		l.Firmware, l.Terms, l.FirmUntil = true, lease.Revocable, 0
		c.s.leases.Put(l)
	}
}

// mayBeStack reports whether a grant of k to the client may go to the IPv6 stack of firmware, which has one
// IA, sends no name, and starts without a lease.
func (c *linkClient) mayBeStack(k *candidate, from *Client) bool {
	return c.ia && !c.router && c.succeeds && c.link.Identity.FirmwareHandover && k.pool == nil &&
		k.mode == Selecting && from.Hostname == ""
}
