package sim

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/storage"
	"port67/storage/lease"
)

// sharing lists the ways in which the clients of a world share ports, network cards and hardware addresses.
type sharing struct {
	// current means that the cluster starts at this release's feature level. Below promiseLevel, guests and
	// changes of early-reuse or one-device can break the promise, so they occur only in these worlds.
	current bool
	// swaps means that two devices take turns at each port, so that the port can be reserved with one-device.
	swaps bool
	// guests means that some DHCPv6 machines send from the network card of another machine. Otherwise the
	// configuration may set card-handover.
	guests bool
	// blanks means that some devices have a hardware address of zeros.
	blanks bool
	// clones means that two devices are certain to send one identifier.
	clones bool
	// copies means that these two devices are on one link, and often have reservations.
	copies bool
	// uefi means that every DHCPv6 machine has a reserved address, and often boots from the network.
	uefi bool
	// cards means that reservations list the cards of several devices.
	cards bool
	// regroups means that the settings that make devices one client often change while a node is cut off.
	regroups bool
	// separates means that the clients of a reservation are separated while a node serves it alone.
	separates bool
}

// promiseLevel is the feature level from which the log stores whether a lease is firm.
const promiseLevel = 5

// drawSharing draws how the clients of the world share ports and cards.
func (c *cluster) drawSharing() {
	c.current = c.w.oneIn(2)
	c.swaps, c.guests = c.current && !c.trusting && c.w.oneIn(4), c.current && c.w.oneIn(3)
	c.blanks = c.w.oneIn(6)
	c.cards = c.current && !c.trusting && !c.swaps && !c.blanks && c.w.oneIn(4) && c.o.Aim == ""
	c.regroups = c.cards && c.w.oneIn(2)
}

// chaddr returns the hardware address that the device sends.
func (d *device) chaddr() net.HardwareAddr {
	if d.blank {
		return make(net.HardwareAddr, len(d.hw))
	}
	return d.hw
}

// shown returns the hardware address that identifies the device, or "" if none does.
func (d *device) shown() string {
	if d.blank {
		return ""
	}
	return string(d.hw)
}

// firmwareID returns the identifier that the device's firmware sends. Where nodes serve alone, most send the
// usual one, as real firmware does.
func (d *device) firmwareID() []byte {
	if d.c.oneLink && d.id != 1 {
		return append([]byte{1}, d.hw...)
	}
	return append([]byte{0, 'f'}, d.hw...)
}

// isLike reports whether the other device sends the same identifier, as cloned machines do.
func (d *device) isLike(other *device) bool {
	return d.cloned && other.cloned && d.cid != nil && string(d.cid) == string(other.cid)
}

// blankWith returns the device without a hardware address whose firmware or system sends identifier id.
func (c *cluster) blankWith(id []byte) (*device, bool) {
	for _, d := range c.devices {
		if d.blank && d.sends(lease.ClientIDKey(id)) {
			return d, true
		}
	}
	return nil, false
}

// sends reports whether k is the identifier of the device's firmware or system.
func (d *device) sends(k lease.Key) bool {
	return k == lease.ClientIDKey(d.cid) || k == lease.ClientIDKey(d.firmwareID())
}

// swap switches off the device and the one that shares its port. Then the two change places: one boots at
// that port, and the other at a spare port. They wait until none of their messages is in transit, because a
// node cannot tell a late message from a device that is back.
func (d *device) swap() {
	c := d.c
	for _, one := range c.devices[d.id&^1 : min(d.id|1+1, len(c.devices))] {
		one.become(off)
		one.spare = !one.spare
		for a, claims := range c.judge.claims {
			c.judge.claims[a] = slices.DeleteFunc(claims, func(c claim) bool { return c.d == one })
		}
		one.later(c.net.slowest+c.w.between(15*time.Second, 30*time.Second), func() {
			one.restart([]phase{rebooting, selecting}[c.w.chance.IntN(2)])
		})
	}
}

// moveIn makes m a guest of host, so that its frames leave with the host's hardware address. It keeps its own
// DUID and link-local address.
func (m *machine) moveIn(host *machine) {
	m.host, m.hw, m.site, m.switched = host, host.hw, host.site, host.switched
	m.renumbers, m.reinstalls, m.netboots = false, false, false
	host.netboots = false // A guest would take over the lease of its host's firmware (design/clients.md).
}

// port returns the circuit ID of the port that the machine's card is plugged into.
func (m *machine) port() []byte {
	if m.host != nil {
		return m.host.port()
	}
	return circuit(m.id)
}

// frame returns the source address of the machine's frames if nodes cannot derive it from its link-local
// address.
func (m *machine) frame() string {
	if m.host == nil || m.relayed() {
		return ""
	}
	return string(m.hw)
}

