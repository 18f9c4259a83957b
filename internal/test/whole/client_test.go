package whole

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/internal/test/promise"
)

// The crowded link has more clients than addresses, and the shortest times that are allowed, so that its
// addresses change hands. The calm link always has room for a newcomer, and the story sets its lease time.
const (
	crowded, calm = 1, 2
	configuration = `
booking: {grace: 10s + 1%%, pause: 1s}
subnets:
  - prefix: 10.1.0.0/24
    lease: {min: 10s, default: 10s, max: 10s}
    pools: [{range: 10.1.0.10-10.1.0.21}]
  - prefix: 10.2.0.0/24
    lease: {min: %[1]s, default: %[1]s, max: %[1]s}
    pools: [{range: 10.2.0.10-10.2.0.99}]
`
	replyWait = 2 * time.Second
)

// client is a DHCPv4 client behind a relay agent that sends to all nodes.
type client struct {
	w       *world
	link    byte
	card    net.HardwareAddr
	chance  *rand.Rand
	replies chan *dhcpv4.DHCPv4

	addr  netip.Prefix // of its last lease
	until time.Duration
}

func (w *world) newClient(link byte) *client {
	number := w.cards.Add(1)
	c := &client{
		w: w, link: link, card: net.HardwareAddr{0, 0x67, 0, link, byte(number >> 8), byte(number)},
		chance: rand.New(rand.NewPCG(w.seed, number)), replies: make(chan *dhcpv4.DHCPv4, 16),
	}
	w.clients.Store(c.card.String(), c)
	return c
}

// switchOnClients starts the clients. Each client on the crowded link is followed by a new one.
func (w *world) switchOnClients() {
	for range 13 {
		go func() {
			for {
				c := w.newClient(crowded)
				c.live([]int{0, 0, 0, 1, 4, 16}[c.chance.IntN(6)])
			}
		}()
	}
	for range 2 {
		go w.newClient(calm).live(1000)
	}
}

// reply passes a node's reply to its client.
func (w *world) reply(payload []byte) {
	m, err := dhcpv4.FromBytes(bytes.Clone(payload))
	if err != nil {
		w.end(fmt.Errorf("a reply is malformed: %w", err))
	}
	c, _ := w.clients.Load(m.ClientHWAddr.String())
	select {
	case c.(*client).replies <- m:
	default:
	}
}

// live gets a lease, asks for it again in each round, and then uses it until it ends.
func (c *client) live(rounds int) {
	pass(time.Duration(c.chance.Int64N(int64(time.Second))))
	for !c.bound() {
		c.discover()
	}
	for range rounds {
		pass(3*time.Second + time.Duration(c.chance.Int64N(int64(3*time.Second))))
		switch own := c.addr.Addr().AsSlice(); {
		case c.chance.IntN(5) == 0: // INIT-REBOOT
			c.request(dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(own)))
		case c.bound():
			c.request(dhcpv4.WithClientIP(own))
		default:
			c.discover()
		}
	}
	pass(c.until - c.w.now())
}

func (c *client) bound() bool { return c.w.now() < c.until }

func (c *client) discover() {
	if offer := c.ask(dhcpv4.MessageTypeDiscover); offer != nil {
		c.request(dhcpv4.WithTransactionID(offer.TransactionID),
			dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(offer.YourIPAddr)),
			dhcpv4.WithOption(dhcpv4.OptServerIdentifier(offer.ServerIdentifier())))
	}
}

// request sends a REQUEST, and reports the answer to the judge.
func (c *client) request(fields ...dhcpv4.Modifier) {
	r := c.ask(dhcpv4.MessageTypeRequest, fields...)
	if r == nil {
		return
	}
	name, now := c.card.String(), c.w.now()
	c.w.log.Info(r.MessageType().String(), "client", name, "addr", r.YourIPAddr, "from", r.ServerIdentifier())
	if r.MessageType() == dhcpv4.MessageTypeNak {
		c.until = 0
		c.w.tell(func(j *promise.Judge) { j.Denied(now, name, c.addr) })
		return
	}
	c.addr = netip.PrefixFrom(netip.AddrFrom4([4]byte(r.YourIPAddr.To4())), 32)
	c.until = now + r.IPAddressLeaseTime(0)
	c.w.tell(func(j *promise.Judge) { j.Granted(now, name, c.addr, c.until) })
}

// ask sends a message up to twice, and returns the first answer or nil. It never renews an expired lease.
func (c *client) ask(kind dhcpv4.MessageType, fields ...dhcpv4.Modifier) *dhcpv4.DHCPv4 {
	relay := netip.AddrFrom4([4]byte{10, c.link, 0, 1})
	m, _ := dhcpv4.New(append(fields, dhcpv4.WithHwAddr(c.card), dhcpv4.WithMessageType(kind))...)
	m.GatewayIPAddr, m.HopCount = relay.AsSlice(), 1
	for try := 0; try < 2 && (m.ClientIPAddr.IsUnspecified() || c.bound()); try++ {
		pass(c.w.net.delay)
		for _, to := range c.w.machines {
			if p := to.running.Load(); p != nil && !to.spare {
				p.link.Receive(netip.AddrPortFrom(relay, 67), p.link.Addresses()[0], m.ToBytes())
			}
		}
		if r := c.await(m); r != nil {
			return r
		}
		m.NumSeconds += uint16(replyWait / time.Second)
	}
	return nil
}

func (c *client) await(m *dhcpv4.DHCPv4) *dhcpv4.DHCPv4 {
	timeout, discovers := time.After(replyWait), m.MessageType() == dhcpv4.MessageTypeDiscover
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

// newcomer switches on a client that must get an address within 10 s (safety.md L1).
func (w *world) newcomer() {
	c, limit := w.newClient(calm), w.now()+10*time.Second
	for !c.bound() && w.now() <= limit {
		c.discover()
	}
	if w.now() > limit {
		w.tell(func(j *promise.Judge) { j.Unserved(w.now(), c.card.String()) })
	}
}

// awaitReuse waits until some address has changed hands, because a world without that proves little.
func (w *world) awaitReuse() error {
	return insist(func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.judge.Reuses == 0 {
			return errors.New("no address changes hands")
		}
		return nil
	})
}
