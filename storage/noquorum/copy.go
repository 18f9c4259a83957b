// Package noquorum determines what a node serves without a quorum: the reservations that its whole log
// pins, whichever of its last entries are committed (design/alone.md).
//
// This package is pure.
package noquorum

import (
	"iter"
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/pinned"
)

// Log yields the entries that a node has stored but not applied, oldest first, with their indexes.
type Log = iter.Seq2[uint64, storage.Entry]

// Used reports whether a subnet in v is served without a quorum.
func Used(v storage.View) bool { return v.Config() != nil && v.Config().Config.ServesWithoutQuorum() }

// Changes returns a number that rises with each change of the pins or the members in v, or 0 if nothing
// is pinned. The leader then commits a checkpoint at once, which proves to a restarted node that the change
// is committed.
func Changes(v storage.View) uint64 {
	if !Used(v) {
		return 0
	}
	return v.Revision() + v.Reservations().Revision + v.Regrants() + uint64(len(v.Nodes()))
}

// Survey returns the index up to which log proves itself to be committed, and whether a configuration in it
// has a subnet that is served without a quorum.
func Survey(log Log) (committed uint64, used bool) {
	for _, e := range log {
		for _, c := range e.Commands {
			switch c := storage.Bare(c).(type) {
			case storage.Checkpoint:
				committed = max(committed, c.Index)
			case storage.SetConfig:
				used = used || c.Config.ServesWithoutQuorum()
			}
		}
	}
	return committed, used
}

// Copy is what a node serves alone. It never changes. It is valid until the node applies another entry,
// because the node may then confirm the end of a pin.
type Copy struct {
	state  *storage.State
	pinned map[netip.Addr]pinned.Address
	// earlier holds the reservations before each change that may not be committed.
	earlier []*config.Compiled
}

// Build applies log to s, a private copy of the state of node self. A pin counts only if it holds in
// every state from the entry committed on: the cluster may have continued from any of them. Build returns nil
// if no subnet is served without a quorum.
func Build(s *storage.State, self storage.NodeID, committed uint64, log Log) *Copy {
	c := &Copy{state: s}
	for index, e := range log {
		first := index > committed && c.pinned == nil
		if first {
			c.narrow(self)
		}
		between := index > committed && slices.ContainsFunc(e.Commands, changesPinned)
		if between && len(c.pinned) > 0 {
			c.keepReservations()
		}
		before := c.View().Waits().Open()
		s.Apply(index, e)
		if between {
			c.narrow(self)
		} else if index > committed && c.View().Waits().Open() > before {
			c.dropWaiting(before)
		}
	}
	if c.narrow(self); !Used(c.View()) {
		return nil
	}
	return c
}

// changesPinned reports whether c can end a pin. Other commands give its address to no other client.
func changesPinned(c storage.Command) bool {
	switch storage.Bare(c).(type) {
	case storage.SetConfig, storage.ChangeReservations, storage.SetLevel:
		return true
	}
	return false
}

// narrow keeps the pins that also hold in the present state. The cluster awaits only its members, so a
// node that is none has no pins.
func (c *Copy) narrow(self storage.NodeID) {
	now := c.View().PinnedAddresses()
	if m, known := c.View().Node(self); !known || m.Removed {
		clear(now)
	}
	if c.pinned == nil {
		c.pinned = now
	}
	for a, p := range c.pinned { //lint:sorted each pin by itself
		if both, ok := p.Common(now[a]); ok {
			c.pinned[a] = both
		} else {
			delete(c.pinned, a)
		}
	}
}

// dropWaiting drops the pins whose addresses have begun to wait after the change with that number,
// because their leases have forgotten a pinned client.
func (c *Copy) dropWaiting(change uint64) {
	for _, w := range c.View().Waits().All() {
		if w.Open() && w.Change > change {
			delete(c.pinned, w.Addr)
		}
	}
}

// keepReservations adds a copy of the present reservations to c.earlier. It compiles the configuration again,
// because the compiled one in the state reads the state's records, which later entries change.
func (c *Copy) keepReservations() {
	own, problems := config.CompileAt(c.View().Config().Config, c.View().Level())
	if len(problems) > 0 {
		clear(c.pinned)
		return
	}
	c.earlier = append(c.earlier, own.Beside(c.View().Reservations().Copy()))
}

// alwaysMatches reports whether address a is the client's in each of c.earlier. Another reservation may have
// taken precedence there, and have made it another client than the device of a.
func (c *Copy) alwaysMatches(client *storage.Client, link string, a netip.Addr) bool {
	var hardware lease.Key
	if client.CHAddr != "" {
		hardware = lease.HardwareKey(client.HType, []byte(client.CHAddr))
	}
	return !slices.ContainsFunc(c.earlier, func(conf *config.Compiled) bool {
		on, known := conf.Link(link)
		if !known {
			return true
		}
		shown := conf.IdentityOf(client.Key, hardware, client.RelayInfo, client.Classes)
		r, reserved := on.ReservationFor(&shown)
		return !reserved || r.Address != a
	})
}

// View returns the state after the node's last entry, which may not be committed.
func (c *Copy) View() storage.View { return storage.ViewOf(c.state) }

// Len returns the number of reservations that are served. c may be nil.
func (c *Copy) Len() int {
	if c == nil {
		return 0
	}
	return len(c.pinned)
}

// Serves reports whether the reservation of address a is served.
func (c *Copy) Serves(a netip.Addr) bool { return c.pinned[a].Lease > 0 }

// Grant returns the lease for a client on a link, and false if the client is not served.
func (c *Copy) Grant(client *storage.Client, link string, asked lease.Seconds) (lease.Lease, bool) {
	l, ok := c.View().Reserved(client, link, asked)
	l.AckedTime = min(l.AckedTime, c.pinned[l.Addr].Lease)
	return l, ok && grants(c.pinned[l.Addr], client) && c.alwaysMatches(client, link, l.Addr)
}

// grants reports whether the client is a pinned client of p, or the boot firmware of one.
func grants(p pinned.Address, client *storage.Client) bool {
	return p.Grants(lease.Machine{Client: client.Key, CHAddr: client.CHAddr}, client.Firmware)
}

// IsNew reports whether a client could get a pinned address from the log, but is not known to have had it.
// If the address is served to nobody, the last state decides, because the cause may be an unproven change.
func (c *Copy) IsNew(client *storage.Client, link string) bool {
	l, ok := c.View().Reserved(client, link, 0)
	p, served := c.pinned[l.Addr]
	if !served {
		p = c.View().PinnedAt(l.Addr)
	}
	return ok && p.Lease > 0 && !grants(p, client)
}
