// Package bulkquery owns the TCP port and the connections for bulk and active leasequery (RFC 6926, RFC
// 7724). It enforces limits and deadlines, but does not interpret the messages.
//
// Read bulkquery.go, then connection.go.
//
// This package is a shell.
package bulkquery

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/internal/ratelog"
	"port67/internal/wallclock"
	"port67/server"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
)

// Defaults.
const (
	addressDefault = "0.0.0.0:67"
	// connectionsDefault is the maximum number of open connections, and connectionsEach the maximum per
	// requester (RFC 6926 §8.1). A connection costs two goroutines and about 200 KiB.
	connectionsDefault = 32
	connectionsEach    = 4
	// queriesDefault is the maximum number of interleaved queries on a connection. The next query is read
	// when one of them has finished.
	queriesDefault = 8
	// idleDefault is the timeout of a connection without a query (BULK_LQ_DATA_TIMEOUT, RFC 6926 §6.3).
	idleDefault = 300 * time.Second
	// stallDefault is the timeout for a requester that stops reading or acknowledging data.
	stallDefault = 300 * time.Second
	// pollDefault is the interval at which the configuration is checked for permitted requesters.
	pollDefault = time.Second
	// handshakeTimeout is the timeout of the TLS handshake.
	handshakeTimeout = 10 * time.Second
	// shutdownTimeout is the time that a connection gets for its last messages when the node stops.
	shutdownTimeout = time.Second
)

// Server is the part of package server that the listener uses.
type Server interface {
	// AnswersLeaseQueries reports whether any requester may query this node. The port is open only while it
	// returns true.
	AnswersLeaseQueries() bool
	// MayQueryLeases reports whether the requester at address a may send queries.
	MayQueryLeases(a netip.Addr) bool
	// StartTLS4 reports whether the first message of a connection starts TLS, and returns the frame to send
	// before the handshake.
	StartTLS4(requester, local netip.Addr, message []byte) (frame []byte, ok bool)
	// OpenLeaseQuery4 starts the query in message. secure is true if the message arrived over TLS.
	OpenLeaseQuery4(requester, local netip.Addr, secure bool, message []byte) (server.LeaseQuery4, error)
}

// Options configure the address and the limits of a Listener. Only Server is required.
type Options struct {
	Server Server
	// Addresses returns the local addresses on which queries are served; nil means all.
	Addresses func() []netip.Addr
	// Identity returns this node's TLS certificate, and the authority that verifies a requester's certificate
	// if it presents one. nil disables TLS.
	Identity func() (tls.Certificate, *x509.CertPool, error)
	Address  string // where to listen; empty means port 67 of all addresses
	Observer server.Observer
	Log      *slog.Logger

	ConnectionsMax, ConnectionsEach, QueriesMax int // 0 selects the default
	Idle, Stall, Look                           time.Duration
	// Opened is called with the local address when the port has been opened. It may be nil.
	Opened func(netip.AddrPort)
}

// Listener serves leasequery connections. Run owns all its goroutines.
type Listener struct {
	opt Options

	mu   sync.Mutex
	open map[netip.Addr]int // connections by requester
	all  int
}

// New returns a Listener, which does nothing until Run is called.
func New(o Options) *Listener {
	o.ConnectionsMax = cmp.Or(max(0, o.ConnectionsMax), connectionsDefault)
	o.ConnectionsEach = cmp.Or(max(0, o.ConnectionsEach), connectionsEach)
	o.QueriesMax = cmp.Or(max(0, o.QueriesMax), queriesDefault)
	o.Address = cmp.Or(o.Address, addressDefault)
	o.Idle = cmp.Or(max(0, o.Idle), idleDefault)
	o.Stall = cmp.Or(max(0, o.Stall), stallDefault)
	o.Look = cmp.Or(max(0, o.Look), pollDefault)
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.Log = ratelog.Limit(o.Log, slog.LevelWarn)
	return &Listener{opt: o, open: make(map[netip.Addr]int)}
}

// Run keeps the port open while the configuration permits any requester, until ctx ends. When the port
// closes, its connections close too, and their queries are aborted with a status message. If the port cannot
// be opened, Run logs the error and retries, so that the node keeps serving DHCP clients.
func (l *Listener) Run(ctx context.Context) error {
	warned := false
	for {
		if l.opt.Server.AnswersLeaseQueries() {
			err := l.serve(ctx)
			if err != nil && !warned {
				l.opt.Log.Warn("bulk leasequery is not available", "address", l.opt.Address, "error", err,
					"remedy", "stop the program that uses this port; port67d keeps retrying")
			}
			warned = err != nil
		}
		if !wallclock.Wait(ctx, l.opt.Look) {
			return nil
		}
	}
}

// serve opens the port and serves connections until ctx ends or no requester is permitted any more.
func (l *Listener) serve(ctx context.Context) error {
	port, err := new(net.ListenConfig).Listen(ctx, "tcp4", l.opt.Address)
	if err != nil {
		return fmt.Errorf("TCP %s: %w: stop the process that uses the port; see ss -ltnp", l.opt.Address, err)
	}
	ctx, stop := context.WithCancel(ctx)
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	all.Go(func() {
		l.watch(ctx)
		_ = port.Close()
	})
	l.opt.Log.Info("listening for bulk leasequery", "address", port.Addr().String())
	if l.opt.Opened != nil {
		l.opt.Opened(netip.MustParseAddrPort(port.Addr().String()))
	}
	for {
		conn, err := port.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return nil
		case err != nil:
			return fmt.Errorf("TCP %s: %w", l.opt.Address, err)
		}
		l.accept(ctx, &all, conn.(*net.TCPConn))
	}
}

// watch returns when ctx ends or no requester is permitted any more.
func (l *Listener) watch(ctx context.Context) {
	for l.opt.Server.AnswersLeaseQueries() {
		if !wallclock.Wait(ctx, l.opt.Look) {
			return
		}
	}
	l.opt.Log.Info("stopped listening for bulk leasequery: no requester is allowed, or this node must not " +
		"serve clients")
}

// accept serves a connection if its requester is permitted and within the connection limits, and closes it
// otherwise.
func (l *Listener) accept(ctx context.Context, all *sync.WaitGroup, conn *net.TCPConn) {
	requester, local := addrOf(conn.RemoteAddr()), addrOf(conn.LocalAddr())
	served := l.opt.Addresses == nil || slices.Contains(l.opt.Addresses(), local)
	switch {
	case !served || !l.opt.Server.MayQueryLeases(requester):
		l.opt.Observer.Ended(dhcp4.BulkLeaseQuery.Kind(), outcome.LeaseQueryNotAllowed, 0)
	case !l.enter(requester):
		l.opt.Observer.Ended(dhcp4.BulkLeaseQuery.Kind(), outcome.Overloaded, 0)
	default:
		c := &connection{
			l: l, raw: conn, conn: conn, requester: requester, local: local, queries: make(chan server.LeaseQuery4),
		}
		all.Go(func() {
			defer l.leave(requester)
			c.run(ctx)
		})
		return
	}
	_ = conn.Close() // Nothing has been written.
}

// enter reserves a connection slot for the requester and reports whether one was free.
func (l *Listener) enter(requester netip.Addr) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all >= l.opt.ConnectionsMax || l.open[requester] >= l.opt.ConnectionsEach {
		return false
	}
	l.all++
	l.open[requester]++
	return true
}

func (l *Listener) leave(requester netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all--
	if l.open[requester]--; l.open[requester] == 0 {
		delete(l.open, requester)
	}
}

func addrOf(a net.Addr) netip.Addr {
	if t, ok := a.(*net.TCPAddr); ok {
		return t.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}
