package rehearse

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/ops/importer"
	"port67/server/rehearsal"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// advance moves the Stage to time t. A lease of the file enters the state at the time when the old server
// wrote it, so that a file that was copied after the capture does not contradict earlier messages.
func (m *Move) advance(t time.Time) {
	m.stage.Advance(t)
	for ; len(m.pending) > 0 && m.pending[0].Heard() <= t.Unix(); m.pending = m.pending[1:] {
		m.takeFromFile(&m.pending[0], true)
	}
}

// takeFromFile imports a lease. If it is current, it replaces another client's lease of the address.
func (m *Move) takeFromFile(l *importer.Lease, current bool) {
	now := m.stage.Now().Unix()
	c := storage.TakeLease{
		Client: storage.Client{Key: l.Key(), RelayInfo: string(l.RelayInfo)}, Addr: l.Addr, Bits: l.Bits,
		Left: l.Left(now), AckedTime: lease.Seconds(l.Lifetime), Age: l.Age(now), Declined: l.Declined,
	}
	if len(l.CHAddr) > 0 {
		c.Client.HType, c.Client.CHAddr = 1, string(l.CHAddr)
	}
	c.Client.Varies = l.OptionalID
	if current && c.Left > 0 && !l.Ended && !l.Declined {
		m.give(&c, false)
	} else {
		m.stage.Apply(c)
	}
	if m.TellsRemainder {
		m.fullTimes[subnetTime{m.subnetOf(l.Addr), c.AckedTime}] = true
	}
}

// give makes a client the holder of an address, as importing the old server's leases would. It leaves a
// running lease of the same hardware address alone, because the Stage has to decide whether that is the same
// client. The exception is a device that boots over the network: its firmware may have any address.
func (m *Move) give(c *storage.TakeLease, boots bool) {
	v := m.stage.View()
	if l, ok := v.Lease(c.Addr); ok {
		running := l.Status == lease.Bound && l.Remaining(v.Clock()) > 0
		sibling := !boots && c.Addr.Is4() && l.Has(c.Client.HType, c.Client.CHAddr)
		switch {
		case running && (l.Client == c.Client.Key || sibling):
			return
		case l.Client != c.Client.Key || l.Status != lease.Bound:
			m.stage.Apply(storage.DeleteLease{Addr: l.Addr, Bits: l.Bits, Force: true})
		}
	}
	m.stage.Apply(*c)
}

// follow gives the client the leases that the old server has granted and written, in place of its other
// leases on the link. So the Stage is always asked the same question: if the leases were imported now, what
// would the client get?
func (m *Move) follow(p *played, boots bool) {
	for _, l := range p.before.Leases {
		c := storage.TakeLease{
			Client: p.sender, Addr: l.Addr, Bits: l.Bits, Left: p.before.LeaseTime, AckedTime: p.before.LeaseTime,
		}
		switch {
		case l.Bits > 0:
			c.Client.Key = lease.PrefixesKey(l.IAID, []byte(p.key.id))
		case p.key.ipv6:
			c.Client.Key = lease.AddressesKey(l.IAID, []byte(p.key.id))
		default:
			c.Client.Key = m.writtenKey(&c.Client, l.Addr)
		}
		for _, held := range m.stage.View().Held(c.Client.Key) {
			granted := slices.ContainsFunc(p.before.Leases, func(l rehearsal.Lease) bool {
				return l.Addr == held.Addr
			})
			if !granted && held.Status != lease.Declined && m.linkOf(held.Addr) == m.linkOf(l.Addr) {
				m.stage.Apply(storage.DeleteLease{Addr: held.Addr, Bits: held.Bits, Force: true})
			}
		}
		if m.writes(p, l.Addr) {
			m.give(&c, boots)
		}
	}
}

