package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/ops/lab"
)

// crowd6 simulates DHCPv6 hosts and routers, on the servers' link and behind relay agents, with another codec
// than the servers use. Permanent machines keep their leases. The others release, decline, reboot and vanish,
// and then return or are replaced.
type crowd6 struct {
	*eventLog
	now    func() time.Duration
	ledger ledger6
	relays []*path6
	direct []*path6
	stay   []*machine6
	others []*machine6

	next                            atomic.Uint32 // number of the next machine
	bound, answered, ranOut, unsent atomic.Int64  // counters

	mu      sync.Mutex
	lastXID uint32
	waiting map[dhcpv6.TransactionID]chan *dhcpv6.Message
}

// path6 is a path by which messages reach the servers.
type path6 struct {
	conn *net.UDPConn
	to   []*net.UDPAddr
	// link is the relay agent's address on its clients' link. It is invalid for a host on the servers' link.
	link netip.Addr
	// inTurn sends each message to the next address in to, instead of to all of them.
	inTurn bool
	sent   atomic.Uint32
}

// send sends a message of a machine.
func (w *path6) send(number uint32, m *dhcpv6.Message) error {
	payload := m.ToBytes()
	if w.link.IsValid() {
		mac := binary.BigEndian.AppendUint32(nil, number)
		peer := net.IP{0xfe, 0x80, 9: 0x67, 10: mac[0], 11: 0xff, 12: 0xfe, 13: mac[1], 14: mac[2], 15: mac[3]}
		relayed, err := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, w.link.AsSlice(), peer)
		if err != nil {
			return err
		}
		payload = relayed.ToBytes()
	}
	to := w.to
	if w.inTurn {
		i := int(w.sent.Add(1)) % len(to)
		to = to[i : i+1]
	}
	var errs []error
	for _, server := range to {
		_, err := w.conn.WriteToUDP(payload, server)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// directHosts6 is the number of DHCPv6 hosts on the servers' link.
const directHosts6 = 8

// newCrowd6 opens the paths from host, which runs all relay agents, and from separate hosts on the servers'
// link. If the servers are in racks, that link has a relay agent, too.
func newCrowd6(ctx context.Context, s *experiment, host *lab.Host) (*crowd6, error) {
	c := &crowd6{
		eventLog: s.eventLog, now: s.load.Now, waiting: map[dhcpv6.TransactionID]chan *dhcpv6.Message{},
	}
	conn, _, err := listen6(host, dhcpv6.DefaultServerPort)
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
	c.relays = []*path6{
		{conn: conn, link: far, to: all}, {conn: conn, link: far, to: append(all[:len(all):len(all)], all...)},
		{conn: conn, link: far, to: all[:1]}, {conn: conn, link: far, to: all[1:3]},
		{conn: conn, link: far, to: all, inTurn: true},
	}
	if s.o.racks > 0 {
		c.direct = []*path6{{conn: conn, link: netip.MustParseAddr("2001:db8:67::9"), to: all}}
	}
	for len(c.direct) < directHosts6 && s.o.racks == 0 {
		h, err := s.AddHost(ctx, "", lab.LAN, "")
		if err != nil {
			return nil, err
		}
		conn, zone, err := listen6(h, dhcpv6.DefaultClientPort)
		if err != nil {
			return nil, err
		}
		c.direct = append(c.direct, &path6{conn: conn, to: []*net.UDPAddr{
			{IP: dhcpv6.AllDHCPRelayAgentsAndServers, Port: dhcpv6.DefaultServerPort, Zone: zone},
		}})
	}
	c.populate()
	return c, nil
}

// listen6 opens a port on a host, and returns the zone for link-local addresses.
func listen6(h *lab.Host, port int) (conn *net.UDPConn, zone string, err error) {
	err = h.In(func() error {
		eth0, err := net.InterfaceByName("eth0")
		if err != nil {
			return err
		}
		zone = strconv.Itoa(eth0.Index)
		conn, err = net.ListenUDP("udp6", &net.UDPAddr{Port: port})
		return err
	})
	return conn, zone, err
}

// machine creates a machine that the servers do not know yet.
func (c *crowd6) machine(way *path6, router bool) *machine6 {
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
		if !conns[w.conn] {
			conns[w.conn] = true
			ears.Go(func() { c.hear(w.conn) })
		}
	}
	for _, m := range append(c.stay[:len(c.stay):len(c.stay)], c.others...) {
		machines.Go(func() { m.live(ctx) })
	}
	machines.Wait()
	for conn := range conns {
		_ = conn.Close() // This makes hear return.
	}
	ears.Wait()
}

// hear delivers each answer to the machine that waits for it.
func (c *crowd6) hear(conn *net.UDPConn) {
	b := make([]byte, 1<<16)
	for {
		n, err := conn.Read(b)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		var m *dhcpv6.Message
		if err == nil {
			m, err = parse6(b[:n])
		}
		if err != nil {
			c.fail("DHCPv6: an answer that cannot be read: %v", err)
			continue
		}
		c.mu.Lock()
		select {
		case c.waiting[m.TransactionID] <- m:
		default: // No machine waits for it, or the machine already has an answer.
		}
		c.mu.Unlock()
	}
}

// parse6 parses a datagram, and unwraps the client's message from any relay messages.
func parse6(b []byte) (*dhcpv6.Message, error) {
	m, err := dhcpv6.FromBytes(b)
	if err != nil {
		return nil, err
	}
	return m.GetInnerMessage()
}

// await gives m its transaction ID, and returns a channel that receives the answer until forget is called.
func (c *crowd6) await(m *dhcpv6.Message) (answer chan *dhcpv6.Message, forget func()) {
	answer = make(chan *dhcpv6.Message, 1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastXID++ // Random IDs of 24 bits would collide, and a client would get the answer for another client.
	xid := dhcpv6.TransactionID{byte(c.lastXID >> 16), byte(c.lastXID >> 8), byte(c.lastXID)}
	m.TransactionID = xid
	c.waiting[xid] = answer
	return answer, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.waiting, xid)
	}
}

// served starts a new host and a new router on both links, and waits until they have their leases.
func (c *crowd6) served(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var all sync.WaitGroup
	for _, way := range []*path6{c.relays[0], c.direct[0]} {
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
