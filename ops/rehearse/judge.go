package rehearse

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/server/dhcp/outcome"
	"port67/server/rehearsal"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// lostMax is the maximum number of lost addresses that are remembered for one client, and tenuresMax that of
// its identities and links.
const lostMax, tenuresMax = 4, 64

// client holds the questions about a device that only the end of the capture can answer.
type client struct {
	name string
	evidence
	// compared is set if an old server has answered the client. served is set if there is any sign that an old
	// server gives it an address.
	compared, served bool
	filed            bool // the client was played from the old server's files
	boots            bool // the client has sent a message from its boot firmware
	// ignored is the last DISCOVER or SOLICIT that got no address from an old server.
	ignored *played
	// lost holds the last exchanges in which the client did not get the old server's address.
	lost []*played
	// tenures holds its last leases.
	tenures []*tenure
	// shorter is the exchange with the old server's longest lease time, if that was shorter than the Stage's.
	shorter *played
	longest lease.Seconds
}

// played is an exchange with both answers.
type played struct {
	*exchange
	before, after rehearsal.Answer
}

// subnetTime is a lease time in a subnet.
type subnetTime struct {
	subnet *config.CompiledSubnet
	time   lease.Seconds
}

// clientOf returns the device with a hardware address or a DUID. key names a device that has neither.
func (m *Move) clientOf(k clientKey, key lease.Key) *client {
	k, name := identify(k, key)
	c := m.clients[k]
	if c == nil {
		c = &client{name: name()}
		m.clients[k], m.order = c, append(m.order, c)
	}
	return c
}

// identify returns the key of a device in Move.clients, and a function that formats its name.
func identify(k clientKey, key lease.Key) (clientKey, func() string) {
	switch {
	case k.ipv6:
		return k, func() string { return lease.DUIDKey([]byte(k.id)).String() }
	case k.id == "":
		return clientKey{id: string(key)}, key.String
	}
	return k, func() string { return config.FormatHardware([]byte(k.id)) }
}

// judge plays one exchange whose time for answers has passed.
func (m *Move) judge(e *exchange) {
	m.advance(e.Time)
	if e.chosen != "" && !e.seeks {
		m.recognize(m.server(e.chosen, e.key.ipv6, netip.Addr{}), e.named)
	}
	if m.isOld(e.chosen) {
		e.Server = e.chosen
	}
	p := played{exchange: e}
	for _, a := range e.answers {
		if m.isOld(a.Server) && (p.before.Kind == rehearsal.Silence || !p.before.HasAddress() && a.HasAddress()) {
			p.before = a
		}
	}
	answers := e.answers
	e.answers = nil
	placed := m.place(&p)
	m.nameInterface(&p)
	if e.leaves {
		m.stage.Play(&e.Message)
		return
	}
	c := m.clientOf(e.key.clientKey, e.sender.Key)
	switch m.witness(c, &p, answers, placed); {
	case !placed:
	case p.before.Kind != rehearsal.Silence && p.before.Kind != rehearsal.Refusal:
		m.compare(c, &p)
	case e.seeks:
		c.ignored = &played{exchange: e, before: p.before}
	default:
		// The answer of a failover partner may be missing from the capture. After a refusal the client starts
		// over, and that exchange is compared.
		c.served = c.served || p.before.Kind == rehearsal.Silence && (e.Server != "" || m.leased[e.named])
	}
}

// place attaches a message to its link, and returns false if the link is unknown. A capture does not show the
// interface on which a node would receive the message, but the old server's answer shows the link.
func (m *Move) place(p *played) bool {
	if p.relayed {
		if p.key.ipv6 { // A switch that adds relay options names no link (RFC 6221).
			m.attach(p)
		}
		p.Ingress.Elsewhere = netip.AddrFrom4([4]byte{192, 0, 2, 67}) // A node needs some server identifier.
		return true
	}
	return m.attach(p) || p.key.ipv6 && m.attachByIPv4(p)
}

// nameInterface gives a message the name of the old server's interface, because classes can test the name.
// That interface has the address to which the message was sent, or else an address on the client's link.
func (m *Move) nameInterface(p *played) {
	i := slices.IndexFunc(m.Interfaces, func(i Interface) bool {
		return i.Addr == p.Ingress.Dst && p.Ingress.Dst.IsGlobalUnicast()
	})
	if i < 0 && p.before.HasAddress() {
		i = slices.IndexFunc(m.Interfaces, func(i Interface) bool {
			return m.sameLink(i.Addr, p.before.Leases[0].Addr)
		})
	}
	if i >= 0 {
		p.Ingress.Interface = m.Interfaces[i].Name
	}
}

