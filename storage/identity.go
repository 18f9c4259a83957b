package storage

import (
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/pinned"
)

// one-lease-per-client must be on in both subnets, because otherwise one link could release the leases of
// another.
//
// The answering node drops a hardware address of all zeros or all ones, so no rule of Apply needs to know
// about such addresses.
//
// Each card of a client may have up to three addresses on one link, and can still get its reserved address at
// that limit.

// linkClient is a client on a link, with its identifiers and its reservation there. All of it is derived from
// the current configuration, not from the configuration of the proposing node.
type linkClient struct {
	s        *State
	link     *config.Link
	key      lease.Key
	hardware lease.Key // the Key of its hardware address; empty if it has none
	htype    uint8     // htype and chaddr are the parts of hardware
	chaddr   string
	// relayed is option 82 as received. relayInfo is the option 82 that gives the client's place, which for a
	// renewal may come from its lease.
	relayed, relayInfo string
	classes            []string
	ia                 bool         // a DHCPv6 client
	router             bool         // it gets prefixes instead of addresses
	length             uint8        // the prefix length that it prefers; 0: any
	given              []netip.Addr // addresses that other IAs of its machine get at the same time
	varies             bool         // it sends its identifier in only some messages
	succeeds           bool         // see Client.Succeeds
	clone              bool         // see Client.Clone
	offerInUse         bool         // see Client.OfferInUse
	bootp              bool         // a BOOTP client
	usualID            lease.Key    // for BOOTP: its Key in DHCP, if it sends the usual identifier
	shown              config.ClientIdentity
	reservation        *config.CompiledReservation // its reservation on the link; nil if it has none
	// mine caches the result of leases if lookedUp is set, because the lookup is slower than most of its uses.
	mine     []lease.Lease
	lookedUp bool
	// ofDUID caches the result of leasesOfDUID in the same way.
	ofDUID       []lease.Lease
	lookedUpDUID bool
	// last caches the latest result of at, because the lease of a chosen address is read again right away.
	last unitLease
}

// unitLease is an address or a prefix together with its lease.
type unitLease struct {
	addr  netip.Addr
	bits  uint8
	known bool
	lease lease.Lease
}

// at is a cached lease.Table.At for the current time. It is valid only until the command writes a lease.
func (c *linkClient) at(a netip.Addr, bits uint8) (lease.Lease, bool) {
	if p := &c.last; !a.IsValid() || p.addr != a || p.bits != bits {
		p.addr, p.bits = a, bits
		p.lease, p.known = c.s.leases.At(a, bits, c.s.clock)
	}
	return c.last.lease, c.last.known
}

// clientOn returns a client on the link from which its message came, directly or through a relay agent.
func (s *State) clientOn(c *Client, link *config.Link) linkClient {
	return s.clientAt(c, link, c.RelayInfo, c.Classes)
}

