package listen

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// socket is a socket on which requests come in.
type socket struct {
	place
	name      string // of the interface
	conn      *net.UDPConn
	overflows uint32       // as the kernel last told; only its reader uses it
	joined    map[int]bool // interfaces on which it hears the groups of IPv6
}

// place is what a socket for requests is bound to.
type place struct {
	index int // of the only interface that it hears; 0: all
	// addr is the only address at which it hears. Invalid: all of IPv4, and broadcasts; ::, all of IPv6, and
	// groups.
	addr netip.Addr
}

// sockets are those on which requests come in. A node that names interfaces has one for each, bound to it:
// then another DHCP server can have the port on other interfaces of this machine, as those of virtual
// networks do (design/sockets.md#sharing-port-67). Otherwise there is one for all.
type sockets struct {
	mu       sync.Mutex
	apart    bool     // one for each interface
	on6      bool     // IPv6 is to be heard
	served6  []string // interfaces on which it is, by name
	mute6    bool     // it is to be heard, and no interface has an address of it
	open     map[place]*socket
	unserved map[string]string // interfaces that are to be served, and why they are not
	read     func(*socket)     // begins to read; nil while the listener does not run
}

// Unserved returns the interfaces that were named and on which nobody is heard, with the reason.
func (l *Listener) Unserved() map[string]string {
	l.sockets.mu.Lock()
	defer l.sockets.mu.Unlock()
	return l.sockets.unserved // Never changed, but replaced.
}

// openSockets opens the sockets for requests. Replies that the routing table sends must leave by a socket
// that is bound to no interface: without the right to have such a one beside those for requests, these
// cannot be apart.
func (l *Listener) openSockets() error {
	l.sockets.open = make(map[place]*socket)
	l.sockets.on6 = l.opt.Serve6 != nil && l.opt.Wanted6 == nil
	l.sockets.apart = len(l.opt.Interfaces) > 0 && l.summed != nil
	if !l.sockets.apart && len(l.opt.Interfaces) > 0 {
		l.opt.Log.Info("port67d uses port 67 on all interfaces: give it CAP_NET_RAW so that another DHCP " +
			"server can use the port on other interfaces")
	}
	if err := l.updateSockets(); err != nil || l.sockets.apart {
		return err
	}
	var err error
	if l.connOut, err = newOutlet(l.sockets.open[place{}].conn); err != nil {
		return trouble("UDP socket", err)
	}
	if len(l.links.now().servedNames()) == 0 && len(l.opt.Interfaces) == 0 {
		l.opt.Log.Warn("no interface is up with an IPv4 address, so no client is served",
			"remedy", "configure an address; port67d then serves the interface")
	}
	return nil
}

// updateSockets opens and closes sockets as interfaces come and go: those that were named are heard as soon
// as they are there. It returns an error if nothing can be heard although there is an interface; one that is
// missing is waited for.
func (l *Listener) updateSockets() error {
	e := &l.sockets
	e.mu.Lock()
	defer e.mu.Unlock()
	t := l.links.now()
	unserved := make(map[string]string)
	var errs []error
	for at, old := range e.open {
		if !t.hearsAt(at) || at.addr.Is6() && !e.on6 {
			_ = old.conn.Close() // Its reader ends.
			delete(e.open, at)
		}
	}
	if !e.apart && e.open[place{}] == nil {
		errs = append(errs, l.listenOn(&socket{}))
	}
	for _, name := range l.opt.Interfaces {
		on := t.named(name)
		switch {
		case on == nil:
			unserved[name] = "the interface does not exist; it will be served when it appears"
			continue
		case e.apart && e.open[place{index: on.index}] == nil:
			if err := l.listenOn(&socket{place: place{index: on.index}, name: name}); err != nil {
				unserved[name] = err.Error()
				errs = append(errs, err)
				continue
			}
		}
		l.listenAt(on)
		if why := t.whyUnheard(on); why != "" {
			unserved[name] = why
		}
	}
	heard := len(e.open) > 0
	l.updateSockets6(t, unserved)
	l.tellUnserved(unserved)
	if heard {
		return nil
	}
	return errors.Join(errs...)
}

// listenAt has a socket of its own for each address at which on is asked. The kernel gives what is sent to
// an address to a socket that shares its port in groups (SO_REUSEPORT) and is bound to nothing, rather than
// to one that is bound to the interface: renewals would go to the dnsmasq of another network.
func (l *Listener) listenAt(on *link) {
	if !l.sockets.apart {
		return
	}
	for _, a := range on.hears() {
		if at := (place{on.index, a}); l.sockets.open[at] == nil {
			_ = l.listenOn(&socket{place: at, name: on.name}) // The socket of the interface hears it, too.
		}
	}
}

// hears returns the addresses of this machine at which l may be asked: its own, and those on no link.
func (l *link) hears() []netip.Addr {
	out := slices.Clone(l.loopbacks)
	for _, p := range l.prefixes {
		if !p.Addr().IsLoopback() {
			out = append(out, p.Addr())
		}
	}
	return out
}

// hearsAt says whether a socket at that place is still of use.
func (t *table) hearsAt(at place) bool {
	on := t.byIndex[at.index]
	switch {
	case at.index == 0:
		return true
	case on == nil:
		return false
	case at.addr.Is6():
		return on.served6 && (at.addr.IsUnspecified() || on.has(at.addr))
	}
	return on.served && (!at.addr.IsValid() || slices.Contains(on.hears(), at.addr))
}

// listenOn opens the socket of new, and has it read if the listener runs.
func (l *Listener) listenOn(new *socket) (err error) {
	port, addr := l.portFor(new.addr), new.addr
	if !addr.IsValid() {
		addr = netip.IPv4Unspecified()
	}
	if new.conn, err = openUDP(port, new.name, addr); err != nil {
		return err
	}
	l.checkBuffer(new.conn)
	l.sockets.open[new.place] = new
	if l.sockets.read != nil {
		l.sockets.read(new)
	}
	return nil
}

// tellUnserved logs what is different about the interfaces on which nobody is heard.
func (l *Listener) tellUnserved(unserved map[string]string) {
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

// whyUnheard returns why nothing is heard by an interface that is there.
func (t *table) whyUnheard(on *link) string {
	if !on.up {
		return "the interface is down: ip link set " + on.name + " up"
	}
	above := t.byIndex[on.above]
	if above == nil || above.kind != "bridge" && above.kind != "bond" && above.kind != "team" {
		return ""
	}
	return fmt.Sprintf("the interface is a port of the %s %s, which receives all its traffic: name "+
		"%s instead", above.kind, above.name, above.name)
}

// hear reads requests until ctx ends, or until that is not possible any more. It returns when all readers
// have.
func (l *Listener) hear(ctx context.Context) error {
	e := &l.sockets
	var readers sync.WaitGroup
	failed := make(chan error, 1)
	begin := func(one *socket) {
		readers.Go(func() {
			err := l.read(ctx, one)
			switch {
			case err == nil:
			case one.place == (place{}):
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

// lose gives up a socket that yields nothing but errors. Another is opened when the interfaces are looked
// at next.
func (l *Listener) lose(one *socket, why error) {
	l.sockets.mu.Lock()
	defer l.sockets.mu.Unlock()
	_ = one.conn.Close()
	if l.sockets.open[one.place] != one {
		return // It was closed because its interface is gone.
	}
	delete(l.sockets.open, one.place)
	name := one.name
	if name == "" {
		name = "all"
	}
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
