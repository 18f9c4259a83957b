// Package ports lets a node serve DHCP while the ports of its optional parts cannot be opened. It also
// limits the connections of these ports, and sets options of their sockets.
//
// This package is a shell.
package ports

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"sync"
	"time"

	"port67/internal/wallclock"
)

// Remedy says what to do about a port that cannot be opened.
const Remedy = "stop the process that uses the port (ss -ltunp), or change the node file"

// reopenEvery is the interval at which a node tries to open the port of an optional part.
const reopenEvery = time.Second

// Closed holds the optional parts that cannot open their ports. It is safe for concurrent use.
type Closed struct {
	log       *slog.Logger
	listenTCP func(network, address string) (net.Listener, error)

	mu  sync.Mutex
	why map[string]string // by part
}

// New returns an empty Closed, which opens TCP ports with listenTCP.
func New(log *slog.Logger, listenTCP func(network, address string) (net.Listener, error)) *Closed {
	return &Closed{log: log, listenTCP: listenTCP, why: map[string]string{}}
}

// Note records the result of an attempt to open the ports of a part.
func (c *Closed) Note(part string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, was := c.why[part]
	switch {
	case err == nil && was:
		c.log.Info("port opened", "part", part)
		delete(c.why, part)
	case err != nil:
		if !was {
			c.log.Warn("a port cannot be opened; the node serves DHCP without it, and keeps trying", "part", part,
				"error", err, "remedy", Remedy)
		}
		c.why[part] = err.Error()
	}
}

// List returns the reasons by part.
func (c *Closed) List() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.why)
}

// Listen returns a listener for a part even if its port cannot be opened yet.
func (c *Closed) Listen(part, address string) net.Listener {
	p := &optionalPort{part: part, address: address, all: c}
	p.life, p.end = context.WithCancel(context.Background())
	p.open()
	return p
}

// optionalPort is a TCP listener whose Accept waits until the port can be opened.
type optionalPort struct {
	part, address string
	all           *Closed
	life          context.Context // ends with Close
	end           context.CancelFunc

	mu       sync.Mutex
	listener net.Listener // nil until the port is open
}

// open returns the listener, or nil if the port cannot be opened now.
func (p *optionalPort) open() net.Listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.listener == nil && p.life.Err() == nil {
		var err error
		p.listener, err = p.all.listenTCP("tcp", p.address)
		p.all.Note(p.part, err)
	}
	return p.listener
}

// Accept implements net.Listener.
func (p *optionalPort) Accept() (net.Conn, error) {
	for {
		if l := p.open(); l != nil {
			return l.Accept()
		}
		if !wallclock.Sleep(p.life, reopenEvery) {
			return nil, net.ErrClosed
		}
	}
}

// Close implements net.Listener.
func (p *optionalPort) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.end()
	if p.listener == nil {
		return nil
	}
	return p.listener.Close()
}

// Addr implements net.Listener.
func (p *optionalPort) Addr() net.Addr {
	if l := p.open(); l != nil {
		return l.Addr()
	}
	return &net.TCPAddr{}
}
