package change

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"maps"
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/server/diag/lastseen"
	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/lease"
)

// deviceKey identifies a device on a link: by its DUID in DHCPv6, and otherwise by its hardware address or,
// if it has none, by its client identifier.
type deviceKey struct {
	hardware string
	key      lease.Key
	link     *config.Link // nil if unknown
}

func keyOf(hardware string, key lease.Key, ipv6 bool, link *config.Link) deviceKey {
	switch {
	case ipv6:
		return deviceKey{key: lease.DUIDKey([]byte(key.DUID())), link: link}
	case hardware == "":
		return deviceKey{key: key, link: link}
	}
	return deviceKey{hardware: hardware, link: link}
}

// device is the unit that a rehearsal counts, once on each of its links. It can be several clients, such as
// its firmware and its operating system.
type device struct {
	link   *config.Link
	name   string // in the Tally
	leases []holding
	// ran is the time of the last message that is not from its firmware.
	ran time.Time
	// first is its first client. Few devices have more, which are in further.
	first   *client
	further map[clientKey]*client
	// played is set if one of its messages was played, and compared if that message is in the Tally.
	played, compared bool
	reason           Reason // why it was not played
	moved            bool   // one of its clients has left for another link
	former           bool   // it counts although its lease has ended
	// reserved is set if the device is known only from its reservation, and changed if the change alters that
	// reservation or its settings.
	reserved, changed bool
}

// client returns the device's client with a key, or nil.
func (d *device) client(k clientKey) *client {
	if d.first != nil && d.first.key() == k {
		return d.first
	}
	return d.further[k]
}

// add adds a client that the device does not have yet.
func (d *device) add(c *client) {
	switch {
	case d.first == nil:
		d.first = c
	case d.further == nil:
		d.further = map[clientKey]*client{c.key(): c}
	default:
		d.further[c.key()] = c
	}
}

// clientKey identifies a client of a device.
type clientKey struct {
	key               lease.Key
	informs, firmware bool
	kind              uint16 // of firmware
}

func (c *client) key() clientKey {
	if c.Phase == lastseen.Firmware {
		return clientKey{c.Client, c.informs, true, c.Kind}
	}
	return clientKey{key: c.Client, informs: c.informs}
}

// holding is a current lease. key is empty if the lease belongs to every client of the device.
type holding struct {
	addr netip.Addr
	key  lease.Key
}

// client is the sender of a remembered message.
type client struct {
	Message
	lastseen.Details
	device *device
	// addr is the address that the client has, had or requests. It may be invalid.
	addr netip.Addr
	// holds is set if the client has a current lease, and informs if the message requests only settings.
	holds, informs bool
	// start has the message with which the client has last started, if its last message is a later one.
	start *client
	// others has the client's last start of each kind, until separate distributes them.
	others []*client
	// replaced is set if another kind of sender has since used the client's identity on its link.
	replaced bool
	// unreserved is set for an invented client that loses its reserved address wherever it starts.
	unreserved bool
	loss       *loss
}

// loss describes how a client loses an address.
type loss struct {
	kept  rehearsal.Answer // under the current configuration
	at    rehearsal.Message
	start *rehearsal.Message // may be nil
	// spared has the leases of other IAs, which the client keeps with the message at.
	spared []rehearsal.Lease
}

// merge adds another message of the client.
func (c *client) merge(other *client) {
	if other.Supersedes(c.Message.Message) {
		*c, *other = *other, *c
		c.others, other.others = other.others, nil
	}
	switch i := slices.IndexFunc(c.others, other.sameKind); {
	case other.Phase != lastseen.Starting:
	case i < 0:
		c.others = append(c.others, other)
	case other.Supersedes(c.others[i].Message.Message):
		c.others[i] = other
	}
}

func (c *client) sameKind(other *client) bool { return c.Kind == other.Kind }

