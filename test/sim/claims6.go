package sim

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/test/clients"
)

// The judge finds IPv6 overlaps by a linear search, using only netip.Prefix. It shares no code with the
// indexed tables of package storage/lease, so it does not repeat their bugs.

// claim6 is an address or a prefix that an IA believes it may use. Its expiry is measured in true time.
type claim6 struct {
	ia *ia
	heldLease
}

// booking6 is an address or a prefix that the log has booked for an IA. No other IA may get it before until.
type booking6 struct {
	unit   netip.Prefix
	client lease.Key
	until  lease.Instant
}

// unitOf returns the address or prefix of a lease. An address is a prefix of its full length.
func unitOf(l *lease.Lease) netip.Prefix {
	if l.Bits == 0 {
		return netip.PrefixFrom(l.Addr, l.Addr.BitLen())
	}
	return netip.PrefixFrom(l.Addr, int(l.Bits))
}

// sameResult reports whether two results are equal except in Repeated, which the judge never gets because it
// applies each part of a Batch alone.
func sameResult(a, b storage.Result) bool {
	if !slices.EqualFunc(a.Parts, b.Parts, sameResult) {
		return false
	}
	a.Parts = b.Parts
	a.Repeated = b.Repeated
	return reflect.DeepEqual(a, b)
}

// held6 checks that no other client uses any part of the unit that an IA has just received (P1).
func (j *judge) held6(a *ia, h heldLease) {
	j.acks++
	now := j.c.w.now
	j.claims6 = slices.DeleteFunc(j.claims6, func(c claim6) bool {
		return c.until <= now || c.ia == a && c.unit == h.unit
	})
	for _, other := range j.claims6 {
		if other.ia != a && other.unit.Overlaps(h.unit) && !j.allows(j.excuse(h.unit.Addr(), h.unit.Bits())) {
			j.broken("P1: %v is held by m%d until %v, and %v by m%d until %v", other.unit, other.ia.m.id, other.until,
				h.unit, a.m.id, h.until)
		}
	}
	j.claims6 = append(j.claims6, claim6{a, h})
}

// gaveUp6 records that an IA no longer uses a unit or, if unit is invalid, any of its units.
func (j *judge) gaveUp6(a *ia, unit netip.Prefix) {
	j.claims6 = slices.DeleteFunc(j.claims6, func(c claim6) bool {
		return c.ia == a && (!unit.IsValid() || c.unit == unit)
	})
}

// bound6 checks that an entry assigns no unit that overlaps a unit that another client may still use (P6).
// The same applies to the client's own units, whose older bookings would be lost (P3).
func (j *judge) bound6(index int, l *lease.Lease) {
	clock, unit := storage.ViewOf(j.truth).Clock(), unitOf(l)
	until := l.Reusable
	j.promises6 = slices.DeleteFunc(j.promises6, func(p booking6) bool {
		if p.unit == unit && (p.client == l.Client || j.firmware(p.client, l.Client)) {
			until = max(until, p.until)
			return true
		}
		before := j.book[p.unit.Addr()]
		return p.until <= clock || j.c.trusting && before.GivenBack() && before.Client == p.client
	})
	for _, p := range j.promises6 {
		switch {
		case !p.unit.Overlaps(unit) || j.firmware(p.client, l.Client):
		case p.client != l.Client:
			j.broken("P6: entry %d gives %v to %v at %d, and %v has %v until %d", index, unit, l.Client, clock,
				p.client, p.unit, p.until)
		default:
			j.broken("P3: entry %d gives %v to %v at %d, which has %v until %d", index, unit, l.Client, clock, p.unit,
				p.until)
		}
	}
	if l.Status != lease.Offered {
		j.promises6 = append(j.promises6, booking6{unit, l.Client, until})
	}
}

// reserved6 reports whether any part of the IPv6 lease l is reserved for another client at that level.
func reserved6(c *config.Config, l *lease.Lease, level uint32) bool {
	ofDUID, inDUID := strings.CutPrefix(l.Client.DUID(), "\x00\x03\x00\x01")
	if timed, ok := strings.CutPrefix(l.Client.DUID(), "\x00\x01\x00\x01"); ok {
		ofDUID, inDUID = timed[4:], true
	}
	inDUID = inDUID && level >= clientLevel
	circuit, _ := lease.RelayOption(l.RelayInfo, lease.SubOptionCircuitID)
	names := func(list [][]byte, name string) bool {
		return slices.ContainsFunc(list, func(b []byte) bool { return string(b) == name })
	}
	for i := range c.Subnets {
		for _, r := range c.Subnets[i].Reservations {
			touched := r.Prefix.IsValid() && r.Prefix.Overlaps(unitOf(l)) ||
				r.Address.IsValid() && unitOf(l).Contains(r.Address)
			if touched && !names(r.Hardware, l.CHAddr) && !names(r.DUID, l.Client.DUID()) &&
				!names(r.CircuitID, circuit) && !(l.CHAddr == "" && inDUID && names(r.Hardware, ofDUID)) {
				return true
			}
		}
	}
	return false
}

