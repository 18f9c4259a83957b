// Package dnsserver owns UDP and TCP port 53 on the node's addresses while DNS names for clients are enabled.
// It does not interpret the messages.
//
// The node does not answer at link-local addresses.
//
// This package is a shell.
package dnsserver

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"port67/internal/ratelog"
	"port67/internal/rawudp"
	"port67/internal/wallclock"
)

// Defaults.
const (
	portDefault = 53
	// pollDefault is the interval at which Options.Addresses and Options.Wanted are polled.
	pollDefault = time.Second
	// connectionsMax is the maximum number of TCP connections per address. Resolvers use TCP only for answers
	// that are too long for UDP.
	connectionsMax = 64
	// timeoutDefault is also the timeout of an idle connection (RFC 7766 §6.2.3).
	timeoutDefault = 10 * time.Second
)

// messageMax is the maximum length of a DNS message.
const messageMax = 65_535

// Options configure a Listener. Port, Look and Log may be zero.
type Options struct {
	// Answer returns the reply to a message received over UDP, or nil to send no reply.
	Answer func(message []byte, from netip.Addr) []byte
	// Answers returns the replies to a message received over TCP; no replies close the connection. whole is
	// true for a zone transfer to a secondary server, of which only a few run at the same time.
	Answers func(message []byte, from netip.Addr) (replies iter.Seq[[]byte], whole bool)
	// Transferred counts zone transfers by result. It may be nil.
	Transferred func(result string)
	// Outdated reports whether other nodes may have a newer answer to a UDP query. The query then waits: see
	// late.go. It may be nil.
	Outdated func(message []byte) bool
	// Dropped counts the queries that could not wait, by reason. It may be nil.
	Dropped func(reason string)
	// Opened is told at each look why a port cannot be opened, or nil. It may be nil.
	Opened func(error)
	// Wanted reports whether there are names to serve.
	Wanted func() bool
	// Addresses returns the local addresses on which queries are answered.
	Addresses func() []netip.Addr
	Port      uint16
	Look      time.Duration
	// Patience is the time that the peer of a connection gets for one message. See also transfer.go.
	Patience time.Duration
	Log      *slog.Logger
}

// Listener serves DNS queries. Run owns all its goroutines.
type Listener struct {
	opt       Options
	open      map[netip.Addr]*sockets
	transfers chan struct{} // semaphore for zone transfers
}

// New returns a Listener, which does nothing until Run is called.
func New(o Options) *Listener {
	o.Port = cmp.Or(o.Port, portDefault)
	o.Look = cmp.Or(o.Look, pollDefault)
	o.Patience = cmp.Or(o.Patience, timeoutDefault)
	if o.Transferred == nil {
		o.Transferred = func(string) {}
	}
	if o.Outdated == nil {
		o.Outdated = func([]byte) bool { return false }
	}
	if o.Dropped == nil {
		o.Dropped = func(string) {}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.Log = ratelog.Limit(o.Log, slog.LevelWarn)
	return &Listener{
		opt: o, open: make(map[netip.Addr]*sockets), transfers: make(chan struct{}, transfersMax),
	}
}

// Run keeps the port open on the node's addresses while there are names, until ctx ends. If another server
// uses the port on one address, Run logs the error, retries, and keeps serving the other addresses.
func (l *Listener) Run(ctx context.Context) error {
	for {
		var wanted []netip.Addr
		if ctx.Err() == nil && l.opt.Wanted() {
			wanted = l.opt.Addresses()
		}
		l.follow(ctx, wanted)
		if ctx.Err() != nil {
			return nil
		}
		wallclock.Wait(ctx, l.opt.Look)
	}
}

// follow opens and closes sockets so that exactly the wanted addresses are served.
func (l *Listener) follow(ctx context.Context, wanted []netip.Addr) {
	for a, s := range l.open {
		if !slices.Contains(wanted, a) {
			s.close()
			delete(l.open, a)
			l.opt.Log.Info("stopped listening for DNS queries", "address", a)
		}
	}
	var failure error
	for _, a := range wanted {
		if l.open[a] != nil {
			continue
		}
		s, err := l.listen(ctx, netip.AddrPortFrom(a, l.opt.Port))
		if errors.Is(err, syscall.EADDRNOTAVAIL) {
			continue // The kernel is still testing a new IPv6 address for duplicates, or the interface is down.
		}
		if err != nil {
			l.opt.Log.Warn("cannot answer DNS queries for client names on an address of this node",
				"address", a, "error", err,
				"remedy", "stop the DNS server that uses port 53 on this address, or configure it to "+
					"listen on other addresses; port67d keeps retrying")
			failure = cmp.Or(failure, err)
			continue
		}
		l.open[a] = s
		l.opt.Log.Info("listening for DNS queries", "address", a)
	}
	if l.opt.Opened != nil {
		l.opt.Opened(failure)
	}
}

// sockets holds the UDP and TCP sockets of one address.
type sockets struct {
	udp  *net.UDPConn
	tcp  net.Listener
	stop context.CancelFunc
	all  sync.WaitGroup
}

func (l *Listener) listen(ctx context.Context, at netip.AddrPort) (*sockets, error) {
	udp, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at))
	if err != nil {
		return nil, fmt.Errorf("UDP %v: %w", at, err)
	}
	tcp, err := new(net.ListenConfig).Listen(ctx, "tcp", at.String())
	if err != nil {
		_ = udp.Close()
		return nil, fmt.Errorf("TCP %v: %w", at, err)
	}
	ctx, stop := context.WithCancel(ctx)
	s := &sockets{udp: udp, tcp: tcp, stop: stop}
	waiting := make(chan query, waitingMax)
	s.all.Go(func() { l.datagrams(udp, waiting) })
	s.all.Go(func() { l.answerLate(ctx, udp, waiting) })
	s.all.Go(func() { l.connections(ctx, s) })
	return s, nil
}