// playFiles plays the clients that have a running lease or a reservation, unless the capture has their
// answers.
func (m *Move) playFiles() {
	now, done := m.stage.Now().Unix(), make(map[netip.Addr]bool)
	for i := range m.Leases {
		l := &m.Leases[i]
		held, has := m.stage.View().Lease(l.Addr)
		if l.Declined || l.Ended || l.Left(now) == 0 || l.Key() == "" ||
			has && (held.Client != l.Key() || held.Status != lease.Bound) { // The capture knows a later state.
			continue
		}
		done[l.Addr] = true
		m.playClient(rehearsal.Client{Key: l.Key(), Hardware: l.CHAddr, RelayInfo: l.RelayInfo},
			rehearsal.Lease{Addr: l.Addr, Bits: l.Bits, IAID: l.IAID})
	}
	lists := [][]config.Reservation{m.Imported.Reservations}
	for _, sub := range m.imported.Subnets() {
		lists = append(lists, sub.Reservations)
	}
	for _, list := range lists {
		for i := range list {
			r := &list[i]
			prefix := rehearsal.Lease{Addr: r.Prefix.Addr(), Bits: uint8(r.Prefix.Bits())}
			for _, l := range []rehearsal.Lease{{Addr: r.Address}, prefix} {
				held, has := m.stage.View().Lease(l.Addr)
				if l.Addr.IsValid() && !done[l.Addr] && (!has || held.StatusAt(m.stage.View().Clock()) != lease.Bound) {
					m.playReservation(r, l)
				}
			}
		}
	}
}

// playReservation plays a client that matches the reservation r of l.
func (m *Move) playReservation(r *config.Reservation, l rehearsal.Lease) {
	if !m.wasReserved(l.Addr) {
		return
	}
	switch c := clientFor(r, l); {
	case m.granted[l.Addr] && (l.Addr.Is6() || c.Hardware == nil): // The capture has it under another name.
	case c.Key == "":
		m.result.Unjudged++
	default:
		m.playClient(c, l)
	}
}

// clientFor returns a client that matches the reservation r of l. Its key is empty unless r names a device.
func clientFor(r *config.Reservation, l rehearsal.Lease) rehearsal.Client {
	first := func(list [][]byte) []byte {
		if len(list) == 0 {
			return nil
		}
		return list[0]
	}
	c, duid := rehearsal.Client{Hardware: first(r.Hardware)}, first(r.DUID)
	if duid == nil && c.Hardware != nil && l.Addr.Is6() {
		duid = append([]byte{0, 3, 0, 1}, c.Hardware...) // DUID-LL
	}
	switch {
	case duid != nil && l.Bits > 0:
		c.Key = lease.PrefixesKey(0, duid)
	case duid != nil && l.Addr.Is6():
		c.Key = lease.AddressesKey(0, duid)
	case len(r.ClientID) > 0 && !l.Addr.Is6():
		c.Key = lease.ClientIDKey(r.ClientID[0])
	case duid != nil:
		c.Key = lease.ClientIDKey(append([]byte{255, 0, 0, 0, 0}, duid...)) // RFC 4361 §6.1
	case c.Hardware != nil:
		c.Key = lease.HardwareKey(1, c.Hardware)
	}
	return c
}

// playClient compares only the address of a client that has lease l, because no message of it is known.
func (m *Move) playClient(who rehearsal.Client, l rehearsal.Lease) {
	k := clientKey{id: string(who.Hardware)}
	if l.Addr.Is6() {
		k = clientKey{who.Key.DUID(), true}
	}
	c := m.clientOf(k, who.Key)
	if m.covers(c, l.Addr) {
		return
	}
	again := c.filed || c.compared
	c.filed, c.served = true, true
	if l.Addr.Is6() && m.stage.Runs(l.Addr) {
		m.checkDUID(c, nil)
	}
	first, got := m.playFiled(who, l)
	before := rehearsal.Answer{Kind: rehearsal.Offer, IPv6: got.IPv6, Leases: []rehearsal.Lease{l}}
	after := rehearsal.Answer{Kind: got.Kind, IPv6: got.IPv6, Leases: got.Leases, Outcome: got.Outcome}
	after.RunsOut = got.RunsOut
	found := rehearsal.Compare(&before, &after, m.definitions)
	switch {
	case len(found) > 0 && m.dependsOnMessage(l.Addr),
		len(found) == 0 && (m.guardsChange(l.Addr) || m.needsIdentifier(who.Key, l.Addr)):
		if !c.open { // Otherwise countSilence counts the client.
			m.result.Unjudged++
		}
	case len(found) > 0 || m.result.AddressesOnly:
		m.result.Add(m.stage, &rehearsal.Observation{
			Client: c.name, Message: &first, Before: &before, After: &after,
		}, found)
	case !again && !c.open:
		m.result.Absent++
	}
}