// attach attaches a message to the link of the client's address, or else to the link of its segment.
func (m *Move) attach(p *played) bool {
	var a netip.Addr
	routed := !p.key.ipv6 && !p.Ingress.Src.Addr().IsUnspecified()
	switch {
	case p.before.HasAddress():
		a = p.before.Leases[0].Addr
		if !routed && !p.relayed {
			m.learn(p.segment, a)
		}
	case routed, p.leaves:
		a = p.named
	}
	if !a.IsValid() {
		a = m.links[p.segment]
	}
	if a.IsValid() {
		m.stage.Attach(&p.Message, a)
	}
	return a.IsValid()
}

// attachByIPv4 attaches a DHCPv6 message to the only IPv6 link, or to the link of its segment's IPv4 clients.
func (m *Move) attachByIPv4(p *played) bool {
	conf := m.stage.View().Config()
	a := m.links[segment{number: p.segment.number}]
	if sub, ok := conf.SubnetOf(a); ok && sub.Link.Twin != nil {
		m.stage.Attach(&p.Message, a)
		return true
	}
	var only *config.CompiledSubnet
	for _, sub := range conf.Subnets() {
		if sub.Prefix.Addr().Is6() {
			if only != nil && only.Link != sub.Link {
				return false
			}
			only = sub
		}
	}
	if only != nil {
		m.stage.Attach(&p.Message, only.Prefix.Addr())
	}
	return only != nil
}

// learn records that address a is on the link of a segment.
func (m *Move) learn(s segment, a netip.Addr) {
	known, seen := m.links[s]
	switch {
	case !seen && len(m.links) < tableMax:
		m.links[s] = a
	case known.IsValid() && m.linkOf(known) != m.linkOf(a):
		m.links[s] = netip.Addr{}
	}
}

func (m *Move) subnetOf(a netip.Addr) *config.CompiledSubnet {
	sub, _ := m.stage.View().Config().SubnetOf(a)
	return sub
}

func (m *Move) linkOf(a netip.Addr) *config.Link {
	if sub := m.subnetOf(a); sub != nil {
		return sub.Link
	}
	return nil
}

// compare plays a message that an old server has answered with an address or with settings.
func (m *Move) compare(c *client, p *played) {
	c.compared, c.served = true, c.served || p.before.HasAddress()
	c.boots = c.boots || p.firmware
	m.result.Compared++
	if b := &p.before; p.firmware && !b.IPv6 && !b.NextServer.IsValid() && b.ServerName == "" &&
		b.BootFile != "" && !strings.Contains(b.BootFile, "://") {
		b.NextServer, _ = netip.AddrFromSlice([]byte(b.Server)) // UEFI then asks the DHCP server for the file.
	}
	if p.before.Kind == rehearsal.Grant {
		m.playGrant(c, p)
	} else {
		p.after = m.stage.Play(&p.Message)
	}
	o := rehearsal.Observation{Client: c.name, Message: &p.Message, Before: &p.before, After: &p.after}
	if m.Observe != nil {
		m.Observe(&o)
	}
	same := slices.Equal(p.before.Leases, p.after.Leases) && !p.after.RunsOut.IsValid()
	switch {
	case p.before.Kind == rehearsal.Offer && p.after.HasAddress() && !same:
		// Any free address will do. The REQUEST shows whether the client may have the old server's choice.
		m.result.Add(m.stage, &o, nil)
		m.dropGrants(p)
	case p.before.HasAddress() && !same && !m.heldBack(p):
		m.result.Add(m.stage, &o, nil)
		m.dropGrants(p)
		c.lost = append(m.forget(c, p), p.copy())
		c.lost = c.lost[max(0, len(c.lost)-lostMax):]
	default:
		if p.before.Kind == rehearsal.Grant {
			c.lost = m.forget(c, p)
		}
		found := rehearsal.Compare(&p.before, &p.after, m.definitions)
		m.result.Add(m.stage, &o, m.deferLeaseTime(c, p, found))
	}
}

func (p *played) copy() *played { kept := *p; return &kept }

// heldBack reports whether the client gets no offer only because the Stage frees addresses later than the old
// server: the pools are exhausted, and the old server's choice is still booked.
func (m *Move) heldBack(p *played) bool {
	v, a := m.stage.View(), p.before.Leases[0].Addr
	l, ok := v.Lease(a)
	if p.before.Kind != rehearsal.Offer || p.after.Outcome != outcome.Exhausted || !ok || m.subnetOf(a) == nil {
		return false
	}
	_, pooled := m.subnetOf(a).PoolOf(a)
	return pooled && l.FreeFrom() > v.Clock() && (l.Status != lease.Bound || l.Remaining(v.Clock()) == 0)
}

// forget returns the client's lost addresses without those that p supersedes. A loss on another link or under
// another identifier stays, because the client will return there. An offer does not supersede a lease.
func (m *Move) forget(c *client, p *played) []*played {
	return slices.DeleteFunc(c.lost, func(l *played) bool {
		return l.sender.Key == p.sender.Key && p.supersedes(l) &&
			m.linkOf(l.before.Leases[0].Addr) == m.linkOf(p.before.Leases[0].Addr) &&
			(p.before.Kind == rehearsal.Grant || l.before.Kind == rehearsal.Offer)
	})
}