func (s *sockets) close() {
	s.stop()
	_ = s.udp.Close()
	_ = s.tcp.Close()
	s.all.Wait()
}

// datagrams answers UDP queries until the socket is closed. An outdated node adds them to waiting instead.
func (l *Listener) datagrams(conn *net.UDPConn, waiting chan<- query) {
	raw, _ := conn.SyscallConn() // It fails only for a nil connection.
	r := rawudp.Receiver{Conn: raw}
	b := make([]byte, messageMax)
	for {
		r.SetBuffer(0, b)
		_, err := r.Read()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue // An earlier reply could not be delivered.
		}
		d := r.Datagram(0)
		message := b[:d.Size]
		from := senderOf(d)
		if l.opt.Outdated(message) {
			l.postpone(waiting, message, from)
			continue
		}
		if reply := l.opt.Answer(message, from.Addr()); reply != nil {
			_ = r.Reply(0, reply) // The resolver retries if the reply is lost.
		}
	}
}

// senderOf returns the sender of d. A link-local address has its zone, which a late reply needs.
func senderOf(d rawudp.Datagram) netip.AddrPort {
	if d.Zone == 0 {
		return d.From
	}
	return netip.AddrPortFrom(d.From.Addr().WithZone(fmt.Sprint(d.Zone)), d.From.Port())
}

// connections accepts and serves TCP connections until the socket is closed.
func (l *Listener) connections(ctx context.Context, s *sockets) {
	places := make(chan struct{}, connectionsMax)
	for {
		conn, err := s.tcp.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			select { // The process has probably run out of file descriptors.
			case <-ctx.Done():
			case <-time.After(l.opt.Look):
			}
			continue
		}
		select {
		case places <- struct{}{}:
			s.all.Go(func() {
				defer func() { <-places }()
				end := context.AfterFunc(ctx, func() { _ = conn.Close() })
				defer end()
				from, _ := netip.ParseAddrPort(conn.RemoteAddr().String())
				l.questions(ctx, conn, from.Addr())
				_ = conn.Close()
			})
		default:
			_ = conn.Close()
		}
	}
}

// questions answers the queries of one connection. Each message is prefixed with its length
// (RFC 1035 §4.2.2).
func (l *Listener) questions(ctx context.Context, conn net.Conn, from netip.Addr) {
	for {
		if conn.SetDeadline(time.Now().Add(l.opt.Patience)) != nil {
			return
		}
		var length [2]byte
		if _, err := io.ReadFull(conn, length[:]); err != nil {
			return
		}
		b := make([]byte, binary.BigEndian.Uint16(length[:]))
		if _, err := io.ReadFull(conn, b); err != nil {
			return
		}
		replies, whole := l.opt.Answers(b, from)
		if whole {
			if !l.transfer(ctx, conn, from, replies) {
				return
			}
			continue
		}
		if n, err := send(conn, replies, l.opt.Patience, time.Time{}); err != nil || n == 0 {
			return
		}
	}
}

// send writes messages and returns the number written. patience is the timeout for each message, and end,
// unless it is zero, is the deadline for all of them.
func send(conn net.Conn, messages iter.Seq[[]byte], patience time.Duration, end time.Time,
) (n int, err error) {
	for m := range messages {
		deadline := time.Now().Add(patience)
		if !end.IsZero() && end.Before(deadline) {
			deadline = end
		}
		if err := conn.SetDeadline(deadline); err != nil {
			return n, err
		}
		if _, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(m))), m...)); err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}
