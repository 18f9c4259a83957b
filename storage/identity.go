package storage

import (
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// linkClient is a client on a link: by what it is known there, and what is reserved for it. All of it
// follows from the configuration in force, not from that of whoever proposed.
type linkClient struct {
	s        *State
	link     *config.Link
	key      lease.Key
	hardware lease.Key // the Key of its hardware address; empty if it has none
	htype    uint8     // of which that is made, like chaddr
	chaddr   string
	// relayed is option 82 as received; relayInfo is option 82 as it says where the client is.
	relayed, relayInfo string
	classes            []string
	ia                 bool         // it is one of IPv6
	router             bool         // it gets prefixes, not addresses
	length             uint8        // of the prefixes that it would like; 0: of any
	given              []netip.Addr // what other IAs of its machine get at the same time
	varies             bool         // it shows its identifier in some messages only
	bootp              bool         // it speaks BOOTP
	usualID            lease.Key    // then: its Key in DHCP, if it shows the usual identifier there
	shown              config.Shown
	reservation        *config.CompiledReservation // the client's on the link; nil if it has none
	// mine is what leases has found, if lookedUp: finding it takes longer than most of what it is asked for.
	mine     []lease.Lease
	lookedUp bool
	// ofDUID is what leasesOfDUID has found, likewise.
	ofDUID       []lease.Lease
	lookedUpDUID bool
	// last is what at was asked for last: who chooses an address then looks at what is known of it.
	last place
}

// place is what is known of an address or a prefix.
type place struct {
	addr  netip.Addr
	bits  uint8
	known bool
	lease lease.Lease
}

// at is lease.Table.At now, before a command has written anything.
func (c *linkClient) at(a netip.Addr, bits uint8) (lease.Lease, bool) {
	if p := &c.last; !a.IsValid() || p.addr != a || p.bits != bits {
		p.addr, p.bits = a, bits
		p.lease, p.known = c.s.leases.At(a, bits, c.s.clock)
	}
	return c.last.lease, c.last.known
}

// clientOn returns a client on a link, where it shows up by itself or through its relay agent.
func (s *State) clientOn(c *Client, link *config.Link) linkClient {
	return s.clientAt(c, link, c.RelayInfo, c.Classes)
}

// renewingClient returns a client that renews or rebinds address a. Its message may not have passed the
// relay agent, and so does not show where it is: then that is where it was last time, if a is its own still
// (V4-155). It moves nothing to another place: only the holder is remembered there.
func (s *State) renewingClient(c *Client, link *config.Link, a netip.Addr) linkClient {
	l, ok := s.leases.Get(a)
	q := s.clientOn(c, link)
	if c.RelayInfo != "" || !ok || l.FreeFrom() <= s.clock || l.RelayInfo == "" && l.Class == "" {
		return q // It shows where it is, or there is nothing to remember.
	}
	mine, decided := q.matchesHardware(&l)
	if !decided {
		mine = l.Client == c.Key || q.omitsIdentifier(&l)
	}
	if !mine {
		return q
	}
	if l.Class == "" {
		return s.clientAt(c, link, l.RelayInfo, c.Classes)
	}
	return s.clientAt(c, link, l.RelayInfo, append(slices.Clip(c.Classes), l.Class))
}

// clientAt returns a client on a link that is where relayInfo and classes say.
func (s *State) clientAt(c *Client, link *config.Link, relayInfo string, classes []string) linkClient {
	out := linkClient{
		s: s, link: link, key: c.Key, htype: c.HType, chaddr: c.CHAddr, relayed: c.RelayInfo, relayInfo: relayInfo,
		varies: c.Varies, ia: c.Key.IsIA(), router: c.Key.IsForPrefixes(),
	}
	if c.CHAddr != "" {
		out.hardware = lease.HardwareKey(c.HType, []byte(c.CHAddr))
	}
	out.shown = s.config.Shown(out.key, out.hardware, relayInfo, classes)
	out.reservation, _ = link.ReservationFor(&out.shown)
	out.classes = classesOf(c.Classes, out.reservation != nil)
	return out
}

// classesOf returns named with the built-in class that holds by the configuration in force.
func classesOf(named []string, reserved bool) []string {
	builtIn := config.Unknown
	if reserved {
		builtIn = config.Known
	}
	out := make([]string, 0, len(named)+1)
	for _, n := range named {
		if n != config.Known && n != config.Unknown {
			out = append(out, n)
		}
	}
	return append(out, builtIn)
}

// reservedClass returns the class by which the client has its reservation; empty if it has it by something
// else.
func (c *linkClient) reservedClass() string {
	if c.reservation == nil {
		return ""
	}
	return c.reservation.ClassOf(&c.shown)
}

// holds says whether l is the client's: it is under the client's Key, it was got by BOOTP under the client's
// hardware address (BP-004), both are known by identifiers of one device in sub (nil if there is no subnet
// any more), or the client has replaced the holder. Where hardware addresses count, they decide alone or
// have to be the same, too, but for places.
func (c *linkClient) holds(sub *config.CompiledSubnet, l *lease.Lease) bool {
	if c.ia {
		return c.holdsIA(sub, l)
	}
	if mine, decided := c.matchesHardware(l); decided {
		return mine || sub != nil && l.Client != "" && c.replaces(sub, l)
	}
	if l.Client == c.key || c.omitsIdentifier(l) || c.bootp && l.Client == c.usualID ||
		l.BOOTP && c.hardware != "" && l.Hardware() == c.hardware {
		return true
	}
	if sub == nil || l.Client == "" {
		return false
	}
	if c.replaces(sub, l) {
		return true
	}
	mine, ok := sub.DeviceFor(&c.shown)
	if !ok {
		return false
	}
	holder := c.s.config.Shown(l.Client, l.Hardware(), "", nil)
	theirs, ok := sub.DeviceFor(&holder)
	return ok && theirs.Is(mine)
}

// sameHardware says whether l was got from the hardware address of the client, or both have none.
func (c *linkClient) sameHardware(l *lease.Lease) bool {
	return l.CHAddr == c.chaddr && l.HType == c.htype
}

// matchesHardware says whether l is the client's as far as hardware addresses decide that, and whether they
// do (V4-085).
func (c *linkClient) matchesHardware(l *lease.Lease) (mine, decided bool) {
	switch c.link.Identity.Match {
	case config.MatchHardware:
		if c.chaddr != "" || l.CHAddr != "" {
			return c.sameHardware(l), true
		}
	case config.MatchBoth:
		if !c.sameHardware(l) {
			return false, true
		}
	}
	return false, false
}

// omitsIdentifier says whether l is the client's although one of them shows an identifier and the other
// none: the client was seen to leave it out (design/clients.md#missing-identifiers).
func (c *linkClient) omitsIdentifier(l *lease.Lease) bool {
	switch {
	case c.hardware == "" || !l.Has(c.htype, c.chaddr):
		return false
	case c.key == c.hardware:
		return l.Varies
	}
	return c.varies && l.Client == c.hardware
}

// replaces says whether the client is at a place of which the administrator says that there is only one
// device at a time, and l is the lease of the address of that place, granted to a device that was there:
// then that device is gone (design/clients.md#reservations). A lease that was granted elsewhere is not
// concerned.
func (c *linkClient) replaces(sub *config.CompiledSubnet, l *lease.Lease) bool {
	r := c.reservation
	if r == nil || !r.OneDevice || r.Subnet != sub && !c.router {
		return false
	}
	if a, bits, ok := c.promised(); !ok || a != l.Addr || bits != l.Bits {
		return false
	}
	holder := c.s.config.Holder(l)
	return r.Shows(&holder)
}

// mayTakeOver says whether the client may take over l, which is not its own, before its booking has passed:
// who has it is the same machine, and speaks no more or speaks as this client now
// (design/clients.md#firmware-handover).
//
// What firmware holds goes to whatever the machine boots (W-024). A client that shows an identifier and one
// that shows none are one only where the administrator says so (V4-082). Two circuits are two machines,
// whatever their hardware addresses.
func (c *linkClient) mayTakeOver(l *lease.Lease) bool {
	if !c.sameMachine(l) || l.Status != lease.Bound && l.Status != lease.Released ||
		elsewhere(l.RelayInfo, c.relayed) {
		return false
	}
	i := &c.link.Identity
	return l.Firmware && i.FirmwareHandover ||
		i.Match == config.MatchHardwareToo && c.key.IsHardware() != l.Client.IsHardware()
}

// selectsOffer says whether l is no more than an offer to the same machine under another name, which the
// client selects: nothing is promised by it, and a REQUEST may show another identifier than the DISCOVER
// (design/clients.md#missing-identifiers).
func (c *linkClient) selectsOffer(mode Mode, l *lease.Lease) bool {
	return c.s.level >= 3 && !c.ia && mode == Selecting && l.Status == lease.Offered &&
		l.Reusable <= c.s.clock && l.Has(c.htype, c.chaddr)
}

// elsewhere says whether a and b, two relay agent informations, both name a circuit and not the same, or a
// remote host (RFC 3046 §3.1, §3.2).
func elsewhere(a, b string) bool {
	for _, code := range [...]uint8{lease.SubOptionCircuitID, lease.SubOptionRemoteID} {
		x, known := lease.RelayOption(a, code)
		y, also := lease.RelayOption(b, code)
		if known && also && x != y {
			return true
		}
	}
	return false
}

// leases returns the client's leases on the link, living and past, by ascending address: as they were when it
// was called first, before a command has written any. The caller does not change them.
func (c *linkClient) leases() []lease.Lease {
	if !c.lookedUp {
		c.mine, c.lookedUp = c.findLeases(), true
	}
	return c.mine
}

func (c *linkClient) findLeases() []lease.Lease {
	out := c.leasesUnder(nil, c.key)
	keys := c.otherKeys()
	more := append(c.leasesByHardwareAlone(), c.leasesWithIdentifier()...)
	if len(keys) == 0 && len(more) == 0 {
		return out
	}
	out = append(out, more...)
	for _, k := range keys {
		out = c.leasesUnder(out, k)
	}
	slices.SortFunc(out, func(a, b lease.Lease) int { return a.Addr.Compare(b.Addr) })
	return slices.CompactFunc(out, func(a, b lease.Lease) bool { return a.Addr == b.Addr })
}

// leasesUnder appends the client's leases on the link that are found by Key k.
func (c *linkClient) leasesUnder(out []lease.Lease, k lease.Key) []lease.Lease {
	var found []lease.Lease
	if c.ia {
		found = c.leasesOfDUID()
	} else {
		found = c.s.leases.ByClient(k)
	}
	for i := range found {
		l := &found[i]
		if c.ia && l.Client != k { // That of another IA of the machine.
			continue
		}
		if sub, ok := c.subnet(l.Addr); ok && c.holds(sub, l) {
			out = append(out, *l)
		}
	}
	return out
}

// otherKeys returns the Keys beside its own by which leases of the client may be found.
func (c *linkClient) otherKeys() []lease.Key {
	var keys []lease.Key
	add := func(k lease.Key) {
		if k != "" && k != c.key && !slices.Contains(keys, k) {
			keys = append(keys, k)
		}
	}
	if c.ia {
		return nil
	}
	if c.bootp {
		add(c.usualID)
	}
	if c.varies {
		add(c.hardware)
	}
	if c.s.leases.BOOTP() > 0 {
		add(c.hardware)
	}
	if c.reservation == nil {
		return keys
	}
	for _, sub := range c.link.Subnets {
		if r, ok := sub.DeviceFor(&c.shown); ok {
			for _, k := range r.Keys {
				add(k)
			}
			if l, ok := c.s.leases.Get(r.Address); ok && len(r.DUID) > 0 {
				add(l.Client) // Perhaps the same DUID with another IAID: holds says so.
			}
		}
	}
	return keys
}

// leasesOfHardware returns the leases of the link that were got from the client's hardware address, under
// whatever Key.
func (c *linkClient) leasesOfHardware() []lease.Lease {
	if c.ia {
		return c.leasesOfMachine()
	}
	return slices.DeleteFunc(c.s.leases.ByHardware(c.hardware, c.key.Kind()), func(l lease.Lease) bool {
		_, ok := c.subnet(l.Addr)
		return !ok
	})
}

// leasesByHardwareAlone returns the client's leases on the link that its own Key does not find, where
// clients are known by their hardware addresses.
func (c *linkClient) leasesByHardwareAlone() []lease.Lease {
	if c.link.Identity.Match != config.MatchHardware {
		return nil
	}
	out := c.leasesOfHardware()
	if c.ia {
		out = slices.DeleteFunc(out, func(l lease.Lease) bool { return !c.sameIA(&l) || !c.sameHardware(&l) })
	}
	return out
}

// leasesWithIdentifier returns the leases of the link that a client without an identifier has got with one.
func (c *linkClient) leasesWithIdentifier() []lease.Lease {
	if c.key != c.hardware || c.s.leases.Varying() == 0 {
		return nil
	}
	return slices.DeleteFunc(c.leasesOfHardware(), func(l lease.Lease) bool { return !l.Varies })
}

// leaveOtherLinks marks the leases that a client has elsewhere as released once it was bound to an address
// of subnet bound, where both subnets want it so (V4-086). No booking is lowered (P8).
func (c *linkClient) leaveOtherLinks(bound *config.CompiledSubnet) []lease.Lease {
	if !c.link.Identity.OneLease {
		return nil
	}
	leases := c.s.leases.ByClient(c.key)
	if c.link.Identity.Match == config.MatchHardware && c.hardware != "" {
		leases = c.s.leases.ByHardware(c.hardware, c.key.Kind())
	}
	var left []lease.Lease
	for _, l := range leases {
		sub, ok := c.s.config.SubnetOf(l.Addr)
		if !ok || sub == bound || !c.serves(sub) || !sub.Link.Identity.OneLease ||
			l.Status != lease.Bound || l.FreeFrom() <= c.s.clock {
			continue
		}
		there := linkClient{s: c.s, link: sub.Link, key: c.key, htype: c.htype, chaddr: c.chaddr}
		mine, decided := there.matchesHardware(&l)
		if (mine || !decided && l.Client == c.key) && (!c.ia || c.sameIA(&l)) {
			left = append(left, c.s.giveBack(l).Lease)
		}
	}
	return left
}