// firmware reports whether a and b are IAs of a machine that uses a new IAID or DUID at each start. Such a
// machine may take over its earlier leases (design/clients.md).
func (j *judge) firmware(a, b lease.Key) bool {
	return a.IsIA() && slices.ContainsFunc(j.c.machines, func(m *machine) bool { return m.ran(a) && m.ran(b) })
}

// answered checks an answer when it is sent, whether or not the client receives it.
func (j *judge) answered(n *node, m *machine, r *dhcpv6.Message) {
	x := j.c.w.running.exchange
	j.timely(n)
	j.bounded(n)
	if d := r.Options.ServerID(); j.duid == nil {
		j.duid = d
	} else if !j.duid.Equal(d) {
		j.broken("L1: %s answers as %v, and the cluster is %v: who is bound by one node is not renewed by others",
			n.id, d, j.duid)
	}
	told := clients.IAsOf(r)
	j.onLink(n, m, r, told)
	if r.MessageType == dhcpv6.MessageTypeAdvertise {
		for i := range told {
			if j.outOfTouch(n) && x.said == nil && !isBound6(n, m, &told[i]) {
				j.broken("P10: %s advertises, and has had no leader for %v", n.id, j.c.w.now-n.lastSync)
			}
			j.advertised(n, m, r, &told[i])
		}
		return
	}
	if x.entries > 1 {
		j.broken("P17: %s tells m%d of %d IAs what %d entries have committed", n.id, m.id, len(told), x.entries)
	}
	asked := dhcpv6.MessageType(r.TransactionID[0])
	renews := asked == dhcpv6.MessageTypeRenew || asked == dhcpv6.MessageTypeRebind
	renews = renews && r.TransactionID == m.xid // Otherwise the machine ignores the answer, and may have moved.
	for i := range told {
		if j.overtaken6(&told[i], m.phase == off || r.TransactionID != m.xid) {
			continue
		}
		boots := asked == dhcpv6.MessageTypeRequest || asked == dhcpv6.MessageTypeSolicit
		j.promised6(n, m, &told[i], renews, boots)
		if boots {
			j.once(n, m, r, &told[i])
		}
	}
}

// isBound6 reports whether t gives an IA of m exactly one unit, which is bound to m in the node's state.
func isBound6(n *node, m *machine, t *clients.IA) bool {
	if len(t.Granted()) != 1 {
		return false
	}
	l, _ := storage.ViewOf(n.state).Lease(t.Granted()[0].Addr())
	k := (&ia{m: m, iaid: t.ID, router: t.Router}).key()
	return wasBound(n, &l) && has(&l, k, string(m.hw)) && unitOf(&l) == t.Granted()[0]
}

// promised6 checks one IA of a REPLY. Each unit is committed to the IA for its whole lifetime (P2), and the
// IA does not lose a unit that no other client can get yet (P13).
func (j *judge) promised6(n *node, m *machine, t *clients.IA, renews, boots bool) {
	x, v := j.c.w.running.exchange, storage.ViewOf(j.truth)
	k := (&ia{m: m, iaid: t.ID, router: t.Router}).key()
	for _, told := range t.Leases {
		l, _ := v.Lease(told.Unit.Addr())
		mine := l.Client == k && unitOf(&l) == told.Unit
		switch left := j.left(n, x, &l); {
		case told.Valid == 0 && renews && mine && stillHeld(v, &l) && !j.moved6(x, m, &l) && m.isSeenIn(&l):
			j.broken("P13: %s tells m%d that %v is over, which nobody else can have before %d; it is %d", n.id, m.id,
				told.Unit, l.FreeFrom(), v.Clock())
		case told.Valid > 0 && !mine && (!m.changes() && l.CHAddr != string(m.hw) || unitOf(&l) != told.Unit):
			j.broken("P2: %s tells m%d that it has %v, which is committed to %v", n.id, m.id, told.Unit, l.Client)
		case told.Valid > 0 && boots && x.said == nil && l.Firmware && stillHeld(v, &l):
			j.broken("P8: %s repeats %v to m%d, and the log gives it to any system on the card", n.id, told.Unit, m.id)
		case told.Valid > 0 && told.Valid > left+time.Second:
			j.broken("P2: %s promises %v to m%d for %v, and it is booked for %v", n.id, told.Unit, m.id, told.Valid,
				left)
		case told.Valid > 0 && told.Preferred > 0 && (t.T1 > t.T2 || t.T2 > told.Preferred+time.Second):
			j.broken("L1: %s has m%d renew after %v and %v, and %v is preferred for %v", n.id, m.id, t.T1, t.T2,
				told.Unit, told.Preferred)
		}
	}
	if t.Status != iana.StatusNoBinding || !renews {
		return
	}
	for _, l := range v.Held(k) {
		if stillHeld(v, &l) && m.isSeenIn(&l) {
			j.broken("P13: %s tells m%d that it has nothing, and nobody else can have %v before %d; it is %d", n.id,
				m.id, unitOf(&l), l.FreeFrom(), v.Clock())
		}
	}
}

