package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// crowdStep is the resolution of the clients' timers.
	crowdStep = 2 * time.Millisecond
	// A client repeats a message after firstRetry, and doubles that time up to retriesMax times (RFC 2131
	// §4.1). DHCPv6 clients use the same times, so that both protocols get the same load.
	firstRetry, retriesMax = 4 * time.Second, 4
)

// dialect builds and reads the messages of relayed clients. A client's number is also its transaction ID.
type dialect interface {
	// start returns a client's first message.
	start(client uint32) []byte
	// read returns the client and the role of a reply, and the client's next message: a request after an
	// offer, and a renewal after a confirmation.
	read(reply []byte) (client uint32, is messageRole, next []byte)
	// stamp writes into a message for how long its client has been trying.
	stamp(message []byte, elapsed time.Duration)
}

// crowd plays new clients that retransmit, behind a relay agent that sends to all servers. It costs a
// fraction of the processor time of package load, and also speaks DHCPv6.
type crowd struct {
	dialect
	conn    *net.UDPConn
	servers []netip.AddrPort
	began   time.Time
	secs    []firstSecs // the clients use these values in turn; nil: all begin with 0

	mu      sync.Mutex
	clients []crowdClient
	due     map[int][]int   // by step, the clients that may have to retransmit
	bound   []int           // in the order of their confirmations
	renewed []time.Duration // the delays of answered renewals

	messages, replies int // messages does not count renewals
}

type crowdClient struct {
	message        []byte
	state          messageRole // the last reply that it has used
	tries, dueStep int
	began, waited  time.Duration
	renewing       time.Duration // when it sent a renewal; 0: it has not, or has the answer
}

// openCrowd opens the relay agent's socket on the load host.
func openCrowd(b *testbed) (c *crowd, err error) {
	runs++
	c = &crowd{dialect: dialect4{relay: b.addr, run: byte(runs)}, due: map[int][]int{}, secs: recordedSecs()}
	port := uint16(67)
	if b.six {
		c.dialect, port = dialect6{b.addr, byte(runs)}, 547
		c.secs = nil
	}
	for _, a := range b.servers() {
		c.servers = append(c.servers, netip.AddrPortFrom(a, port))
	}
	return c, b.load.In(func() error {
		c.conn, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(b.addr, port)))
		return err
	})
}

// run starts count clients at a rate, and renews one lease at each renewEvery if that is not 0. It returns
// when all clients are bound, or ctx is done.
func (c *crowd) run(ctx context.Context, count, rate int, renewEvery time.Duration) error {
	c.clients, c.began = make([]crowdClient, count), time.Now()
	read := make(chan error, 1)
	go func() { read <- c.receive() }()
	tick := time.NewTicker(crowdStep)
	defer tick.Stop()
	for step, started, renewals, left := 0, 0, 0, count; left > 0 && ctx.Err() == nil; <-tick.C {
		for ; step <= int(time.Since(c.began)/crowdStep) && ctx.Err() == nil; step++ {
			now := time.Since(c.began)
			c.mu.Lock()
			var out [][]byte
			for ; started < min(count, int(float64(rate)*(time.Duration(step)*crowdStep).Seconds())); started++ {
				c.clients[started] = crowdClient{message: c.start(uint32(started)), began: now}
				out = append(out, c.transmit(started, now))
			}
			out = append(out, c.retransmit(step, now)...)
			if renewEvery > 0 && renewals < min(len(c.bound), int(now/renewEvery)) {
				client := &c.clients[c.bound[renewals]]
				c.stamp(client.message, c.headStart(c.bound[renewals]))
				client.renewing, out, renewals = now, append(out, client.message), renewals+1
			}
			left = count - len(c.bound)
			c.mu.Unlock()
			c.send(out...)
		}
	}
	return errors.Join(c.conn.Close(), <-read)
}

// anyBound reports whether a client has an address.
func (c *crowd) anyBound() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.bound) > 0
}

// transmit returns a client's message, and sets its timer.
func (c *crowd) transmit(i int, now time.Duration) []byte {
	client := &c.clients[i]
	wait := firstRetry<<min(client.tries, retriesMax) - time.Second + rand.N(2*time.Second)
	client.tries, client.dueStep = client.tries+1, int((now+wait)/crowdStep)
	c.due[client.dueStep] = append(c.due[client.dueStep], i)
	c.stamp(client.message, c.headStart(i)+now-client.began)
	c.messages++
	return client.message
}

// headStart returns the time that a client reports in the first transmission of its message.
func (c *crowd) headStart(i int) time.Duration {
	if len(c.secs) == 0 {
		return 0
	}
	first := c.secs[i%len(c.secs)]
	switch c.clients[i].state {
	case offers:
		return time.Duration(first.request) * time.Second
	case confirms:
		return time.Duration(first.renewal) * time.Second
	default:
		return time.Duration(first.discover) * time.Second
	}
}

// retransmit returns the messages whose timers end in a step. A client gives up an offer after retriesMax
// requests.
func (c *crowd) retransmit(step int, now time.Duration) (out [][]byte) {
	for _, i := range c.due[step] {
		client := &c.clients[i]
		if client.state == confirms || client.dueStep != step {
			continue
		}
		if client.state == offers && client.tries >= retriesMax {
			client.message, client.state, client.tries = c.start(uint32(i)), nothing, 0
		}
		out = append(out, c.transmit(i, now))
	}
	delete(c.due, step)
	return out
}

func (c *crowd) send(messages ...[]byte) {
	for _, m := range messages {
		for _, to := range c.servers {
			_, _ = c.conn.WriteToUDPAddrPort(m, to) // A message that the kernel refuses is lost.
		}
	}
}

