package listen

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"port67/server"
	"port67/server/answering"
	"port67/server/outcome"
	"port67/server/tap"
	"port67/server/wire4"
)

const (
	// payloadMax is the longest request that is read: larger than any real one, and a bound on what an
	// attacker can make us chew.
	payloadMax = 4096
	// readErrorsMax is how many errors in a row the reader bears before it gives up.
	readErrorsMax = 100
)

// packet is a datagram in a buffer that is used again. The reader of each protocol fills in what the gate
// goes by: kind, urgency and flow.
type packet struct {
	in      server.Datagram
	kind    answering.Kind
	urgency urgency
	flow    uint16
	shown   *tap.Message // nil unless somebody captures it
	b       []byte
}

func newPacket() *packet { return &packet{b: make([]byte, payloadMax)} }

// compact returns a copy of p that takes no more memory than its message needs. It sheds what is larger than
// a frame, and returns nil: no client sends such messages, and so many would take all memory.
func (l *Listener) compact(p *packet) *packet {
	if len(p.in.Payload) > frameMost {
		l.shed(p)
		l.reuse(p)
		return nil
	}
	small := *p
	small.b = bytes.Clone(p.in.Payload)
	small.in.Payload = small.b
	l.reuse(p)
	return &small
}

// batchMax is how many datagrams are read at once, and controlMax the room for what the kernel says of each.
const (
	batchMax   = 32
	controlMax = 128
)

// batch is room for datagrams that are read with one call. In a flood that is what lets the reader see all of
// them, and drop by rule, before the kernel has to drop at random.
type batch struct {
	conn interface {
		ReadBatch(messages []ipv4.Message, flags int) (int, error)
	}
	packets  [batchMax]*packet // nil where one was handed on
	messages [batchMax]ipv4.Message
	pacer    pacer
}

func newBatch(from *socket) *batch {
	b := &batch{conn: ipv4.NewPacketConn(from.conn)}
	if from.addr.Is6() {
		b.conn = ipv6.NewPacketConn(from.conn)
	}
	for i := range b.messages {
		b.messages[i] = ipv4.Message{Buffers: make([][]byte, 1), OOB: make([]byte, controlMax)}
	}
	return b
}

// read waits for datagrams and returns how many there are. It takes packets from the pool for those that were
// handed on.
func (b *batch) read(pool *sync.Pool) (int, error) {
	for i := range b.packets {
		if b.packets[i] == nil {
			b.packets[i] = pool.Get().(*packet)
			b.messages[i].Buffers[0] = b.packets[i].b
		}
	}
	return b.conn.ReadBatch(b.messages[:], 0)
}

// take hands the datagram i on.
func (b *batch) take(i int) *packet {
	p := b.packets[i]
	b.packets[i] = nil
	return p
}

// read reads datagrams of one socket until ctx ends and hands them to workers.
func (l *Listener) read(ctx context.Context, from *socket) error {
	b := newBatch(from)
	for errorsInRow := 0; ; {
		n, err := b.read(&l.buffers)
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			if errorsInRow++; errorsInRow > readErrorsMax || errors.Is(err, net.ErrClosed) {
				return trouble("reading requests", err)
			}
			l.opt.Observer.Dropped(DropReadError)
			continue
		}
		errorsInRow = 0
		l.reading.Lock()
		l.handOn(b, n, from)
		l.reading.Unlock()
		if n < batchMax {
			b.pacer.pause(l.opt.Standby)
		}
	}
}

// handOn gives the first n datagrams of b to workers.
func (l *Listener) handOn(b *batch, n int, from *socket) {
	describe, sort := l.describe, (*packet).sort4
	if from.addr.Is6() {
		l.senders.read()
		describe, sort = l.describe6, (*packet).sort6
	}
	waiting := l.gate.waiting()
	for i := range b.messages[:n] {
		if why := describe(b.packets[i], &b.messages[i], &from.overflows); why != "" {
			l.opt.Observer.Dropped(why)
			continue
		}
		l.showHeard(b.packets[i])
		if l.opt.Admit != nil && !l.opt.Admit(b.packets[i].in) {
			endExchange(b.packets[i].shown, outcome.RateLimited)
			continue
		}
		standby := l.standBy(b.packets[i])
		b.pacer.note(b.packets[i].in.Heard, standby)
		if standby {
			continue
		}
		p := b.take(i)
		sort(p)
		if waiting >= compactFrom {
			p = l.compact(p)
		}
		if p != nil {
			l.admit(l.serve, p)
		}
	}
}

