package listen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"port67/internal/wallclock"
)

// socket is a socket that receives requests.
type socket struct {
	binding
	name      string // of the interface
	conn      *quietConn
	out       *sendSocket  // sends on conn
	overflows uint32       // the kernel's last drop count; only the socket's reader uses it
	joined    map[int]bool // interfaces on which the socket has joined the IPv6 multicast groups

	refusing atomic.Bool // the kernel drops messages that begin an exchange
	wasRead  atomic.Bool // the reader has received datagrams since the last check
	unread   int         // checks in a row that found datagrams but no read; guarded by sockets.mu
}

// binding is the interface and address to which a request socket is bound.
type binding struct {
	index int // interface index; 0 means all interfaces
	// addr is the bound address. The invalid address means all IPv4 addresses and broadcasts, and :: means
	// all IPv6 addresses and multicast groups.
	addr netip.Addr
}

// sockets is the set of request sockets. If the node file names interfaces, each interface gets its own bound
// socket, so that another DHCP server, for example that of a virtual network, can use the port on other
// interfaces (see the package comment). Otherwise one socket serves all interfaces.
type sockets struct {
	mu        sync.Mutex
	apart     bool     // one socket per interface
	on6       bool     // DHCPv6 is wanted
	served6   []string // names of the interfaces on which DHCPv6 is served
	mute6     bool     // DHCPv6 is wanted, but no interface has an IPv6 address
	open      map[binding]*socket
	unserved  map[string]string // wanted interfaces that are not served, with the reason
	unserved4 map[string]string // the part of unserved that does not concern only DHCPv6
	read      func(*socket)     // starts a reader; nil while the listener is not running
}

// Unserved returns the interfaces that should be served but are not, each with the reason.
func (l *Listener) Unserved() map[string]string {
	l.sockets.mu.Lock()
	defer l.sockets.mu.Unlock()
	return l.sockets.unserved // The map is replaced, never modified.
}

// Unserved4 is Unserved without the interfaces on which only DHCPv6 fails.
func (l *Listener) Unserved4() map[string]string {
	l.sockets.mu.Lock()
	defer l.sockets.mu.Unlock()
	return l.sockets.unserved4 // The map is replaced, never modified.
}

// stuckAfter is the number of checks, one per second, after which a socket that is not read counts as stuck.
// Checks are counted instead of time, because a paused process makes no checks.
const stuckAfter = 5

// Stuck returns an error if datagrams wait on a request socket from which nothing has been read for several
// seconds.
func (l *Listener) Stuck() error {
	l.sockets.mu.Lock()
	defer l.sockets.mu.Unlock()
	for _, one := range l.sockets.open {
		if one.unread >= stuckAfter {
			return fmt.Errorf("messages of clients wait on port %d, but this node has read none for %d s: "+
				"restart port67d, and report the fault", l.portFor(one.addr), one.unread)
		}
	}
	return nil
}

// watchReaders checks the sockets every second until ctx ends.
func (e *sockets) watchReaders(ctx context.Context) {
	for wallclock.Wait(ctx, time.Second) {
		e.checkReaders()
	}
}

// checkReaders notes for each socket whether datagrams wait although nothing was read since the last check.
func (e *sockets) checkReaders() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, one := range e.open {
		if one.unread++; one.wasRead.Swap(false) || !one.hasDatagram() {
			one.unread = 0
		}
	}
}

// hasDatagram reports whether a datagram waits. Unlike poll(2), it ignores datagrams with a wrong checksum,
// which the reader never receives.
func (s *socket) hasDatagram() bool {
	raw, _ := s.conn.SyscallConn() // It never fails.
	return quietControl(raw, func(fd int) error {
		_, _, err := unix.Recvfrom(fd, nil, unix.MSG_PEEK|unix.MSG_DONTWAIT)
		return err
	}) == nil
}