// receive passes replies to their clients until the socket is closed.
func (c *crowd) receive() error {
	for buffer := make([]byte, 1500); ; {
		n, _, err := c.conn.ReadFromUDPAddrPort(buffer)
		if errors.Is(err, net.ErrClosed) {
			return nil
		} else if err != nil {
			return err
		}
		if i, is, next := c.read(buffer[:n]); is != nothing && int(i) < len(c.clients) {
			c.send(c.hear(int(i), is, next)...)
		}
	}
}

// hear returns a client's reaction to a reply.
func (c *crowd) hear(i int, is messageRole, next []byte) [][]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	client, now := &c.clients[i], time.Since(c.began)
	c.replies++
	switch {
	case is == offers && client.state == nothing && client.tries > 0:
		client.message, client.state, client.tries = next, offers, 0
		return [][]byte{c.transmit(i, now)}
	case is == refuses && client.state == offers:
		client.message, client.state, client.tries = c.start(uint32(i)), nothing, 0
		return [][]byte{c.transmit(i, now)}
	case is == confirms && client.state == offers:
		client.message, client.state, client.waited = next, confirms, now-client.began
		c.bound = append(c.bound, i)
	case is == confirms && client.renewing > 0:
		c.renewed, client.renewing = append(c.renewed, now-client.renewing), 0
	}
	return nil
}

// dialect4 speaks DHCPv4 (RFC 2131 §2). run distinguishes the clients of several crowds.
type dialect4 struct {
	relay netip.Addr
	run   byte
	named bool // whether the clients send host names
}

func (d dialect4) hostname(client uint32) string { return fmt.Sprintf("pc-%d-%d", d.run, client) }

func (d dialect4) message(client uint32, options ...byte) []byte {
	if d.named {
		name := d.hostname(client)
		options = append(append(options, 12, byte(len(name))), name...)
	}
	m := make([]byte, 300)
	copy(m, []byte{1, 1, 6, 1})
	binary.BigEndian.PutUint32(m[4:], client)
	copy(m[24:], d.relay.AsSlice())
	copy(m[28:], binary.BigEndian.AppendUint32([]byte{0x0a, d.run}, client))
	copy(m[atOptions-4:], append(append([]byte{99, 130, 83, 99}, options...), 55, 3, 1, 3, 6, 255))
	return m
}

func (d dialect4) start(client uint32) []byte { return d.message(client, 53, 1, 1) }

func (d dialect4) stamp(m []byte, elapsed time.Duration) {
	binary.BigEndian.PutUint16(m[8:], uint16(elapsed/time.Second))
}

func (d dialect4) read(reply []byte) (client uint32, is messageRole, next []byte) {
	if len(reply) < atOptions || reply[29] != d.run {
		return 0, nothing, nil
	}
	var kind byte
	var server []byte
	for o := reply[atOptions:]; len(o) > 2 && o[0] != 255 && len(o) >= 2+int(o[1]); o = o[2+int(o[1]):] {
		switch o[0] {
		case 53:
			kind = o[2]
		case 54:
			server = o[:6]
		}
	}
	client, given := binary.BigEndian.Uint32(reply[30:]), reply[16:20]
	switch kind {
	case 2:
		return client, offers, d.message(client, append(append([]byte{53, 1, 3, 50, 4}, given...), server...)...)
	case 5:
		next = d.message(client, 53, 1, 3)
		next[4] = 1 // A renewal is another transaction.
		copy(next[12:], given)
		return client, confirms, next
	}
	return client, refuses, nil
}

// dialect6 speaks DHCPv6 (RFC 9915 §8, §9). Each client asks for one address.
type dialect6 struct {
	relay netip.Addr
	run   byte
}

// The offsets of the client's message in a relay message, and of the elapsed time in it.
const atClient6, atElapsed6 = atRelayed - atRelay, atRelayed - atRelay + 8

func (d dialect6) message(kind byte, client uint32, options []byte) []byte {
	m := append([]byte{12, 0}, d.relay.AsSlice()...)
	m = binary.BigEndian.AppendUint32(append(m, 0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, d.run), client)
	m = binary.BigEndian.AppendUint16(append(m, 0, 9), uint16(10+len(options)))
	m = binary.BigEndian.AppendUint32(m, uint32(kind)<<24|(uint32(kind)<<21|client)&0xffffff)
	return append(append(m, 0, 8, 0, 2, 0, 0), options...)
}

func (d dialect6) start(client uint32) []byte {
	options := binary.BigEndian.AppendUint32([]byte{0, 1, 0, 10, 0, 3, 0, 1, 0x0a, d.run}, client)
	return d.message(1, client, append(options, 0, 3, 0, 12, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0))
}

func (d dialect6) stamp(m []byte, elapsed time.Duration) {
	binary.BigEndian.PutUint16(m[atElapsed6:], uint16(min(0xffff, elapsed/(10*time.Millisecond))))
}

func (d dialect6) read(reply []byte) (client uint32, is messageRole, next []byte) {
	if len(reply) < atClient6+4 || reply[29] != d.run {
		return 0, nothing, nil
	}
	var kept []byte
	is = refuses
	for o := reply[atClient6+4:]; len(o) >= 4; {
		code, end := binary.BigEndian.Uint16(o), min(len(o), 4+int(binary.BigEndian.Uint16(o[2:])))
		if code <= 3 { // The identifiers of client and server, and IA_NA.
			kept = append(kept, o[:end]...)
		}
		if code == 3 && end >= 20 && o[17] == 5 { // It contains an address.
			is = confirms
		}
		o = o[end:]
	}
	switch client = binary.BigEndian.Uint32(reply[30:]); {
	case is == refuses:
		return client, is, nil
	case reply[atClient6] == 2:
		return client, offers, d.message(3, client, kept)
	}
	return client, confirms, d.message(5, client, kept)
}
