package devices

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/blocked"
)

// bookingAdvice names the leases that keep a device from getting its reserved addresses, and its own leases
// that leave no pool address for it. would is as in advise.
func (s *Service) bookingAdvice(d *device, would map[bool]*adminv1.ExplainResponse, now *configs.State,
) (advice []string) {
	d.blocked = map[bool]bool{}
	add := func(six bool, text string) {
		if text != "" {
			advice, d.blocked[six] = append(advice, text), true
		}
	}
	var reserved []netip.Addr
	for _, r := range d.out.GetReservations() {
		if a, err := netip.ParseAddr(r.GetAddress()); err == nil {
			reserved = append(reserved, a)
		}
	}
	s.Cluster.Read(func(storage.View) { // The look-ups read the records of the state.
		for _, m := range d.last {
			sub, id := m.Subnet(now.Compiled), now.Compiled.Holder(new(d.sender(m)))
			if sub == nil {
				continue
			}
			if r, ok := sub.Link.ReservationFor(&id); !ok || !r.Address.IsValid() {
				add(m.IsIPv6(), d.poolAdvice(m, sub.Link, would[m.IsIPv6()], now.Now))
			} else if !slices.Contains(reserved, r.Address) { // Another device has the address of its place.
				reserved = append(reserved, r.Address)
			}
		}
	})
	overruled := s.overruled(d)
	for _, m := range overruled { // Freeing an address would not help.
		add(m.Reserved.Is6(), asSentence(alarms.OverruledAdvice(now.Compiled, &m)))
		reserved = slices.DeleteFunc(reserved, func(a netip.Addr) bool {
			return a == m.Reserved || a == m.Overruling.Address
		})
	}
	for _, a := range reserved {
		k, cure := s.blockFor(d, a, would[a.Is6()])
		if k.Cause == blocked.No {
			add(a.Is6(), s.unseenCardAdvice(d, a, would[a.Is6()], now))
			continue
		}
		x := s.Blocked(&k)
		d.out.Blocked = append(d.out.Blocked, x)
		add(a.Is6(), d.blockAdvice(&k, x, cure))
		if k.Wait.Until > 0 {
			add(a.Is6(), asSentence(s.WaitReason(&k)))
		}
	}
	s.MarkBlocked(d.out.GetReservations())
	for _, x := range blockedPrefixes(d.out.GetReservations()) {
		start := api.StartOf(x.GetAddress())
		if slices.ContainsFunc(overruled, func(m blocked.Misplacement) bool {
			return start == m.Reserved || start == m.Overruling.Prefix.Addr()
		}) {
			continue
		}
		d.out.Blocked = append(d.out.Blocked, x)
		advice = append(advice, strings.TrimSpace(asSentence(x.GetReason())+" "+asSentence(x.GetRemedy())))
	}
	return advice
}

// blockedPrefixes returns the blocks of the prefixes of marked reservations.
func blockedPrefixes(list []*adminv1.Reservation) (found []*adminv1.BlockedAddress) {
	for _, r := range list {
		x := cmp.Or(r.GetBlocked().GetBlockedPrefix(), r.GetBlocked())
		if x != nil && x.GetAddress() == r.GetPrefix() {
			found = append(found, x)
		}
	}
	return found
}

// overruled returns the reservations of a device that it has lost to a reservation for a place or a class.
func (s *Service) overruled(d *device) (found []blocked.Misplacement) {
	s.Cluster.Read(func(v storage.View) {
		for _, l := range d.has[:min(len(d.has), deviceLeasesMax)] {
			if m, ok := blocked.Misplaced(v, l.Addr); ok && m.Overruling != nil {
				found = append(found, m)
			}
		}
	})
	return slices.CompactFunc(found, func(a, b blocked.Misplacement) bool { return a.Reserved == b.Reserved })
}