// openSockets opens the request sockets. Routed replies need a socket that is not bound to an interface.
// Without CAP_NET_RAW that has to be the request socket, so per-interface sockets are not possible.
func (l *Listener) openSockets() error {
	l.sockets.open = make(map[binding]*socket)
	l.sockets.on6 = l.opt.Serve6 != nil && l.opt.Wanted6 == nil
	l.sockets.apart = len(l.opt.Interfaces) > 0 && l.rawIP != nil
	if !l.sockets.apart && len(l.opt.Interfaces) > 0 {
		l.opt.Log.Info("port67d uses port 67 on all interfaces: give it CAP_NET_RAW so that another DHCP " +
			"server can use the port on other interfaces")
	}
	if err := l.updateSockets(); err != nil || l.sockets.apart {
		return err
	}
	l.connOut = l.sockets.open[binding{}].out
	if len(l.Reached()) == 0 && len(l.opt.Interfaces) == 0 {
		l.opt.Log.Warn("no interface is up with an IPv4 address, so no client is served",
			"remedy", "configure an address; port67d then serves the interface")
	}
	return nil
}

// updateSockets opens and closes sockets as interfaces come and go, so that a configured interface is served
// as soon as it exists. It returns an error if an interface exists but no socket could be opened. A missing
// interface is not an error.
func (l *Listener) updateSockets() error {
	e := &l.sockets
	e.mu.Lock()
	defer e.mu.Unlock()
	t := l.links.now()
	unserved := l.unlisted.reasons()
	var errs []error
	for at, old := range e.open {
		if !t.needsSocket(at) || at.addr.Is6() && !e.on6 {
			_ = old.conn.Close() // This stops its reader.
			delete(e.open, at)
		}
	}
	if !e.apart && e.open[binding{}] == nil {
		errs = append(errs, l.listenOn(&socket{}))
	}
	if e.apart {
		l.unlisted.watch(t, l.opt.Port)
	} else {
		l.listenInVRFs(t, binding{}, unserved)
	}
	for _, name := range l.opt.Interfaces {
		on := t.named(name)
		switch {
		case on == nil:
			unserved[name] = "the interface does not exist; it will be served when it appears"
			continue
		case e.apart && e.open[binding{index: on.index}] == nil:
			if err := l.listenOn(&socket{binding: binding{index: on.index}, name: name}); err != nil {
				unserved[name] = err.Error()
				errs = append(errs, err)
				continue
			}
		}
		l.listenAt(on)
		if why := t.whyUnserved(on); why != "" {
			unserved[name] = why
		}
	}
	heard := len(e.open) > 0
	e.unserved4 = maps.Clone(unserved)
	l.updateSockets6(t, unserved)
	l.logUnserved(unserved)
	if heard {
		return nil
	}
	return errors.Join(errs...)
}

// listenAt opens a separate socket for each address that receives requests on the interface. For unicasts,
// the kernel prefers an unbound socket with SO_REUSEPORT to a socket that is bound only to the interface, so
// renewals would otherwise go to the dnsmasq of another network.
func (l *Listener) listenAt(on *link) {
	if !l.sockets.apart {
		return
	}
	for _, a := range on.listenAddresses() {
		if at := (binding{on.index, a}); l.sockets.open[at] == nil {
			_ = l.listenOn(&socket{binding: at, name: on.name}) // The interface socket is the fallback.
		}
	}
}

// listenAddresses returns the local addresses that receive requests on l: its own and the additional loopback
// addresses.
func (l *link) listenAddresses() []netip.Addr {
	out := slices.Clone(l.loopbacks)
	for _, p := range l.prefixes {
		if !p.Addr().IsLoopback() {
			out = append(out, p.Addr())
		}
	}
	return out
}

// needsSocket reports whether a socket with the given binding is still needed.
func (t *table) needsSocket(at binding) bool {
	on := t.byIndex[at.index]
	switch {
	case at.index == 0:
		return true
	case on == nil:
		return false
	case on.vrf == on.index && t.servesIn(on.vrf) && (!at.addr.IsValid() || at.addr.IsUnspecified()):
		return true
	case at.addr.Is6():
		return on.served6 && (at.addr.IsUnspecified() || on.has(at.addr))
	}
	return on.served && (!at.addr.IsValid() || slices.Contains(on.listenAddresses(), at.addr))
}

