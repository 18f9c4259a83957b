package stories

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/test/clients"
	"port67/test/oracle"
)

const replyWait = 2 * time.Second

// client is a DHCPv4 or DHCPv6 client behind a relay agent. It reports to the judge which addresses it uses.
type client struct {
	w      *world
	link   byte
	card   net.HardwareAddr
	six    bool
	port   string // the circuit ID or Interface-Id that its relay agent adds, if any
	id     []byte // its client identifier, or the card in its DUID, if that does not depend on its own card
	chance *rand.Rand
	// ignoresPings is set if it has a firewall, as every fourth client does.
	ignoresPings bool
	// only is the node that its next messages reach, or the zero Addr for all nodes.
	only netip.Addr
	// side is the only node that its relay agent ever reaches, or the zero Addr.
	side netip.Addr
	// missesReply is set if the last reply of its next exchange is lost.
	missesReply bool
	// boots is set while it asks in INIT-REBOOT, or with a CONFIRM.
	boots bool
	// sentAway is set if it was denied a running lease at a boot, and has not asked again yet.
	sentAway  bool
	off       atomic.Bool // the administrator has stopped it
	replugged atomic.Bool // it has left its port for one without a reservation

	replies  chan *dhcpv4.DHCPv4
	replies6 chan *dhcpv6.Message

	leases   map[netip.Prefix]time.Duration // their ends
	last     atomic.Pointer[netip.Prefix]   // the address that it was last granted
	grants   int                            // of addresses
	server   netip.Addr                     // the node that granted its last DHCPv4 lease
	serverID dhcpv6.DUID                    // of the cluster
	timers   clients.Timers                 // of its last address
	xid      dhcpv4.TransactionID           // of its last ACK
}

func (w *world) newClient(link byte) *client {
	number := w.cards.Add(1)
	c := &client{
		w: w, link: link, card: net.HardwareAddr{0, 0x67, 0, link, byte(number >> 8), byte(number)},
		chance: rand.New(rand.NewPCG(w.seed, number)), leases: map[netip.Prefix]time.Duration{},
		replies: make(chan *dhcpv4.DHCPv4, 16), replies6: make(chan *dhcpv6.Message, 16),
	}
	c.ignoresPings = number%4 == 0
	c.last.Store(new(netip.Prefix))
	w.clients.Store(c.card.String(), c)
	return c
}

func (w *world) clientWith(card net.HardwareAddr) *client {
	c, _ := w.clients.Load(card.String())
	return c.(*client)
}

// address returns the address of the client's last lease, which may have ended.
func (c *client) address() netip.Addr { return c.last.Load().Addr() }

// currentPort returns the port at which the client is connected, or "" if its relay agent names no port.
func (c *client) currentPort() string {
	if c.replugged.Load() {
		return "another port"
	}
	return c.port
}

// start asks for a lease from the beginning.
func (c *client) start() {
	if c.six {
		c.solicit()
	} else {
		c.discover()
	}
}

// remaining forgets the leases that have ended, and returns the time until the next lease ends, or 0.
func (c *client) remaining() time.Duration {
	maps.DeleteFunc(c.leases, func(_ netip.Prefix, until time.Duration) bool { return until <= c.w.now() })
	if len(c.leases) == 0 {
		return 0
	}
	return slices.Min(slices.Collect(maps.Values(c.leases))) - c.w.now()
}

func (c *client) bound() bool { return c.remaining() > 0 }

// endIfOff ends the goroutine of a client that was switched off.
func (c *client) endIfOff() {
	if c.off.Load() {
		runtime.Goexit()
	}
}

// idle lets a random time below most pass.
func (c *client) idle(most time.Duration) { pass(time.Duration(c.chance.Int64N(int64(most)))) }

func (c *client) granted(a netip.Prefix, span time.Duration) {
	now := c.w.now()
	c.leases[a] = now + span
	c.answerFor(a, now+span)
	if a.IsSingleIP() {
		c.grants++
		c.last.Store(&a)
	}
	c.w.log.Info("GRANTED", "client", c.card.String(), "addr", a, "for", span, "from", c.server)
	c.w.tell(func(j *oracle.Judge) {
		if !c.off.Load() {
			j.Granted(now, c.card.String(), a, now+span)
		}
	})
}

func (c *client) denied(a netip.Prefix) {
	c.w.log.Info("DENIED", "client", c.card.String(), "addr", a)
	if c.link == officeLink && c.leases[a] > c.w.now() {
		if reason := c.w.office.reasonToDeny(c, a); reason != "" {
			c.w.count("denied: " + reason)
			c.leave(a)
			c.sentAway = reason == bootsAndMustLeave
		}
	}
	delete(c.leases, a)
	c.stopAnswering(a)
	c.w.tell(func(j *oracle.Judge) { j.Denied(c.w.now(), c.card.String(), a) })
}

func (c *client) leave(a netip.Prefix) {
	delete(c.leases, a)
	c.stopAnswering(a)
	c.w.tell(func(j *oracle.Judge) { j.Left(c.w.now(), c.card.String(), a) })
}

func (c *client) leaveAll() {
	for a := range c.leases {
		c.leave(a)
	}
}

// send delivers a datagram to one node or, if only is the zero Addr, to all nodes.
func (w *world) send(from netip.AddrPort, only netip.Addr, payload []byte) {
	pass(w.net.delay)
	for _, m := range w.machines {
		p, to := m.running.Load(), m.address
		if p == nil || !m.serves() || only.IsValid() && only != to {
			continue
		}
		if from.Addr().Is6() {
			to = m.address6()
		}
		p.link.Receive(from, to, bytes.Clone(payload))
	}
}
