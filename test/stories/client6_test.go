package stories

import (
	"bytes"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/test/clients"
)

// reply6 passes a node's DHCPv6 reply to its client.
func (w *world) reply6(from *machine, payload []byte) {
	var m *dhcpv6.Message
	outer, err := dhcpv6.FromBytes(bytes.Clone(payload))
	if err == nil {
		m, err = outer.GetInnerMessage()
	}
	if err != nil {
		w.end(fmt.Errorf("a reply is malformed: %w", err))
	}
	// A clone has the DUID of another card, so the end of the card comes from its link-local address.
	card := m.Options.ClientID().(*dhcpv6.DUIDLL).LinkLayerAddr
	card = slices.Concat(card[:4], net.HardwareAddr(outer.(*dhcpv6.RelayMessage).PeerAddr[14:]))
	c := w.clientWith(card)
	c.logMessage6("GETS", m, "machine", from.name)
	for a, valid := range lifetimes(m) {
		if m.MessageType == dhcpv6.MessageTypeAdvertise {
			c.noteOffer(from, a)
		} else if valid > 0 {
			c.noteGrant(from, a, valid)
		}
	}
	select {
	case c.replies6 <- m:
	default:
	}
}

// solicit starts the client again. Its system keeps each address until the valid lifetime ends.
func (c *client) solicit() {
	if offer := c.ask6(dhcpv6.MessageTypeSolicit, nil); offer != nil {
		c.serverID = offer.Options.ServerID()
		c.accept6(c.ask6(dhcpv6.MessageTypeRequest, lifetimes(offer)))
	}
}

// confirm asks whether the client can keep its last address after a reboot, and starts again if it cannot.
func (c *client) confirm() {
	last := *c.last.Load()
	r := c.ask6(dhcpv6.MessageTypeConfirm, map[netip.Prefix]time.Duration{last: 0})
	if r == nil || c.missesReply || r.Options.Status().StatusCode != iana.StatusNotOnLink {
		return
	}
	c.boots = true
	c.denied(last)
	c.boots = false
	if !c.sentAway {
		c.solicit()
	}
}

func (c *client) renew6() { c.accept6(c.ask6(dhcpv6.MessageTypeRenew, c.leases)) }

func (c *client) rebind6() { c.accept6(c.ask6(dhcpv6.MessageTypeRebind, c.leases)) }

func (c *client) release6() {
	released := maps.Clone(c.leases)
	c.leaveAll()
	c.w.count("releases")
	c.ask6(dhcpv6.MessageTypeRelease, released)
}

// accept6 applies a REPLY, which is nil if none has arrived.
func (c *client) accept6(r *dhcpv6.Message) {
	if r == nil || c.missesReply {
		return
	}
	all := lifetimes(r)
	for a, valid := range all { // The denials come first, because a new prefix may overlap a denied prefix.
		if valid == 0 {
			c.denied(a)
		}
	}
	for a, valid := range all {
		if valid > 0 {
			c.granted(a, valid)
		}
	}
	for _, ia := range r.Options.IANA() {
		for _, a := range ia.Options.Addresses() {
			if a.PreferredLifetime > 0 { // The others are deprecated.
				c.last.Store(new(addressIn(a)))
				c.timers = clients.Timers{T1: ia.T1, T2: ia.T2, Lease: a.ValidLifetime}
			}
		}
	}
}

func addressIn(a *dhcpv6.OptIAAddress) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom16([16]byte(a.IPv6Addr)), 128)
}

// lifetimes returns the valid lifetimes of all addresses and prefixes in a reply.
func lifetimes(m *dhcpv6.Message) map[netip.Prefix]time.Duration {
	out := map[netip.Prefix]time.Duration{}
	for _, ia := range m.Options.IANA() {
		for _, a := range ia.Options.Addresses() {
			out[addressIn(a)] = a.ValidLifetime
		}
	}
	for _, ia := range m.Options.IAPD() {
		for _, p := range ia.Options.Prefixes() {
			out[netip.MustParsePrefix(p.Prefix.String())] = p.ValidLifetime
		}
	}
	return out
}

// message6 returns a message with one IA for addresses and one for prefixes, which contain the keys of named.
func (c *client) message6(kind dhcpv6.MessageType, named map[netip.Prefix]time.Duration) *dhcpv6.Message {
	addresses, prefixes := &dhcpv6.OptIANA{IaId: [4]byte{3: 1}}, &dhcpv6.OptIAPD{IaId: [4]byte{3: 1}}
	for a := range named {
		if ip := a.Addr().AsSlice(); a.IsSingleIP() {
			addresses.Options.Add(&dhcpv6.OptIAAddress{IPv6Addr: ip})
		} else {
			prefixes.Options.Add(&dhcpv6.OptIAPrefix{Prefix: &net.IPNet{IP: ip, Mask: net.CIDRMask(a.Bits(), 128)}})
		}
	}
	duid := &dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: c.card}
	if c.id != nil {
		duid.LinkLayerAddr = c.id
	}
	m, _ := dhcpv6.NewMessage(dhcpv6.WithClientID(duid))
	m.MessageType = kind
	if kind == dhcpv6.MessageTypeInformationRequest {
		return m
	}
	m.AddOption(addresses)
	if c.id == nil { // Clones would share a prefix, which no DECLINE can separate.
		m.AddOption(prefixes)
	}
	if kind != dhcpv6.MessageTypeSolicit && kind != dhcpv6.MessageTypeRebind && kind != dhcpv6.MessageTypeConfirm {
		m.AddOption(dhcpv6.OptServerID(c.serverID))
	}
	return m
}

// ask6 sends a message up to twice, and returns the first answer or nil. It never renews an expired lease.
func (c *client) ask6(kind dhcpv6.MessageType, named map[netip.Prefix]time.Duration) *dhcpv6.Message {
	m := c.message6(kind, named)
	expiresSoon := c.bound() && c.remaining() <= replyWait
	var earlier time.Duration
	if kind == dhcpv6.MessageTypeRebind { // The client runs, so it has rebound for longer than a router that boots.
		earlier = 30 * time.Second
	}
	for try := range 2 {
		c.send6(m, earlier+time.Duration(try)*replyWait)
		if r := c.await6(m, replyWait); r != nil || expiresSoon {
			return r
		}
	}
	return nil
}

// send6 sends a message through the relay agent.
func (c *client) send6(m *dhcpv6.Message, elapsed time.Duration) {
	relay := netip.MustParseAddr(fmt.Sprintf("2001:db8:%d::1", c.link))
	peer := net.IP{0xfe, 0x80, 14: c.card[4], 15: c.card[5]}
	m.UpdateOption(dhcpv6.OptElapsedTime(elapsed))
	forward, _ := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, relay.AsSlice(), peer)
	forward.AddOption(dhcpv6.OptClientLinkLayerAddress(iana.HWTypeEthernet, c.card))
	if port := c.currentPort(); port != "" {
		forward.AddOption(dhcpv6.OptInterfaceID([]byte(port)))
	}
	c.logMessage6("SENDS", m, "to", receivers(c.only))
	c.w.send(netip.AddrPortFrom(relay, 547), c.only, forward.ToBytes())
}

func (c *client) await6(m *dhcpv6.Message, limit time.Duration) *dhcpv6.Message {
	defer c.endIfOff()
	timeout := time.After(limit)
	for {
		select {
		case r := <-c.replies6:
			if r.TransactionID != m.TransactionID {
				continue
			}
			for a := range lifetimes(r) {
				c.noteArrival(a)
			}
			return r
		case <-timeout:
			return nil
		}
	}
}