// dependsOnMessage reports whether the right to address a depends on something that a lease file does not
// show: the test of a class, or the relay agent information of a reservation.
func (m *Move) dependsOnMessage(a netip.Addr) bool {
	sub := m.subnetOf(a)
	if sub == nil {
		return false
	}
	guards := guardsOf(m.stage.View().Config(), a)
	if r, ok := sub.ReservationAt(a); ok && len(r.Class)+len(r.CircuitID)+len(r.RemoteID)+len(r.RelayID) > 0 {
		return true
	}
	known := sub.Open([]string{config.Known}) || sub.Open([]string{config.Unknown})
	return !known || slices.ContainsFunc(guards, func(name string) bool {
		name = strings.TrimPrefix(name, "not-")
		return name != config.Known && name != config.Unknown
	})
}

// writes reports whether the old server writes the lease of address a, which it grants in p, to its file.
// ISC dhcpd writes none for a host with a fixed address. If the import has missed that host, its report or
// a later lease file still shows that.
func (m *Move) writes(p *played, a netip.Addr) bool {
	if m.WritesNoLeases {
		return m.leased[a]
	}
	if !m.SkipsReserved {
		return true
	}
	if m.wasReserved(a) {
		return false
	}
	since := m.written4 - p.Time.Unix()
	if a.Is6() {
		since = m.written6 - p.Time.Unix()
	}
	return m.leased[a] || !m.hardware[p.key.id] && (since <= 1 || since >= int64(p.before.LeaseTime))
}

// writtenKey returns the key under which the old server writes a DHCPv4 lease of address a. A server that
// ignores client identifiers does not write them.
func (m *Move) writtenKey(c *storage.Client, a netip.Addr) lease.Key {
	sub, ok := m.imported.SubnetOf(a)
	if ok && sub.Link.Identity.Match == config.MatchHardware && c.CHAddr != "" {
		return lease.HardwareKey(1, []byte(c.CHAddr))
	}
	return c.Key
}

// rewrite gives the lease of address a its written key again, because the Stage has stored the client's
// identifier, which an import would not bring.
func (m *Move) rewrite(p *played, a netip.Addr) {
	l, _ := m.stage.View().Lease(a)
	if key := m.writtenKey(&p.sender, a); a.Is4() && key != p.sender.Key && l.Client == p.sender.Key {
		left := l.Remaining(m.stage.View().Clock())
		m.stage.Apply(storage.DeleteLease{Addr: a, Force: true})
		m.stage.Apply(storage.TakeLease{
			Client: storage.Client{Key: key, HType: l.HType, CHAddr: l.CHAddr, RelayInfo: l.RelayInfo},
			Addr:   a, Left: left, AckedTime: l.AckedTime,
		})
	}
}

// needsIdentifier reports whether the right to address a depends on a client identifier that the old server
// has ignored, and so has not written.
func (m *Move) needsIdentifier(k lease.Key, a netip.Addr) bool {
	was, _ := m.imported.SubnetOf(a)
	is := m.subnetOf(a)
	if was == nil || is == nil || !k.IsHardware() || was.Link.Identity.Match != config.MatchHardware {
		return false
	}
	_, reserved := is.ReservationAt(a)
	match := is.Link.Identity.Match
	return !reserved && match != config.MatchHardware && match != config.MatchHardwareToo
}