// separate sets the client's start, and returns the starts of other kinds as clients of their own.
func (c *client) separate() []*client {
	if i := slices.IndexFunc(c.others, c.sameKind); i >= 0 {
		c.start = c.others[i]
	} else if c.Phase == lastseen.Running && len(c.others) > 0 { // A RELEASE, for example, has fewer options.
		c.start = slices.MaxFunc(c.others, func(a, b *client) int { return a.Time.Compare(b.Time) })
	}
	c.others = slices.DeleteFunc(c.others, func(o *client) bool { return o == c.start })
	for _, o := range c.others {
		o.replaced = true
	}
	return c.others
}

// booted reports whether the client is a step of a boot, after which the system has started.
func (c *client) booted() bool {
	return c.replaced || c.Phase == lastseen.Firmware && c.device.ran.After(c.Time)
}

// deviceName returns the name under which the client's device is counted and shown.
func (c *client) deviceName() string {
	if c.IsIPv6() || c.Hardware == "" {
		return c.Client.String()
	}
	return config.FormatHardware([]byte(c.Hardware))
}

// onAnotherLink separates the name of a device from its link, if the device is counted on several links.
const onAnotherLink = " on link "

// nameOf returns the name under which the Tally counts the client's device.
func (r *run) nameOf(c *client) string {
	if d := c.device; d.name == "" {
		d.name = c.deviceName()
		if first, taken := r.names[d.name]; !taken {
			r.names[d.name] = d.link
		} else if d.link != first {
			d.name += onAnotherLink + nameOfLink(d.link)
		}
	}
	return c.device.name
}

// is reports whether the client's message has one of two types, depending on its protocol.
func (c *client) is(v4 dhcp4.MessageType, v6 dhcp6.MessageType) bool {
	return c.IsIPv6() && c.Type == v6.Word() || !c.IsIPv6() && c.Type == v4.Word()
}

// bare reports whether the message is of a type that gets no settings, and that need not contain the options
// by which a client is classified (RFC 2131 table 5).
func (c *client) bare() bool {
	return c.is(dhcp4.Release, dhcp6.Release) || c.is(dhcp4.Decline, dhcp6.Decline) ||
		c.IsIPv6() && c.Type == dhcp6.Confirm.Word()
}

// expired reports whether the lease that the client got for its message has ended. Its booking lasts longer.
func (c *client) expired(now time.Time) bool {
	told := c.Leases[0].Time
	return told != 0 && told != lease.Infinite && now.Sub(c.Time) > time.Duration(told)*time.Second
}

// granted returns an address or else a prefix of the client's last answer, or the invalid address. An address
// shows the link better, because a prefix is on no link once its pool is removed.
func (c *client) granted() netip.Addr {
	if second := c.Leases[1]; c.Leases[0].Bits > 0 && second.Addr.IsValid() && second.Bits == 0 {
		return second.Addr
	}
	return c.Leases[0].Addr
}

// seeks reports whether a client without a lease was still in need of an address after its last message.
func (c *client) seeks() bool {
	return !c.Leases[0].Addr.IsValid() && !c.is(dhcp4.Release, dhcp6.Release) &&
		c.Outcome != outcome.OtherServer && !c.booted()
}

func (r *run) deviceOf(k deviceKey) *device {
	d := r.devices[k]
	if d == nil {
		d = &device{link: k.link}
		r.devices[k] = d
	}
	return d
}

// linkAt returns the link of address a under the current configuration, or nil.
func (r *run) linkAt(a netip.Addr) *config.Link {
	if sub := r.lastSubnet; sub == nil || sub.Delegates || !sub.Prefix.Contains(a) {
		r.lastSubnet, _ = r.guide.View().Config().SubnetOf(a)
	}
	if r.lastSubnet == nil {
		return nil
	}
	return r.lastSubnet.Link
}

