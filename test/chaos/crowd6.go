package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/test/clients"
	"port67/test/lab"
)

// crowd6 simulates DHCPv6 hosts and routers, on the servers' link and behind relay agents, with another codec
// than the servers use. Permanent machines keep their leases. The others release, decline, reboot and vanish,
// and then return or are replaced.
type crowd6 struct {
	*eventLog
	now    func() time.Duration
	ledger ledger6
	inbox  clients.Inbox[*dhcpv6.Message]
	relays []*clients.Path6
	direct []*clients.Path6
	stay   []*machine6
	others []*machine6

	next                            atomic.Uint32 // number of the next machine
	bound, answered, ranOut, unsent atomic.Int64  // counters
	lastXID                         atomic.Uint32
}

// directHosts6 is the number of DHCPv6 hosts on the servers' link.
const directHosts6 = 8

// newCrowd6 opens the paths from host, which runs all relay agents, and from separate hosts on the servers'
// link. If the servers are in racks, that link has a relay agent, too.
func newCrowd6(ctx context.Context, s *experiment, host *lab.Host) (*crowd6, error) {
	c := &crowd6{eventLog: s.eventLog, now: s.load.Now, inbox: clients.Inbox[*dhcpv6.Message]{
		Parse: clients.Parse6, Exchange: func(m *dhcpv6.Message) any { return m.TransactionID },
		Unreadable: func(err error) { s.fail("DHCPv6: an answer that cannot be read: %v", err) },
	}}
	conn, _, err := host.ListenUDP("udp6", &net.UDPAddr{Port: dhcpv6.DefaultServerPort})
	if err != nil {
		return nil, err
	}
	var all []*net.UDPAddr
	for _, m := range s.members {
		b := netip.MustParseAddr(m.Addr).As4()
		all = append(all, &net.UDPAddr{
			IP: net.ParseIP(fmt.Sprintf("2001:db8:%d::%d", b[1], b[3])), Port: dhcpv6.DefaultServerPort,
		})
	}
	far := netip.MustParseAddr("2001:db8:70::1")
	c.relays = []*clients.Path6{
		{Conn: conn, Link: far, To: all}, {Conn: conn, Link: far, To: append(all[:len(all):len(all)], all...)},
		{Conn: conn, Link: far, To: all[:1]}, {Conn: conn, Link: far, To: all[1:3]},
		{Conn: conn, Link: far, To: all, InTurn: true},
	}
	if s.o.racks > 0 {
		c.direct = []*clients.Path6{{Conn: conn, Link: netip.MustParseAddr("2001:db8:67::9"), To: all}}
	}
	for len(c.direct) < directHosts6 && s.o.racks == 0 {
		h, err := s.AddHost(ctx, "", lab.LAN, "")
		if err != nil {
			return nil, err
		}
		conn, zone, err := h.ListenUDP("udp6", &net.UDPAddr{Port: dhcpv6.DefaultClientPort})
		if err != nil {
			return nil, err
		}
		c.direct = append(c.direct, &clients.Path6{Conn: conn, To: clients.AllServers6(zone)})
	}
	c.populate()
	return c, nil
}

// machine creates a machine that the servers do not know yet.
func (c *crowd6) machine(way *clients.Path6, router bool) *machine6 {
	m := &machine6{crowd: c, way: way, router: router}
	m.reinstall()
	m.dice = diceOf(uint64(m.number), 6)
	return m
}

// populate creates the initial machines, alternating between hosts and routers.
func (c *crowd6) populate() {
	for i := range 40 {
		c.stay = append(c.stay, c.machine(c.relays[i/2%len(c.relays)], i%2 == 1))
		c.stay[i].stays = true
	}
	for i := range 30 {
		c.others = append(c.others, c.machine(c.relays[i/2%len(c.relays)], i%2 == 1))
	}
	for i := range directHosts6 {
		m := c.machine(c.direct[i%len(c.direct)], i%2 == 1)
		if m.stays = i < directHosts6/2; m.stays {
			c.stay = append(c.stay, m)
			continue
		}
		c.others = append(c.others, m)
	}
}

// run runs the machines until ctx ends, and returns when all have stopped.
func (c *crowd6) run(ctx context.Context) {
	var ears, machines sync.WaitGroup
	conns := map[*net.UDPConn]bool{}
	for _, w := range append(c.relays[:len(c.relays):len(c.relays)], c.direct...) {
		if !conns[w.Conn] {
			conns[w.Conn] = true
			ears.Go(func() { c.inbox.Receive(w.Conn) })
		}
	}
	for _, m := range append(c.stay[:len(c.stay):len(c.stay)], c.others...) {
		machines.Go(func() { m.live(ctx) })
	}
	machines.Wait()
	for conn := range conns {
		_ = conn.Close() // This makes Receive return.
	}
	ears.Wait()
}

// served starts a new host and a new router on both links, and waits until they have their leases.
func (c *crowd6) served(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var all sync.WaitGroup
	for _, way := range []*clients.Path6{c.relays[0], c.direct[0]} {
		for _, router := range []bool{false, true} {
			m := c.machine(way, router)
			all.Go(func() {
				if m.obtain(ctx) {
					m.giveBack(ctx, dhcpv6.MessageTypeRelease)
				}
			})
		}
	}
	all.Wait()
	if ctx.Err() != nil {
		return fmt.Errorf("DHCPv6: %w", ctx.Err())
	}
	return nil
}

// settled returns an error if a permanent machine lacks a lease.
func (c *crowd6) settled(context.Context) error {
	for _, m := range c.stay {
		if !m.served() {
			return fmt.Errorf("%v lack a lease", m.clients())
		}
	}
	return nil
}
