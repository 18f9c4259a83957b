package stories

import (
	"bytes"
	"fmt"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/test/clients"
)

// reply passes a node's DHCPv4 reply to its client.
func (w *world) reply(from *machine, payload []byte) {
	m, err := dhcpv4.FromBytes(bytes.Clone(payload))
	if err != nil {
		w.end(fmt.Errorf("a reply is malformed: %w", err))
	}
	c := w.clientWith(m.ClientHWAddr)
	c.logMessage4("GETS", m, "machine", from.name)
	switch m.MessageType() {
	case dhcpv4.MessageTypeOffer:
		c.noteOffer(from, givenIn(m))
	case dhcpv4.MessageTypeAck:
		c.noteGrant(from, givenIn(m), m.IPAddressLeaseTime(0))
	}
	select {
	case c.replies <- m:
	default:
	}
}

func (c *client) discover() {
	c.leaveAll()
	c.accept(c.selectOffer())
}

// selectOffer asks for an offer and requests it. It returns the answer to the REQUEST, or nil.
func (c *client) selectOffer(fields ...dhcpv4.Modifier) *dhcpv4.DHCPv4 {
	offer := c.broadcast(dhcpv4.MessageTypeDiscover, fields...)
	if offer == nil {
		return nil
	}
	c.noteArrival(givenIn(offer))
	fields = append(fields, dhcpv4.WithTransactionID(offer.TransactionID),
		dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(offer.YourIPAddr)),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(offer.ServerIdentifier())))
	return c.broadcast(dhcpv4.MessageTypeRequest, fields...)
}

// reboot asks for the last address in INIT-REBOOT, even if its lease has ended. The client answers no probe
// until it gets an ACK.
func (c *client) reboot() {
	c.stopAnswering(*c.last.Load())
	c.boots = true
	defer func() { c.boots = false }()
	requested := dhcpv4.OptRequestedIPAddress(c.address().AsSlice())
	c.accept(c.broadcast(dhcpv4.MessageTypeRequest, dhcpv4.WithOption(requested)))
}

func (c *client) rebind() {
	c.accept(c.broadcast(dhcpv4.MessageTypeRequest, dhcpv4.WithClientIP(c.address().AsSlice())))
}

func (c *client) renew() {
	m := c.message(dhcpv4.MessageTypeRequest, dhcpv4.WithClientIP(c.address().AsSlice()))
	c.accept(c.ask(netip.AddrPortFrom(c.address(), 68), c.server, m))
}

// release gives the address back. A copy of the message arrives late.
func (c *client) release() {
	c.leaveAll()
	c.w.count("releases")
	from, server := netip.AddrPortFrom(c.address(), 68), c.server
	m := c.message(dhcpv4.MessageTypeRelease, dhcpv4.WithClientIP(c.address().AsSlice()),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(server.AsSlice())))
	send := func() { c.send4(from, server, m) }
	send()
	time.AfterFunc(8*time.Second, send)
}

// accept applies the answer to a REQUEST, which is nil if none has arrived.
func (c *client) accept(r *dhcpv4.DHCPv4) {
	if r != nil && r.MessageType() == dhcpv4.MessageTypeAck {
		c.noteArrival(givenIn(r))
	}
	switch {
	case r == nil, c.missesReply:
	case r.MessageType() == dhcpv4.MessageTypeNak:
		c.denied(*c.last.Load())
	default:
		c.server = netip.AddrFrom4([4]byte(r.ServerIdentifier().To4()))
		c.xid = r.TransactionID
		c.timers = clients.TimersOf(r)
		c.granted(givenIn(r), c.timers.Lease)
	}
}

func givenIn(r *dhcpv4.DHCPv4) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte(r.YourIPAddr.To4())), 32)
}

// message returns a message of the client. Every third client sends an identifier.
func (c *client) message(kind dhcpv4.MessageType, fields ...dhcpv4.Modifier) *dhcpv4.DHCPv4 {
	m, _ := dhcpv4.New(append(fields, dhcpv4.WithHwAddr(c.card), dhcpv4.WithMessageType(kind))...)
	if c.id != nil {
		m.UpdateOption(dhcpv4.OptClientIdentifier(c.id))
	} else if c.card[5]%3 == 0 {
		m.UpdateOption(dhcpv4.OptClientIdentifier(append([]byte{1}, c.card...)))
	}
	return m
}

// broadcast asks through the relay agent.
func (c *client) broadcast(kind dhcpv4.MessageType, fields ...dhcpv4.Modifier) *dhcpv4.DHCPv4 {
	m := c.message(kind, fields...)
	return c.ask(c.relay(m), c.only, m)
}

// relay adds to m what the relay agent adds, and returns the address from which the agent sends.
func (c *client) relay(m *dhcpv4.DHCPv4) netip.AddrPort {
	agent := netip.AddrFrom4([4]byte{10, c.link, 0, 1})
	m.GatewayIPAddr, m.HopCount = agent.AsSlice(), 1
	if port := c.currentPort(); port != "" {
		m.UpdateOption(dhcpv4.OptRelayAgentInfo(dhcpv4.OptGeneric(dhcpv4.AgentCircuitIDSubOption, []byte(port))))
	}
	return netip.AddrPortFrom(agent, 67)
}

// ask sends a message up to twice, and returns the first answer or nil. It never renews an expired lease.
func (c *client) ask(from netip.AddrPort, to netip.Addr, m *dhcpv4.DHCPv4) *dhcpv4.DHCPv4 {
	for try := 0; try < 2 && (m.ClientIPAddr.IsUnspecified() || c.bound()); try++ {
		c.send4(from, to, m)
		if r := c.await(m, replyWait); r != nil {
			return r
		}
		m.NumSeconds += uint16(replyWait / time.Second)
	}
	return nil
}

func (c *client) send4(from netip.AddrPort, to netip.Addr, m *dhcpv4.DHCPv4) {
	c.logMessage4("SENDS", m, "to", receivers(to))
	c.w.send(from, to, m.ToBytes())
}

func (c *client) await(m *dhcpv4.DHCPv4, limit time.Duration) *dhcpv4.DHCPv4 {
	defer c.endIfOff()
	timeout, discovers := time.After(limit), m.MessageType() == dhcpv4.MessageTypeDiscover
	for {
		select {
		case r := <-c.replies:
			if r.TransactionID == m.TransactionID && discovers == (r.MessageType() == dhcpv4.MessageTypeOffer) {
				return r
			}
		case <-timeout:
			return nil
		}
	}
}