// linkOf returns the link of a client, or nil. The name in its message may be from an earlier configuration.
func (r *run) linkOf(c *client) *config.Link {
	named, known := r.guide.View().Config().Link(c.Link)
	switch own := r.served(c); {
	case c.Leases[0].Addr.IsValid():
		return r.linkAt(c.granted())
	case known:
		return named
	case c.Relay.IsValid():
		return r.linkAt(c.Relay)
	case own != nil && c.Own && !c.IsIPv6() && c.Phase != lastseen.Running:
		return r.linkAt(own.Local)
	}
	return r.linkAt(c.Address)
}

// holderOf returns the device that holds l.
func (r *run) holderOf(l *lease.Lease) deviceKey {
	return keyOf(l.CHAddr, l.Client, l.Addr.Is6(), r.linkAt(l.Addr))
}

// withoutMoved removes each client without a lease that has since got a lease on another link. Otherwise a
// device would count forever on every link that it has visited.
func withoutMoved(all []*client) []*client {
	type sender struct {
		hardware string
		key      lease.Key
		kind     uint16
	}
	of := func(c *client) sender { return sender{c.Hardware, c.Client, cmp.Or(c.start, c).Kind} }
	newest := make(map[sender]*client)
	for _, c := range all {
		if !c.holds && !c.informs {
			newest[of(c)] = c
		}
	}
	for _, c := range all {
		if known := newest[of(c)]; c.holds && known != nil && c.Time.After(known.Time) {
			newest[of(c)] = c
		}
	}
	return slices.DeleteFunc(all, func(c *client) bool {
		now := newest[of(c)]
		moved := !c.holds && !c.informs && now.holds && now.device != c.device
		c.device.moved = c.device.moved || moved
		return moved
	})
}

// findLeases gives the devices their leases. The devices without a message are only counted, by their hashes,
// because a large site has many more leases than messages.
func (r *run) findLeases() {
	v, seed := r.guide.View(), maphash.MakeSeed()
	silent := map[*config.Link][]uint64{}
	for l := range r.Devices.leases(v) {
		if l.StatusAt(v.Clock()) != lease.Bound || l.Client == "" || !r.Devices.Has(l.Client, l.CHAddr) {
			continue
		}
		holder, h := r.holderOf(&l), holding{l.Addr, l.Client}
		r.noteLease(&l, holder.link)
		if l.Addr.Is6() || l.Client.IsHardware() || l.Varies || l.BOOTP {
			h.key = ""
		}
		if d := r.devices[holder]; d != nil {
			d.leases = append(d.leases, h)
		} else if holder.link != nil || l.Bits == 0 { // The router is counted on the link of its address.
			silent[holder.link] = append(silent[holder.link], maphash.Comparable(seed, holder))
		}
	}
	r.silent = map[*config.Link]int{}
	for link, hashes := range silent {
		slices.Sort(hashes)
		r.silent[link] = len(slices.Compact(hashes))
	}
}

// senders returns a client for each message, and fills r.devices.
func (r *run) senders() []*client {
	var parser lastseen.Parser
	all := make([]*client, 0, len(r.Messages))
	r.devices = make(map[deviceKey]*device, len(r.Messages))
	for _, m := range r.Messages {
		r.goesOn() // Even a stopped rehearsal counts the clients.
		c := &client{Message: m, Details: parser.Details(m.Message)}
		isDamaged := c.Client == "" // Such a message gets no answer under any configuration.
		if isDamaged || !r.Devices.Has(c.Client, c.Hardware) {
			continue
		}
		c.device = r.deviceOf(keyOf(c.Hardware, c.Client, c.IsIPv6(), r.linkOf(c)))
		all = append(all, c)
	}
	r.findLeases()
	return all
}