// sort4 fills in what the gate goes by, without reading more of the message than it must.
func (p *packet) sort4() {
	kind, purpose := wire4.Peek(p.in.Payload)
	p.kind, p.urgency = kind, urgencyOf(purpose)
	p.flow = flowOf(wire4.GIAddr(p.in.Payload), p.in.Ingress.IfIndex)
}

// describe fills in how p reached us, and returns why it must be dropped, or nothing.
func (l *Listener) describe(p *packet, m *ipv4.Message, overflows *uint32) (drop string) {
	arrival := l.readControl(m.OOB[:m.NN], overflows)
	if m.Flags&unix.MSG_TRUNC != 0 {
		return DropTooLong
	}
	t := l.links.now()
	ingress, ok := t.byIndex[arrival.ifIndex]
	src, isUDP := m.Addr.(*net.UDPAddr)
	if !ok || !ingress.served || !isUDP {
		return DropNotServed
	}
	if !t.local[arrival.dst] {
		arrival.dst = limitedBroadcast() // Some relays send to the broadcast address of our subnet.
	}
	from := src.AddrPort()
	p.in = server.Datagram{Payload: p.b[:m.N], Heard: arrival.at, Ingress: ingress.ingress()}
	p.in.Ingress.Src = netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
	p.in.Ingress.Dst = arrival.dst
	return ""
}

// arrival is what the kernel tells about a datagram beside its octets.
type arrival struct {
	ifIndex int
	dst     netip.Addr
	at      time.Time
}

// readControl reads the control messages of one datagram or frame, and counts those that its socket lost
// before it, of which overflows is what the kernel last told. The time of receipt is the kernel's; should it
// be missing, it is now.
func (l *Listener) readControl(b []byte, overflows *uint32) (a arrival) {
	for len(b) > 0 {
		h, data, rest, err := unix.ParseOneSocketControlMessage(b)
		if err != nil {
			break
		}
		b = rest
		switch {
		case h.Level == unix.IPPROTO_IP && h.Type == unix.IP_PKTINFO && len(data) >= 12:
			// struct in_pktinfo: interface, local address, destination in the header.
			a.ifIndex = int(int32(binary.NativeEndian.Uint32(data)))
			a.dst = netip.AddrFrom4([4]byte(data[8:12]))
		case h.Level == unix.IPPROTO_IPV6 && h.Type == unix.IPV6_PKTINFO && len(data) >= 20:
			// struct in6_pktinfo: destination in the header, interface.
			a.ifIndex = int(int32(binary.NativeEndian.Uint32(data[16:])))
			a.dst = netip.AddrFrom16([16]byte(data))
		case h.Level == unix.SOL_SOCKET && h.Type == unix.SCM_TIMESTAMPNS:
			a.at = timespec(data)
		case h.Level == unix.SOL_SOCKET && h.Type == unix.SO_RXQ_OVFL && len(data) >= 4:
			l.countOverflow(overflows, binary.NativeEndian.Uint32(data))
		}
	}
	if a.at.IsZero() {
		a.at = time.Now()
	}
	return a
}

// timespec reads a struct timespec of this machine's word size, or returns the zero time.
func timespec(b []byte) time.Time {
	switch len(b) {
	case 16:
		return time.Unix(int64(binary.NativeEndian.Uint64(b)), int64(binary.NativeEndian.Uint64(b[8:])))
	case 8:
		return time.Unix(int64(binary.NativeEndian.Uint32(b)), int64(binary.NativeEndian.Uint32(b[4:])))
	}
	return time.Time{}
}

// countOverflow takes the kernel's count of what was lost since a socket was opened, and keeps it in last; it
// wraps.
func (l *Listener) countOverflow(last *uint32, total uint32) {
	if lost := total - *last; lost != 0 {
		*last = total
		l.opt.Observer.Overflowed(lost)
	}
}

// openRaw opens the socket for frames to clients that cannot be reached by IP yet. It hears nothing
// (protocol 0) and serves all interfaces, one of which each frame names.
func openRaw() (*os.File, *outlet, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, nil, trouble("packet socket", err)
	}
	f := os.NewFile(uintptr(fd), "packet")
	o, err := newOutlet(f)
	if err != nil {
		_ = f.Close()
		return nil, nil, trouble("packet socket", err)
	}
	return f, o, nil
}
