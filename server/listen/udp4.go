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

	"golang.org/x/sys/unix"

	"port67/internal/rawudp"
	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4/wire4"
	"port67/server/diag/tap"
)

const (
	// payloadMax is the maximum length of a request. It exceeds every real request and limits the work that
	// an attacker can cause.
	payloadMax = 4096
	// readErrorsMax is the number of consecutive errors after which a reader gives up.
	readErrorsMax = 100
)

// packet is a datagram in a reusable buffer. The reader of each protocol sets the fields that the gate uses:
// kind, urgency and flow.
type packet struct {
	in      server.Datagram
	kind    dhcp.Kind
	urgency urgency
	flow    uint16
	shown   *tap.Message // nil unless the datagram is captured
	b       []byte
	pending server.Pending // from the proposal of the exchange until its end
}

func newPacket() *packet { return &packet{b: make([]byte, payloadMax)} }

// compact returns a copy of p whose buffer is just large enough for the message. A message larger than a
// frame is shed and nil is returned: no client sends such messages, and a full queue of them would exhaust
// the memory.
func (l *Listener) compact(p *packet) *packet {
	if len(p.in.Payload) > frameMax {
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

// batchMax is the maximum number of datagrams per read, and controlMax the buffer size for the control
// messages of each datagram.
const (
	batchMax   = rawudp.BatchMax
	controlMax = rawudp.ControlMax
)

// batch holds the datagrams of one read call. In a flood, batching lets the reader keep up and drop datagrams
// by priority, before the kernel has to drop them at random.
type batch struct {
	receiver rawudp.Receiver
	packets  [batchMax]*packet // nil after take
	pacer    pacer
	heard    time.Time // the arrival of the last datagram on a served interface in this batch
}

func newBatch(from *socket) *batch { return &batch{receiver: rawudp.Receiver{Conn: &from.conn.raw}} }

// read waits for datagrams and returns the number received. It first refills the slots that take has emptied
// with packets from the pool.
func (b *batch) read(pool *sync.Pool) (int, error) {
	for i := range b.packets {
		if b.packets[i] == nil {
			b.packets[i] = pool.Get().(*packet)
		}
		b.receiver.SetBuffer(i, b.packets[i].b)
	}
	return b.receiver.Read()
}

// take removes packet i from the batch and returns it.
func (b *batch) take(i int) *packet {
	p := b.packets[i]
	b.packets[i] = nil
	return p
}

// read reads datagrams of one socket until ctx ends and hands them to workers.
func (l *Listener) read(ctx context.Context, from *socket) error {
	b := newBatch(from)
	var behind lag
	for errorsInRow := 0; ; {
		n, err := b.read(&l.buffers)
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			if errorsInRow++; errorsInRow > readErrorsMax || errors.Is(err, net.ErrClosed) {
				return wrapError("reading requests", err)
			}
			l.opt.Observer.Dropped(DropReadError)
			continue
		}
		errorsInRow = 0
		from.wasRead.Store(true)
		queued := l.gate.waitingNew() > 0
		l.reading.Lock()
		l.dispatch(b, n, from)
		l.reading.Unlock()
		if behind.inStorm(n == batchMax, queued, b.heard, time.Now()) {
			l.refuseNew(ctx, from)
		}
		if n < batchMax && (b.pacer.pauses() || l.Behind()) {
			from.conn.Sleep(readPause)
		}
	}
}

// dispatch gives the first n datagrams of b to workers.
func (l *Listener) dispatch(b *batch, n int, from *socket) {
	describe, sort := l.describe, (*packet).classify4
	l.senders4.stale, l.senders6.stale = true, true
	if from.addr.Is6() {
		describe, sort = l.describe6, (*packet).classify6
	}
	waiting := l.gate.waiting()
	b.heard = time.Time{}
	for i := range n {
		if why := describe(b.packets[i], b.receiver.Datagram(i), &from.overflows); why != "" {
			l.opt.Observer.Dropped(why)
			continue
		}
		if l.isCopy(b.packets[i], from) {
			continue
		}
		l.showHeard(b.packets[i])
		b.heard = b.packets[i].in.Heard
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

// classify4 sets the kind, urgency and flow of p without parsing the whole message.
func (p *packet) classify4() {
	kind, purpose := wire4.Peek(p.in.Payload)
	p.kind, p.urgency = kind, urgencyOf(purpose)
	p.flow = flowOf(wire4.GIAddr(p.in.Payload), p.in.Ingress.IfIndex)
}

// describe sets p.in from the received message. It returns the reason to drop p, or "".
func (l *Listener) describe(p *packet, m rawudp.Datagram, overflows *uint32) (drop string) {
	arrival := l.readControl(m.Control, overflows)
	if m.Truncated {
		return DropTooLong
	}
	t := l.links.now()
	ingress, ok := t.byIndex[arrival.ifIndex]
	local := t.local[arrival.dst] || l.holds(arrival.dst)
	if !ok || !ingress.served && (!ingress.uplink || !local) {
		l.unlisted.note(t, arrival.ifIndex, arrival.dst)
		return DropNotServed
	}
	if !local {
		arrival.dst = limitedBroadcast() // Some relays send to the broadcast address of our subnet.
	}
	p.in = server.Datagram{Payload: p.b[:m.Size], Heard: arrival.at, Ingress: ingress.ingress()}
	p.in.Ingress.Src = m.From
	p.in.Ingress.Dst = arrival.dst
	p.in.Ingress.Neighbour = l.senders4.neighbour4(ingress, p.in.Payload)
	return ""
}

// arrival holds the metadata that the kernel reports with a datagram.
type arrival struct {
	ifIndex int
	dst     netip.Addr
	at      time.Time
}

// readControl parses the control messages of one datagram or frame, and counts the datagrams that the socket
// dropped before it. overflows holds the kernel's last drop count. The arrival time is the kernel's
// timestamp, or the current time if that is missing.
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

// countOverflow reports the increase of the kernel's drop count for a socket, and stores the new total in
// last. The count wraps around.
func (l *Listener) countOverflow(last *uint32, total uint32) {
	if lost := total - *last; lost != 0 {
		*last = total
		l.overflowed.Store(time.Now().UnixNano())
		l.opt.Observer.Overflowed(lost)
	}
}

// openRaw opens the socket for frames to clients that have no IP address yet. It receives nothing (protocol
// 0) and is not bound, so each send names its interface.
func openRaw() (*os.File, *sendSocket, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, nil, wrapError("packet socket", err)
	}
	f := quietFile(fd, "packet")
	o, err := newSendSocket(f)
	if err != nil {
		_ = f.Close()
		return nil, nil, wrapError("packet socket", err)
	}
	return f, o, nil
}