// clients returns the newest message of each client, the oldest first, and fills r.devices. A request for
// settings counts as a client of its own, so that it does not hide the request for a lease. So does firmware.
func (r *run) clients() []*client {
	v, senders := r.guide.View(), r.withoutGone(r.senders())
	r.names = make(map[string]*config.Link, len(r.devices))
	r.entrances = rehearsal.NewEntrances(v.Config(), r.Config)
	for i := range r.Served {
		r.entrances.Add(netip.Addr{}, &r.Served[i], r.Served[i].Local)
	}
	all := make([]*client, 0, len(senders))
	for _, c := range senders {
		c.informs, c.addr = c.is(dhcp4.Inform, dhcp6.InformationRequest), cmp.Or(c.Leases[0].Addr, c.Address)
		for _, h := range c.device.leases {
			if h.key == "" || h.key.Is(c.Client) {
				c.holds, c.addr = !c.expired(r.Now), cmp.Or(c.addr, h.addr)
			}
		}
		if c.Phase != lastseen.Firmware && c.Time.After(c.device.ran) {
			c.device.ran = c.Time
		}
		if c.Phase != lastseen.Running && c.Relay.Is4() {
			m := r.arrival(c)
			r.entrances.Add(c.Relay, &m.Ingress, r.onLink(c))
			r.noteEntrance(c)
		}
		if known := c.device.client(c.key()); known == nil {
			c.device.add(c)
			all = append(all, c)
		} else {
			known.merge(c)
		}
	}
	for _, c := range all {
		all = append(all, c.separate()...)
	}
	for _, c := range all {
		c.holds = c.holds && !c.booted()
	}
	// The answer to a holder's INFORM does not show whether the holder keeps its address.
	all = slices.DeleteFunc(all, func(c *client) bool {
		return c.informs && c.holds && c.device.client(clientKey{key: c.Client}) == nil
	})
	slices.SortFunc(all, func(a, b *client) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Client, b.Client), cmp.Compare(a.Kind, b.Kind))
	})
	return withoutMoved(all)
}

// served returns the local interface with the name of the interface that has received the client's message.
func (r *run) served(c *client) *dhcp.Ingress {
	for i := range r.Served {
		if r.Served[i].Interface == c.Interface {
			return &r.Served[i]
		}
	}
	return nil
}

// onLink returns an address on the link that the receiving node has found, or the invalid address.
func (r *run) onLink(c *client) netip.Addr {
	link, ok := r.guide.View().Config().Link(c.Link)
	switch {
	case !ok || len(link.Subnets) == 0:
		return c.granted()
	case c.addr.IsValid() && link.Contains(c.addr):
		return c.addr
	}
	return link.Subnets[0].Home().Prefix.Addr()
}

// locatable reports whether the client's link can be determined as on the node that has received the message.
func (r *run) locatable(c *client) bool {
	return c.Relay.IsGlobalUnicast() || c.Src.Addr().IsGlobalUnicast() || r.served(c) != nil ||
		r.onLink(c).IsValid()
}

// rehearsedXID replaces the transaction ID of DHCPv4 messages. The nonce for DHCPFORCERENEW is derived from
// the real ID, which the class tests of a rehearsed configuration could otherwise reveal.
const rehearsedXID = "reh\x00"

// arrival returns the client's last message as it was received, and how it arrives.
func (r *run) arrival(c *client) rehearsal.Message {
	m := rehearsal.Message{Payload: c.Payload}
	in := &m.Ingress
	switch own, a := r.served(c), r.onLink(c); {
	case own != nil && (c.Own || !a.IsValid()): // Another node's interface of that name may be on another link.
		*in = *own
	case a.IsValid() && (c.IsIPv6() || !c.Relay.IsValid()):
		r.guide.Attach(&m, a)
	}
	in.Interface, in.Src, in.Dst, in.Hardware = c.Interface, c.Src, c.Dst, c.Frame
	if !c.IsIPv6() {
		in.Elsewhere = cmp.Or(in.Elsewhere, netip.AddrFrom4([4]byte{192, 0, 2, 67})) // Any identifier will do.
	}
	return m
}