// renewingClient returns a client that renews or rebinds address a. Its message may have bypassed the relay
// agent and then does not show the client's place. If the client still holds a, the place stored in the lease
// is used (V4-155). Only the holder gets the stored place, so no lease moves to another place.
func (s *State) renewingClient(c *Client, link *config.Link, a netip.Addr) linkClient {
	l, ok := s.leases.Get(a)
	q := s.clientOn(c, link)
	if c.RelayInfo != "" || !ok || l.FreeFrom() <= s.clock || l.RelayInfo == "" && l.Class == "" {
		return q // The message shows the place, or no place is stored.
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

// clientAt returns a client on a link, at the place that relayInfo and classes describe.
func (s *State) clientAt(c *Client, link *config.Link, relayInfo string, classes []string) linkClient {
	out := linkClient{
		s: s, link: link, key: c.Key, htype: c.HType, chaddr: c.CHAddr, relayed: c.RelayInfo, relayInfo: relayInfo,
		varies: c.Varies, ia: c.Key.IsIA(), router: c.Key.IsForPrefixes(), succeeds: c.Succeeds,
		clone: c.Clone, offerInUse: c.OfferInUse,
	}
	if c.CHAddr != "" {
		out.hardware = lease.HardwareKey(c.HType, []byte(c.CHAddr))
	}
	out.shown = s.config.IdentityOf(out.key, out.hardware, relayInfo, classes)
	out.reservation, _ = link.ReservationFor(&out.shown)
	out.classes = classesOf(c.Classes, out.reservation != nil)
	return out
}

// classesOf returns named with the built-in class, known or unknown, that the current configuration gives.
// The caller must not modify the result.
func classesOf(named []string, reserved bool) []string {
	builtIn := config.Unknown
	if reserved {
		builtIn = config.Known
	}
	if len(named) == 1 && named[0] == builtIn {
		return named
	}
	out := make([]string, 0, len(named)+1)
	for _, n := range named {
		if n != config.Known && n != config.Unknown {
			out = append(out, n)
		}
	}
	return append(out, builtIn)
}

// reservedClass returns the class through which the client has its reservation, or "" if there is no such
// class.
func (c *linkClient) reservedClass() string {
	if c.reservation == nil {
		return ""
	}
	return c.reservation.ClassOf(&c.shown)
}

// holds reports whether l is the client's lease: l has the client's Key, or was granted by BOOTP to the
// client's hardware address (BP-004), or both have identifiers of one device in sub, or the client has
// replaced the holder. sub is nil if the subnet was removed. Where clients are matched by hardware address,
// that address either decides alone or must also be equal, except for a replacement at a place.
func (c *linkClient) holds(sub *config.CompiledSubnet, l *lease.Lease) bool {
	if c.isOtherCard(sub, l) || c.leavesToOtherCard(l) {
		return false
	}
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
	if c.chaddr == "" && lease.OtherPorts(c.key, l.Client) && !c.s.before(feature.OtherPorts) {
		return false // Without a card, only the IAID tells the ports of a machine apart.
	}
	mine, ok := sub.DeviceFor(&c.shown)
	if !ok || !c.s.before(feature.FirmLeases) && mine.Address.IsValid() && mine.Address != l.Addr {
		return false // The identifiers of a reservation with an address share only that address.
	}
	if !c.s.before(feature.PinnedClients) && !mine.Address.IsValid() && !l.Has(c.htype, c.chaddr) {
		return false // A reservation without an address may give its settings to several machines.
	}
	if mine.IsBare() && !c.s.before(feature.BareReservations) {
		return false // An allow list says nothing about the hosts that share a card.
	}
	holder := c.s.config.IdentityOf(l.Client, l.Hardware(), "", nil)
	theirs, ok := sub.DeviceFor(&holder)
	return ok && theirs.Is(mine) && (c.s.before(feature.PinnedClients) || c.sharesReservation(sub.Link, &holder))
}

// isOtherCard reports whether the holder of l is a reserved device, and the client sends from another card,
// which the holder's reservation does not match. An equal identifier then proves nothing, because a clone has
// it too. A reservation without an address protects no pool address (design/clients.md#reservations).
func (c *linkClient) isOtherCard(sub *config.CompiledSubnet, l *lease.Lease) bool {
	if c.s.before(feature.ReservedCards) || sub == nil || !pinned.CardsDiffer(l.CHAddr, c.chaddr) {
		return false
	}
	r, reserved := sub.ReservationAt(l.Addr)
	holder := c.s.config.IdentityOf(l.Client, l.Hardware(), "", nil)
	theirs, _ := sub.Link.ReservationFor(&holder)
	protected := theirs != nil && (reserved || theirs.Address.IsValid())
	if c.s.before(feature.MovedCards) {
		protected = reserved && r.Is(theirs)
	}
	return protected && !c.sharesReservation(sub.Link, &holder)
}

// sharesReservation reports whether the client and holder have one reservation on link, regardless of places
// and classes. DeviceFor alone overlooks that a record, or a reservation in another subnet of the link, can
// take precedence for one of them, such as a guest on the card of a reserved host.
func (c *linkClient) sharesReservation(link *config.Link, holder *config.ClientIdentity) bool {
	mine, _ := link.ReservationFor(new(c.s.config.IdentityOf(c.key, c.hardware, "", nil)))
	theirs, _ := link.ReservationFor(holder)
	return mine.Is(theirs)
}

// presents reports whether the client presents the identity in l.
func (c *linkClient) presents(l *lease.Lease) bool {
	self := lease.Machine{Client: c.key, CHAddr: c.chaddr}
	return pinned.SameMachine(l.Machine(), self, c.omitsIdentifier(l))
}

// mayBeAnothers reports whether, after a restore, another identity may use the address of l, a lease in sub,
// although the settings in the backup give it to the client. The old cluster may have separated the client
// from the holder of a certain lease, unless both are systems on a card with a reserved address or a BOOTP
// lease. Without a certain lease, it may have given a reserved address to a rival.
func (c *linkClient) mayBeAnothers(sub *config.CompiledSubnet, l *lease.Lease) bool {
	switch {
	case c.s.before(feature.PinnedClients):
		return false
	case !isKept(sub, l) || l.FreeFrom() <= c.s.clock:
		return c.hasRivals()
	case c.presents(l):
		return false
	}
	reserved, _, _ := c.reservedUnit()
	return !l.Has(c.htype, c.chaddr) || reserved != l.Addr && !l.BOOTP && !c.bootp
}

// hasRivals reports whether the reservation of a DHCPv4 client also matches other cards, which identity.match
// makes separate clients.
func (c *linkClient) hasRivals() bool {
	r, m := c.reservation, c.link.Identity.Match
	return r != nil && !c.ia && (m == config.MatchHardware || m == config.MatchBoth) &&
		(len(r.Hardware) > 1 || len(r.ClientID)+len(r.DUID) > 0 || r.HasGUID())
}

// sameHardware reports whether l and the client have the same hardware address, or both have none.
func (c *linkClient) sameHardware(l *lease.Lease) bool {
	return l.CHAddr == c.chaddr && l.HType == c.htype
}

// matchesHardware reports whether hardware addresses decide who owns l and, if so, whether l is the client's
// lease (V4-085).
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

// omitsIdentifier reports whether l is the client's lease although only one of the two has a client
// identifier, because the client is known to omit it at times (design/clients.md#missing-identifiers).
func (c *linkClient) omitsIdentifier(l *lease.Lease) bool {
	switch {
	case c.hardware == "" || !l.Has(c.htype, c.chaddr):
		return false
	case c.key == c.hardware:
		return l.Varies
	}
	return c.varies && l.Client == c.hardware
}

// replaces reports whether the client is at a place that is reserved with one-device, and l is a lease of
// that place's address that was granted to a device there. That device is then gone
// (design/clients.md#reservations). A firm lease, and one that was granted elsewhere, is not affected.
func (c *linkClient) replaces(sub *config.CompiledSubnet, l *lease.Lease) bool {
	r := c.reservation
	if r == nil || !r.OneDevice || r.Subnet != sub && !c.router {
		return false
	}
	if a, bits, ok := c.reservedUnit(); !ok || a != l.Addr || bits != l.Bits {
		return false
	}
	holder := c.s.config.Holder(l)
	return r.Shows(&holder) && c.s.mayRevoke(l)
}

// mayTakeOver reports whether the client may take over another client's lease l before its booking ends. The
// holder must be the same machine, and must have stopped or have become this client
// (design/clients.md#firmware-handover).
//
// A firmware lease passes to the system that the machine boots (W-024). A client with an identifier and a
// client without one are the same only if the administrator has configured that (V4-082). A reserved IPv6
// lease passes to the next system on the same card (V6-040). Clients on different circuits are different
// machines, whatever their hardware addresses.
func (c *linkClient) mayTakeOver(l *lease.Lease) bool {
	if !c.sameMachine(l) || l.Status != lease.Bound && l.Status != lease.Released ||
		elsewhere(l.RelayInfo, c.relayed) || l.SharedUntil != 0 {
		return false
	}
	i := &c.link.Identity
	return i.FirmwareHandover && l.Firmware || c.succeedsHolder(l) ||
		i.Match == config.MatchHardwareToo && c.key.IsHardware() != l.Client.IsHardware()
}

// selectsOffer reports whether the client selects l, a mere offer to the same machine under another Key. An
// offer books nothing, and a REQUEST may have a different identifier than the DISCOVER
// (design/clients.md#missing-identifiers).
func (c *linkClient) selectsOffer(mode Mode, l *lease.Lease) bool {
	return !c.s.before(feature.VaryingIDs) && !c.ia && mode == Selecting && l.Status == lease.Offered &&
		l.Reusable <= c.s.clock && l.Has(c.htype, c.chaddr)
}

// elsewhere reports whether the option 82 values a and b both have a circuit ID, or both have a remote ID,
// and these IDs differ (RFC 3046 §3.1, §3.2).
func elsewhere(a, b string) bool {
	return differIn(a, b, lease.SubOptionCircuitID) || differIn(a, b, lease.SubOptionRemoteID)
}

// differIn reports whether the option 82 values a and b both have a sub-option, with different values.
func differIn(a, b string, code uint8) bool {
	x, known := lease.RelayOption(a, code)
	y, also := lease.RelayOption(b, code)
	return known && also && x != y
}

// leftPlace reports whether the client got l, a DHCPv4 lease in sub, through a reservation for its place, and
// its message now comes from another place (V4-146).
func (c *linkClient) leftPlace(sub *config.CompiledSubnet, l *lease.Lease) bool {
	moved := elsewhere(l.RelayInfo, c.relayed) || differIn(l.RelayInfo, c.relayed, lease.SubOptionRelayID)
	if !moved || c.ia || c.s.before(feature.Clients) {
		return false
	}
	r, ok := sub.ReservationAt(l.Addr)
	holder := c.s.config.Holder(l)
	return ok && r.Shows(&holder)
}

// leases returns the client's current and past leases on the link, by ascending address. The result of the
// first call, before the command writes any lease, is cached. The caller must not modify it.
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
		if c.ia && l.Client != k { // The lease of another IA of the machine.
			continue
		}
		if sub, ok := c.subnet(l.Addr); ok && c.holds(sub, l) {
			out = append(out, *l)
		}
	}
	return out
}