// settled6 is the time after a change of the configured links by which every answering node knows it. It
// covers the maximum message delay, and the time for which a node may lack contact with the leader.
const settled6 = 15 * time.Second

// onLink checks that a machine gets NotOnLink only for units of another link (P13), because the machine then
// gives up all its units.
func (j *judge) onLink(n *node, m *machine, r *dhcpv6.Message, told []clients.IA) {
	off := r.Options.Status() != nil && r.Options.Status().StatusCode == iana.StatusNotOnLink
	for _, t := range told {
		off = off || t.Status == iana.StatusNotOnLink
	}
	behind := storage.ViewOf(n.state).Revision() != storage.ViewOf(j.truth).Revision()
	if j.c.w.running.exchange.said != nil && m.phase == rebooting {
		return // The log has refused a CONFIRM, and refusal has checked why.
	}
	if !off || r.TransactionID != m.xid || behind || j.c.w.now-max(j.edited, n.clocks.odd) < settled6 {
		return
	}
	for _, a := range m.ias {
		for _, u := range append(a.units(), a.offered...) {
			if !a.router && !m.site.prefix6().Contains(u.Addr()) {
				return
			}
		}
	}
	j.broken("P13: %s tells m%d that it is on another link than %v", n.id, m.id, m.site.prefix6())
}

// offer6 is a unit that a node has offered to an IA.
type offer6 struct {
	offerKey
	unit netip.Prefix
	ia   *ia
	turn int
	at   time.Duration
	// revision is that of the configuration under which the offer was made.
	revision uint64
}

// advertised checks that a node does not offer overlapping units to two IAs (H). The exceptions are the same
// as in offered. A node holds an offer by its first address, so a new prefix length is one more: the log then
// refuses the second request.
func (j *judge) advertised(n *node, m *machine, r *dhcpv6.Message, t *clients.IA) {
	a, now := m.ia(t), j.c.w.now
	for _, unit := range t.Granted() {
		j.made[unit.Addr()] = append(j.made[unit.Addr()], pastOffer{&m.actor, n, now})
	}
	if a == nil || r.TransactionID != m.xid || m.phase != selecting || len(t.Granted()) == 0 {
		return
	}
	unit := t.Granted()[0]
	l, _ := storage.ViewOf(n.state).Lease(unit.Addr())
	j.offers6 = slices.DeleteFunc(j.offers6, func(o offer6) bool {
		return o.life != o.node.life || now-o.at >= time.Duration(storage.OfferHold-1)*time.Second ||
			o.node == n && o.ia == a || o.turn != o.ia.m.turn || o.at <= o.ia.m.asked || o.at <= o.node.clocks.odd
	})
	own := l.Client == a.key() || j.c.w.running.exchange.said != nil || j.c.smallTables || m.changes()
	revision := storage.ViewOf(n.state).Revision()
	for _, o := range j.offers6 {
		resized := o.unit.Bits() != unit.Bits() && o.revision != revision
		if o.node == n && o.unit.Overlaps(unit) && !own && !resized && !isReserved6(n, unit) {
			j.broken("H: %s offers %v to m%d, and has %v on offer to m%d", n.id, unit, m.id, o.unit, o.ia.m.id)
		}
	}
	j.offers6 = append(j.offers6, offer6{offerKey{node: n, life: n.life}, unit, a, m.turn, now, revision})
}