// listenOn opens the socket that new describes, and starts its reader if the listener is running.
func (l *Listener) listenOn(new *socket) error {
	port, addr := l.portFor(new.addr), new.addr
	if !addr.IsValid() {
		addr = netip.IPv4Unspecified()
	}
	open := openUDP
	if !l.sockets.apart && new.index != 0 {
		open = openInVRF
	}
	conn, err := open(port, new.name, addr)
	if err != nil {
		return err
	}
	if new.conn, err = takeFromPoller(conn); err != nil {
		return wrapError("UDP socket", err)
	}
	new.out, _ = newSendSocket(new.conn) // SyscallConn never fails.
	new.out.udp = true
	l.checkBuffer(new.conn)
	l.sockets.open[new.binding] = new
	if l.sockets.read != nil {
		l.sockets.read(new)
	}
	return nil
}

// logUnserved stores the set of unserved interfaces and logs the changes.
func (l *Listener) logUnserved(unserved map[string]string) {
	before := l.sockets.unserved
	l.sockets.unserved = unserved
	for _, name := range slices.Sorted(maps.Keys(unserved)) {
		if before[name] != unserved[name] {
			l.opt.Log.Warn("clients of an interface are not served by this node", "interface", name,
				"reason", unserved[name],
				"remedy", "fix the cause, and port67d will serve the interface; or remove it from "+
					"interfaces in the node file")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, still := unserved[name]; !still {
			l.opt.Log.Info("interface is served", "interface", name)
		}
	}
}

// named returns the interface of that name, or nil.
func (t *table) named(name string) *link {
	i := slices.IndexFunc(t.sorted, func(l *link) bool { return l.name == name })
	if i < 0 {
		return nil
	}
	return t.sorted[i]
}

// whyUnserved returns the reason why an existing interface receives no requests, or "".
func (t *table) whyUnserved(on *link) string {
	if !on.up {
		return "the interface is down: ip link set " + on.name + " up"
	}
	if !on.lowerUp {
		return "the interface has no carrier: check the cable and the switch"
	}
	above := t.byIndex[on.above]
	if above == nil || above.kind != "bridge" && above.kind != "bond" && above.kind != "team" {
		return ""
	}
	return fmt.Sprintf("the interface is a port of the %s %s, which receives all its traffic: name "+
		"%s instead", above.kind, above.name, above.name)
}

// hear reads requests until ctx ends or reading fails permanently. It returns after all readers have stopped.
func (l *Listener) hear(ctx context.Context) error {
	e := &l.sockets
	var readers sync.WaitGroup
	failed := make(chan error, 1)
	begin := func(one *socket) {
		readers.Go(func() {
			err := l.read(ctx, one)
			switch {
			case err == nil:
			case one.binding == (binding{}):
				failed <- err
			default:
				l.lose(one, err)
			}
		})
	}
	e.mu.Lock()
	e.read = begin
	for _, one := range e.open {
		begin(one)
	}
	e.mu.Unlock()
	var err error
	select {
	case <-ctx.Done():
	case err = <-failed:
	}
	e.mu.Lock()
	e.read = nil
	for _, one := range e.open {
		_ = one.conn.SetReadDeadline(time.Unix(1, 0)) // Wakes its reader.
	}
	e.mu.Unlock()
	readers.Wait()
	return err
}

// lose closes a socket on which every read fails. The next refresh of the interfaces opens a new socket.
func (l *Listener) lose(one *socket, why error) {
	l.sockets.mu.Lock()
	defer l.sockets.mu.Unlock()
	_ = one.conn.Close()
	if l.sockets.open[one.binding] != one {
		return // It was closed because its interface is gone.
	}
	delete(l.sockets.open, one.binding)
	name := cmp.Or(one.name, "all")
	l.perMinute.Warn("socket for requests lost; clients get no answer until port67d has opened a new one",
		"port", l.portFor(one.addr), "interface", name, "error", why,
		"remedy", "restart port67d if the problem persists")
}

func (e *sockets) close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, one := range e.open {
		_ = one.conn.Close()
	}
}