// otherKeys returns the Keys, other than the client's own, under which its leases may be found.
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
			forms := len(r.ClientID) > 0 && !c.s.before(feature.OtherForms)
			if l, ok := c.s.leases.Get(r.Address); ok && (len(r.DUID) > 0 || forms) {
				add(l.Client) // Perhaps another IAID, or another form of the identifier, which holds checks.
			}
		}
	}
	return keys
}

// leasesOfHardware returns the leases on the link that have the client's hardware address, under any Key.
func (c *linkClient) leasesOfHardware() []lease.Lease {
	if c.ia {
		return c.leasesOfMachine()
	}
	return slices.DeleteFunc(c.s.leases.ByHardware(c.hardware, c.key.Kind()), func(l lease.Lease) bool {
		_, ok := c.subnet(l.Addr)
		return !ok
	})
}

// leasesByHardwareAlone returns the client's leases on the link under any Key, if clients are identified by
// their hardware address alone.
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

// leasesWithIdentifier returns the leases on the link that a client got with the identifier that it now
// omits.
func (c *linkClient) leasesWithIdentifier() []lease.Lease {
	if c.key != c.hardware || c.s.leases.Varying() == 0 {
		return nil
	}
	return slices.DeleteFunc(c.leasesOfHardware(), func(l lease.Lease) bool { return !l.Varies })
}

// leaveOtherLinks marks the client's leases in other subnets as released after it got an address in subnet
// bound, if both subnets are configured for that (V4-086). No booking is lowered (P8).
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
