package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"port67/server/listen/holder"
	"port67/storage/config"
)

// reopenEvery is the interval at which a node tries to open the port of an optional part.
const reopenEvery = time.Second

// closedPorts holds the optional parts that cannot open their ports. The node serves DHCP without them.
type closedPorts struct {
	log *slog.Logger

	mu  sync.Mutex
	why map[string]string // by part
}

// note records the result of an attempt to open the ports of a part.
func (c *closedPorts) note(part string, err error) {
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
				"error", err, "remedy", "stop the process that uses the port (ss -ltunp), or change the node file")
		}
		c.why[part] = err.Error()
	}
}

// list returns the reasons by part.
func (c *closedPorts) list() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.why)
}

// listen returns a listener for a part even if its port cannot be opened yet.
func (c *closedPorts) listen(part, address string) net.Listener {
	p := &optionalPort{part: part, address: address, all: c, closed: make(chan struct{})}
	p.open()
	return p
}

// optionalPort is a TCP listener whose Accept waits until the port can be opened.
type optionalPort struct {
	part, address string
	all           *closedPorts

	mu       sync.Mutex
	listener net.Listener // nil until the port is open
	closed   chan struct{}
	ended    bool
}

// open returns the listener, or nil if the port cannot be opened now.
func (p *optionalPort) open() net.Listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.listener == nil && !p.ended {
		var err error
		p.listener, err = listenTCP("tcp", p.address)
		p.all.note(p.part, err)
	}
	return p.listener
}

// Accept implements net.Listener.
func (p *optionalPort) Accept() (net.Conn, error) {
	for {
		if l := p.open(); l != nil {
			return l.Accept()
		}
		select {
		case <-p.closed:
			return nil, net.ErrClosed
		case <-time.After(reopenEvery):
		}
	}
}

// Close implements net.Listener.
func (p *optionalPort) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		p.ended = true
		close(p.closed)
	}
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

// listenForAdmin opens admin.listen or kea.listen. Only the second is optional, because a node that nobody can
// manage should not start unnoticed.
func (n *node) listenForAdmin(network, address string) (net.Listener, error) {
	if address == n.settings.KeaListen && address != n.settings.AdminListen {
		return n.closed.listen("kea.listen", address), nil
	}
	return listenTCP(network, address)
}

// checkPorts returns an error if another program has a port without which the node does not start, and
// warnings for the ports of optional parts.
func checkPorts(s *nodeSettings) (warnings []string, err error) {
	// A running node has the same ports. So an unknown process counts only if this one can recognise that node.
	parent := fmt.Sprint("/proc/", os.Getppid())
	name, _ := os.ReadFile(parent + "/comm")
	_, hidden := os.Readlink(parent + "/exe")
	restart := isNode(holder.Holder{Process: string(name)}) && hidden == nil
	taken := func(key, port string, holders []holder.Holder) string {
		if len(holders) == 0 || slices.ContainsFunc(holders, func(h holder.Holder) bool {
			return isNode(h) || h.Process == holder.Unknown && !restart
		}) {
			return ""
		}
		return key + ": " + port + " is in use by " + holders[0].String() + ": stop it, or change the node file"
	}
	tcp := func(key, address string) string { return taken(key, "TCP "+address, tcpHolders(address)) }
	needed := []string{tcp("peer.listen", s.PeerListen.String()), tcp("admin.listen", s.AdminListen)}
	if restart && !s.Witness && len(s.Interfaces) == 0 { // Before a first start, the old DHCP server still runs.
		needed = append(needed, taken("interfaces", "UDP port 67", slices.DeleteFunc(holder.UDP(67), isNode)))
	}
	warnings = []string{tcp("metrics.listen", s.MetricsListen), tcp("kea.listen", s.KeaListen)}
	if s.BootFolder != "" {
		warnings = append(warnings, cmp.Or(taken("boot.folder", "UDP port 69", holder.UDP(69)),
			tcp("boot.folder", fmt.Sprint(":", config.BootHTTPPort))))
	}
	for _, text := range needed {
		if text != "" {
			err = errors.Join(err, errors.New(text))
		}
	}
	return slices.DeleteFunc(warnings, func(text string) bool { return text == "" }), err
}

func isNode(h holder.Holder) bool { return strings.HasPrefix(h.Process, "port67d") }

// tcpHolders returns the processes that keep this process from listening on an address.
func tcpHolders(address string) []holder.Holder {
	_, port, err := net.SplitHostPort(address)
	at, bad := netip.ParseAddrPort("0.0.0.0:" + port)
	if err != nil || bad != nil {
		return nil
	}
	l, err := listenTCP("tcp", address)
	if err == nil {
		_ = l.Close()
	}
	if !errors.Is(err, syscall.EADDRINUSE) {
		return nil
	}
	return holder.TCP(at.Port())
}