// dropGrants deletes the leases that only the Stage has granted, so that they block no choice of the old
// server.
func (m *Move) dropGrants(p *played) {
	for _, l := range p.after.Leases {
		if p.after.Kind == rehearsal.Grant && !slices.Contains(p.before.Leases, l) {
			m.stage.Apply(storage.DeleteLease{Addr: l.Addr, Bits: l.Bits, Force: true})
		}
	}
}

// deferLeaseTime returns the differences without a shorter lease time of the old server, which may be the
// remainder of a lease, or the first lease of a failover pair. judgeLeaseTime decides about it at the end.
func (m *Move) deferLeaseTime(c *client, p *played, found []rehearsal.Difference) []rehearsal.Difference {
	if p.before.Kind != rehearsal.Grant || p.after.Kind != rehearsal.Grant {
		return found
	}
	i := slices.IndexFunc(found, func(d rehearsal.Difference) bool { return d.What == rehearsal.WhatLeaseTime })
	shorter := i >= 0 && p.before.LeaseTime < p.after.LeaseTime || m.isFirstLease(p) ||
		m.Pair.Paired && m.Pair.MCLT == 0 && p.chosen != ""
	if i < 0 {
		m.fullTimes[subnetTime{m.subnetOf(p.after.Leases[0].Addr), p.after.LeaseTime}] = true
	}
	if p.before.LeaseTime >= c.longest {
		if c.longest, c.shorter = p.before.LeaseTime, nil; shorter {
			c.shorter = p.copy()
		}
	}
	if shorter && i >= 0 {
		return slices.Delete(found, i, i+1)
	}
	return found
}

// judgeLeaseTime reports a client that never had the Stage's lease time. ISC dhcpd tells the remainder during
// the first quarter of a lease (dhcp-cache-threshold). Such a time is recognized because it is odd, or
// because other clients of the subnet get the full time.
func (m *Move) judgeLeaseTime(c *client) {
	p := c.shorter
	if p == nil {
		return
	}
	told, first := p.before.LeaseTime, m.isFirstLease(p)
	if first {
		p.before.LeaseTime = max(told, m.configuredTime(p))
	}
	was, is := p.before.LeaseTime, p.after.LeaseTime
	d := rehearsal.Difference{
		What: rehearsal.WhatLeaseTime, Before: config.FormatSeconds(was), After: config.FormatSeconds(is),
	}
	full := m.fullTimes[subnetTime{m.subnetOf(p.after.Leases[0].Addr), is}]
	switch {
	case was == is && told != is:
		d = rehearsal.Difference{What: d.What, Harmless: rehearsal.BenignFirstLease.String()}
	case !rehearsal.TimesDiffer(was, is):
		return
	case !first && m.TellsRemainder && was < is && was >= is-is/4 && (full || was%60 != 0 && was%100 != 0):
		d = rehearsal.Difference{What: d.What, Harmless: rehearsal.BenignRemainder.String()}
	}
	m.result.Add(m.stage, &rehearsal.Observation{
		Client: c.name, Message: &p.Message, Before: &p.before, After: &p.after,
	}, []rehearsal.Difference{d})
}

// startOver plays what happens after the move to a client that cannot keep its address: it asks for any
// address, when all other clients already hold theirs. An address that it gets back leaves c.lost.
func (m *Move) startOver(c *client) {
	c.lost = slices.DeleteFunc(c.lost, func(p *played) bool {
		first := m.stage.StartOver(&p.Message, p.before.Leases[0].Addr)
		after := m.stage.Play(&first)
		if p.before.Kind == rehearsal.Offer && after.HasAddress() {
			return false // The client never had the address that the old server offered.
		}
		back := slices.Equal(p.before.Leases, after.Leases)
		if a := p.before.Leases[0].Addr; back && !m.stage.Secures(a) {
			after.RunsOut, back = a, false
		}
		m.result.Add(m.stage, &rehearsal.Observation{
			Client: c.name, Message: &first, Before: &p.before, After: &after,
		}, rehearsal.Compare(&p.before, &after, m.definitions))
		if back {
			m.stage.Withdraw(after.Leases)
		}
		return back
	})
}

// judgeSilence reports a client that got no address during the whole capture, but would get one.
func (m *Move) judgeSilence(c *client) {
	if p := c.ignored; p != nil && !c.served {
		p.Time = time.Time{}
		if after := m.stage.Play(&p.Message); after.HasAddress() {
			m.result.Add(m.stage, &rehearsal.Observation{
				Client: c.name, Message: &p.Message, Before: &p.before, After: &after,
			}, rehearsal.Compare(&p.before, &after, m.definitions))
			return
		}
	}
	m.countSilence(c)
}