// asSentence gives text a capital letter and a full stop.
func asSentence(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

// sender returns the identity in a message as a lease without an address. A renewal passes no relay agent, so
// its place comes from the device's leases, and so does the class that has matched a reservation.
func (d *device) sender(m *api.LastMessage) lease.Lease {
	out := lease.Lease{Client: m.Client, HType: api.Ethernet, CHAddr: m.Hardware, RelayInfo: m.RelayInfo}
	if m.IsIPv6() {
		out.Client = lease.AddressesKey(0, []byte(m.Client.DUID()))
	}
	for _, l := range d.has {
		if l.Addr.Is6() == m.IsIPv6() && (m.RelayInfo == "" || m.RelayInfo == l.RelayInfo) {
			out.RelayInfo, out.Class = cmp.Or(out.RelayInfo, l.RelayInfo), cmp.Or(out.Class, l.Class)
		}
	}
	return out
}

// sendersOn returns the senders of the device's last messages on link. A message stores no IAID, so a sender
// with the DUID of l gets the key of l.
func (d *device) sendersOn(v storage.View, link *config.Link, l *lease.Lease) (senders []lease.Lease) {
	for _, m := range d.last {
		if sub := m.Subnet(v.Config()); sub == nil || sub.Link != link {
			continue
		}
		sender := d.sender(m)
		if l.Client.Is(m.Client) {
			sender.Client = l.Client
		}
		senders = append(senders, sender)
	}
	return senders
}

// lacksAddress reports whether the forecast x gives no address because none is free for the device.
func lacksAddress(x *adminv1.ExplainResponse) bool {
	return slices.ContainsFunc([]outcome.Outcome{
		outcome.Exhausted, outcome.ExhaustedTold, outcome.NoOpenPool, outcome.NoOpenPoolTold,
	}, func(o outcome.Outcome) bool { return o.String() == x.GetOutcome() })
}

// poolAdvice names a pool address that the card of m has under another identifier, if m gets no address.
func (d *device) poolAdvice(m *api.LastMessage, link *config.Link, x *adminv1.ExplainResponse,
	now lease.Instant,
) string {
	i := slices.IndexFunc(d.has, func(l lease.Lease) bool {
		isReserved := func(r *adminv1.Reservation) bool { return r.GetAddress() == l.Addr.String() }
		return l.FreeFrom() > now && l.Status != lease.Declined && l.Bits == 0 && link.Contains(l.Addr) &&
			l.CHAddr == m.Hardware && !l.Client.Is(m.Client) &&
			!slices.ContainsFunc(d.out.GetReservations(), isReserved)
	})
	if i < 0 || !lacksAddress(x) {
		return ""
	}
	cure := "if no hosts there share a hardware address, " + setIdentity("match: mac", link)
	if m.IsIPv6() {
		cure = "if the card never runs two systems at a time, reserve an address by hardware, and " +
			setIdentity("card-handover: on", link)
	}
	return fmt.Sprintf("The device gets no address, because no pool has a free address for it, and %v is "+
		"booked for %s. Enlarge the pool or, %s.", d.has[i].Addr, blocked.OtherIdentity(&d.has[i]), cure)
}

// blockFor says what keeps the device from the reserved address a, and which setting would prevent that. The
// forecast x and the device's messages also show the stages of a boot that get another address.
func (s *Service) blockFor(d *device, a netip.Addr, x *adminv1.ExplainResponse,
) (k blocked.Block, cure string) {
	waits := x != nil && x.GetAddress() != a.String()
	var finder blocked.Finder
	finder.Read(s.Cluster.Read, func(v storage.View) {
		sub, ok := v.Config().SubnetOf(a)
		if !ok {
			return
		}
		r, ok := sub.ReservationAt(a)
		if !ok {
			return
		}
		l, _ := v.Lease(a)
		asker := d.rival(v, sub.Link, &l, waits && (x.GetAddress() != "" || lacksAddress(x)))
		var concerned bool
		if l.FreeFrom() > v.Clock() {
			cure, concerned = handoverCure(v.Config(), sub, &l, &asker)
		}
		switch {
		case concerned && (waits || cure != ""):
			k = finder.For(v, r.Reservation, &asker)
		case concerned || d.isIdentifiedBy(reservationIdentifiers(r.Reservation)):
			k = finder.Of(v, r.Reservation, d.sendersOn(v, sub.Link, &l)...)
		}
		k.ByHand = k.ByHand || cure != "" && k.Own
	})
	return k, cure
}

// blockAdvice describes the lease of k, which x has for the API. It omits the device's own DECLINEs, because
// advise names them.
func (d *device) blockAdvice(k *blocked.Block, x *adminv1.BlockedAddress, cure string) string {
	if k.Cause == blocked.Waiting || k.Cause == blocked.Declined &&
		d.isIdentifiedBy(leaseIdentifiers(&k.Lease)) {
		return ""
	}
	reason, remedy := x.GetReason(), x.GetRemedy()
	if k.Own && k.Asker.Addr.IsValid() {
		reason = fmt.Sprintf("the device has also got %v, as %v. With that identity, %s", k.Asker.Addr,
			k.Asker.Client, reason)
	}
	if cure != "" && x.GetCause() == blocked.Booked {
		remedy = cure + ". Then, " + remedy // A lease that is granted without the setting is firm.
	}
	return strings.TrimSpace(asSentence(reason) + " " + asSentence(remedy))
}

// unseenCardAdvice names a lease of the reserved address a whose card is unknown, or returns "".
func (s *Service) unseenCardAdvice(d *device, a netip.Addr, x *adminv1.ExplainResponse, now *configs.State,
) string {
	var l lease.Lease
	s.Cluster.Read(func(v storage.View) { l, _ = v.Lease(a) })
	own := d.isIdentifiedBy(leaseIdentifiers(&l))
	if x != nil || own || l.CHAddr != "" || !l.Client.IsIA() || l.FreeFrom() <= now.Now {
		return ""
	}
	return fmt.Sprintf("The reserved address %v is booked for %s. The nodes do not see its card, so the "+
		"address does not pass to the next system, and the messages of that system are not shown here. Let the "+
		"relay agent add the hardware address (RFC 6939), and set identity: {card-handover: on}.", a,
		blocked.OtherIdentity(&l))
}

// rival returns an identity under which the device has asked on link, and has not got l, the lease of a
// reserved address. It returns the zero Lease if there is none. refused is true if the last message of the
// device would get another address, or none.
func (d *device) rival(v storage.View, link *config.Link, l *lease.Lease, refused bool) lease.Lease {
	for _, m := range d.last {
		// A running system may have pool addresses for its other cards and IAs.
		further := m.IsIPv6() && (!m.WantsAddress || l.Client.Is(m.Client) && m.Leases[0].Addr.IsValid() &&
			(m.Hardware != l.CHAddr || m.Leases[0].Addr == l.Addr || m.Leases[1].Addr.IsValid()))
		if sub := m.Subnet(v.Config()); refused && !further && sub != nil && sub.Link.Contains(l.Addr) {
			return d.sender(m)
		}
	}
	for _, p := range d.has { // The holder may have asked again since.
		if p.StatusAt(v.Clock()) == lease.Bound && p.Last >= l.Start && link.Contains(p.Addr) && p.Bits == 0 &&
			p.CHAddr != "" && p.CHAddr == l.CHAddr && p.Client != l.Client && !p.Client.Is(l.Client.Device()) {
			return p
		}
	}
	return lease.Lease{}
}

// handoverCure returns the change that would let asker take over leases like l, which is the lease of a
// reserved address in sub. cure is empty if the settings already allow that, or if no setting does. concerned
// is false if the address is not meant for asker.
func handoverCure(c *config.Compiled, sub *config.CompiledSubnet, l, asker *lease.Lease,
) (cure string, concerned bool) {
	link, six := sub.Link, l.Addr.Is6()
	r, ok := sub.ReservationAt(l.Addr)
	if !ok || asker.Client == "" {
		return "", false
	}
	matches := func(l *lease.Lease) bool {
		found, _ := link.ReservationFor(new(c.Holder(l)))
		return r.Is(found)
	}
	sameCard, place := asker.CHAddr != "" && asker.CHAddr == l.CHAddr, len(r.Keys)+len(r.DUID) == 0
	var steps []string
	if !matches(asker) { // Guests and containers of a reserved host are meant to get pool addresses.
		if own, ok := link.ReservationFor(new(c.Holder(asker))); ok && own.Address.IsValid() {
			return "", false // A host and its guest each have a reserved address.
		}
		if place || !sameCard || !matches(l) || asker.Addr.IsValid() && !asker.Firmware {
			return "", false
		}
		steps = append(steps, fmt.Sprintf("run dhcpctl reservation update %v --hardware %s", l.Addr,
			config.FormatHardware([]byte(asker.CHAddr))))
	}
	switch identity := link.Identity; {
	case r.OneDevice, place && !six && sameCard && identity.Match == config.MatchHardware:
	case place:
		return fmt.Sprintf("If each device is off before the next one is connected at the place, "+
			"set one-device: run dhcpctl reservation update %v --one-device", l.Addr), true
	case six && asker.CHAddr+l.CHAddr == "" && matches(l):
		steps = append(steps, "let the relay agent add the hardware address (RFC 6939)")
		fallthrough
	case six && sameCard:
		var settings []string
		if !identity.FirmwareHandover {
			settings = append(settings, "firmware-handover: on")
		}
		if !identity.CardHandover {
			settings = append(settings, "card-handover: on")
		}
		if len(settings) > 0 {
			steps = append(steps, setIdentity(strings.Join(settings, ", "), link))
		}
	}
	if len(steps) == 0 {
		return "", true
	}
	return "If the card never runs two systems at a time, " + strings.Join(steps, ", and "), true
}

// setIdentity returns the instruction to set a key of identity for a link.
func setIdentity(setting string, link *config.Link) string {
	place := "subnet "
	if _, err := netip.ParsePrefix(link.Name); err != nil {
		place = "shared network "
	}
	return "set identity: {" + setting + "} in " + place + link.Name
}