// message returns the client's last message as it is played.
func (r *run) message(c *client) rehearsal.Message {
	m := r.arrival(c)
	if c.IsIPv6() {
		return m
	}
	m.Payload = bytes.Clone(c.Payload)
	copy(m.Payload[4:], rehearsedXID)
	if server, err := netip.ParseAddr(c.Server); err == nil {
		m.Server = string(server.AsSlice())
	}
	return m
}

// renewal returns the message with which a holder asks to keep its addresses. start is its first message.
func (r *run) renewal(c *client, start *rehearsal.Message) rehearsal.Message {
	switch {
	case c.IsIPv6() && (c.bare() || c.Outcome == outcome.OtherServer):
		return *start
	case c.IsIPv6():
		return r.message(c)
	case c.bare():
		return r.guide.Renewal(start, c.addr)
	}
	m := r.message(c)
	return r.guide.Renewal(&m, c.addr)
}

// starts returns the DISCOVER or SOLICIT with which the client starts over. If it is unknown where that
// message arrives, there is one for each possibility.
func (r *run) starts(c *client) []rehearsal.Message {
	a := cmp.Or(c.addr, netip.IPv4Unspecified())
	if s := c.start; s != nil && c.Phase == lastseen.Running && (s.Link == c.Link || s.Leases[0].Addr == a) {
		c = s
	}
	m := r.message(c)
	switch {
	case c.IsIPv6() && !c.Relay.IsValid(): // A SOLICIT by unicast gets no answer.
		m.Ingress.Dst = netip.AddrFrom16([16]byte{0: 0xff, 1: 2, 13: 1, 15: 2})
	case c.IsIPv6(), c.Phase != lastseen.Running && (c.Relay.IsValid() || c.Own && r.served(c) != nil):
	default:
		all := r.entrances.Starts(r.guide, &m, a, r.onLink(c))
		if c.unreserved {
			all, all[0].Assumed = all[:1], netip.Prefix{}
		}
		return all
	}
	return []rehearsal.Message{r.guide.StartOver(&m, a)}
}

// goneAfter is the time without a message after which a device without a lease is no longer a client. The
// devices that are off for a long weekend still count.
const goneAfter = 7 * 24 * time.Hour

// withoutGone removes the devices that have left the site from r.devices, and their messages from all. A
// device with a lease or a reservation keeps all its messages, however old they are.
func (r *run) withoutGone(all []*client) []*client {
	unleased := slices.DeleteFunc(slices.Clone(all), func(c *client) bool { return len(c.device.leases) > 0 })
	last := map[*device]*client{}
	for _, c := range unleased {
		r.goesOn()
		if known := last[c.device]; known == nil || c.Supersedes(known.Message.Message) {
			last[c.device] = c
		}
	}
	for _, c := range unleased {
		r.goesOn()
		if newest := last[c.device]; newest != nil && (!r.isOutdated(newest) || r.reservationOf(c) != nil) {
			delete(last, c.device)
			c.device.former = newest.Leases[0].Time != 0
		}
	}
	maps.DeleteFunc(r.devices, func(_ deviceKey, d *device) bool { return last[d] != nil })
	return slices.DeleteFunc(all, func(c *client) bool { return last[c.device] != nil })
}

// isOutdated reports whether the last message of a device without a lease is too old to stand for a client.
// The time of a message does not follow advance-time, so the lease of the granted address is examined too,
// unless a recovery shows that leases may be missing.
func (r *run) isOutdated(c *client) bool {
	if r.Now.Sub(c.Time) > goneAfter {
		return true
	}
	v := r.guide.View()
	l, known := v.Lease(c.Leases[0].Addr)
	if !known || c.Leases[0].Time == 0 || v.Recovery() != 0 {
		return false
	}
	reassignedEarly := r.devices[r.holderOf(&l)] != c.device && !c.expired(r.Now)
	return reassignedEarly || l.FreeFrom() < v.Clock()-lease.Instant(goneAfter/time.Second)
}