// isReserved6 reports whether any part of a unit is reserved in the node's state.
func isReserved6(n *node, unit netip.Prefix) bool {
	l := lease.Lease{Addr: unit.Addr(), Bits: uint8(unit.Bits() % 128)}
	return reserved6(storage.ViewOf(n.state).Config().Config, &l, clientLevel)
}

// binding6 is the binding that a message got for an IA, with the configuration that applied.
type binding6 struct {
	xid      dhcpv6.TransactionID
	unit     netip.Prefix
	revision uint64
}

// once checks that a message gets one binding for each IA, however many nodes answer it (P12).
func (j *judge) once(n *node, m *machine, r *dhcpv6.Message, t *clients.IA) {
	if len(t.Granted()) == 0 || m.changes() {
		return
	}
	k, v := (&ia{m: m, iaid: t.ID, router: t.Router}).key(), storage.ViewOf(j.truth)
	// A node that has missed a change repeats a lease under the configuration that it knows.
	if known := storage.ViewOf(n.state); terms(known.Revision(), known) < terms(v.Revision(), v) {
		return
	}
	got := binding6{r.TransactionID, t.Granted()[0], j.under[t.Granted()[0].Addr()]}
	before, again := j.once6[k]
	first, _ := v.Lease(before.unit.Addr())
	// A reserved unit may have become free just before a later copy of the message was answered.
	again = again && !isReserved6(n, got.unit)
	// So may a prefix whose length fits the router better.
	again = again && (before.unit.Bits() == got.unit.Bits() || v.Level() < feature.LengthHints)
	// A node that has not learnt of a DECLINE repeats the declined unit, and creates no binding (P7).
	second, _ := v.Lease(got.unit.Addr())
	again = again && second.Status != lease.Declined
	if again && before.xid == got.xid && before.revision == got.revision && before.unit != got.unit &&
		first.Client == k && first.Status == lease.Bound && first.FreeFrom() > v.Clock() {
		j.broken("P12: m%d has got %v and, of %s, %v for one IA by one message", m.id, before.unit, n.id, got.unit)
	}
	j.once6[k] = got
}

// moved6 reports whether m is on another link than l, or the subnet of l was removed. A RENEW or REBIND then
// ends l. It also returns true if the configuration has changed since the log's decision, because l may have
// been on another link then.
func (j *judge) moved6(x *exchange, m *machine, l *lease.Lease) bool {
	v := storage.ViewOf(j.truth)
	if x.said != nil && x.said.Revision != v.Revision() {
		return true
	}
	conf := v.Config()
	there, ok := conf.SubnetOf(l.Addr)
	here, also := conf.SubnetOf(m.site.prefix6().Addr())
	return also && (ok && there.Link != here.Link || !ok && v.Level() >= clientLevel)
}

// isSeenIn reports whether l has the hardware address that nodes currently see for the machine. Otherwise the
// machine has moved to where they see another address or none, and is a different client if identity.match
// uses hardware addresses.
func (m *machine) isSeenIn(l *lease.Lease) bool { return l.CHAddr == m.shown() }

// stillHeld reports whether the client of l may use it, or may believe so. Then no other client can get it.
func stillHeld(v storage.View, l *lease.Lease) bool {
	return (l.Status == lease.Bound || l.Status == lease.Released) && l.FreeFrom() > v.Clock()
}

// waiting6 returns the IAs that have no lease although one is available to them.
func (j *judge) waiting6() map[*ia]availableAddr {
	out, v := map[*ia]availableAddr{}, storage.ViewOf(j.truth)
	for _, m := range j.c.machines {
		if m.phase != selecting && m.phase != requesting || !j.c.reachable(m.site) || v.Config() == nil {
			continue
		}
		sub, ok := v.Config().SubnetOf(m.site.prefix6().Addr().Next())
		if !ok || v.Level() < ipv6Level {
			continue
		}
		for _, a := range m.ias {
			c := storage.Client{Key: a.key(), CHAddr: m.shown()}
			if c.CHAddr != "" {
				c.HType = 1
			}
			if m.relayed() {
				at := m.port()
				c.RelayInfo = string(append([]byte{1, byte(len(at))}, at...))
			}
			at, _, r := v.SuitableIA(c, sub.Link.Name, netip.Addr{}, 0, nil, nil)
			if r == storage.Granted && !j.c.squatted(at) {
				l, _ := v.Lease(at)
				out[a] = availableAddr{at, l.Last, m.began}
			}
		}
	}
	return out
}