// nextSystem stops the machine's system, and starts another one: with a new IAID, with a new DUID, or both.
func (m *machine) nextSystem() {
	for _, a := range m.ias {
		a.forget()
		if m.renumbers {
			a.iaid[3] = byte(m.c.w.chance.Uint32())
		}
	}
	if m.booting = m.netboots && m.c.w.oneIn(2); m.reinstalls {
		m.duid = &dhcpv6.DUIDLLT{
			HWType: iana.HWTypeEthernet, Time: uint32(m.c.w.chance.IntN(3)), LinkLayerAddr: m.hw,
		}
	}
}

// changes reports whether the machine's identity changes when it starts.
func (m *machine) changes() bool { return m.renumbers || m.reinstalls }

// ran reports whether k belongs to a system that runs or ran on a machine whose identity changes.
func (m *machine) ran(k lease.Key) bool {
	duid, err := dhcpv6.DUIDFromBytes([]byte(k.DUID()))
	if installed, ok := duid.(*dhcpv6.DUIDLLT); ok && m.reinstalls {
		return slices.Equal(installed.LinkLayerAddr, m.hw)
	}
	return err == nil && m.changes() && duid.Equal(m.own)
}

// firmPromise is the end of the last booking that the log granted while no setting made it revocable.
type firmPromise struct {
	until    lease.Instant
	restores int // cluster time is comparable only within one cluster
}

// keptFirm checks that an address goes to another client only after its firm bookings have ended, whatever
// the settings say by then (P6). old and l are its leases before and after an entry.
func (j *judge) keptFirm(index int, old, l *lease.Lease) {
	v, p := j.view(), j.firm[l.Addr]
	if old.Client == "" || p.restores != j.c.restores || outdated(v, old) {
		p = firmPromise{restores: j.c.restores}
	}
	if p.until > v.Clock() && !j.sameClient(old, l) && !j.firmware(old.Client, l.Client) {
		j.broken("P6: entry %d gives %v of %v to %v at %d, and it was firm until %d", index, l.Addr, old.Client,
			l.Client, v.Clock(), p.until)
	}
	if sub, ok := v.Config().SubnetOf(l.Addr); ok && l.Booked > old.Booked && v.Level() >= promiseLevel {
		if r, reserved := sub.ReservationAt(l.Addr); !sub.EarlyReuse && !l.Firmware &&
			!(reserved && (r.OneDevice || sub.Link.Identity.CardHandover && l.Addr.Is6())) {
			p.until = l.Reusable
		}
	}
	j.firm[l.Addr] = p
}

// reusesEarly reports whether the current settings give a to other clients as soon as it is released.
func reusesEarly(v storage.View, a netip.Addr) bool {
	sub, ok := v.Config().SubnetOf(a)
	return ok && sub.EarlyReuse
}

// replaced reports whether the clients of two leases of an address were at one port that is reserved with
// one-device.
func (j *judge) replaced(old, l *lease.Lease) bool {
	sub, ok := j.view().Config().SubnetOf(l.Addr)
	if !ok {
		return false
	}
	r, ok := sub.ReservationAt(l.Addr)
	return ok && r.OneDevice && old.RelayInfo == l.RelayInfo
}

// noticed checks that the lease shows two machines as soon as its hardware address has changed from A to B
// and back to A under one identifier (P18).
func (j *judge) noticed(index int, old, l *lease.Lease) {
	v, before := j.view(), j.before[l.Addr]
	switch {
	case old.Status != lease.Bound || l.Status != lease.Bound || old.Booked <= v.Clock() ||
		old.Client != l.Client || old.Restored != lease.NotRestored || v.Level() < promiseLevel || j.declines:
		delete(j.before, l.Addr)
	case old.CHAddr != l.CHAddr && old.CHAddr != "" && l.CHAddr != "":
		if rival, ok := l.Rival(v.Clock()); before == l.CHAddr && (!ok || rival.CHAddr != old.CHAddr) {
			j.broken("P18: entry %d gives %v back to the first of two clones, and the lease does not show it", index,
				l.Addr)
		}
		j.before[l.Addr] = old.CHAddr
	}
}

// spokeLast checks an ACK that a node sends without the log and without contact to a leader: the client has
// not chosen another node, and the other nodes had time to answer first (P10).
func (j *judge) spokeLast(n *node, d *device, server netip.Addr, x *exchange) {
	if x.said != nil || !j.outOfTouch(n) {
		return
	}
	named := slices.ContainsFunc(j.c.nodes, func(other *node) bool { return other.addr == server })
	switch {
	case server != n.addr && named && d.phase == requesting:
		j.broken("P10: %s has no quorum, and answers d%d in the name of %v", n.id, d.id, server)
	case d.phase == rebooting && j.c.w.now-x.heard <= tolerance:
		j.broken("P10: %s has no quorum, and answers the broadcast of d%d at once", n.id, d.id)
	}
}
